// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "sink.hpp"

#include <deque>
#include <tuple>
#include <variant>

namespace checkpointer_simulation {

enum class health : std::uint8_t { well, dead, frozen, hung, without_store, leaving };

/// One run of a worker. A restart is another run on the same node.
struct process {
    std::size_t node;
    health state = health::well;
};

struct barrier {
    std::uint64_t epoch;
    bool is_last;
};
struct keyed_record {
    std::uint32_t group;
    record what;
};
/// An ordered stream from one run to another.
using connection = std::deque<std::variant<barrier, keyed_record>>;

/// All that lies around the processors: inputs, the shuffle's connections and the sink.
struct job {
    oracle judge;
    sink output{judge};
    std::vector<process> runs;

    std::map<std::string, std::uint64_t> lengths; ///< an input grows as it is read
    std::uint64_t reads = 0;                      ///< replays included
    bool has_input = true, has_sink = true;
    millis restore_time = 500ms, snapshot_time = 200ms, commit_time = 500ms;

    /// By generation, sender and receiver.
    std::map<std::tuple<std::uint64_t, std::size_t, std::size_t>, connection> shuffle;
    std::set<std::pair<std::size_t, std::size_t>> cuts; ///< from node to node
    bool resets = true; ///< a process that dies closes its connections

    bool are_linked(std::size_t a, std::size_t b) const {
        return cuts.empty() || !(cuts.contains({runs[a].node, runs[b].node}) ||
                                 cuts.contains({runs[b].node, runs[a].node}));
    }
    std::uint64_t records() const {
        std::uint64_t sum = 0;
        for (const auto& each : lengths) sum += each.second;
        return sum;
    }
};

} // namespace checkpointer_simulation
