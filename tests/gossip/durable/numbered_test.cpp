// SPDX-License-Identifier: Apache-2.0
#include "../support/shop_replica.hpp"

#include <gossip/detail/durable/numbered.hpp>

#include <doctest/doctest.h>

#include <string>

namespace numbered_test {

namespace crdt = joinery::crdt;

TEST_CASE("a completed part has its canonical bytes, whichever fields are present") {
    const crdt::replica_id self = crdt::replica_id::of("a", 1), peer = crdt::replica_id::of("b", 1);
    joinery::gossip::detail::numbered<gossip_test::shop_state> all;
    all.numbers = crdt::version_vector::of(peer, 7);
    for (unsigned fields = 0; fields < 48; ++fields) { // among ever more ids
        all.numbers.increment(fields == 3 ? self : crdt::replica_id::of("other", fields));
        decltype(all) part;
        if ((fields & 1U) != 0) part.state.names.put(self, 1, 1, std::string(200, 'x'));
        if ((fields & 2U) != 0) part.state.open.add(peer, 1);
        if ((fields & 4U) != 0) part.state.orders.increment(self);
        const auto bytes = all.complete(part, self, 3);
        CHECK(bytes == joinery::wire::encode_nested(part));
        CHECK(part.numbers.get(self) == ((fields & 5U) != 0 ? 3U : 0U));
        CHECK(part.numbers.get(peer) == ((fields & 2U) != 0 ? 7U : 0U));
        CHECK(part.numbers.size() <= 2);
    }
}

} // namespace numbered_test
