// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../wire/mac.hpp"
#include "../../../wire/reader.hpp"
#include "../../../wire/writer.hpp"
#include "affiliation.hpp"
#include "kind.hpp"
#include "layout.hpp"
#include "link.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace joinery::gossip::detail {

/// The versions of the protocol that this one speaks. Two that follow each other form one cluster.
inline constexpr std::uint8_t least_version = 4, greatest_version = 4;

/// `hello`, `welcome` and `rekeyed`: the datagrams between processes that do not know each other
/// yet. Who answers a hello keeps nothing of it.
struct greeting {
    kind what = kind::hello;
    std::uint8_t least = least_version;
    std::uint8_t greatest = greatest_version;
    std::uint64_t run = 0;
    std::uint64_t nonce = 0;  ///< of the hello
    std::uint64_t cookie = 0; ///< welcome: that the asker must know from now on,
    std::uint64_t next = 0;   ///< and the count of its next datagram
    std::string_view address; ///< that the sender states
    affiliation of = {};

    static void layout(auto& m, auto io) {
        io.fixed(m.what, m.least, m.greatest, m.run, m.nonce);
        if (m.what == kind::welcome) io.fixed(m.cookie, m.next);
        io.text(m.address).part(m.of);
    }

    /// @param least_bytes  filled up with zeros to this length
    std::vector<std::byte> sealed(const wire::mac& key, std::size_t least_bytes = 0) const {
        wire::writer w;
        layout(*this, putter{w});
        while (w.size() + link::code_bytes < least_bytes) w.u8(0);
        w.fixed64(key(w.bytes()).lo);
        return w.take();
    }
    /// Reads a greeting, whoever has made it; a view into the datagram.
    static std::optional<greeting> read(bytes_view datagram) {
        wire::reader r(datagram.first(datagram.size() - link::code_bytes));
        greeting made;
        layout(made, getter{r});
        if (!r.ok()) return std::nullopt;
        return made;
    }
};

/// The keys of a cluster, made from its labels and secrets.
///
/// State      those that let a member in, the newest first; those whose users are told that they
///            need another one. Each secret has a key for the own label, then one for the accepted.
class keyring {
public:
    using secrets = std::vector<std::vector<std::byte>>;

    keyring(std::string_view label, const std::vector<std::byte>& secret, const secrets& accepted,
            const secrets& former, wire::code_function code = nullptr,
            std::string_view accepted_label = {})
        : labels_(accepted_label.empty() || accepted_label == label ? 1 : 2) {
        const auto add = [&](const std::vector<std::byte>& each) {
            for (std::size_t at = 0; at < labels_; ++at) {
                const auto salt = wire::content_hash64(bytes_of(at == 0 ? label : accepted_label));
                keys_.push_back(wire::mac::derived(each, salt, code));
            }
        };
        add(secret);
        for (const auto& each : accepted) add(each);
        good_ = keys_.size();
        for (const auto& each : former) add(each);
    }

    std::size_t size() const { return good_; }
    const wire::mac& operator[](std::size_t at) const { return keys_[at]; }
    bool lets_in(std::size_t at) const { return at < good_; }
    bool has_own_label(std::size_t at) const { return at % labels_ == 0; }
    /// 0 for the own secret, then the accepted ones.
    std::size_t secret_of(std::size_t at) const { return at / labels_; }

    /// The key under which a greeting was made.
    std::optional<std::size_t> of(bytes_view greeting) const {
        const bytes_view covered = greeting.first(greeting.size() - link::code_bytes);
        for (std::size_t at = 0; at < keys_.size(); ++at)
            if (keys_[at](covered).lo == link::code_in(greeting)) return at;
        return std::nullopt;
    }

private:
    containers::column<wire::mac> keys_;
    std::size_t labels_;
    std::size_t good_ = 0;
};

} // namespace joinery::gossip::detail
