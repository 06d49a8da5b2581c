// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../wire/text.hpp"

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace joinery::extras::detail {

inline constexpr std::size_t utf8_chunk = 64;

/// Whether each of utf8_chunk bytes may follow the three before it in UTF-8.
inline bool continues_utf8(const unsigned char* bytes) {
    using lanes = unsigned char __attribute__((vector_size(16)));
    const auto load = [](const unsigned char* from) {
        lanes some;
        std::memcpy(&some, from, sizeof some);
        return some;
    };
    const auto none = [](auto some) {
        const auto halves = std::bit_cast<std::array<std::uint64_t, 2>>(some);
        return (halves[0] | halves[1]) == 0;
    };
    const lanes all =
        load(bytes - 3) | load(bytes) | load(bytes + 16) | load(bytes + 32) | load(bytes + 48);
    if (none(all & 0x80)) return true;
    decltype(all == 0) wrong{};
    for (const unsigned char* at = bytes; at != bytes + utf8_chunk; at += sizeof(lanes)) {
        const lanes byte = load(at);
        const lanes last = load(at - 1);
        const auto within = (last >= 0xc0) | (load(at - 2) >= 0xe0) | (load(at - 3) >= 0xf0);
        wrong |= within ^ ((byte & 0xc0) == 0x80);
        wrong |= ((byte & 0xfe) == 0xc0) | (byte >= 0xf5);
        // Longer forms than needed, surrogates, and what is beyond U+10FFFF.
        wrong |= ((last == 0xe0) & (byte < 0xa0)) | ((last == 0xed) & (byte >= 0xa0));
        wrong |= ((last == 0xf0) & (byte < 0x90)) | ((last == 0xf4) & (byte >= 0x90));
    }
    return none(wrong);
}

/// How many bytes at the start are whole characters of UTF-8.
inline std::size_t utf8_prefix(std::string_view text) {
    std::size_t at = 0;
    const auto go_to = [&](std::size_t until) {
        for (std::size_t length = 1; at < until && length != 0; at += length)
            length = wire::character_length(text.substr(at));
        return at >= until;
    };
    if (!go_to(3)) return at;
    const auto* bytes = reinterpret_cast<const unsigned char*>(text.data());
    while (at + utf8_chunk <= text.size() && continues_utf8(bytes + at)) at += utf8_chunk;
    // The last chunk may end within a character.
    for (--at; (bytes[at] & 0xc0U) == 0x80;) --at;
    go_to(text.size());
    return at;
}

inline bool is_utf8(std::string_view text) { return utf8_prefix(text) == text.size(); }

} // namespace joinery::extras::detail
