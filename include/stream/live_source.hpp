// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "job_rules.hpp"
#include "message.hpp"
#include "source.hpp"

#include <concepts>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace joinery::stream {

/// A source cannot hand out again what it has handed out before. The partition stops.
class input_changed : public source_failure {
public:
    using source_failure::source_failure;
};

using bookmarks_by_partition = std::map<std::uint32_t, std::vector<bookmark>>;

/// Where a partition of files continues after a restart or a takeover.
struct resume_point {
    /// As an end in `replay`: the file's bookmark was dropped here, so it is unread again.
    static constexpr std::uint64_t dropped = ~std::uint64_t{0};

    std::uint64_t offset = 0;         ///< of the next record; offsets number the records
    std::span<const bookmark> read;   ///< how far each file was read; others are unread
    std::span<const bookmark> replay; ///< what comes first, in this order: each file up to there
    job_rules rules = job_rules::v1_0;
    /// What the job's partitions have read, as far as it is known. It shows a source that a file
    /// has moved to another partition.
    const bookmarks_by_partition* job = nullptr;
};

/// One of the logs of a partition: a file with its rotated predecessors.
struct log_status {
    std::uint64_t id = 0; ///< not 0
    std::string name = {};
    bool is_caught_up = false;             ///< it has no record that is not handed out
    bool has_ended = false;                ///< and none will come
    std::optional<timestamp> written = {}; ///< when its files were last modified
};

/// A source of files that grow, rotate and vanish. Readers cannot derive one order from such a
/// folder, so the owner of a partition chooses, and the job remembers the choice.
///
///     resume(p, point)     in place of seek. The spans are valid during the call.
///     poll_message(p)      sets `bookmark` in every record, bad ones too. Throws input_changed if
///                          it cannot replay.
///     is_gone(p, file)     whether the job is to drop the file's bookmark: it is unread again
///
/// If a partition can have several logs, these give each of them a watermark:
///
///     log_of(p)            the id of the log of the last record. Marks record it for replays.
///     list_logs(p)         a vector of log_status as of the last poll, with unread and empty logs;
///                          empty while it may lack one
///     prefer_log(p, id)    this log is furthest behind in event time, and is best read next
///     is_unordered(p)      the input is finite and in any order: no record is late. Beyond
///                          max_open_bytes the job reads to the end, and resumes where it was.
///
/// It may also have:
///
///     start_bookmark(p)    an optional bookmark whose end is 0. The job stores it once, and passes
///                          it to resume among the others.
///     poll_loss(p)         an optional string on input that is gone; it becomes a dead letter
///     files_left_out(p)    how many files it cannot read
template <class S>
concept changing_source = requires(S& from, std::uint32_t p, const resume_point& point) {
    from.resume(p, point);
    { from.poll_message(p) } -> std::same_as<std::optional<message>>;
    { from.is_gone(p, std::uint64_t{0}) } -> std::same_as<bool>;
};

/// The input of a live job: any `source`, one that has poll_message(p) in place of poll(p), or a
/// changing_source. partitions() may grow. Besides the optional members of a source it may have:
///
///     caught_up(p)         the source has just confirmed that there is no record behind the last
///                          one that it handed out. Without it, the partition is never idle.
///     set_rules(p, rules)  is called with the job_rules before each seek
///     is_unreachable(p)    it waits for its server, or cannot read its files
///     keeps_records(p)     no record vanishes without records_lost, so a gap where one was counted
///                          means another input
///     has_stable_metadata  a constant: a record's key and timestamp are the same at each reading,
///                          and are compared along with its bytes
template <class S>
concept live_source = requires(S& from, const S& known, std::uint32_t p) {
    { known.partitions() } -> std::convertible_to<std::uint32_t>;
    { from.ended(p) } -> std::same_as<bool>;
} && (source<S> || changing_source<S> || requires(S& from, std::uint32_t p) {
                          from.seek(p, std::uint64_t{0});
                          { from.poll_message(p) } -> std::same_as<std::optional<message>>;
                      });

/// The next record of any live_source.
template <live_source Source>
std::optional<message> poll_message(Source& from, std::uint32_t p) {
    if constexpr (requires { from.poll_message(p); }) {
        return from.poll_message(p);
    } else {
        const std::optional<record> next = from.poll(p);
        return next ? std::optional(message{next->offset, next->bytes}) : std::nullopt;
    }
}

} // namespace joinery::stream
