// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../collector.hpp"
#include "../../results.hpp"
#include "../live/job_state.hpp"
#include "pane_store.hpp"
#include "row_marks.hpp"
#include "running_digest.hpp"
#include "sorted_rows.hpp"

#include <algorithm>
#include <array>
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
/// State      its panes; accepted adds that wait for their rows; of the batch the digest, the
///            emitted rows and the totals that changed.
/// Invariant  a record that throws changes nothing. Only std::bad_alloc may leave a part of it.
///            An add waits only if no sum can overflow, and that it has waited never shows.
/// Cost       one lookup for each add, and no allocation for a row that is there. Lookups are made
///            in groups, so that their cache misses overlap.
template <class Key, class Row, class Emitted>
class aggregate_state {
public:
    using output = results<Key, Row, Emitted>;

    aggregate_state(const auto& job, const state_settings& settings)
        : out_(job.windows().has_windows(), settings.hash_seed),
          panes_(job.windows()),
          partition_(settings.partition),
          rules_(settings.rules) {}

    [[gnu::always_inline]] std::optional<dead_reason>
    process(const auto& job, const message& record, event_clock& clock) {
        out_.observed_.reset();
        out_.clock_ = clock.clock;
        const auto emitted_before = out_.emitted_.size();
        try {
            job(record, out_);
            const auto refused = accept(clock);
            out_.used_ = waiting_;
            if (waiting_ >= group) settle();
            return refused;
        } catch (...) {
            out_.used_ = waiting_;
            while (out_.emitted_.size() > emitted_before) out_.emitted_.pop_back();
            throw;
        }
    }

    /// A total that has changed counts as a tenth: in a longer batch it is written less often.
    std::size_t batch_rows() const { return out_.emitted_.size() + in_batch_.count() / 10; }

    batch_result<output> end_batch(const auto&, crdt::replica_id) {
        settle();
        output made{.partition = partition_, .emitted = std::exchange(out_.emitted_, {})};
        for (const auto& row : made.emitted) digest_.template add_encoded<Emitted>(row);
        if (in_batch_.any()) {
            const auto& table = panes_.at({}).table;
            made.rows = sorted_rows<Key>(
                table, in_batch_.take(table.size()),
                [&](std::uint32_t number) -> const Row& { return table.row(number); });
            if (!has_warned_) warning_ = top_warning<Row>(made.rows);
        }
        if (made.rows.empty() && made.emitted.empty()) return {std::nullopt, digest_.take()};
        return {std::move(made), digest_.take()};
    }
    /// About running totals, once. Windows are judged when they are joined.
    std::optional<std::string> take_warning() {
        has_warned_ = has_warned_ || warning_.has_value();
        return std::exchange(warning_, std::nullopt);
    }

    std::size_t write_increment(wire::writer& w) { return panes().write_increment(w); }
    void skip_increment() { panes().skip_increment(); }
    void write_image(wire::writer& w) const { panes().write_image(w); }
    /// Precondition: nothing has changed since the last increment or restore.
    bool restore(std::span<const std::byte> bytes, bool is_image) {
        headroom_ = 0;
        may_have_room_ = true;
        return panes().restore(out_.hash_, bytes, is_image);
    }

    std::uint64_t rows() const { return panes().rows(); }
    std::optional<timestamp> pane_after(timestamp time) const {
        return out_.has_windows_ ? panes().after(time) : std::nullopt;
    }
    void drop_panes(timestamp end) {
        may_have_room_ = true;
        panes().drop(end);
    }
    std::vector<std::byte> pane_bytes(timestamp end, std::uint32_t shard) const {
        return panes().pane_bytes(end, shard);
    }

private:
    using staged_add = typename collector<Key, Row, Emitted>::staged_add;
    using pane = typename pane_store<Key, Row>::pane;
    static constexpr std::size_t group = 64;
    static constexpr std::uint64_t max_sum = (std::uint64_t{1} << 63U) - 1;

    /// Of the record that is being processed.
    std::span<staged_add> adds() { return {out_.adds_.data() + waiting_, out_.used_ - waiting_}; }
    pane_store<Key, Row>& panes() const {
        if (waiting_ != 0) settle();
        return panes_;
    }

    [[gnu::always_inline]] std::optional<dead_reason> accept(event_clock& clock) {
        if (adds().empty()) {
            if (!out_.has_windows_ || !out_.observed_) return std::nullopt;
            const auto refused = clock.admit(*out_.observed_, *out_.observed_);
            return refused == dead_reason::future ? refused : std::nullopt;
        }
        timestamp least = adds().front().time, greatest = least;
        std::uint64_t left = headroom_;
        for (const staged_add& each : adds()) {
            least = (std::min)(least, each.time);
            greatest = (std::max)(greatest, each.time);
            left -= (std::min)(left, each.items.magnitude());
        }
        if (left == 0) [[unlikely]]
            return add_now(clock, least, greatest);
        if (out_.has_windows_)
            if (const auto refused = clock.admit(least, greatest)) return refused;
        headroom_ = left;
        waiting_ = out_.used_;
        return std::nullopt;
    }

    /// Makes the adds that wait.
    [[gnu::noinline]] void settle() const {
        // They are gone even if memory runs out, so that none is made twice.
        const std::span all(out_.adds_.data(), std::exchange(waiting_, 0));
        out_.used_ = 0;
        for (std::size_t first = 0; first < all.size(); first += group)
            settle(all.subspan(first, (std::min)(group, all.size() - first)));
    }
    void settle(std::span<staged_add> some) const {
        std::array<pane*, group> into;
        std::array<std::uint64_t, group> hashed;
        for (std::size_t i = 0; i < some.size(); ++i) {
            into[i] = &panes_.at(some[i].time);
            hashed[i] = out_.hash_(some[i].key);
            into[i]->table.prefetch_cell(hashed[i]);
        }
        for (std::size_t i = 0; i < some.size(); ++i) into[i]->table.prefetch_match(hashed[i]);
        for (std::size_t i = 0; i < some.size(); ++i) {
            find_row(some[i], *into[i], hashed[i]);
            some[i].items.add_safe_sums(into[i]->table.row(some[i].row));
            add_rest(some[i], *into[i]);
        }
    }

    /// For a record that may overflow a sum: it adds to all of them, or throws.
    [[gnu::noinline]] std::optional<dead_reason> add_now(event_clock& clock, timestamp least,
                                                         timestamp greatest) {
        const std::span<staged_add> own = adds();
        settle();
        event_clock after = clock;
        const auto refused = out_.has_windows_ ? after.admit(least, greatest) : std::nullopt;
        if (!refused) {
            headroom_ = 0;
            for (std::size_t i = 0; i < own.size(); ++i) {
                pane& into = panes_.at(own[i].time);
                find_row(own[i], into, out_.hash_(own[i].key));
                if (const char* full = own[i].items.add_sums(into.table.row(own[i].row)))
                    refuse(own.first(i + 1), full);
            }
            for (const staged_add& each : own) add_rest(each, panes_.at(each.time));
            if (std::exchange(may_have_room_, false))
                headroom_ = max_sum - (std::min)(max_sum, panes_.largest_sum());
        }
        clock = after;
        return refused;
    }

    [[gnu::always_inline]] void find_row(staged_add& each, pane& into, std::uint64_t hashed) const {
        const std::uint32_t known = into.table.size();
        each.row = into.table.find_or_add(out_.hash_, hashed, each.key, each.long_key);
        each.is_new = each.row == known;
    }

    /// Undoes these adds, of which the last has failed.
    [[noreturn, gnu::noinline]] void refuse(std::span<const staged_add> made, const char* field) {
        for (std::size_t i = made.size(); i-- != 0;) {
            const staged_add& each = made[i];
            auto& table = panes_.at(each.time).table;
            if (i + 1 != made.size()) each.items.take_back(table.row(each.row));
            if (each.is_new) table.pop(out_.hash_);
            panes_.erase_if_empty(each.time);
        }
        throw std::overflow_error("the field " + std::string(field) + " would exceed 64 bits");
    }

    /// A row's number stands for its key in the digest, once that has had the key itself.
    [[gnu::always_inline]] void add_rest(const staged_add& each, pane& into) const {
        if (each.is_new) add_key_to_digest(into.table.key(each.row));
        digest_.add(std::uint64_t{each.row});
        each.items.add_rest(into.table.row(each.row), digest_, rules_);
        into.changed.mark(each.row);
        if (out_.has_windows_)
            digest_.add(std::int64_t{into.end.time_since_epoch().count()});
        else
            in_batch_.mark(each.row);
    }
    [[gnu::noinline]] void add_key_to_digest(std::string_view key) const {
        digest_.add(key_bytes(key));
    }

    // Whatever reads the rows settles the adds first.
    mutable collector<Key, Row, Emitted> out_;
    mutable std::size_t waiting_ = 0; ///< the first adds of out_
    mutable pane_store<Key, Row> panes_;
    mutable row_marks in_batch_;
    mutable running_digest digest_;
    std::uint64_t headroom_ = max_sum; ///< each sum can change by so much, after the adds that wait
    bool may_have_room_ = false;       ///< rows were dropped or restored since that was computed
    std::uint32_t partition_;
    job_rules rules_;
    std::optional<std::string> warning_;
    bool has_warned_ = false;
};

} // namespace joinery::stream::detail
