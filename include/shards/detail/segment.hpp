// SPDX-License-Identifier: Apache-2.0
#pragma once

// One record of the log: checksummed blocks, each of whole entries. The first entry is a header.

#include "../../containers/function_ref.hpp"
#include "../../gossip/detail/shared/log_file.hpp"
#include "../../storage/detail/shared/scan_log.hpp"
#include "format.hpp"

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

namespace joinery::shards::detail {

enum class entry : std::uint8_t {
    header = 1,
    life,       ///< the id of the table's replica; ids of another life are not used again
    change,     ///< of another member
    own_change, ///< also gives the copy's id and last number
    answer,
    image, ///< a whole copy with its id
    drop
};

struct segment_header {
    std::uint8_t version = format_version;
    detail::layout layout = {};
    std::uint64_t first_needed = 1;  ///< the segments before this one are obsolete
    std::uint64_t previous_size = 0; ///< of the segment before this one

    static auto parts(auto& m) {
        return std::tie(m.version, m.layout, m.first_needed, m.previous_size);
    }
};

/// Writes an entry whose body is bytes, or has parts.
template <class Body>
void put(wire::writer& w, entry what, const Body& body) {
    w.u8(static_cast<std::uint8_t>(what));
    const std::size_t start = w.begin_sized();
    if constexpr (std::convertible_to<Body, bytes_view>)
        w.raw(body);
    else
        write_parts(w, body);
    w.end_sized(start);
}

inline constexpr std::string_view segment_prefix = "shards-log-";
inline gossip::log_file segment(std::uint64_t number) {
    return gossip::log_file(number, segment_prefix);
}
inline std::optional<std::uint64_t> segment_number(std::string_view name) {
    if (!name.starts_with(segment_prefix)) return std::nullopt;
    const std::uint64_t number = gossip::log_file::number_of(name, segment_prefix);
    return segment(number).name() == name ? std::optional(number) : std::nullopt;
}

/// A block begins with a check of its length, which tells a torn write from a damaged length.
inline std::uint32_t length_check(std::uint64_t entry_bytes) {
    return static_cast<std::uint32_t>(wire::mix(format_version, entry_bytes));
}

using storage::detail::log_end;

struct segment_contents {
    log_end end = log_end::whole;
    std::uint64_t size = 0; ///< of the blocks that count
};

/// Calls f(kind, body) for each entry before the first bad block. Throws wire::decode_error for a
/// block with a good checksum that has no entries of this format. To the rule of all logs it adds
/// the check of the length, and that an empty segment is torn, since each begins with a header.
inline segment_contents read_segment(std::uint64_t number, bytes_view bytes,
                                     containers::function_ref<void(entry, bytes_view)> f) {
    gossip::log_file file = segment(number);
    const bool is_whole = file.read(bytes, [&](gossip::log_entry, bytes_view block) {
        wire::reader r(block, own_limits);
        for (r.fixed32(); r.left() > 0;) {
            const auto what = static_cast<entry>(r.u8());
            const bytes_view body = r.raw(r.length());
            if (r.ok()) f(what, body);
        }
        if (!r.ok()) throw wire::decode_error(r.error());
    });
    if (is_whole && !bytes.empty()) return {log_end::whole, file.size};
    const bytes_view rest = bytes.subspan(wire::as_size(file.size));
    wire::reader r(rest, own_limits);
    const std::uint64_t entry_bytes = r.varint() - 5; // without log_file's kind and the check
    r.u8();
    const bool has_length = r.fixed32() == length_check(entry_bytes);
    const bool is_torn = r.error().code == wire::errc::truncated ||
                         (has_length && entry_bytes + 8 >= r.left()) ||
                         std::ranges::all_of(rest, [](std::byte b) { return b == std::byte{0}; });
    return {is_torn && !file.is_damaged() ? log_end::torn : log_end::damaged, file.size};
}

} // namespace joinery::shards::detail
