// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"
#include "../../../wire/hash.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

// The logs of replicas, shards and documents are sequences of frames. A frame is a varint length, a
// body, and a link: a checksum of the body and of the previous link, and so of all earlier frames.
namespace joinery::storage::detail {

using bytes_view = std::span<const std::byte>;

inline constexpr std::size_t link_size = 8;

inline std::uint64_t link_after(std::uint64_t previous, bytes_view body) {
    return wire::mix(previous, wire::content_hash64(body));
}
/// The link that is stored just before `offset`. Precondition: offset >= link_size.
inline std::uint64_t link_before(bytes_view log, std::size_t offset) {
    return wire::detail::load_le<std::uint64_t>(log.data() + offset - link_size);
}

/// A frame as it is stored; its link may be wrong.
struct log_frame {
    bytes_view body; ///< never empty
    std::uint64_t link = 0;
    std::size_t end = 0; ///< the offset of the next frame

    /// Nothing if the bytes at `offset` are no length, or the log ends before that frame does.
    static std::optional<log_frame> at(bytes_view log, std::size_t offset) {
        wire::detail::brief_reader r(log.subspan(offset));
        const std::uint64_t length = r.varint();
        const bytes_view rest = log.last(r.left());
        if (length == 0 || rest.size() < link_size || length > rest.size() - link_size)
            return std::nullopt;
        const bytes_view body = rest.first(wire::as_size(length));
        const std::size_t end = log.size() - rest.size() + body.size() + link_size;
        return log_frame{body, link_before(log, end), end};
    }

    /// The frame that fills the bytes from `begin` to `end`, whatever its stored length says.
    /// Nothing unless it follows the link `previous`.
    static std::optional<log_frame> between(bytes_view log, std::size_t begin, std::size_t end,
                                            std::uint64_t previous) {
        constexpr std::size_t max_width = 5;
        for (std::size_t width = 1; width <= max_width && begin + width + link_size < end;
             ++width) {
            const bytes_view body = log.subspan(begin + width, end - begin - width - link_size);
            const log_frame frame{body, link_before(log, end), end};
            if (frame.follows(previous)) return frame;
        }
        return std::nullopt;
    }

    bool follows(std::uint64_t previous) const { return link == link_after(previous, body); }
};

/// Where the frame ends whose body is this part of the log.
inline std::size_t end_of_frame(bytes_view log, bytes_view body) {
    return static_cast<std::size_t>(body.data() - log.data()) + body.size() + link_size;
}

/// Appends a frame whose body is `kind` and `rest`, and returns its link. If memory runs out,
/// nothing has changed.
inline std::uint64_t append_frame(std::vector<std::byte>& log, std::uint64_t previous,
                                  std::byte kind, bytes_view rest) {
    const std::size_t before = log.size();
    const std::size_t length = rest.size() + 1;
    log.resize(before + wire::max_varint + length + link_size);
    const std::size_t start = before + wire::store_varint(&log[before], length);
    log.resize(start + length + link_size);
    std::byte* const body = &log[start];
    *body = kind;
    std::copy(rest.begin(), rest.end(), body + 1);
    const std::uint64_t link = link_after(previous, {body, length});
    wire::detail::store_le(body + length, link);
    return link;
}

/// What a reader knows about one kind of log.
struct log_format {
    std::uint64_t first_link = 0; ///< precedes the first frame
    /// A quick test that each body passes, and few other bytes do. Precondition: it is not empty.
    bool (*may_be_body)(bytes_view) = nullptr;
    /// How many bytes a search may hash for each byte of the log; a weak test needs more.
    std::uint64_t search_effort = 0;
    /// Whether each write is one frame, and is never repeated. Otherwise a write may have several
    /// frames, and stand in the log twice after a failure that was none.
    bool has_single_writes = false;
};

} // namespace joinery::storage::detail
