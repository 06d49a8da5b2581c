// SPDX-License-Identifier: Apache-2.0
#pragma once

// The records of journals, layers and memory blocks; docs/internals/checkpointer.md has their
// bytes.

#include "../../../wire/codec.hpp"
#include "../../keyed_state_error.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace joinery::stream::detail::keyed {

inline constexpr std::size_t max_key_bytes = std::size_t{64} << 10U;
inline constexpr std::size_t max_value_bytes = std::size_t{256} << 20U;
/// What could be written can be read.
inline constexpr wire::limits value_limits{max_value_bytes, SIZE_MAX, SIZE_MAX, 256};

inline std::string_view text_of(std::span<const std::byte> bytes) {
    return bytes.empty()
               ? ""
               : std::string_view(reinterpret_cast<const char*>(bytes.data()), bytes.size());
}
inline std::span<const std::byte> bytes_of(std::string_view text) {
    return std::as_bytes(std::span(text));
}

struct record {
    std::string_view key;
    std::string_view value = {}; ///< null in a tombstone, unlike in an empty value

    bool is_tombstone() const { return value.data() == nullptr; }
};

inline void append_varint(std::string& to, std::uint64_t number) {
    if (number < 0x80U) return to.push_back(static_cast<char>(number));
    std::array<std::byte, wire::max_varint> digits{};
    to += text_of(std::span(digits).first(wire::store_varint(digits.data(), number)));
}
inline void append(std::string& to, const record& next) {
    append_varint(to, next.key.size());
    append_varint(to, next.is_tombstone() ? 0 : next.value.size() + 1);
    to += next.key;
    to += next.value;
}
inline std::size_t size_of(const record& which) {
    std::size_t size = 2 + which.key.size() + which.value.size();
    for (std::size_t length : {which.key.size(), which.value.size() + 1})
        for (; length >= 0x80U; length >>= 7U) ++size;
    return size;
}

[[noreturn]] inline void refuse_journal(const std::string& why) {
    throw keyed_state_error("keyed_state: a journal " + why +
                            "; another program or a later release has written it");
}

/// Takes a length off the front; nothing if the bytes end within it.
inline std::optional<std::size_t> take_length(std::string_view& from) {
    std::size_t length = 0;
    for (unsigned shift = 0; !from.empty(); shift += 7) {
        const auto digit = static_cast<unsigned char>(from.front());
        from.remove_prefix(1);
        if (shift == 28 && digit > 1) refuse_journal("has an oversized record");
        length |= std::size_t{digit & 0x7fU} << shift;
        if (digit < 0x80U) return length;
    }
    return std::nullopt;
}
/// Takes a record off the front. If the bytes end within it, they stay as they are.
inline std::optional<record> take_any_record(std::string_view& from) {
    std::string_view rest = from;
    const std::optional<std::size_t> key_size = take_length(rest), tag = take_length(rest);
    if (!key_size || !tag) return std::nullopt;
    const std::size_t value_size = *tag == 0 ? 0 : *tag - 1;
    if (*key_size + value_size > rest.size()) return std::nullopt;
    from = rest.substr(*key_size + value_size);
    return record{{rest.data(), *key_size},
                  {*tag == 0 ? nullptr : rest.data() + *key_size, value_size}};
}
/// The same with a short path for an entry whose lengths have one byte each. Searches in blocks
/// spend their time here.
[[gnu::always_inline]] inline std::optional<record> take_record(std::string_view& from) {
    if (from.size() > 2) {
        const std::size_t key_size = static_cast<unsigned char>(from[0]);
        const std::size_t tag = static_cast<unsigned char>(from[1]);
        const std::size_t size = 2 + key_size + tag - 1;
        if (key_size < 0x80U && tag < 0x80U && tag != 0 && size <= from.size()) {
            const char* const key = from.data() + 2;
            from.remove_prefix(size);
            return record{{key, key_size}, {key + key_size, tag - 1}};
        }
    }
    // Passing a copy lets the caller keep `from` in registers.
    std::string_view rest = from;
    const std::optional<record> result = take_any_record(rest);
    from = rest;
    return result;
}

/// Each append begins with a record without a key. Its value is the format and the group's live
/// bytes after the append.
inline constexpr std::uint8_t journal_format = 1;

inline void append_header(std::string& to, std::uint64_t live_bytes) {
    std::string value(1, static_cast<char>(journal_format));
    append_varint(value, live_bytes);
    append(to, {{}, value});
}
inline std::uint64_t live_bytes_in(const record& header) {
    wire::reader r(bytes_of(header.value));
    const bool is_known = r.u8() == journal_format;
    const std::uint64_t live_bytes = r.varint();
    if (!is_known || !r.ok() || r.left() != 0) refuse_journal("has an unknown format");
    return live_bytes;
}

} // namespace joinery::stream::detail::keyed
