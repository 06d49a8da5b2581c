// SPDX-License-Identifier: Apache-2.0
#pragma once

// Needs libsodium: <sodium.h>, and -lsodium.
#include <sodium.h>

#include <cstddef>
#include <span>

namespace joinery::extras {

/// The keyed BLAKE2b of libsodium, for gossip::config::code.
inline void sodium_code(std::span<const std::byte, 16> key, std::span<const std::byte> bytes,
                        std::span<std::byte, 16> code) {
    [[maybe_unused]] static const int is_started = sodium_init();
    crypto_generichash(reinterpret_cast<unsigned char*>(code.data()), code.size(),
                       reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(),
                       reinterpret_cast<const unsigned char*>(key.data()), key.size());
}

} // namespace joinery::extras
