// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../collector.hpp"
#include "../../results.hpp"
#include "../live/job_state.hpp"
#include "pane_store.hpp"
#include "row_marks.hpp"
#include "running_digest.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// The state of one partition of an aggregate; see stateful_job.
///
/// State      its panes; of the batch the digest, the emitted rows and the totals that changed.
/// Invariant  a record that throws changes nothing. Only std::bad_alloc may leave a part of it.
/// Cost       one lookup for each add, and no allocation for a row that is there.
template <class Key, class Row, class Emitted>
class aggregate_state {
public:
    using output = results<Key, Row, Emitted>;

    aggregate_state(const auto& job, const state_settings& settings)
        : out_(job.windows().has_windows(), settings.hash_seed),
          panes_(job.windows()),
          partition_(settings.partition) {}

    std::optional<dead_reason> process(const auto& job, const message& record, event_clock& clock) {
        out_.used_ = 0;
        out_.observed_.reset();
        out_.clock_ = clock.clock;
        const std::size_t emitted_before = out_.emitted_.size();
        try {
            job(record, out_);
            if (out_.has_windows_) return add_to_windows(clock);
            add_sums();
            add_rest();
            return std::nullopt;
        } catch (...) {
            while (out_.emitted_.size() > emitted_before) out_.emitted_.pop_back();
            throw;
        }
    }

    batch_result<output> end_batch(const auto&, crdt::replica_id) {
        output made{.partition = partition_, .emitted = std::exchange(out_.emitted_, {})};
        for (const auto& row : made.emitted) digest_.template add_encoded<Emitted>(row);
        if (in_batch_.any()) {
            const auto& table = panes_.at({}).table;
            made.rows = sorted_rows<Key>(table, in_batch_.take(),
                                         [&](std::uint32_t number) { return table.row(number); });
        }
        if (made.rows.empty() && made.emitted.empty()) return {std::nullopt, digest_.take()};
        return {std::move(made), digest_.take()};
    }

    void write_increment(wire::writer& w) { panes_.write_increment(w); }
    void write_image(wire::writer& w) const { panes_.write_image(w); }
    /// Precondition: nothing has changed since the last increment or restore.
    bool restore(std::span<const std::byte> bytes, bool is_image) {
        return panes_.restore(out_.hash_, bytes, is_image);
    }

    std::uint64_t rows() const { return panes_.rows(); }
    std::optional<timestamp> pane_after(timestamp time) const { return panes_.after(time); }
    void drop_panes(timestamp end) { panes_.drop(end); }
    std::vector<std::byte> pane_bytes(timestamp end, std::uint32_t shard) const {
        return panes_.pane_bytes(end, shard);
    }

private:
    auto adds() { return std::span(out_.adds_.data(), out_.used_); }

    std::optional<dead_reason> add_to_windows(event_clock& clock) {
        if (adds().empty()) {
            if (!out_.observed_) return std::nullopt;
            const auto refused = clock.admit(*out_.observed_, *out_.observed_);
            return refused == dead_reason::future ? refused : std::nullopt;
        }
        timestamp least = adds().front().time, greatest = least;
        for (const auto& each : adds().subspan(1)) {
            least = (std::min)(least, each.time);
            greatest = (std::max)(greatest, each.time);
        }
        const event_clock before = clock;
        if (const auto refused = clock.admit(least, greatest)) return refused;
        try {
            add_sums();
        } catch (...) {
            clock = before;
            throw;
        }
        add_rest();
        return std::nullopt;
    }

    /// Finds or makes the rows and adds to their sums: all of them, or it throws.
    void add_sums() {
        std::size_t done = 0;
        for (auto& each : adds()) {
            auto& table = panes_.at(each.time).table;
            const std::uint32_t known = table.size();
            each.row = table.find_or_add(out_.hash_, each.key, each.long_key);
            each.is_new = each.row == known;
            if (const char* full = each.items.add_sums(table.row(each.row))) refuse(done, full);
            ++done;
        }
    }

    [[noreturn, gnu::noinline]] void refuse(std::size_t failed, const char* field) {
        for (std::size_t i = failed + 1; i-- != 0;) {
            const auto& each = adds()[i];
            auto& table = panes_.at(each.time).table;
            if (i != failed) each.items.take_back(table.row(each.row));
            if (each.is_new) table.pop(out_.hash_);
            panes_.erase_if_empty(each.time);
        }
        throw std::overflow_error("the field " + std::string(field) + " would exceed 64 bits");
    }

    /// A row's number stands for its key in the digest, once that has had the key itself.
    void add_rest() {
        for (const auto& each : adds()) {
            auto& pane = panes_.at(each.time);
            if (each.is_new) digest_.add(key_bytes(pane.table.key(each.row)));
            digest_.add(std::uint64_t{each.row});
            each.items.add_rest(pane.table.row(each.row), digest_);
            pane.changed.mark(each.row);
            if (out_.has_windows_)
                digest_.add(std::int64_t{pane.end.time_since_epoch().count()});
            else
                in_batch_.mark(each.row);
        }
    }

    collector<Key, Row, Emitted> out_;
    pane_store<Key, Row> panes_;
    row_marks in_batch_;
    running_digest digest_;
    std::uint32_t partition_;
};

} // namespace joinery::stream::detail
