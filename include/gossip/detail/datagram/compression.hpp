// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "kind.hpp"
#include "layout.hpp"
#include "lz4.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

// The compressed form of a message, or of a record of a transfer or a sweep: kind::compressed, the
// first byte of the original, the length of its rest as a varint, and that rest as a block of LZ4.
namespace joinery::gossip::detail {

/// Nothing unless it saves a sixteenth.
inline std::optional<std::vector<std::byte>> compressed(bytes_view original) {
    constexpr std::size_t least_bytes = 96;
    if (original.size() < least_bytes) return std::nullopt;
    wire::writer head;
    putter{head}.fixed(kind::compressed, std::to_integer<std::uint8_t>(original.front()));
    head.varint(original.size() - 1);
    std::vector<std::byte> made = head.take();
    lz4::compressor::compress(original.subspan(1), made);
    if (made.size() > original.size() - original.size() / 16) return std::nullopt;
    return made;
}

/// The original, from what follows kind::compressed. Nothing if that is malformed, or if the
/// original would have more than `most` bytes behind its first.
inline std::optional<std::vector<std::byte>> decompressed(bytes_view body, std::size_t most) {
    wire::reader r(body);
    const std::uint8_t first = r.u8();
    const std::uint64_t length = r.varint();
    if (!r.ok() || length > most || length / lz4::max_ratio > r.left()) return std::nullopt;
    std::vector<std::byte> original(1 + wire::as_size(length));
    original.front() = static_cast<std::byte>(first);
    if (!lz4::decompress(r.raw(r.left()), std::span(original).subspan(1))) return std::nullopt;
    return original;
}

} // namespace joinery::gossip::detail
