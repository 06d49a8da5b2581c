// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/peer.hpp"
#include "../../partition.hpp"
#include "../../partition_status.hpp"
#include "../../worker_event.hpp"

#include <bit>
#include <cstdint>
#include <optional>
#include <string>

namespace joinery::stream::detail {

/// A partition that a worker counts, and what the worker knows of it while another thread uses it.
template <job Job>
struct owned_partition {
    std::optional<partition<Job>> counts;
    std::uint64_t given = 0;          ///< up to where poll_stable has handed out
    std::uint64_t emitted = 0;        ///< and up to where the sink has that
    gossip::time_point waits_since{}; ///< for a cut that is stable and not here

    // As they were when it was last collected:
    std::uint64_t begin = 0; ///< where its source is to go on
    bool ended = false;
    std::string problem;
    std::uint64_t skipped = 0;
    std::uint64_t lost = 0;
    std::optional<std::uint64_t> lag;

    void collect(const partition<Job>& from, auto& book) {
        if (std::bit_width(skipped) < std::bit_width(from.skipped()))
            book.tell(worker_event_kind::skipped, from.number(), std::to_string(from.skipped()));
        if (from.origin()) book.set_origin(from.track(), *from.origin());
        begin = from.begin();
        ended = from.ended();
        problem = from.problem();
        skipped = from.skipped();
        lost = from.lost();
        lag = from.lag();
    }

    void show(partition_status& status) const {
        status.skipped = skipped;
        status.lost = lost;
        status.lag = lag;
    }
};

} // namespace joinery::stream::detail
