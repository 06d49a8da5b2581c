// SPDX-License-Identifier: Apache-2.0
#include <crdt/or_map.hpp>
#include <crdt/rw_set.hpp>
#include <gossip/engine.hpp>

#include <doctest/doctest.h>

#include <chrono>
#include <string>

#include "../support/wires.hpp"

namespace memory_limit_test {

using namespace std::chrono_literals;
namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace wire = joinery::wire;

namespace {

using state = crdt::or_map<int, crdt::rw_set<std::string>>;
using engine = gossip::engine<state>;

constexpr wire::limits allowed{.max_memory = 1U << 20U};

engine member(const std::string& name) {
    gossip::config settings{.incarnation = 1};
    settings.name = settings.address = name;
    settings.seeds = {"a"};
    settings.limits = allowed;
    return {settings, static_cast<unsigned char>(name[0])};
}

} // namespace

TEST_CASE("members converge although the copies of a key in one update exceed max_memory") {
    gossip_test::wires<engine> net;
    for (const std::string name : {"a", "b"}) net.nodes.emplace(name, member(name));
    net.run_for(1s);
    engine& writer = net.nodes.at("a");
    const auto add = [](auto& set, auto self) { return set.add(self, std::string(10'000, 'k')); };
    for (int round = 0; round < 2; ++round) { // the second overwrites, and so travels whole
        const state delta = writer.update([&](state& all, crdt::replica_id self) {
            state joined;
            for (int key = 0; key < 200; ++key) joined.merge(all.update(self, key, add));
            return joined;
        });
        REQUIRE_THROWS_AS(wire::decode<state>(wire::encode(delta), allowed), wire::decode_error);
        net.run_for(20s);
        CHECK(net.nodes.at("b").state() == writer.state());
    }
    net.nodes.emplace("c", member("c"));
    net.run_for(20s);
    CHECK(net.nodes.at("c").state() == writer.state());
}

} // namespace memory_limit_test
