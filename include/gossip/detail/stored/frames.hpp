// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/function_ref.hpp"
#include "../../../wire/hash.hpp"
#include "../../../wire/reader.hpp"
#include "../../../wire/writer.hpp"
#include "../own_bytes.hpp"

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace joinery::gossip::detail {

/// The frames of a document's record: a length, a body, and a checksum that links the body to all
/// frames before it. They are those of a log_file, whose reader is slower, because it remembers
/// each link to recognise a repeated write. A document repeats none.
struct document_frames {
    using bytes_view = std::span<const std::byte>;
    static constexpr std::size_t link_size = 8;

    /// Precondition: `frames` has only good frames.
    static void append(std::vector<std::byte>& frames, bytes_view body) {
        wire::writer w;
        w.varint(body.size());
        w.raw(body);
        w.fixed64(link_after(last_link(frames), body));
        frames.insert(frames.end(), w.bytes().begin(), w.bytes().end());
    }

    /// Calls f(body) for each frame before the first bad one, and returns their size.
    static std::size_t read(bytes_view bytes, containers::function_ref<void(bytes_view)> f) {
        wire::reader r(bytes, limits_of_own_bytes({}));
        for (std::uint64_t link = first_link;;) {
            const std::size_t good = r.offset();
            const bytes_view body = r.raw(r.length());
            link = link_after(link, body);
            if (r.fixed64() != link || !r.ok()) return good;
            f(body);
        }
    }

    /// Whether the bytes after the `good` ones are damage. A crash tears only the last write, which
    /// is one frame, so no good frame follows a torn one.
    static bool is_damaged(bytes_view bytes, std::size_t good) {
        const bytes_view rest = bytes.subspan(good);
        return has_only_a_bad_link(rest, last_link(bytes.first(good))) || ends_in_good_frame(rest);
    }

private:
    static constexpr std::uint64_t first_link = 1;

    static std::uint64_t link_after(std::uint64_t previous, bytes_view body) {
        return wire::mix(previous, wire::content_hash64(body));
    }
    static std::uint64_t last_link(bytes_view frames) {
        return frames.empty() ? first_link : wire::reader(frames.last(link_size)).fixed64();
    }

    /// Whether the second frame is linked to the body of the first.
    static bool has_only_a_bad_link(bytes_view bytes, std::uint64_t previous) {
        wire::reader r(bytes, limits_of_own_bytes({}));
        const std::uint64_t right_link = link_after(previous, r.raw(r.length()));
        r.fixed64();
        const std::uint64_t next_link = link_after(right_link, r.raw(r.length()));
        return r.fixed64() == next_link && r.ok();
    }
    /// Whether the last frame is linked to the 8 bytes before it.
    static bool ends_in_good_frame(bytes_view bytes) {
        const wire::limits allowed = limits_of_own_bytes({});
        for (std::size_t at = 0; at < bytes.size(); ++at) {
            wire::reader r(bytes.subspan(at), allowed);
            const std::uint64_t previous = r.fixed64();
            const bytes_view body = r.raw(r.length());
            const std::uint64_t link = r.fixed64();
            if (r.ok() && r.left() == 0 && link == link_after(previous, body)) return true;
        }
        return false;
    }
};

} // namespace joinery::gossip::detail
