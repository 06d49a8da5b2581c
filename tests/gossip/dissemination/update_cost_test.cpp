// SPDX-License-Identifier: Apache-2.0
#include "../support/members.hpp"

#include <crdt/or_set.hpp>
#include <gossip/detail/dissemination/batching.hpp>
#include <gossip/engine.hpp>

#include <doctest/doctest.h>

namespace update_cost_test {

using namespace gossip_test;

namespace {

namespace crdt = joinery::crdt;

using state = crdt::or_set<std::string>;
using network = testing::network<gossip::engine<state>>;

constexpr std::size_t nodes = 16, updates = 16;

network settled() {
    network net(5, {0, 0, 10ms, 10ms});
    for (std::size_t node = 0; node < nodes; ++node) {
        gossip::config made{.incarnation = 1};
        made.name = member_name(node);
        made.address = member_address(node);
        made.seeds = {member_address(0), member_address(1)};
        net.add(made.address, gossip::engine<state>(made, 500 + node));
    }
    net.run_for(30s);
    return net;
}

// The bytes of all messages but membership's, which are the same at rest.
std::uint64_t payload_of(const network& net) {
    std::uint64_t sum = 0;
    for (std::size_t node = 0; node < nodes; ++node) {
        const auto counts = net.engine(node).statistics();
        for (std::size_t kind = 0; kind < counts.kinds; ++kind)
            if (!gossip::detail::is_membership(static_cast<gossip::detail::kind>(kind)))
                sum += counts.bytes_out_by_kind[kind];
    }
    return sum;
}

// The bytes that a node sends for an update of 100 bytes.
double cost_of_update(network net, const testing::faults& path) {
    net.set_faults(path);
    net.run_for(20s);
    const auto before = payload_of(net);
    for (std::size_t each = 0; each < updates; ++each) {
        net.engine(each % nodes).update([&](state& all, crdt::replica_id self) {
            return all.add(self, std::string(98, 'x') + std::to_string(10 + each));
        });
        net.run_for(2s);
    }
    for (std::size_t node = 0; node < nodes; ++node)
        CHECK(std::as_const(net).engine(node).state().size() == updates);
    return static_cast<double>(payload_of(net) - before) / nodes / updates;
}

} // namespace

TEST_CASE("an update costs about the same where datagrams are lost") {
    const network net = settled();
    const double clean = cost_of_update(net, {0, 0, 10ms, 10ms});
    CHECK(clean > 100);
    for (const std::uint32_t per_mille : {10U, 100U}) {
        const double lossy = cost_of_update(net, {per_mille, 0, 10ms, 10ms});
        MESSAGE("bytes a node, " << per_mille << " per mille lost: " << lossy
                                 << ", none: " << clean);
        CHECK(lossy < (per_mille == 10 ? 1.3 : 1.5) * clean);
    }
    CHECK(cost_of_update(net, {0, 0, 50ms, 50ms}) < 1.5 * clean);

    network healed = net;
    healed.set_faults({100, 0, 10ms, 10ms});
    healed.run_for(60s);
    CHECK(cost_of_update(healed, {0, 0, 10ms, 10ms}) < 1.3 * clean);
}

TEST_CASE("a stream waits for the turn of news, until its items have a quarter of a megabyte") {
    const gossip::time_point now{}, news = now + 100ms;
    gossip::detail::batching batches;
    batches.cut(1000, now, news);
    CHECK(batches.due(260'000, news) == news);
    CHECK(batches.due(270'000, news) == now);
}

TEST_CASE("a stream goes on across intervals, and ends after a calm one") {
    const gossip::time_point now{}, news = now + 100ms;
    gossip::detail::batching batches;
    batches.begin_interval(1000);
    batches.cut(1001, now, news);
    CHECK(batches.due(0, news) == news);
    batches.begin_interval(1010);
    batches.cut(1011, now, news);
    CHECK(batches.due(0, news) == now);
}

} // namespace update_cost_test
