// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../g_map.hpp"
#include "timed_write.hpp"
#include "timeline.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace joinery::crdt::detail {

/// Lets a type that holds a g_map take keys out of it.
struct map_access {
    template <class Map>
    static auto& values(Map& map) {
        return map.values_;
    }
};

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
    /// Whether a write would be kept here.
    bool is_news(const K& key, const cell& c) const {
        return is_news(key, c, cells_.entries().find(key));
    }
    /// The same where `at` is the key's entry, or the end.
    bool is_news(const K& key, const cell& c, const auto& at) const {
        return c.max_stamp() >= floor_at(horizon_) && wins(key, c, at);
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
    /// Keeps a write if it is news, and tells whether it was.
    bool offer(const K& key, const cell& c, report* found = nullptr) {
        if (c.max_stamp() < floor_at(horizon_)) return false;
        auto& values = map_access::values(cells_);
        const auto at = values.lower_bound(key);
        const bool known = at != values.end() && !detail::key_less(key, at->first);
        if (known && found != nullptr && c.conflicts(at->second))
            found->conflicting_stamps.push_back(c.max_stamp());
        if (known && !wins(key, c, at)) return false;
        if (values.size() >= max_unindexed) index_stamps();
        cell copy = c;
        moment when{0, is_listed(c) || (known && is_listed(at->second)) ? key : K{}};
        list(when, c);
        try {
            if (!known)
                values.insert(at, {key, std::exchange(copy, {})});
            else if (!spelled_alike(key, at->first))
                values.respell(at, key);
        } catch (...) {
            unlist(when, c);
            throw;
        }
        last_stamp_ = (std::max)(last_stamp_, c.max_stamp());
        if (!known) return true;
        unlist(when, at->second);
        at->second = std::move(copy);
        return true;
    }

    timed_writes() = default;
    /// Precondition: no write is stamped before the floor.
    /// If `Payer` is a reader, the copies of keys are charged to it; once that fails, this can only
    /// be destroyed.
    template <class... Payer>
    timed_writes(std::uint64_t horizon, cells all, Payer&... payer)
        : horizon_(horizon),
          cells_(std::move(all)),
          last_stamp_(cells_.max_stamp()),
          is_indexed_(cells_.size() > max_unindexed) {
        [[maybe_unused]] passing_copies passing;
        for (const auto& [key, c] : cells_.entries()) {
            if (is_listed(c) && !(passing.charge(payer, key) && ...)) return;
            moment when{0, is_listed(c) ? key : K{}};
            list(when, c, payer...);
        }
    }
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
    static constexpr std::size_t max_unindexed = 2048;

    timeline<K> stamped_until(stamp_t last) const {
        timeline<K> made;
        for (const auto& [key, c] : cells_.entries())
            if (c.max_stamp() <= last) made.add({c.max_stamp(), key});
        return made;
    }
    void index_stamps() {
        if (!is_indexed_) by_stamp_ = stamped_until(last_stamp_);
        is_indexed_ = true;
    }
    /// Whether a timeline may need a copy of the write's key.
    bool is_listed(const cell& c) const { return is_indexed_ || c.early_ms != 0; }

    template <class At>
    static bool wins(const K& key, const cell& c, const At& at) {
        if (at == At{} || !c.leq(at->second)) return true;
        return spelled_before(key, at->first) && at->second.leq(c);
    }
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
