// SPDX-License-Identifier: Apache-2.0
// What an engine is told, and what it counts.
#include "../support/wires.hpp"

#include <crdt/or_set.hpp>
#include <gossip/config.hpp>
#include <gossip/detail/events.hpp>
#include <gossip/engine.hpp>
#include <gossip/identity.hpp>
#include <gossip/random.hpp>

#include <doctest/doctest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace settings_test {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
using namespace std::chrono_literals;
using engine = gossip::engine<crdt::or_set<std::string>>;

TEST_CASE("the defaults are those of docs/core/engine.md") {
    const gossip::config made;
    CHECK(made.interval == 200ms);
    CHECK(made.fanout == 3);
    CHECK(made.membership);
    CHECK(made.peer_timeout == 10s);
    CHECK(made.push_bytes == 64);
    CHECK(made.bulk_bytes == 256 * 1024);
    CHECK(made.relay_bytes == 4 * 1024 * 1024);
    CHECK(made.max_blob == 16 * 1024 * 1024);
    CHECK(made.max_datagram == 1400);
    CHECK(made.max_peers == 1024);
    CHECK(made.max_outgoing == 4096);
    CHECK(made.max_events == 1024);
    CHECK(made.max_pulls == 1024);
    CHECK(made.max_ahead_ms == 60'000);
    const gossip::membership_config group;
    CHECK(group.probe_interval == 1s);
    CHECK(group.probe_timeout == 250ms);
    CHECK(group.gossip_interval == 200ms);
    CHECK(group.gossip_fanout == 3);
    CHECK(group.retry_interval == 10s);
    CHECK(group.forget_after == 24h);
    CHECK(group.helpers == 3);
    CHECK(group.suspicion == 2);
    CHECK(group.suspicion_spread == 3);
    CHECK(group.hints);
    CHECK(group.silence == 10s);
}

TEST_CASE("membership has the settings of its engine, and times that go with the interval") {
    const auto times = [](const gossip::membership_config& of) {
        return std::tuple(of.probe_interval, of.probe_timeout, of.gossip_interval,
                          of.retry_interval);
    };
    const auto counts = [](const gossip::membership_config& of) {
        return std::tuple(of.suspicion, of.max_datagram, of.max_members, of.max_from_one,
                          of.max_outgoing, of.max_events, of.confirm_joins, of.hints, of.silence);
    };
    gossip::config settings;
    CHECK(times(gossip::membership_of(settings)) == times({}));
    CHECK(counts(gossip::membership_of(settings)) == counts({}));
    settings.interval *= 3;
    CHECK(times(gossip::membership_of(settings)) ==
          std::tuple(gossip::duration(3s), gossip::duration(750ms), gossip::duration(600ms),
                     gossip::duration(30s)));
    settings.probe_intervals = 10;
    CHECK(gossip::membership_of(settings).probe_interval == 6s);
    settings.suspicion = 7;
    settings.max_datagram = 500;
    settings.max_peers = 20;
    settings.max_outgoing = 30;
    settings.max_events = 40;
    settings.confirm_joins = true;
    settings.membership = false;
    settings.peer_timeout = 50s;
    CHECK(counts(gossip::membership_of(settings)) ==
          std::tuple(7U, 500U, 20U, 10U, 30U, 40U, true, false, gossip::duration(50s)));
    settings.name = "n";
    settings.address = "a";
    settings.zone = "z";
    settings.cluster = "c";
    settings.incarnation = 6;
    settings.metadata = {std::byte{1}};
    settings.secret = {std::byte{2}};
    settings.former_secrets = {{std::byte{3}}};
    settings.accepted_secrets = {{std::byte{4}}};
    settings.seeds = {"s"};
    settings.entropy.fill(std::byte{5});
    settings.code = [](auto, auto, auto) {};
    const auto made = gossip::membership_of(settings);
    CHECK(std::tie(made.name, made.address, made.zone, made.cluster, made.incarnation,
                   made.metadata, made.secret, made.former_secrets, made.accepted_secrets,
                   made.seeds, made.entropy, made.code) ==
          std::tie(settings.name, settings.address, settings.zone, settings.cluster,
                   settings.incarnation, settings.metadata, settings.secret,
                   settings.former_secrets, settings.accepted_secrets, settings.seeds,
                   settings.entropy, settings.code));
}

TEST_CASE("an engine has the settings of its process, and all of its random bytes count") {
    gossip::identity who;
    who.name = "n";
    who.address = "a";
    who.zone = "z";
    who.cluster = "c";
    who.secret = {std::byte{2}};
    who.seeds = {"s"};
    for (std::size_t at = 0; at < who.entropy.size(); ++at)
        who.entropy[at] = static_cast<std::byte>(at);
    who.code = [](auto, auto, auto) {};
    const auto made = gossip::config_of(who);
    CHECK(std::tie(made.name, made.address, made.zone, made.cluster, made.secret, made.seeds,
                   made.entropy, made.code) == std::tie(who.name, who.address, who.zone,
                                                        who.cluster, who.secret, who.seeds,
                                                        who.entropy, who.code));
    for (std::size_t each = 0; each < 4; ++each) {
        auto other = who;
        other.entropy[8 * each + 7] ^= std::byte{1};
        for (std::size_t at = 0; at < 4; ++at)
            CHECK((other.random(at) != who.random(at)) == (at == each));
    }
}

TEST_CASE("a seed gives the numbers of splitmix64, as everywhere") {
    gossip::random chance(0);
    CHECK(chance.next() == 0xe220a8397b1dcdafU);
    CHECK(chance.next() == 0x6e789e6aa1b965f4U);
    CHECK(chance.next() == 0x06c45d188009454fU);
    CHECK(chance.below(0) == 0);
    std::size_t less = 0, true_ones = 0;
    for (int each = 0; each < 10'000; ++each) {
        const auto made = chance.below(10);
        CHECK(made < 10);
        less += made < 5 ? 1U : 0U;
        true_ones += chance.chance(1, 4) ? 1U : 0U;
    }
    CHECK(less == doctest::Approx(5000).epsilon(0.05));
    CHECK(true_ones == doctest::Approx(2500).epsilon(0.05));
}

TEST_CASE("events wait in their order; of too many the oldest are dropped and counted") {
    for (const std::size_t most : {0U, 1U, 3U}) {
        gossip::detail::events at(most);
        for (std::uint64_t each = 1; each <= 5; ++each)
            at.tell({gossip::event_kind::merged, {}, {}, {}, each, {}});
        const std::size_t kept = most == 0 ? 1 : most;
        CHECK(at.dropped() == 5 - kept);
        for (std::uint64_t each = 6 - kept; each <= 5; ++each) {
            const auto told = at.poll();
            REQUIRE(told);
            CHECK(told->amount == each);
        }
        CHECK(!at.poll());
    }
}

TEST_CASE("what one engine counts as sent the other one counts as received") {
    gossip_test::wires<engine> net;
    std::size_t datagrams = 0, bytes = 0;
    for (const std::string name : {"a", "b"}) {
        gossip::config settings{.incarnation = 1};
        settings.name = settings.address = name;
        settings.seeds = {"a", "b"};
        net.nodes.emplace(name, engine(settings, static_cast<unsigned char>(name[0])));
        net.nodes.at(name).catch_up(1); // otherwise a repair may bring an update before its item
    }
    net.passes = [&](const auto& from, const auto&, std::size_t size) {
        datagrams += from == "a" ? 1U : 0U;
        bytes += from == "a" ? size : 0U;
        return true;
    };
    for (int each = 0; each < 100; ++each) {
        auto& at = net.nodes.at(each % 3 == 0 ? "b" : "a");
        at.update([&](auto& set, auto self) {
            return set.add(self, std::string(static_cast<std::size_t>(each) * 30, 'x'));
        });
        net.run_for(50ms);
    }
    net.run_for(995ms); // nothing is on its way
    const auto a = net.nodes.at("a").statistics(), b = net.nodes.at("b").statistics();
    CHECK(a.datagrams_out == datagrams);
    CHECK(a.bytes_out == bytes);
    CHECK(b.datagrams_in == datagrams);
    CHECK(b.bytes_in == bytes);
    CHECK(a.datagrams_in == b.datagrams_out);
    CHECK(a.bytes_in == b.bytes_out);
    CHECK(a.bytes_out_by_kind == b.bytes_in_by_kind);
    CHECK(b.bytes_out_by_kind == a.bytes_in_by_kind);
    CHECK(a.updates == 66);
    CHECK(b.updates == 34);
    CHECK(a.items_made == 66);
    CHECK(a.items_received == 34);
    CHECK(b.items_received == 66);
    CHECK(a.pushes + a.items_relayed == 66);
    CHECK(b.merges_grew == 66);
    CHECK(a.entries == 100);
    CHECK(a.members_alive == 1);
    CHECK(a.members_suspect + a.members_dead + a.members_left == 0);
    CHECK(a.relay_bytes > 30 * 99 * 50);
    CHECK(a.relay_bytes <= a.relay_bytes_max);
    CHECK(a.outgoing == 0);
    CHECK(a.pulls_waiting == 0);
    CHECK(a.membership.probes > 2);
}

} // namespace settings_test
