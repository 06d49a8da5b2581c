// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../wire/hash.hpp"
#include "../../wire/random_seed.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>

namespace joinery::gossip::detail {

using entropy_bytes = std::array<std::byte, 32>;

/// Fills it from the system, unless the program has set a bit of it.
inline void draw_if_missing(entropy_bytes& entropy) {
    if (entropy != entropy_bytes{}) return;
    std::array<std::uint64_t, 4> words{};
    for (std::uint64_t& each : words) each = wire::random_seed();
    std::memcpy(entropy.data(), words.data(), entropy.size());
}

/// A number that follows from the entropy. It may be public: 64 bits cannot reveal 256.
inline std::uint64_t number_from(const entropy_bytes& entropy, std::uint64_t purpose) {
    return wire::mix(wire::content_hash64(std::span(entropy)), purpose);
}

} // namespace joinery::gossip::detail
