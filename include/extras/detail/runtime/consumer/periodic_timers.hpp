// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "consumer_context.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>

namespace joinery::extras::detail {

/// Timers by the clock that store nothing. One is due for a key group once the clock has entered
/// another period, also backwards. The periods are aligned, so frequent restores do not delay them.
inline consumer_timers periodic_timers(const consumer_context& context,
                                       std::chrono::milliseconds period,
                                       std::function<void(std::uint32_t)> f) {
    const auto last_periods = std::make_shared<std::map<std::uint32_t, stream::timestamp>>();
    const auto this_period = [&context, period] {
        return context.wall - context.wall.time_since_epoch() % period;
    };
    const auto next_due = [=](std::uint32_t group, stream::timestamp now) {
        const stream::timestamp start = this_period();
        const stream::timestamp last = last_periods->try_emplace(group, start).first->second;
        // The first period that it has missed counts, so a slow timer starves no other.
        const stream::timestamp due = (std::min)(last + period, start);
        return last != start && due <= now ? std::optional(due) : std::nullopt;
    };
    const auto fire_next = [=, call = std::move(f)](std::uint32_t group, stream::timestamp) {
        (*last_periods)[group] = this_period();
        call(group);
    };
    return {next_due, fire_next, true};
}

} // namespace joinery::extras::detail
