// SPDX-License-Identifier: Apache-2.0
#pragma once

// Needs libsodium: <sodium.h>, and -lsodium.
#include <sodium.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <span>
#include <stdexcept>
#include <vector>

namespace joinery::extras {

/// ChaCha20-Poly1305 of libsodium, for gossip::sealed_channel.
///
/// Value      a key of 32 bytes.
/// Source     RFC 8439.
class sodium_cipher {
public:
    static constexpr std::size_t key_bytes = crypto_aead_chacha20poly1305_ietf_KEYBYTES;
    static constexpr std::size_t nonce_bytes = crypto_aead_chacha20poly1305_ietf_NPUBBYTES;
    static constexpr std::size_t tag_bytes = crypto_aead_chacha20poly1305_ietf_ABYTES;

    /// Throws std::invalid_argument unless the key has key_bytes, std::runtime_error if libsodium
    /// does not start.
    explicit sodium_cipher(std::span<const std::byte> key) {
        if (key.size() != key_bytes)
            throw std::invalid_argument("sodium_cipher: a key has 32 bytes");
        if (sodium_init() < 0) throw std::runtime_error("sodium_cipher: libsodium does not start");
        std::copy(key.begin(), key.end(), key_.begin());
    }

    /// Appends the ciphertext and its tag. Precondition, here and below: the nonce has nonce_bytes.
    void seal(std::span<const std::byte> nonce, std::span<const std::byte> associated,
              std::span<const std::byte> text, std::vector<std::byte>& out) const {
        const std::size_t before = out.size();
        out.resize(before + text.size() + tag_bytes);
        crypto_aead_chacha20poly1305_ietf_encrypt(bytes(out) + before, nullptr, bytes(text),
                                                  text.size(), bytes(associated), associated.size(),
                                                  nullptr, bytes(nonce), bytes(key_));
    }
    /// Appends the plaintext, or returns false.
    bool open(std::span<const std::byte> nonce, std::span<const std::byte> associated,
              std::span<const std::byte> sealed, std::vector<std::byte>& out) const {
        if (sealed.size() < tag_bytes) return false;
        const std::size_t before = out.size();
        out.resize(before + sealed.size() - tag_bytes);
        const bool is_right =
            crypto_aead_chacha20poly1305_ietf_decrypt(
                bytes(out) + before, nullptr, nullptr, bytes(sealed), sealed.size(),
                bytes(associated), associated.size(), bytes(nonce), bytes(key_)) == 0;
        if (!is_right) out.resize(before);
        return is_right;
    }

private:
    static const unsigned char* bytes(std::span<const std::byte> of) {
        return reinterpret_cast<const unsigned char*>(of.data());
    }
    static unsigned char* bytes(std::vector<std::byte>& of) {
        return reinterpret_cast<unsigned char*>(of.data());
    }

    std::array<std::byte, key_bytes> key_{};
};

} // namespace joinery::extras
