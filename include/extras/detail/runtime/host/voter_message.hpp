// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../gossip/identity.hpp"
#include "../../../../wire/mac.hpp"
#include "../../../../wire/reader.hpp"
#include "../../../../wire/schema.hpp"
#include "../../../../wire/writer.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>

namespace joinery::extras::detail {

/// Hashes of --cluster and --accept-cluster. That of the default label is 0.
struct cluster_labels {
    std::uint32_t own = 0;
    std::uint32_t accepted = 0;

    static cluster_labels of(const gossip::identity& who) {
        const auto hash = [](const std::string& label) {
            return wire::fnv1a(label) ^ wire::fnv1a("joinery");
        };
        return {hash(who.cluster),
                hash(who.accepted_cluster.empty() ? who.cluster : who.accepted_cluster)};
    }
    bool matches(cluster_labels other) const {
        return own == other.own || own == other.accepted || accepted == other.own;
    }
};

/// A datagram between extras::voters_tool and a host; see docs/internals/gossip-format.md. All have
/// the same size, so a replayed request amplifies nothing.
struct voter_message {
    using bytes_view = std::span<const std::byte>;
    enum kind_type : std::uint8_t { request = 1, list, confirm, removed };
    static constexpr std::uint64_t magic = 0x3173'7265'746f'564aU; ///< "JVoters1"
    static constexpr std::size_t size = 1024;
    static constexpr std::size_t code_at = size - 8;
    static constexpr std::size_t max_text = 980;

    kind_type kind = request;
    std::uint64_t nonce = 0;
    std::uint64_t challenge = 0;
    std::string text = {};       ///< the name to remove; in a list, one name a line
    cluster_labels cluster = {}; ///< of the sender

    /// Returns the size. Precondition: the text has at most max_text bytes.
    std::size_t write(std::span<std::byte> buffer, bytes_view secret) const {
        wire::writer w;
        for (const std::uint64_t each : {magic, nonce, challenge}) w.fixed64(each);
        w.u8(kind);
        w.varint(text.size());
        w.raw(std::as_bytes(std::span(text)));
        w.fixed32(cluster.own);
        w.fixed32(cluster.accepted);
        while (w.bytes().size() < code_at) w.u8(0);
        w.fixed64(code_of(w.bytes(), secret));
        std::copy_n(w.bytes().data(), size, buffer.data());
        return size;
    }
    /// Nothing unless the datagram is such a message, made with this secret.
    static std::optional<voter_message> read(bytes_view datagram, bytes_view secret) {
        if (datagram.size() != size) return std::nullopt;
        wire::reader r(datagram.first(code_at));
        wire::reader code(datagram.subspan(code_at));
        if (r.fixed64() != magic || code.fixed64() != code_of(datagram, secret))
            return std::nullopt;
        voter_message made;
        made.nonce = r.fixed64();
        made.challenge = r.fixed64();
        made.kind = static_cast<kind_type>(r.u8());
        for (const std::byte each : r.raw(r.length())) made.text += static_cast<char>(each);
        made.cluster.own = r.fixed32();
        made.cluster.accepted = r.fixed32();
        if (!r.ok()) return std::nullopt;
        return made;
    }

private:
    static std::uint64_t code_of(bytes_view datagram, bytes_view secret) {
        return wire::mac::derived(secret, magic)(datagram.first(code_at)).lo;
    }
};

} // namespace joinery::extras::detail
