// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "consumer_context.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>

namespace joinery::extras::detail {

/// A timer by the clock that is due for a key group once the clock has entered another period, also
/// backwards. The periods are aligned, so frequent restores do not delay them.
///
/// Invariant  a checkpoint that has the effects of a call has its period too. So a recovery repeats
///            a call that was not committed.
/// Cost       calls without an effect store their period once a minute at most. A restore may
///            therefore bring one more of them.
class periodic_timer {
public:
    /// `rank` tells apart a program's timers of one period.
    periodic_timer(consumer_context& context, std::chrono::milliseconds period, std::uint32_t rank,
                   std::function<void(std::uint32_t)> handler)
        : context_(context),
          period_(period),
          key_(period.count(), rank),
          handler_(std::move(handler)) {}

    std::chrono::milliseconds period() const { return period_; }
    /// At each restore.
    void forget() { groups_.clear(); }

    std::optional<stream::timestamp> next_due(std::uint32_t group, stream::timestamp now) {
        const stream::timestamp start = this_period();
        const stream::timestamp last = periods_of(group).called;
        // The first period that it has missed counts, so a slow timer starves no other.
        const stream::timestamp due = (std::min)(last + period_, start);
        return last != start && due <= now ? std::optional(due) : std::nullopt;
    }
    void fire(std::uint32_t group) {
        const std::uint64_t writes = context_.table_writes();
        handler_(group);
        periods& last = periods_of(group);
        last.called = this_period();
        const bool is_stale = std::chrono::abs(last.called - last.stored) >= max_unstored;
        if (is_stale || context_.table_writes() != writes) store(group, last);
    }

private:
    static constexpr std::chrono::minutes max_unstored{1};

    /// By their starts.
    struct periods {
        stream::timestamp called, stored;
    };

    stream::timestamp this_period() const {
        return context_.wall - context_.wall.time_since_epoch() % period_;
    }
    /// A group that has never had this timer owes no call for the present period.
    periods& periods_of(std::uint32_t group) {
        const auto [found, is_new] = groups_.try_emplace(group);
        periods& last = found->second;
        if (!is_new) return last;
        const auto stored = from_stored(context_.periods.find(group, key_));
        last.called = last.stored = stored.value_or(this_period());
        if (!stored) store(group, last);
        return last;
    }
    void store(std::uint32_t group, periods& last) const {
        last.stored = last.called;
        context_.periods.put(group, key_, last.called.time_since_epoch().count());
    }

    consumer_context& context_;
    std::chrono::milliseconds period_;
    consumer_context::period_key key_;
    std::function<void(std::uint32_t)> handler_;
    std::map<std::uint32_t, periods> groups_;
};

} // namespace joinery::extras::detail
