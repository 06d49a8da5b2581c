// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../g_map.hpp"
#include "../container/map_access.hpp"
#include "timed_write.hpp"
#include "timeline.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace joinery::crdt::detail {

/// The state of an expiring_map, and what finds its oldest writes without a pass.
///
/// State      the horizon; key -> write; all keys by stamp; the visible keys that end early, by
///            their end; the number of visible keys. A small map has no index by stamp until its
///            horizon moves: most are deltas, which never need one.
/// Invariant  no write is stamped before the floor, whatever threw. A key has the bytes that its
///            write came with: those of an earlier write would outlive that write.
/// Cost       O(log n) for each write that comes, is hidden or goes.
template <class K, class V, std::uint64_t LifetimeMs>
class timed_writes {
public:
    using cell = timed_write<V>;
    using cells = g_map<K, cell>;
    using entry = map_entry<K, cell>;

    /// The least stamp that is kept under a horizon.
    static stamp_t floor_at(std::uint64_t horizon) {
        return horizon > LifetimeMs ? (horizon - LifetimeMs) << 16U : 0;
    }
    /// The least horizon that drops a write, and the least one that hides its value.
    static std::uint64_t expiry_of(const cell& c) { return c.stamp_ms() + LifetimeMs + 1; }
    static std::uint64_t end_of(const cell& c) { return expiry_of(c) - c.early_ms; }
    static const V* value_at(const cell& c, std::uint64_t horizon) {
        return horizon < end_of(c) ? c.value() : nullptr;
    }

    const cells& all() const { return cells_; }
    std::uint64_t horizon() const { return horizon_; }
    bool is_bottom() const { return horizon_ == 0 && cells_.empty(); }
    std::size_t visible() const { return visible_; }
    stamp_t last_stamp() const { return is_indexed_ ? by_stamp_.last_time() : last_stamp_; }

    /// Calls f(key, write) for what a later horizon drops.
    template <class F>
    void for_each_dropped(std::uint64_t horizon, F f) const {
        timeline<K> scanned;
        if (!is_indexed_ && horizon > horizon_) scanned = stamped_until(floor_at(horizon));
        (is_indexed_ ? by_stamp_ : scanned).for_each_before(floor_at(horizon), [&](const K& key) {
            const auto at = cells_.lower_bound(key);
            f(at->first, at->second);
        });
    }
    /// Calls f(key) for the visible keys whose early end a later horizon reaches.
    template <class F>
    void for_each_hidden(std::uint64_t horizon, F f) const {
        by_end_.for_each_before(horizon + 1, f);
    }
    /// Whether a write would be kept here. `known` is its key's entry, or null.
    bool is_news(const K& key, const cell& c, const entry* known) const {
        if (c.max_stamp() < floor_at(horizon_)) return false;
        if (known == nullptr || !c.leq(known->second)) return true;
        return spelled_before(key, known->first) && known->second.leq(c);
    }

    /// True if the horizon has moved. If memory runs out, nothing has changed.
    bool advance(std::uint64_t horizon) {
        if (horizon <= horizon_) return false;
        index_stamps();
        horizon_ = horizon;
        by_end_.remove_before(horizon + 1, [this](const K&) { --visible_; });
        auto& values = map_access::values(cells_);
        by_stamp_.remove_before(floor_at(horizon), [&](const K& key) {
            const auto at = values.find(key);
            if (at->second.early_ms == 0 && at->second.value() != nullptr) --visible_;
            values.erase(at);
        });
        return true;
    }
    /// Takes the horizon of another state and the writes that are news; true if there was any.
    bool merge(const timed_writes& other, report* found) {
        if (is_bottom() && other.cells_.size() > 1) {
            *this = other;
            return true;
        }
        bool grew = advance(other.horizon_);
        auto& values = map_access::values(cells_);
        const bool walks = other.cells_.size() > 1 && values.worth_a_walk(other.cells_.size());
        const auto take = [&](const entry& theirs, cursor& at) {
            if (walks) at.skip_to(theirs.first);
            grew |= offer(theirs, at, found);
        };
        values.search_each(values, other.cells_.entries(), take, walks,
                           walks ? values.begin() : values.end());
        return grew;
    }
    /// Puts make(the write under the key, or bottom) into `delta`, and keeps it if it is news.
    /// Precondition: `delta` is bottom.
    template <class Make>
    void write_over(const K& key, Make make, timed_writes& delta) {
        cursor at = map_access::values(cells_).lower_bound(key);
        const entry* const known = entry_at(at, key);
        const entry& made = map_access::values(delta.cells_).start([&] {
            return known != nullptr ? entry{known->first, make(known->second)}
                                    : entry{key, make(bottom_of<cell>())};
        });
        delta.list_all();
        offer(made, at, nullptr);
    }
    /// Gives a bottom state its horizon and writes. If `Payer` is a reader, the copies of keys are
    /// charged to it; if that fails, or memory runs out, the state is bottom again.
    /// Precondition: no write is stamped before the floor.
    template <class... Payer>
    void fill(std::uint64_t horizon, cells&& all, Payer&... payer) {
        horizon_ = horizon;
        cells_ = std::move(all);
        try {
            list_all(payer...);
        } catch (...) {
            *this = {};
            throw;
        }
        if (!(payer.ok() && ...)) *this = {};
    }

    timed_writes() = default;
    timed_writes(const timed_writes&) = default;
    timed_writes(timed_writes&& other) noexcept { *this = std::move(other); }
    timed_writes& operator=(const timed_writes& other) {
        if (this != &other) *this = timed_writes(other);
        return *this;
    }
    timed_writes& operator=(timed_writes&& other) noexcept {
        horizon_ = std::exchange(other.horizon_, 0);
        cells_ = std::move(other.cells_);
        by_stamp_ = std::move(other.by_stamp_);
        by_end_ = std::move(other.by_end_);
        visible_ = std::exchange(other.visible_, 0);
        last_stamp_ = std::exchange(other.last_stamp_, 0);
        is_indexed_ = std::exchange(other.is_indexed_, false);
        return *this;
    }
    ~timed_writes() = default;

private:
    using moment = typename timeline<K>::moment;
    using cursor = typename ordered_chunks<K, cell>::iterator;
    static constexpr std::size_t max_unindexed = 2048;

    /// The key's entry, or null. `at` is its lower bound.
    static entry* entry_at(const cursor& at, const K& key) {
        return at != cursor() && !detail::key_less(key, at->first) ? &*at : nullptr;
    }
    /// Keeps a write if it is news, and tells whether it was. `at` is its key's lower bound, and
    /// afterwards that of the next greater key.
    bool offer(const entry& theirs, cursor& at, report* found) {
        const auto& [key, c] = theirs;
        const entry* const known = entry_at(at, key);
        if (known != nullptr && found != nullptr && c.conflicts(known->second))
            found->conflicting_stamps.push_back(c.max_stamp());
        const bool is_kept = is_news(key, c, known);
        if (is_kept) keep(theirs, at, known != nullptr);
        if (is_kept || known != nullptr) ++at;
        return is_kept;
    }
    /// Puts a write before `at`, or in its place. If memory runs out, nothing has changed.
    void keep(const entry& theirs, cursor& at, bool replaces) {
        const auto& [key, c] = theirs;
        auto& values = map_access::values(cells_);
        if (values.size() >= max_unindexed) index_stamps();
        moment when{0, is_listed(c) || (replaces && is_listed(at->second)) ? key : K{}};
        list(when, c);
        try {
            if (replaces)
                replace(at, theirs, when);
            else
                at = values.insert(at, entry(theirs));
        } catch (...) {
            unlist(when, c);
            throw;
        }
        last_stamp_ = (std::max)(last_stamp_, c.max_stamp());
    }
    void replace(const cursor& at, const entry& theirs, moment& when) {
        cell copy = theirs.second;
        if (!spelled_alike(theirs.first, at->first))
            map_access::values(cells_).respell(at, theirs.first);
        unlist(when, at->second);
        at->second = std::move(copy);
    }

    /// Precondition: no write is listed yet.
    template <class... Payer>
    void list_all(Payer&... payer) {
        const bool is_large = cells_.size() > max_unindexed;
        [[maybe_unused]] passing_copies passing;
        for (const auto& [key, c] : cells_.entries()) {
            if ((is_large || is_listed(c)) && !(passing.charge(payer, key) && ...)) return;
            moment when{0, is_listed(c) ? key : K{}};
            list(when, c, payer...);
            last_stamp_ = (std::max)(last_stamp_, c.max_stamp());
        }
        if (is_large) index_stamps(payer...);
    }
    /// The writes are sorted first, so each key is appended.
    template <class... Payer>
    timeline<K> stamped_until(stamp_t last, Payer&... payer) const {
        containers::column<const entry*> sorted;
        if (last >= last_stamp_) sorted.reserve(cells_.size());
        for (const entry& each : cells_.entries())
            if (each.second.max_stamp() <= last) sorted.push_back(&each);
        std::ranges::sort(sorted, [](const entry* a, const entry* b) {
            const stamp_t x = a->second.max_stamp(), y = b->second.max_stamp();
            return x != y ? x < y : detail::key_less(a->first, b->first);
        });
        timeline<K> made;
        for (const entry* each : sorted)
            if ((payer.ok() && ...))
                made.add(moment{each->second.max_stamp(), each->first}, payer...);
        return made;
    }
    template <class... Payer>
    void index_stamps(Payer&... payer) {
        if (!is_indexed_) by_stamp_ = stamped_until(last_stamp_, payer...);
        is_indexed_ = true;
    }
    /// Whether a timeline may need a copy of the write's key.
    bool is_listed(const cell& c) const { return is_indexed_ || c.early_ms != 0; }

    template <class... Payer>
    void list(moment& when, const cell& c, Payer&... payer) {
        const bool shown = value_at(c, horizon_) != nullptr;
        when.time = c.max_stamp();
        if (is_indexed_) by_stamp_.add(when, payer...);
        if (!(payer.ok() && ...)) return;
        try {
            when.time = end_of(c);
            if (shown && c.early_ms != 0) by_end_.add(when, payer...);
        } catch (...) {
            when.time = c.max_stamp();
            if (is_indexed_) by_stamp_.remove(when);
            throw;
        }
        if (shown) ++visible_;
    }
    void unlist(moment& when, const cell& c) noexcept {
        when.time = c.max_stamp();
        if (is_indexed_) by_stamp_.remove(when);
        if (value_at(c, horizon_) == nullptr) return;
        --visible_;
        when.time = end_of(c);
        if (c.early_ms != 0) by_end_.remove(when);
    }

    std::uint64_t horizon_ = 0;
    cells cells_;
    timeline<K> by_stamp_;
    timeline<K> by_end_;
    std::size_t visible_ = 0;
    stamp_t last_stamp_ = 0;  ///< of all writes so far, dropped ones included
    bool is_indexed_ = false; ///< by stamp
};

} // namespace joinery::crdt::detail
