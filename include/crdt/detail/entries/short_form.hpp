// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"

#include <array>
#include <concepts>
#include <cstddef>
#include <string>

// Constructing a wire::writer costs several times as much as encoding and hashing a short value.
namespace joinery::crdt::detail {

/// Strings below this size have a length of one byte.
inline constexpr std::size_t short_text = 0x80;
using short_bytes = std::array<std::byte, short_text + 32>;

/// Whether a type has write_short(short_bytes&), which writes its nested form and returns the size,
/// or returns 0: always for bottom. A derived type may have other bytes, so the type names itself.
template <class S>
concept has_short_form = std::same_as<typename S::writes_short, S>;

/// As wire::encoded_size.
template <class T>
std::size_t nested_size(const T& value) {
    if constexpr (std::same_as<T, std::string>) {
        if (value.size() < short_text) return 1 + value.size();
    } else if constexpr (has_short_form<T>) {
        if (short_bytes bytes; const std::size_t n = value.write_short(bytes)) return n;
    }
    return wire::encoded_size(value);
}

} // namespace joinery::crdt::detail
