// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../peer.hpp"

#include <chrono>
#include <cstdint>
#include <optional>

namespace joinery::gossip::detail {

/// The wall clock of a program that never calls observe_wall: the time that it last gave to
/// next_stamp, advanced by the ticks since.
///
/// Invariant  it is never ahead of the program's clock, since it advances only from the next tick.
class wall_estimate {
public:
    /// False if the time does not count: the program has a wall clock, or the time is no date.
    bool set(std::uint64_t ms) {
        if (has_ended_ || ms < first_date_ms) return false;
        ms_ = ms;
        since_.reset();
        return true;
    }
    /// The program has called observe_wall.
    void end() { has_ended_ = true; }

    /// The wall time at a tick; nothing if there is no estimate.
    std::optional<std::uint64_t> at(time_point now) {
        if (has_ended_ || ms_ == 0) return std::nullopt;
        if (!since_) since_ = now;
        if (now < *since_) return std::nullopt;
        const auto passed = std::chrono::floor<std::chrono::milliseconds>(now - *since_);
        return ms_ + static_cast<std::uint64_t>(passed.count());
    }

private:
    static constexpr std::uint64_t first_date_ms = 1'000'000'000'000; ///< in 2001

    std::uint64_t ms_ = 0;
    std::optional<time_point> since_;
    bool has_ended_ = false;
};

} // namespace joinery::gossip::detail
