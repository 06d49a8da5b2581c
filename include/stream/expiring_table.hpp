// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/keyed/expiry_timers.hpp"
#include "detail/keyed/open_table.hpp"
#include "timer_table.hpp"
#include "timestamp.hpp"

#include <algorithm>
#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>

namespace joinery::stream {

/// A keyed_table whose entries have deadlines. An entry stays, and can be read, until a call of
/// expire passes its deadline.
///
/// Invariant  each entry has a timer at or before its deadline.
/// Cost       a later deadline changes no timer: the timer moves when it is due. Erasing an entry
///            cancels its timer, or after a later deadline checks a few others for stale ones.
template <class Key, class Value = std::monostate>
class expiring_table {
    using entry = detail::keyed::with_deadline<Value>;

public:
    using key_view = detail::keyed::key_view<Key>;
    using layer = detail::keyed::open_table<Key, entry, false>;

    expiring_table(layer& entries, timer_table<Key> timers) : layer_(&entries), timers_(timers) {}

    bool contains(std::uint32_t group, key_view key) const {
        return layer_->contains(group, layer_->encode(key));
    }
    std::optional<Value> find(std::uint32_t group, key_view key) const {
        std::optional<entry> found = layer_->find(group, layer_->encode(key));
        if (!found) return std::nullopt;
        return std::move(found->value);
    }
    /// As keyed_table::update. The entry's deadline becomes this one, unless it has a later one.
    Value& update(std::uint32_t group, key_view key, timestamp deadline) const {
        deadline = (std::min)(deadline, end_of_time);
        entry& found = with_timers(group).open(key, deadline);
        found.deadline = (std::max)(found.deadline, deadline);
        return found.value;
    }
    bool erase(std::uint32_t group, key_view key) const { return with_timers(group).erase(key); }

    /// When expire_next has work to do, unless that is after `now`.
    std::optional<timestamp> next_due(std::uint32_t group, timestamp now) const {
        return timers_.next_due(group, now);
    }
    /// One step of expire, which may or may not erase an entry. Returns false if none is due.
    template <std::invocable<timestamp, const Key&, const Value&> OnExpiry>
    bool expire_next(std::uint32_t group, timestamp now, OnExpiry&& on_expiry) const {
        return timers_.fire_next(group, now, [&](timestamp time, const Key& key) {
            const std::optional<entry> found = layer_->find(group, layer_->encode(key));
            if (!found) return;
            if (found->deadline > time) return timers_.set(group, found->deadline, key);
            layer_->erase(group, layer_->encode(key));
            on_expiry(found->deadline, key, found->value);
        });
    }
    /// Erases the entries with deadlines up to `now`, in their order, and calls
    /// on_expiry(deadline, key, value) after each.
    template <std::invocable<timestamp, const Key&, const Value&> OnExpiry>
    void expire(std::uint32_t group, timestamp now, OnExpiry on_expiry) const {
        while (expire_next(group, now, on_expiry)) {}
    }
    void expire(std::uint32_t group, timestamp now) const {
        expire(group, now, [](timestamp, const Key&, const Value&) {});
    }

private:
    template <class>
    friend struct detail::keyed::committed_reads;

    detail::keyed::expiry_timers<Key, Value> with_timers(std::uint32_t group) const {
        return {*layer_, *timers_.layer_, group};
    }

    layer* layer_;
    timer_table<Key> timers_;
};

} // namespace joinery::stream
