// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "group_state.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

namespace joinery::stream::detail::keyed {

/// Chooses what to sweep, so that the journals together stay near 1.5 times the live bytes.
///
/// Cost       on average twice the changes of an epoch at most, or a sixteenth of a slice.
class sweeper {
public:
    explicit sweeper(std::size_t slice) : slice_(slice) {}

    void on_commit(std::vector<group_state*> groups, std::size_t changed_bytes) {
        const double earned = 2 * static_cast<double>(changed_bytes);
        const auto slice = static_cast<double>(slice_);
        credit_ = (std::min)(credit_ + (std::max)(earned, slice / 16), earned + slice);

        double excess = 0;
        for (const group_state* each : groups) excess += excess_of(*each);
        std::erase_if(groups, [](const group_state* each) {
            return !each->is_sweeping() && (each->is_fresh() || excess_of(*each) <= 0);
        });
        std::ranges::stable_sort(groups, std::greater(), urgency_of);
        for (group_state* each : groups) {
            if (credit_ <= 0 || (excess <= 0 && !each->is_sweeping())) return;
            excess -= excess_of(*each);
            if (!each->is_sweeping()) each->begin_sweep(false);
            while (credit_ > 0 && each->is_sweeping())
                credit_ -= static_cast<double>(each->sweep(slice_));
            excess += excess_of(*each);
        }
    }

private:
    static constexpr double slack = 1.5;
    static constexpr double header_bytes = 16; ///< which even a fresh journal has

    static double excess_of(const group_state& group) {
        const double allowed = slack * static_cast<double>(group.live_bytes()) + header_bytes;
        return static_cast<double>(group.journal_bytes()) - allowed;
    }
    static std::pair<bool, double> urgency_of(const group_state* group) {
        return {group->is_sweeping(), static_cast<double>(group->journal_bytes()) /
                                          (static_cast<double>(group->live_bytes()) + 1)};
    }

    std::size_t slice_; ///< bytes that are swept at a time
    double credit_ = 0; ///< bytes; a slice may overdraw it
};

} // namespace joinery::stream::detail::keyed
