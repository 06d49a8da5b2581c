// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../config.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace joinery::gossip::detail {

/// The wall clocks that peers report in their pings and acks. Expiry cannot be undone, so it goes
/// only as far as a second clock agrees.
///
/// State      the greatest recent report; the intervals since that, and since any report.
/// Invariant  without reports it sets no limit, so a member that is alone still expires.
class peer_clocks {
public:
    static constexpr std::uint64_t no_limit = ~std::uint64_t{0};

    /// What a member reports of its clock, in at most four bytes; 0 if that has no date.
    static std::uint64_t report_of(std::uint64_t wall_ms) {
        return wall_ms < first_date_ms ? 0 : (std::min)(wall_ms / unit_ms + 1, max_report);
    }

    void hear(std::uint64_t report, const config& settings) {
        if (report == 0) return;
        silent_intervals_ = 0;
        const std::uint64_t ms = (std::min)(report, max_report) * unit_ms;
        if (ms < greatest_ms_ && age_ < patience(settings) / 2) return;
        greatest_ms_ = ms;
        age_ = 0;
    }
    /// True once, when this member's clock has been beyond the limit for a while.
    bool begin_interval(std::uint64_t wall_ms, const config& settings) {
        ++age_;
        ++silent_intervals_;
        intervals_ahead_ = wall_ms > limit_ms(settings, false) ? intervals_ahead_ + 1 : 0;
        return intervals_ahead_ == patience(settings) + 1;
    }

    /// The latest time that a peer agrees with. A member that `awaits_peers` gives them a moment to
    /// report.
    std::uint64_t limit_ms(const config& settings, bool awaits_peers) const {
        if (silent_intervals_ > patience(settings)) return no_limit;
        if (greatest_ms_ == 0) return awaits_peers ? 0 : no_limit;
        const auto interval = std::chrono::ceil<std::chrono::milliseconds>(settings.interval);
        const std::uint64_t ms = greatest_ms_ + age_ * static_cast<std::uint64_t>(interval.count());
        return ms + (std::min)(settings.max_ahead_ms, no_limit - ms);
    }

private:
    static constexpr std::uint64_t first_date_ms = 1'000'000'000'000; ///< in 2001
    static constexpr std::uint64_t unit_ms = 16'000;
    static constexpr std::uint64_t max_report = (1U << 28U) - 1; ///< in 2106

    /// Ten periods of membership, in intervals.
    static std::uint64_t patience(const config& settings) {
        return std::uint64_t{10} * settings.probe_intervals;
    }

    std::uint64_t greatest_ms_ = 0;
    std::uint64_t age_ = 0;
    std::uint64_t silent_intervals_ = 0;
    std::uint64_t intervals_ahead_ = 0;
};

} // namespace joinery::gossip::detail
