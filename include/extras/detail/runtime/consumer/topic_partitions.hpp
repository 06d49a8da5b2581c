// SPDX-License-Identifier: Apache-2.0
#pragma once

// Where the partitions of a job's topics meet.

#include "consumer_context.hpp"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <string>

namespace joinery::extras::detail {

/// Why the records of one key are in several key groups; empty if they are not.
inline std::string partition_mismatch(const std::deque<consumer_topic>& topics,
                                      std::uint32_t key_groups) {
    const consumer_topic& first = topics.front();
    for (const consumer_topic& other : topics) {
        const bool fold_alike =
            first.partitions % key_groups == 0 && other.partitions % key_groups == 0;
        if (other.partitions == first.partitions || fold_alike) continue;
        return first.name + " has " + std::to_string(first.partitions) + " partitions and " +
               other.name + " has " + std::to_string(other.partitions) +
               ", so their keys do not meet";
    }
    return {};
}

/// The key groups below this number read at least two topics that are no tables.
inline std::uint32_t groups_of_two_streams(const std::deque<consumer_topic>& topics) {
    std::uint32_t most = 0, second_most = 0;
    for (const consumer_topic& topic : topics) {
        if (topic.options.is_table) continue;
        second_most = (std::max)(second_most, (std::min)(most, topic.partitions));
        most = (std::max)(most, topic.partitions);
    }
    return second_most;
}

} // namespace joinery::extras::detail
