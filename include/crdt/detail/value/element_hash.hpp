// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"
#include "../../../wire/hash.hpp"

#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

namespace joinery::crdt::detail {

/// Integers, and arrays of them, whose memory tells them apart.
template <class T>
inline constexpr bool plain_element = wire::detail::integer<T>;
template <wire::detail::integer I, std::size_t N>
inline constexpr bool plain_element<std::array<I, N>> = !std::same_as<I, bool>;

/// Whether element_hash() tells all elements apart: it mixes integers, and loses nothing of them.
template <class T>
inline constexpr bool exact_hash = std::integral<T> && sizeof(T) <= sizeof(std::uint64_t);

/// A hash of an element's canonical bytes, for use in memory alone.
template <class T>
std::uint64_t element_hash(const T& value) {
    if constexpr (exact_hash<T>) {
        return wire::mix(static_cast<std::uint64_t>(value));
    } else if constexpr (wire::detail::integer<T>) {
        return wire::mix(static_cast<std::uint64_t>(value >> 64),
                         static_cast<std::uint64_t>(value));
    } else if constexpr (plain_element<T>) {
        return wire::content_hash64(std::as_bytes(std::span(value)));
    } else if constexpr (std::same_as<T, std::string>) {
        return wire::content_hash64(std::as_bytes(std::span(value)));
    } else {
        wire::writer w;
        wire::put(w, value);
        return wire::content_hash64(w.bytes());
    }
}

} // namespace joinery::crdt::detail
