// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/keyed/open_table.hpp"
#include "timestamp.hpp"

#include <algorithm>
#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>

namespace joinery::stream {

template <class Key, class Value>
class expiring_table;

/// Timers in a keyed_state: for each key group a set of times, each with a key. The caller says
/// what time it is, so they serve event time and processing time alike. A handle, as a keyed_table
/// is.
///
/// Cost       while no timer is due, asking takes one comparison.
template <class Key>
class timer_table {
    using entry = std::pair<timestamp, Key>;

public:
    using key_view = detail::keyed::key_view<Key>;
    using layer = detail::keyed::open_table<entry, std::monostate, true>;

    explicit timer_table(layer& entries) : layer_(&entries) {}

    /// A key can have several timers, but one at each time. A time beyond end_of_time counts as
    /// that.
    void set(std::uint32_t group, timestamp time, key_view key) const {
        layer_->open(group, encode(time, key));
    }
    /// Returns whether the timer was set.
    bool cancel(std::uint32_t group, timestamp time, key_view key) const {
        return layer_->erase(group, encode(time, key));
    }

    /// The time of the earliest timer, unless it is after `now`.
    std::optional<timestamp> next_due(std::uint32_t group, timestamp now) const {
        const std::optional<std::string> found = first_due(group, now);
        return found ? std::optional(layer::decode(*found).first) : std::nullopt;
    }
    /// Removes that timer, and calls on_timer(time, key). Returns false if none is due.
    template <std::invocable<timestamp, const Key&> OnTimer>
    bool fire_next(std::uint32_t group, timestamp now, OnTimer&& on_timer) const {
        const std::optional<std::string> found = first_due(group, now);
        if (!found) return false;
        const entry timer = layer::decode(*found);
        layer_->erase(group, *found);
        on_timer(timer.first, timer.second);
        return true;
    }
    /// Fires all timers up to `now` in order, also those that on_timer sets.
    template <std::invocable<timestamp, const Key&> OnTimer>
    void fire(std::uint32_t group, timestamp now, OnTimer on_timer) const {
        while (fire_next(group, now, on_timer)) {}
    }

private:
    template <class, class>
    friend class expiring_table;

    const std::string& encode(timestamp time, key_view key) const {
        return layer_->encode(entry((std::min)(time, end_of_time), key));
    }
    std::optional<std::string> first_due(std::uint32_t group, timestamp now) const {
        const timestamp after = (std::min)(now, end_of_time) + timestamp::duration(1);
        return layer_->first(group, layer_->begin_of_keys(),
                             layer_->template encode<timestamp>(after));
    }

    layer* layer_;
};

} // namespace joinery::stream
