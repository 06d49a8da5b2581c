// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../storage/detail/shared/log_frame.hpp"
#include "../../../wire/codec.hpp"
#include "outbox.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

namespace joinery::gossip::detail {

/// The body of one frame in a document's record. docs/internals/stored-document.md is normative.
struct document_entry {
    using bytes_view = std::span<const std::byte>;
    /// The numbers are stored.
    enum class kind : std::uint8_t { head, merged, update, sent, refused, partial, token };

    kind what = kind::head;
    update_range numbers = {}; ///< of a head: the format, and the entries of the snapshot
    std::uint64_t token = 0;   ///< see id_cache
    bytes_view payload = {};

    /// A token with the server_ids as its payload, which release 0.9 passes over.
    static document_entry of_servers(std::uint64_t same_token, bytes_view ids) {
        return {.what = kind::token, .token = same_token, .payload = ids};
    }

    /// Whether the payload is a state or a delta.
    bool has_value() const {
        return (what == kind::merged || what == kind::update) && !payload.empty();
    }

    /// Nothing if the body is no entry of this release.
    static std::optional<document_entry> parse(bytes_view body) {
        if (body.empty() || body.front() != frame_kind) return std::nullopt;
        wire::detail::brief_reader r(body.subspan(1));
        document_entry entry;
        entry.what = static_cast<kind>(r.u8());
        entry.numbers.first = r.varint();
        entry.numbers.last = r.varint();
        entry.token = r.varint();
        entry.payload = body.last(r.left());
        if (!r.ok() || entry.what > kind::token) return std::nullopt;
        return entry;
    }
    /// Precondition: `frames` has only good frames.
    void append_to(std::vector<std::byte>& frames) const {
        wire::writer w;
        w.u8(static_cast<std::uint8_t>(what));
        w.varint(numbers.first);
        w.varint(numbers.last);
        w.varint(token);
        w.raw(payload);
        const std::uint64_t previous =
            frames.empty() ? first_link : storage::detail::link_before(frames, frames.size());
        storage::detail::append_frame(frames, previous, frame_kind, w.bytes());
    }

    /// Whether a document could have written this body. The test is strict, so that a search
    /// through a torn write of many megabytes hashes next to nothing.
    static bool is_plausible(bytes_view body) {
        const auto entry = parse(body);
        if (!entry) return false;
        const bytes_view rest = entry->payload;
        if (entry->has_value())
            return rest.size() > 1 && rest[0] == std::byte{'J'} && rest[1] == std::byte{'N'};
        if (entry->what == kind::token)
            return entry->numbers.first == 0 && entry->numbers.last == 0;
        return rest.size() == (entry->what == kind::head ? sizeof(std::uint32_t) : 0);
    }

    static constexpr std::uint64_t first_link = 1;
    static constexpr std::byte frame_kind{1}; ///< begins each body
};

inline constexpr storage::detail::log_format document_format{
    .first_link = document_entry::first_link,
    .may_be_body = document_entry::is_plausible,
    .search_effort = 16,
    .has_single_writes = true};

} // namespace joinery::gossip::detail
