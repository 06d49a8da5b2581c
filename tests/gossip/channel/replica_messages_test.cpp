// SPDX-License-Identifier: Apache-2.0
#include "../support/puppet.hpp"
#include "../support/replica_store.hpp"
#include "../support/shop_replica.hpp"

#include <doctest/doctest.h>

#include <array>
#include <chrono>
#include <cstddef>
#include <span>
#include <vector>

namespace replica_messages_test {

namespace gossip = joinery::gossip;
using gossip_test::shop_replica;

TEST_CASE("a replica exchanges messages before its first answer, and while its disk is behind") {
    const gossip::time_point now(std::chrono::hours(1));
    gossip::identity who;
    who.name = who.address = "a";
    gossip::config settings = config_of(who);
    settings.max_messages = 1;
    gossip_test::simulated_store disk;
    gossip::random chance(1);
    shop_replica before(who, settings);
    gossip_test::order(before, 1);
    disk.sync(before, chance);
    who.stored = disk.records();
    shop_replica at(who, settings);
    REQUIRE(at.self() == before.self()); // so it asks first, and the puppet never answers
    gossip_test::order(at, 2);

    gossip_test::puppet other({.name = "b", .address = "b"});
    other.take_messages();
    REQUIRE(other.meet(at, "a", now));
    const auto peer = at.members().at(0).id;
    const std::vector message{std::byte{27}, std::byte{1}};
    at.receive("b", other.seal(message), now);
    const auto came = at.poll_message();
    REQUIRE((came && came->from == peer));
    std::array<std::byte, 1400> buffer{};
    const auto out = at.seal(peer, came->bytes, buffer);
    REQUIRE(out);
    other.hear(std::span(buffer).first(out->size));
    CHECK((other.heard.back() == message));
}

} // namespace replica_messages_test
