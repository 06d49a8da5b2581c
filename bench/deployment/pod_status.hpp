// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <istream>
#include <ostream>

namespace joinery::bench::deployments {

/// A pod's answer to each line of its input. For Kafka Streams, a key group is a task.
struct pod_status {
    bool is_ready = false;
    bool is_leader = false;
    bool is_caught_up = false;    ///< with the groups that it copies
    std::uint64_t own_groups = 0; ///< 0 during a restore
    std::uint64_t copied_groups = 0;
    std::uint64_t epoch_bytes = 0; ///< the median of what the job has uploaded in recent epochs
};

inline std::ostream& operator<<(std::ostream& out, const pod_status& status) {
    return out << status.is_ready << ' ' << status.is_leader << ' ' << status.is_caught_up << ' '
               << status.own_groups << ' ' << status.copied_groups << ' ' << status.epoch_bytes;
}

inline std::istream& operator>>(std::istream& in, pod_status& status) {
    return in >> status.is_ready >> status.is_leader >> status.is_caught_up >> status.own_groups >>
           status.copied_groups >> status.epoch_bytes;
}

} // namespace joinery::bench::deployments
