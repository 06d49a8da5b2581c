// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../gossip/seal.hpp"

#include <concepts>
#include <cstddef>
#include <functional>
#include <memory>
#include <span>
#include <utility>
#include <vector>

namespace joinery::extras {

/// A gossip::aead of any type that has nonces of 12 bytes and tags of 16, as ChaCha20-Poly1305 and
/// AES-GCM do. Copies share the key.
class any_cipher {
public:
    using bytes_view = std::span<const std::byte>;
    static constexpr std::size_t tag_bytes = 16;

    template <class Cipher>
        requires(!std::same_as<Cipher, any_cipher> && gossip::aead<Cipher>)
    explicit any_cipher(Cipher cipher) {
        static_assert(Cipher::tag_bytes == tag_bytes);
        const auto its = std::make_shared<const Cipher>(std::move(cipher));
        seal_ = [its](auto&&... all) { its->seal(all...); };
        open_ = [its](auto&&... all) { return its->open(all...); };
    }

    void seal(bytes_view nonce, bytes_view associated, bytes_view text,
              std::vector<std::byte>& out) const {
        seal_(nonce, associated, text, out);
    }
    bool open(bytes_view nonce, bytes_view associated, bytes_view sealed,
              std::vector<std::byte>& out) const {
        return open_(nonce, associated, sealed, out);
    }

private:
    std::function<void(bytes_view, bytes_view, bytes_view, std::vector<std::byte>&)> seal_;
    std::function<bool(bytes_view, bytes_view, bytes_view, std::vector<std::byte>&)> open_;
};

/// Makes a cipher from a key of 32 bytes.
using cipher_factory = std::function<any_cipher(std::span<const std::byte> key)>;

/// The factory of a cipher that is constructed from its key: cipher_of<sodium_cipher>.
template <gossip::aead Cipher>
any_cipher cipher_of(std::span<const std::byte> key) {
    return any_cipher(Cipher(key));
}

} // namespace joinery::extras
