// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "sink.hpp"

#include <deque>
#include <memory>
#include <tuple>
#include <variant>

namespace checkpointer_simulation {

enum class health : std::uint8_t {
    well,
    dead,
    frozen,
    hung,
    without_store,
    read_only,
    without_objects, ///< it cannot read them
    leaving,
    cloned
};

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

/// Further state of one run of a worker, which outlives its generations.
class attachment {
public:
    /// Thrown by any call, it makes the processor fail its generation.
    struct failure : std::runtime_error {
        using std::runtime_error::runtime_error;
    };

    virtual ~attachment() = default;
    /// It is called until it returns true.
    virtual bool restore(checkpointer& with, const checkpointer::restore& from) = 0;
    virtual void update(const keyed_record& next) = 0;
    virtual void repair(const std::vector<std::uint32_t>& groups) = 0;
    virtual void seal(const epoch_name& name, checkpointer::snapshot& into) = 0;
    virtual void commit(std::uint64_t epoch) = 0;
    /// Returns whether it confirms the commits itself.
    virtual bool confirms() const { return false; }
    virtual void step(checkpointer&) {}
    virtual void stand_by() {}
};

/// All that lies around the processors: inputs, the shuffle's connections and the sink.
struct job {
    oracle judge;
    sink output{judge};
    std::vector<process> runs;
    std::function<std::unique_ptr<attachment>()> attach;

    std::map<std::string, std::uint64_t> lengths; ///< an input grows as it is read
    std::uint64_t reads = 0;                      ///< replays included
    bool has_lost_objects = false;
    bool has_input = true, has_sink = true;
    millis restore_time = 500ms, snapshot_time = 200ms, commit_time = 500ms;
    millis disk_errors_until = 40s;
    bool keeps_states = false;              ///< no run replaces its keyed state to close a table
    bool has_failing_loads = false;         ///< otherwise only commits meet disk errors
    std::optional<std::size_t> disk_groups; ///< how many key groups a local store has room for

    /// By generation, sender and receiver.
    std::map<std::tuple<std::uint64_t, std::size_t, std::size_t>, connection> shuffle;
    std::set<std::pair<std::size_t, std::size_t>> cuts; ///< from node to node
    bool resets = true;       ///< a process that dies closes its connections
    bool cuts_shuffle = true; ///< otherwise a cut loses only datagrams, as if there were no shuffle
    millis shuffle_timeout = 10s;

    bool are_linked(std::size_t a, std::size_t b) const {
        return cuts.empty() || !(cuts.contains({runs[a].node, runs[b].node}) ||
                                 cuts.contains({runs[b].node, runs[a].node}));
    }
    bool can_shuffle(std::size_t a, std::size_t b) const {
        return !cuts_shuffle || are_linked(a, b);
    }
    std::uint64_t records() const {
        std::uint64_t sum = 0;
        for (const auto& each : lengths) sum += each.second;
        return sum;
    }
};

} // namespace checkpointer_simulation
