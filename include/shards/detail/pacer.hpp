// SPDX-License-Identifier: Apache-2.0
#pragma once

// A node reads no clock, so it learns what the program's commands and queries cost from the time
// between its ticks. While work waits it asks for the next tick at once, which makes that exact.

#include "environment.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace joinery::shards::detail {

/// The pace of one kind of work, in units: calls, or the spaces that scatters fold.
class pace {
public:
    static constexpr duration warm_up = milliseconds(250);

    explicit pace(std::int64_t max_quota) : max_quota_(max_quota) {}

    /// False if this tick has no time for another unit.
    bool take() {
        if (used_ >= allowed_) return false;
        ++used_;
        return true;
    }
    /// How long so many units will take. 0 until work has been waiting long enough to tell.
    duration time_for(std::uint64_t units) const {
        if (busy_for_ < warm_up || done_ == 0) return {};
        const duration each = std::min<duration>(busy_for_ / done_, seconds(60));
        return each * static_cast<std::int64_t>(std::min<std::uint64_t>(units, 1U << 26U));
    }

private:
    friend class pacer;

    void adjust_quota(duration spent, duration slice) {
        if (used_ == 0) return;
        const std::int64_t fitting = used_ * slice / (std::max)(spent, duration(1)) + 1;
        quota_ = (std::min)({fitting, 8 * used_ + first_quota, max_quota_});
    }
    void measure_rate(duration elapsed, bool has_backlog) {
        busy_for_ = has_backlog ? busy_for_ + elapsed : duration();
        done_ = has_backlog ? done_ + used_ : 0;
        if (busy_for_ < seconds(2) || done_ < 64) return;
        busy_for_ /= 2;
        done_ /= 2;
    }

    static constexpr std::int64_t first_quota = 8;

    std::int64_t max_quota_;
    std::int64_t quota_ = first_quota;   ///< of a tick in which it has the turn
    std::int64_t allowed_ = first_quota; ///< in this tick
    std::int64_t used_ = 0;
    duration busy_for_{0};  ///< with a backlog; earlier times count less
    std::int64_t done_ = 0; ///< in that time
};

/// Keeps the program's code to a slice of each tick, so that a busy member still acknowledges
/// datagrams, syncs its log and refuses calls in time.
///
/// Invariant  calls and folds take turns. A long tick is followed by an empty one, which measures
///            the loop around the node: a slow loop must not be mistaken for slow commands.
class pacer {
public:
    static constexpr duration least_slice = milliseconds(10);

    pace calls{65'536};
    pace folds{1000};

    /// The flags say whether the last tick has left work of that kind.
    void begin_tick(time_point now, bool calls_wait, bool folds_wait) {
        const duration elapsed = std::min<duration>(now - std::exchange(began_, now), seconds(60));
        if (is_probe_) overhead_ = (std::min)(elapsed, std::exchange(last_probe_, elapsed));
        const auto slice = std::clamp<duration>(4 * overhead_, least_slice, 10 * least_slice);
        const duration spent = elapsed - overhead_;
        // Neither the loop nor one pause of the process says what the work costs.
        const duration counted = std::clamp(elapsed - last_probe_, {}, 2 * last_work_ + slice);
        if (!is_probe_) last_work_ = calls_wait || folds_wait ? elapsed : duration();

        is_probe_ = !is_probe_ && (calls_wait || folds_wait) && spent > slice / 2;
        if (!is_probe_) is_folding_ = folds_wait && !(calls_wait && is_folding_);
        const auto begin = [&](pace& its, bool has_backlog, bool has_turn) {
            its.adjust_quota(spent, slice);
            its.measure_rate(counted, has_backlog);
            its.allowed_ = has_turn && !is_probe_ ? its.quota_ : 0;
            its.used_ = 0;
        };
        begin(calls, calls_wait, !is_folding_);
        begin(folds, folds_wait, is_folding_);
    }

private:
    time_point began_ = origin;
    duration overhead_{0}; ///< the shorter of the last two probes
    duration last_probe_{0};
    duration last_work_{0};
    bool is_probe_ = false;
    bool is_folding_ = false;
};

} // namespace joinery::shards::detail
