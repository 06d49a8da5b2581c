// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../gossip/identity.hpp"
#include "../../../../gossip/seal.hpp"
#include "../../../any_cipher.hpp"
#include "../../system/secret_file.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::extras::detail {

/// Encrypts and decrypts the datagrams of a host.
///
/// State      the cluster's key; a channel that seals; for each secret one that opens.
/// Invariant  no nonce is used twice: before its count ends, the sealing channel is replaced by one
///            with new random bytes, which the others take for a new sender.
/// Source     the key is key stream under the secret, as in RFC 8452, section 4.
class datagram_seal {
public:
    using channel = gossip::sealed_channel<any_cipher>;
    using bytes_view = std::span<const std::byte>;
    static constexpr std::size_t overhead = channel::overhead;

    /// Uses the name and the secrets. The label stays the default, so that one rolling restart can
    /// change a cluster's: the datagram inside is authenticated under the real one.
    datagram_seal(const gossip::identity& who, const cipher_factory& cipher,
                  std::uint64_t max_seals = std::uint64_t{1} << 32U)
        : key_(key_from(who.secret, cipher)),
          name_(who.name),
          max_seals_(max_seals),
          out_(new_channel(key_)) {
        in_.push_back(new_channel(key_));
        for (const auto& each : who.accepted_secrets)
            in_.push_back(new_channel(key_from(each, cipher)));
    }

    /// No plaintext datagram of an engine or a worker has this prefix.
    static bool looks_sealed(bytes_view datagram) {
        return datagram.size() >= overhead && datagram[0] == std::byte{'J'} &&
               datagram[1] == std::byte{'S'};
    }

    std::vector<std::byte> seal(bytes_view datagram, std::uint64_t wall_ms) {
        if (out_.seals_left() == 0) out_ = new_channel(key_);
        out_.observe_wall(wall_ms);
        return out_.seal(datagram);
    }
    gossip::seal_status open(bytes_view sealed, std::vector<std::byte>& datagram,
                             std::uint64_t wall_ms) {
        for (channel& each : in_) {
            each.observe_wall(wall_ms);
            const gossip::seal_status found = each.open(sealed, datagram);
            if (found != gossip::seal_status::auth_failed) return found;
        }
        return gossip::seal_status::auth_failed;
    }

private:
    static any_cipher key_from(bytes_view secret, const cipher_factory& cipher) {
        constexpr std::string_view purpose = "joinery seal"; // a nonce has these 12 bytes
        const std::array<std::byte, 32> zeros{};
        std::vector<std::byte> stream;
        cipher(secret).seal(std::as_bytes(std::span(purpose)), {}, zeros, stream);
        return cipher(std::span(stream).first(zeros.size()));
    }
    // The channel gets no start time. With one, it would reject datagrams after each restart while
    // its clock is ahead of the sender's. The engine itself rejects those for an earlier
    // incarnation.
    channel new_channel(const any_cipher& key) const {
        gossip::identity who;
        who.name = name_;
        who.entropy = random_bytes();
        channel made(who, max_senders, max_seals_);
        made.add_key(1, key);
        return made;
    }

    static constexpr std::size_t max_senders = 4096; ///< a full cluster, restarted within a minute

    any_cipher key_;
    std::string name_;
    std::uint64_t max_seals_;
    channel out_;
    std::vector<channel> in_;
};

} // namespace joinery::extras::detail
