// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"
#include "../../../wire/hash.hpp"
#include "../../keyed_state.hpp"
#include "../../live_step.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace joinery::stream::detail::outboxes {

/// What this program says about the rows of each chunk that it begins.
struct chunk_header {
    std::string bytes;              ///< the first of the chunk
    std::set<std::uint32_t> fields; ///< see keyed::list_fields
    std::string layout;             ///< an encoded keyed::value_layout
    std::uint64_t type_digest = 0;  ///< of the fields and the layout
};

/// What is stored beside a chunk. Chunks of 0.6 have none.
struct chunk_notes {
    /// For each dead letter that has any: its offset in the chunk, key, headers and timestamp.
    std::string letter_details;
    /// Those of the program that has emitted the rows.
    std::optional<std::set<std::uint32_t>> fields = {};
    std::string layout = {};
};

/// A chunk is the kind of the row's type, and entries: 0 and a row, or 1 and a dead letter.
template <class Row>
class chunk_codec {
public:
    chunk_codec() {
        writer_.fixed32(kind);
        header_.bytes = keyed::text_of(writer_.bytes());
        coverage_ = keyed::list_fields<Row, true>(header_.fields, 0);
        header_.layout = layout_.encode();
        wire::writer type;
        wire::put(type, header_.fields);
        wire::put(type, header_.layout);
        header_.type_digest = wire::content_hash64(type.bytes());
    }

    const chunk_header& header() const { return header_; }
    /// An entry holds until the next call.
    std::string_view entry(const Row& row) { return encoded(false, row); }
    std::string_view entry(const dead_letter& it) {
        return encoded(true, it.reason, it.partition, it.offset, it.place, it.detail, it.bytes);
    }
    /// The rest of a dead letter; empty if it has no key, headers or timestamp.
    static std::string details(const dead_letter& letter) {
        if (!has_details(letter)) return {};
        std::optional<std::int64_t> milliseconds;
        if (letter.timestamp) milliseconds = letter.timestamp->time_since_epoch().count();
        wire::writer w;
        wire::put(w, letter.key);
        wire::put(w, letter.headers);
        wire::put(w, milliseconds);
        return std::string(keyed::text_of(w.bytes()));
    }

    /// Returns whether it has skipped fields that `Row` lacks.
    bool decode(const std::string& chunk, const chunk_notes& notes, live_step<Row>& into) const {
        const bool may_skip = has_only_gained_fields(notes);
        wire::reader r(keyed::bytes_of(chunk), keyed::value_limits);
        // An opaque part may hide a rename. Then only the row and the structs directly in it skip.
        if (may_skip && coverage_ == keyed::field_coverage::complete)
            r.on_unknown(wire::unknown_fields::skip);
        wire::reader details(keyed::bytes_of(notes.letter_details), keyed::value_limits);
        bool has_skipped = false;
        const keyed::part_messages conflicts = conflicts_with(notes);

        if (r.fixed32() != kind) r.fail(wire::errc::wrong_type);
        while (r.left() != 0) {
            const std::size_t offset = r.offset();
            bool is_letter = false;
            wire::get(r, is_letter);
            if (is_letter) {
                get_letter(r, into.dead_letters.emplace_back());
                if (begins_with(details, offset)) get_details(details, into.dead_letters.back());
            } else if (may_skip) {
                wire::members_beside<Row> unknown;
                wire::get(r, into.outputs.emplace_back(), unknown);
                has_skipped = has_skipped || unknown != wire::members_beside<Row>();
            } else {
                wire::get(r, into.outputs.emplace_back());
            }
            if (is_letter || conflicts.empty()) continue;
            const std::string_view row =
                std::string_view(chunk).substr(offset, r.offset() - offset);
            if (const std::string* conflict = conflicts.find_in(row)) refuse_rows(*conflict);
        }
        if (!r.ok()) refuse_rows(wire::decode_error(r.error()).what());
        if (!details.ok() || details.left() != 0)
            throw keyed_state_error("outbox: the checkpoint of key group " +
                                    std::to_string(into.slot.index()) +
                                    " has damaged details of a dead letter");
        return has_skipped || r.skipped_fields() != 0;
    }

private:
    static constexpr std::uint32_t kind = keyed::value_codec<Row>::kind;

    [[noreturn]] static void refuse_rows(const std::string& why) {
        throw keyed_state_error(
            "outbox: the checkpoint has rows that this program cannot read (" + why +
            "); let the program that has emitted them run until it stops cleanly");
    }
    keyed::part_messages conflicts_with(const chunk_notes& notes) const {
        if (notes.layout == header_.layout) return {};
        return keyed::value_layout::decode(notes.layout).conflicts_with(layout_);
    }

    /// A row omits its fields that are zero, so its bytes cannot tell a new field from a renamed
    /// one. Only the list of the emitting program can.
    bool has_only_gained_fields(const chunk_notes& notes) const {
        return notes.fields && coverage_ != keyed::field_coverage::too_deep &&
               notes.fields->size() > header_.fields.size() &&
               std::ranges::includes(*notes.fields, header_.fields);
    }

    static void get_letter(wire::reader& r, dead_letter& it) {
        const auto get_all = [&](auto&... parts) { (wire::get(r, parts), ...); };
        get_all(it.reason, it.partition, it.offset, it.place, it.detail, it.bytes);
        if (it.reason > dead_reason::lost) r.fail(wire::errc::bad_value);
    }
    static bool begins_with(const wire::reader& details, std::size_t offset) {
        return details.left() != 0 &&
               wire::reader(details.ahead(), keyed::value_limits).varint() == offset;
    }
    static void get_details(wire::reader& r, dead_letter& letter) {
        r.varint(); // the offset
        std::optional<std::int64_t> milliseconds;
        wire::get(r, letter.key);
        wire::get(r, letter.headers);
        wire::get(r, milliseconds);
        if (milliseconds) letter.timestamp = timestamp(timestamp::duration(*milliseconds));
    }

    std::string_view encoded(const auto&... parts) {
        writer_.clear();
        (wire::put(writer_, parts), ...);
        return keyed::text_of(writer_.bytes());
    }

    wire::writer writer_;
    keyed::value_layout layout_ = keyed::layout_of<Row>();
    chunk_header header_;
    keyed::field_coverage coverage_ = keyed::field_coverage::complete;
};

} // namespace joinery::stream::detail::outboxes
