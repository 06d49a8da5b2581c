// SPDX-License-Identifier: Apache-2.0
#pragma once

// What a checkpointer and its processor tell each other. stream::checkpointer has short names.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace joinery::stream {

/// Where an input continues.
struct input_position {
    std::string position = {}; ///< any bytes; empty before the input's first checkpoint
    bool has_ended = false;

    friend bool operator==(const input_position&, const input_position&) = default;
};

enum class epoch_kind : std::uint8_t {
    regular,
    rescale, ///< the generation's last: a worker joins or stops, or inputs were added
    end      ///< the job's last: all inputs have ended
};

struct checkpoint_member {
    std::string name;
    std::string metadata;
};

/// One member's state at the barrier of an epoch.
template <class Summary>
struct checkpoint_snapshot {
    std::map<std::uint32_t, std::vector<std::byte>> groups = {}; ///< those that have changed
    std::map<std::string, input_position> inputs = {};           ///< all of this member's
    std::map<std::uint32_t, Summary> summaries = {};             ///< whole; those that have changed
    /// Without one the epoch has none either, unless all inputs of this member have ended.
    std::optional<std::int64_t> watermark = {};
};

/// A generation begins. Stop all tasks, drop their state and load this. Commit the transactions
/// that these groups name, and then abort these groups' others of older generations. Call
/// confirm_restore without waiting for any peer.
template <class Summary>
struct checkpoint_restore {
    std::uint64_t generation = 0;
    std::uint64_t epoch = 0; ///< the last committed; the next one is one more
    std::vector<checkpoint_member> members;
    std::uint32_t self = 0;            ///< an index into members, as each owner is
    std::vector<std::uint32_t> owners; ///< of each key group
    std::map<std::string, std::uint32_t> input_owners;

    /// All of this member's; a group that was never submitted is empty.
    std::map<std::uint32_t, std::vector<std::byte>> groups;
    std::map<std::string, input_position> inputs;
    std::map<std::uint32_t, Summary> summaries;

    std::optional<std::int64_t> watermark; ///< as in checkpoint_committed
    Summary summary{};
};

/// Put a barrier into the inputs. After the last one, stop reading.
struct checkpoint_begin {
    std::uint64_t generation = 0;
    std::uint64_t epoch = 0;
    epoch_kind kind = epoch_kind::regular;
    /// The store has lost these groups. Submitting them and their summaries again repairs that.
    std::vector<std::uint32_t> damaged_groups = {};

    bool is_last() const { return kind != epoch_kind::regular; }
};

/// Commit the sink's transactions up to this epoch, and call confirm_commit.
template <class Summary>
struct checkpoint_committed {
    std::uint64_t generation = 0;
    std::uint64_t epoch = 0;
    epoch_kind kind = epoch_kind::regular;
    std::optional<std::int64_t> watermark; ///< the least of all members
    Summary summary{};                     ///< the merge of all key groups' at this epoch

    bool is_last() const { return kind != epoch_kind::regular; }
};

/// This generation runs without this worker. Stop all tasks; a restore may follow.
struct checkpoint_standby {
    std::uint64_t generation = 0;
};

/// All input is processed, and all members have committed their output. No event follows.
template <class Summary>
struct checkpoint_finished {
    std::uint64_t epoch = 0;
    Summary summary{};
};

/// This worker may exit, although the job has not finished. No event follows.
struct checkpoint_stopped {
    std::string error; ///< why it does not fit the stored job; empty after stop()
};

template <class Summary>
using checkpoint_event =
    std::variant<checkpoint_restore<Summary>, checkpoint_begin, checkpoint_committed<Summary>,
                 checkpoint_standby, checkpoint_finished<Summary>, checkpoint_stopped>;

} // namespace joinery::stream
