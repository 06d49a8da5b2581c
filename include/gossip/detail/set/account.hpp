// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/hash.hpp"
#include "../datagram/layout.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::gossip::detail::sets {

/// Whose documents a set holds: on which servers, and as which user (rule S18).
///
/// Invariant  `servers` has each id once. The first is the one that the set goes by.
struct account {
    static constexpr std::size_t max_servers = 64;
    /// Stands for the user of a link between two servers.
    static constexpr std::uint32_t a_server = 0;

    std::uint64_t own_id = 0; ///< as old as the catalogue, so that each backup has it
    std::vector<std::uint64_t> servers;
    bool has_user = false; ///< it has connected to a server
    std::uint32_t user = 0;

    static std::uint32_t hash_of(std::string_view user_name) {
        const auto hash = static_cast<std::uint32_t>(wire::content_hash64(bytes_of(user_name)));
        return hash == a_server ? 1 : hash;
    }

    /// Whether it syncs with a server that may refuse it something.
    bool is_device() const { return has_user && user != a_server; }
    bool has_any_of(std::span<const std::uint64_t> ids) const {
        return std::ranges::find_first_of(ids, servers) != ids.end();
    }
    void add_servers(std::span<const std::uint64_t> ids) {
        for (const std::uint64_t id : ids)
            if (servers.size() < max_servers && !std::ranges::contains(servers, id))
                servers.push_back(id);
    }

    /// The same, but ahead of those that it has.
    void prefer_servers(std::span<const std::uint64_t> ids) {
        const std::vector<std::uint64_t> earlier = std::exchange(servers, {});
        add_servers(ids);
        add_servers(earlier);
    }

    static void layout(auto& m, auto io) {
        io.fixed(m.own_id).list(m.servers, sizeof m.own_id).fixed(m.has_user, m.user);
    }
    friend bool operator==(const account&, const account&) = default;
};

} // namespace joinery::gossip::detail::sets
