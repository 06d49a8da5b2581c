// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../collector.hpp"
#include "../../results.hpp"
#include "../live/job_state.hpp"
#include "pane_store.hpp"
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
          panes_(job.windows(), job.keys_),
          partition_(settings.partition),
          rules_(settings.rules) {}

    [[gnu::always_inline]] std::optional<dead_reason>
    process(const auto& job, const message& record, event_clock& clock) {
        out_.observed_.reset();
        out_.clock_ = clock.clock;
        out_.bounds_ = {.headroom = headroom_};
        const auto emitted_before = may_emit ? out_.emitted_.size() : 0;
        try {
            job(record, out_);
            const auto& [least, left, greatest] = out_.bounds_;
            if (out_.used_ == waiting_) return observe(clock);
            if (left == 0) [[unlikely]]
                return add_now(clock, least, greatest);
            if (out_.has_windows_)
                if (const auto refused = clock.admit(least, greatest)) [[unlikely]] {
                    out_.used_ = waiting_;
                    return *refused;
                }
            headroom_ = left;
            waiting_ = out_.used_;
            if (waiting_ >= max_group) settle();
            return std::nullopt;
        } catch (...) {
            discard_record(emitted_before);
            throw;
        }
    }

    /// Calls the job and discards what it adds and emits.
    std::optional<timestamp> least_time(const auto& job, const message& record, timestamp clock) {
        out_.clock_ = clock;
        out_.bounds_ = {};
        const auto emitted_before = out_.emitted_.size();
        try {
            job(record, out_);
        } catch (...) {
            discard_record(emitted_before);
            throw;
        }
        const bool has_adds = out_.used_ != waiting_;
        discard_record(emitted_before);
        return has_adds ? std::optional(out_.bounds_.least) : std::nullopt;
    }

    /// A total that has changed counts as a tenth: in a longer batch it is written less often.
    std::size_t batch_rows() const { return out_.emitted_.size() + panes_.in_batch().count() / 10; }

    batch_result<output> end_batch(const auto&, crdt::replica_id) {
        settle();
        output made{.partition = partition_, .emitted = std::exchange(out_.emitted_, {})};
        for (const auto& row : made.emitted) digest_.template add_encoded<Emitted>(row);
        if (panes_.in_batch().any()) {
            const auto& table = panes_.at({}).table();
            made.rows = sorted_rows<Key>(
                table, panes_.in_batch().take(),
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
    sealed_pane lend_pane(timestamp end) const {
        const auto table = panes().lend(end);
        return {{}, table, table->size(), out_.hash_.seed()};
    }

private:
    using staged_add = typename collector<Key, Row, Emitted>::staged_add;
    using pane = typename pane_store<Key, Row>::pane;
    static constexpr bool may_emit = !std::same_as<Emitted, std::monostate>;
    static constexpr std::uint64_t max_sum = (std::uint64_t{1} << 63U) - 1;

    pane_store<Key, Row>& panes() const {
        if (waiting_ != 0) settle();
        return panes_;
    }

    void discard_record(std::size_t emitted_before) {
        out_.used_ = waiting_;
        while (out_.emitted_.size() > emitted_before) out_.emitted_.pop_back();
    }

    /// For a record without adds.
    [[gnu::always_inline]] std::optional<dead_reason> observe(event_clock& clock) {
        if (!out_.has_windows_ || !out_.observed_) return std::nullopt;
        const auto refused = clock.admit(*out_.observed_, *out_.observed_);
        return refused == dead_reason::future ? refused : std::nullopt;
    }

    /// Makes the adds that wait.
    [[gnu::noinline]] void settle() const {
        // They are gone even if memory runs out, so that none is made twice.
        const std::span all(out_.adds_.data(), std::exchange(waiting_, 0));
        out_.used_ = 0;
        for (std::size_t first = 0; first < all.size(); first += max_group)
            settle(all.subspan(first, (std::min)(max_group, all.size() - first)));
    }
    void settle(std::span<staged_add> some) const {
        std::array<const key_lookup*, max_group> group;
        timestamp least = some[0].time, greatest = least;
        for (std::size_t i = 0; i < some.size(); ++i) {
            group[i] = &some[i];
            least = (std::min)(least, some[i].time);
            greatest = (std::max)(greatest, some[i].time);
        }
        pane& into = panes_.at(least);
        if (out_.has_windows_ && greatest >= into.end) return settle_mixed(some);
        panes_.review_keys(out_.hash_, into, some.size());
        running_digest digest = digest_; // a local stays in a register
        const auto add = [&](std::size_t i, row_place place, Row& row) {
            some[i].items.add_safe_sums(row);
            add_rest(some[i], into, place, row, digest);
        };
        into.edit().find_or_add(out_.hash_, {group.data(), some.size()}, add);
        digest_ = digest;
    }
    /// Each large pane looks up its keys as one group; the digest then gets the adds in order.
    [[gnu::noinline]] void settle_mixed(std::span<staged_add> some) const {
        std::array<pane*, max_group> into;
        std::array<std::size_t, max_group> left, chosen;
        std::array<const key_lookup*, max_group> group;
        std::size_t count = 0;
        for (std::size_t i = 0; i < some.size(); ++i) {
            into[i] = &panes_.at(some[i].time);
            if (into[i]->table().size() < cached_keys)
                some[i].place = into[i]->edit().find_or_add(out_.hash_, some[i]);
            else
                left[count++] = i;
        }
        while (count != 0) {
            pane* const next = into[left[0]];
            std::size_t size = 0;
            for (const std::size_t i : std::span(left).first(std::exchange(count, 0))) {
                left[count] = chosen[size] = i;
                group[size] = &some[i];
                size += static_cast<std::size_t>(into[i] == next);
                count += static_cast<std::size_t>(into[i] != next);
            }
            panes_.review_keys(out_.hash_, *next, size);
            next->edit().find_or_add(
                out_.hash_, {group.data(), size},
                [&](std::size_t i, row_place place, Row&) { some[chosen[i]].place = place; });
        }
        for (std::size_t i = 0; i < some.size(); ++i) {
            Row& row = into[i]->edit().row(some[i].place.number);
            some[i].items.add_safe_sums(row);
            add_rest(some[i], *into[i], some[i].place, row, digest_);
        }
    }

    /// For a record that may overflow a sum: it adds to all of them, or throws.
    [[gnu::noinline]] std::optional<dead_reason> add_now(event_clock& clock, timestamp least,
                                                         timestamp greatest) {
        const std::span own(out_.adds_.data() + waiting_, out_.used_ - waiting_);
        settle();
        event_clock after = clock;
        const auto refused = out_.has_windows_ ? after.admit(least, greatest) : std::nullopt;
        if (!refused) {
            headroom_ = 0;
            for (const staged_add& each : own)
                panes_.review_keys(out_.hash_, panes_.at(each.time), 1);
            for (std::size_t i = 0; i < own.size(); ++i) {
                auto& table = panes_.at(own[i].time).edit();
                own[i].place = table.find_or_add(out_.hash_, own[i]);
                if (const char* full = own[i].items.add_sums(table.row(own[i].place.number)))
                    refuse(own, i, full);
            }
            for (const staged_add& each : own) {
                pane& into = panes_.at(each.time);
                add_rest(each, into, each.place, into.edit().row(each.place.number), digest_);
            }
            if (std::exchange(may_have_room_, false))
                headroom_ = max_sum - (std::min)(max_sum, panes_.largest_sum());
        }
        clock = after;
        return refused;
    }

    /// Undoes the adds of a record, up to the one that has failed.
    [[noreturn, gnu::noinline]] void refuse(std::span<const staged_add> own, std::size_t failed,
                                            const char* field) {
        for (std::size_t i = own.size(); i-- != 0;) {
            const staged_add& each = own[i];
            auto& table = panes_.at(each.time).edit();
            if (i < failed) each.items.take_back(table.row(each.place.number));
            if (i <= failed && each.place.is_new) table.pop(each.place.id);
            panes_.erase_if_empty(each.time);
        }
        throw std::overflow_error("the field " + std::string(field) + " would exceed 64 bits");
    }

    /// A row's number stands for its key in the digest, once that has had the key itself.
    [[gnu::always_inline]] void add_rest(const staged_add& each, pane& into, row_place place,
                                         Row& row, running_digest& digest) const {
        if (place.is_new) digest.add(digest_of_key(each));
        digest.add(std::uint64_t{place.number});
        each.items.add_rest(row, digest, rules_);
        if (place.number < into.saved) into.changed.mark(place.number);
        if (out_.has_windows_)
            digest.add(std::int64_t{into.end.time_since_epoch().count()});
        else
            panes_.in_batch().mark(place.id);
    }
    [[gnu::noinline]] static std::uint64_t digest_of_key(const key_lookup& each) {
        return wire::content_hash64(key_bytes(each.text()));
    }

    // Whatever reads the rows settles the adds first.
    mutable collector<Key, Row, Emitted> out_;
    mutable std::size_t waiting_ = 0; ///< the first adds of out_
    mutable pane_store<Key, Row> panes_;
    mutable running_digest digest_;
    std::uint64_t headroom_ = max_sum; ///< each sum can change by so much, after the adds that wait
    bool may_have_room_ = false;       ///< rows were dropped or restored since that was computed
    std::uint32_t partition_;
    job_rules rules_;
    std::optional<std::string> warning_;
    bool has_warned_ = false;
};

} // namespace joinery::stream::detail
