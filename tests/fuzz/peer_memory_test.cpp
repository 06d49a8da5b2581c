// SPDX-License-Identifier: Apache-2.0
#include <crdt/g_set.hpp>
#include <crdt/or_set.hpp>
#include <gossip/config.hpp>
#include <gossip/detail/datagram/message.hpp>
#include <gossip/engine.hpp>
#include <gossip/membership.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "../gossip/support/puppet.hpp"
#include "memory.hpp"

namespace peer_memory_test {

// What each member costs every other one: a cluster's size times this is what an engine needs.

namespace {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace detail = joinery::gossip::detail;
using namespace std::chrono_literals;

constexpr auto start = gossip::time_point{} + 1h;
constexpr std::size_t many = 4000;

template <class Engine>
void drop_what_it_says(Engine& at) {
    std::vector<std::byte> buffer(65536);
    while (at.poll_outgoing(buffer)) {}
    while (at.poll_event()) {}
}

// All of them greet it, and say something of their states.
template <class Engine>
void meet_all(Engine& at) {
    for (std::size_t each = 0; each < many; ++each) {
        gossip::config settings{.incarnation = 1};
        settings.name = settings.address = "n" + std::to_string(100'000 + each);
        gossip_test::puppet member(settings);
        for (int turn = 0; turn < 2; ++turn) { // it asks when it ticks, and then hears the answer
            at.tick(start);
            REQUIRE(member.meet(at, "self", start));
        }
        at.receive({}, member.seal_message(detail::digest_message{}), start);
        drop_what_it_says(at);
    }
}

template <class Engine, class Config>
void check_bytes_a_member(Config settings, std::size_t most) {
    settings.name = settings.address = "self";
    const std::size_t before = memory::used();
    const auto at = std::make_unique<Engine>(settings, 1);
    at->tick(start);
    meet_all(*at);
    const std::size_t met = (memory::used() - before) / many;
    const auto all = at->members();
    CHECK(std::count_if(all.begin(), all.end(), [](const auto& each) { return each.verified; }) ==
          many);
    MESSAGE(met << " bytes a member");
    CHECK(met <= most);
}

} // namespace

TEST_CASE("a member costs membership little memory") {
    gossip::membership_config settings;
    settings.max_members = 2 * many;
    check_bytes_a_member<gossip::membership>(settings, 860);
}

TEST_CASE("a member that an engine has talked to costs little more") {
    gossip::config settings{.incarnation = 1};
    settings.max_peers = 2 * many;
    check_bytes_a_member<gossip::engine<crdt::g_set<std::uint32_t>>>(settings, 1080);
}

TEST_CASE("one element of one more replica takes a set 64 bytes, also decoded") {
    constexpr std::size_t replicas = 60'000;
    const std::size_t start_bytes = memory::used();
    crdt::or_set<std::uint64_t> all;
    for (std::uint64_t each = 1; each <= replicas; ++each)
        all.add({joinery::wire::mix(each)}, each);
    CHECK((memory::used() - start_bytes) / replicas <= 64);
    all = joinery::wire::decode<decltype(all)>(joinery::wire::encode(all));
    CHECK(all.size() == replicas);
    CHECK((memory::used() - start_bytes) / replicas <= 64);
}

} // namespace peer_memory_test
