// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"
#include "../../../wire/hash.hpp"

#include <algorithm>
#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

// The hash that gives an element of a hyperloglog its register and its rank.
namespace joinery::crdt::detail {

/// The content hash of a string's canonical bytes.
inline std::uint64_t hash_of_text(std::string_view text) {
    const auto characters = std::as_bytes(std::span(text));
    std::array<std::byte, 128> bytes;
    if (text.size() >= bytes.size()) [[unlikely]] { // its length takes more than one byte
        wire::writer w;
        w.varint(text.size());
        w.raw(characters);
        return wire::content_hash64(w.bytes());
    }
    bytes[0] = static_cast<std::byte>(text.size());
    std::ranges::copy(characters, &bytes[1]);
    return wire::content_hash64(std::span(bytes).first(1 + text.size()));
}

/// The content hash of a value's canonical bytes; those of the frequent types need no buffer that
/// grows.
template <class T>
std::uint64_t hash_of(const T& value) {
    if constexpr (std::unsigned_integral<T> && !std::same_as<T, bool> && sizeof(T) > 1 &&
                  sizeof(T) <= 8) {
        std::array<std::byte, wire::max_varint> bytes;
        const std::size_t n = wire::store_varint(bytes.data(), value);
        return wire::content_hash64(std::span(bytes).first(n));
    } else if constexpr (std::same_as<T, std::string>) {
        return hash_of_text(value);
    } else {
        wire::writer w;
        wire::put(w, value);
        return wire::content_hash64(w.bytes());
    }
}

} // namespace joinery::crdt::detail
