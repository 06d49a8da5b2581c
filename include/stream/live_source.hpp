// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "message.hpp"
#include "source.hpp"

#include <concepts>
#include <cstdint>
#include <optional>
#include <span>

namespace joinery::stream {

/// A source cannot hand out again what it has handed out before. The partition stops.
class input_changed : public source_failure {
public:
    using source_failure::source_failure;
};

/// Where a partition of files continues after a restart or a takeover.
struct resume_point {
    /// As an end in `replay`: the file's bookmark was dropped here, so it is unread again.
    static constexpr std::uint64_t dropped = ~std::uint64_t{0};

    std::uint64_t offset = 0;         ///< of the next record; offsets number the records
    std::span<const bookmark> read;   ///< how far each file was read; others are unread
    std::span<const bookmark> replay; ///< what comes first, in this order: each file up to there
};

/// A source of files that grow, rotate and vanish. Readers cannot derive one order from such a
/// folder, so the owner of a partition chooses, and the job remembers the choice.
///
///     resume(p, point)     in place of seek. The spans are valid during the call.
///     poll_message(p)      sets `bookmark` in every record, bad ones too. Throws input_changed if
///                          it cannot replay.
///     is_gone(p, file)     whether the job is to drop the file's bookmark: it is unread again
template <class S>
concept changing_source = requires(S& from, std::uint32_t p, const resume_point& point) {
    from.resume(p, point);
    { from.poll_message(p) } -> std::same_as<std::optional<message>>;
    { from.is_gone(p, std::uint64_t{0}) } -> std::same_as<bool>;
};

/// The input of a live job: any `source`, one that has poll_message(p) in place of poll(p), or a
/// changing_source. partitions() may grow. Besides the optional members of a source it may have:
///
///     caught_up(p)   the source has just confirmed that there is no record behind the last one
///                    that it handed out. Without it, the partition is never idle.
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
