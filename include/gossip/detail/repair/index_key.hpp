// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../wire/hash.hpp"
#include "../peer_table.hpp"
#include "../state/state_port.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace joinery::gossip::detail {

/// Which secret the entries of the state are indexed under. Two members repair only under the same
/// one, so while the secret is changed, all keep the old one until nobody needs it.
///
/// State      a hasher for each secret that lets members in, and the one in use.
/// Invariant  members announce it in the upper half of their schema.
/// Cost       O(members) an interval while there are several secrets. A change rebuilds the index,
///            once in `pause` intervals at most.
class index_key {
public:
    explicit index_key(const config& of) {
        hashers_.emplace_back(of.secret);
        for (const auto& each : of.accepted_secrets) hashers_.emplace_back(each);
    }

    /// What a member announces of its state.
    std::uint64_t schema(const state_port& state) const {
        return (hashers_[used_].id() & upper) | (state.schema() & ~upper);
    }
    static bool is_shared(std::uint64_t schema, std::uint64_t other) {
        return ((schema ^ other) & upper) == 0;
    }

    /// Takes the oldest secret that a member both talks and indexes under. True if it is another.
    bool follow(peer_table& peers, state_port& state) {
        if (hashers_.size() == 1 || peers.now() < next_) return false;
        std::size_t wanted = 0;
        for (const member_id each : peers.roster().live()) {
            const member& m = *peers.find(each);
            const std::size_t secret = peers.members.self.links.secret_of(m);
            if (is_shared(m.schema, hashers_[secret].id())) wanted = (std::max)(wanted, secret);
        }
        if (wanted == used_) return false;
        state.index_under(hashers_[wanted]);
        used_ = wanted;
        next_ = peers.now() + pause * peers.settings.interval;
        peers.members.self.schema = schema(state);
        peers.members.announce();
        return true;
    }

private:
    static constexpr std::uint64_t upper = ~std::uint64_t{0} << 32U;
    static constexpr int pause = 25;

    containers::column<wire::keyed_hasher> hashers_; ///< in the order of the keyring
    std::size_t used_ = 0;
    time_point next_ = (time_point::min)();
};

} // namespace joinery::gossip::detail
