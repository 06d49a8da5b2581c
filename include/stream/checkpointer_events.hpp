// SPDX-License-Identifier: Apache-2.0
#pragma once

// What a checkpointer and its processor tell each other. stream::checkpointer has short names.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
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

/// Names the content of a journal by its last append or trim. Equal versions have equal bytes.
struct checkpoint_version {
    std::uint64_t token = 0; ///< of the generation; both are 0 for a journal that was never written
    std::uint64_t epoch = 0;

    friend bool operator==(const checkpoint_version&, const checkpoint_version&) = default;
};

/// What one epoch does to a journal. checkpoint_journal::append makes it.
struct checkpoint_append {
    std::uint64_t token = 0;
    checkpoint_version previous = {};
    std::uint64_t begin = 0;
    std::vector<std::byte> bytes = {};
};

/// A key group's journal: bytes that grow at the end and are trimmed at the front.
struct checkpoint_journal {
    std::uint64_t token = 0; ///< of the generation that has restored it
    checkpoint_version version = {};
    std::uint64_t begin = 0, end = 0; ///< offsets, which never fall

    /// Adds the bytes, and drops what lies before `new_begin`, which is at most the former end.
    /// Call it once in each epoch, also without bytes, and put the result into the snapshot.
    checkpoint_append append(std::uint64_t epoch, std::vector<std::byte> bytes,
                             std::optional<std::uint64_t> new_begin = {}) {
        checkpoint_append made{token, version, new_begin.value_or(begin), std::move(bytes)};
        if (!made.bytes.empty() || made.begin != begin) version = {token, epoch};
        begin = made.begin;
        end += made.bytes.size();
        return made;
    }
};

/// Verified bytes of a journal, from an offset on.
struct checkpoint_part {
    std::uint32_t group = 0;
    std::uint64_t offset = 0;
    std::vector<std::byte> bytes = {};
};

/// One member's state at the barrier of an epoch.
template <class Summary>
struct checkpoint_snapshot {
    std::map<std::uint32_t, std::vector<std::byte>> groups = {}; ///< those that have changed
    /// All of this member's. One that an earlier snapshot reported as ended may be left out.
    std::map<std::string, input_position> inputs = {};
    std::map<std::uint32_t, Summary> summaries = {}; ///< whole; those that have changed
    /// Without one the epoch has none either, unless all inputs of this member have ended.
    std::optional<std::int64_t> watermark = {};
    /// With has_journals: one for each of this member's groups.
    std::map<std::uint32_t, checkpoint_append> journals = {};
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

    /// Unique to this generation, even if its number returns after a backup was restored or the job
    /// was deleted. All members have the same. Put it into the names of transactions.
    std::uint64_t token = 0;
    /// This state was taken in an epoch of the kind `end`, and another such epoch will follow.
    bool is_after_end = false;
    /// The watermark of the newest epoch up to this checkpoint that had one.
    std::optional<std::int64_t> last_watermark = {};
    /// With has_journals: those of all this member's groups. `fetch` reads their bytes.
    std::map<std::uint32_t, checkpoint_journal> journals = {};
    /// The key group of each of this member's inputs that is tied to one.
    std::map<std::string, std::uint32_t> input_groups = {};
    /// The first stored position among all inputs of the job, or empty. A member whose inputs are
    /// all new can learn the format of positions from it.
    std::string first_position = {};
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
    /// It has left a generation without that generation's last commit, so input will be replayed.
    bool has_uncommitted_work = false;
};

template <class Summary>
using checkpoint_event =
    std::variant<checkpoint_restore<Summary>, checkpoint_begin, checkpoint_committed<Summary>,
                 checkpoint_standby, checkpoint_finished<Summary>, checkpoint_stopped>;

} // namespace joinery::stream
