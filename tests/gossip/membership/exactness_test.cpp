// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include "../support/members.hpp"
#include "../support/wires.hpp"

#include <crdt/or_set.hpp>
#include <gossip/engine.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace exactness_test {

using namespace gossip_test;

// After whatever happened, everybody knows what is so.
namespace {

using state = joinery::crdt::or_set<std::string>;
using engine = gossip::engine<state>;

gossip::config exact_config(std::size_t node) {
    gossip::config made{.incarnation = 1};
    made.name = member_name(node);
    made.address = member_address(node);
    made.seeds = {member_address(0), member_address(1)};
    return made;
}

wires<engine> engines(std::size_t nodes) {
    wires<engine> made;
    for (std::size_t node = 0; node < nodes; ++node)
        made.nodes.emplace(member_address(node), engine(exact_config(node), 40 + node));
    return made;
}

std::size_t events_of(engine& at, event_kind kind) { return count_of(take_events(at), kind); }

} // namespace

TEST_CASE("after restarts with other metadata all know the newest") {
    for (const std::uint64_t seed : scenario_seeds()) {
        INFO("JOINERY_SEED=" << seed);
        constexpr std::size_t nodes = 8;
        member_network net = members_of(nodes, seed, {50, 20, 1ms, 20ms});
        REQUIRE(net.run_until([&] { return all_see(net, up_to(nodes)); }, 60s));
        gossip::random chance(seed);
        std::vector<std::uint8_t> newest(nodes);
        for (std::uint8_t change = 1; change < 30; ++change) {
            const std::size_t node = chance.below(nodes);
            newest[node] = change;
            const std::vector<std::byte> said{static_cast<std::byte>(change)};
            if (chance.chance(1, 2)) {
                auto again = member_config(node);
                again.metadata = said;
                again.zone = "zone" + std::to_string(change);
                net.restart(node, gossip::membership(again, seed * 100 + change));
            } else {
                net.engine(node).set_metadata(said);
            }
            net.run_for(1ms * static_cast<int>(chance.below(500)));
        }
        const auto is_exact = [&] {
            for (std::size_t by = 0; by < nodes; ++by)
                for (const auto& each : std::as_const(net).engine(by).members()) {
                    const std::uint8_t is = newest[std::stoul(each.name.substr(1))];
                    const std::size_t size = is == 0 ? 0 : 1;
                    if (each.metadata != std::vector<std::byte>(size, std::byte{is})) return false;
                }
            return all_see(net, up_to(nodes));
        };
        CHECK(net.run_until(is_exact, 10s));
    }
}

TEST_CASE("a member whose address another one has taken is not there any more") {
    for (const std::uint64_t seed : scenario_seeds()) {
        INFO("JOINERY_SEED=" << seed);
        member_network net = members_of(6, seed);
        REQUIRE(net.run_until([&] { return all_see(net, up_to(6)); }, 60s));
        auto other = member_config(5);
        other.name = "m9";
        net.restart(5, gossip::membership(other, seed + 900));
        const auto is_exact = [&] {
            for (std::size_t by = 0; by < 5; ++by) {
                const auto all = std::as_const(net).engine(by).members();
                const auto live = [&](const std::string& name) {
                    return std::any_of(all.begin(), all.end(), [&](const gossip::peer& each) {
                        return each.name == name && each.live();
                    });
                };
                if (live("m5") || !live("m9")) return false;
            }
            return true;
        };
        CHECK(net.run_until(is_exact, 20s));
        std::size_t down = 0;
        for (std::size_t by = 0; by < 5; ++by)
            down += count_of(take_events(net.engine(by)), event_kind::member_down, "m5");
        CHECK(down == 5);
    }
}

TEST_CASE("who leaves hands over what only it has") {
    wires<engine> all = engines(5);
    all.run_for(5s);
    const std::string text(1000, 'x');
    engine& last = all.nodes.at(member_address(4));
    last.update([&](state& set, auto self) { return set.add(self, text); });
    last.leave();
    all.take_from(member_address(4)); // what is left to say, and then the process ends
    all.nodes.erase(member_address(4));
    all.run_for(5s);
    for (const auto& [address, node] : all.nodes) CHECK(node.state().contains(text));
}

TEST_CASE("who leaves is told who has everything, or that nobody has") {
    wires<engine> all = engines(5);
    all.run_for(5s);
    const std::string last = member_address(4);
    const auto handed_over = [&] {
        while (const auto told = all.nodes.at(last).poll_event())
            if (told->kind == event_kind::handed_over) return *told;
        return gossip::event{};
    };
    wires<engine> alone = all;
    const auto update = [&](wires<engine>& some, std::size_t bytes) {
        some.nodes.at(last).update(
            [&](state& set, auto self) { return set.add(self, std::string(bytes, 'x')); });
        some.nodes.at(last).leave(5s);
    };
    update(all, 100'000);
    all.run_for(2s);
    const gossip::event done = handed_over();
    CHECK(!done.name.empty());
    CHECK(done.amount == 0);
    CHECK(all.nodes.at(done.address).state() == all.nodes.at(last).state());

    alone.passes = [&](const auto& from, const auto&, std::size_t) { return from != last; };
    update(alone, 1000);
    alone.run_for(4s);
    all = alone;
    CHECK(handed_over() == gossip::event{});
    alone.run_for(2s);
    all = alone;
    const gossip::event vain = handed_over();
    CHECK(vain.kind == event_kind::handed_over);
    CHECK(vain.name.empty());
    CHECK(vain.amount == 1);
}

TEST_CASE("a path that takes no large datagrams is found out, and used") {
    wires<engine> all = engines(3);
    all.passes = [](const auto&, const auto&, std::size_t bytes) { return bytes <= 1260; };
    all.run_for(5s);
    for (int each = 0; each < 300; ++each)
        all.nodes.begin()->second.update([&](state& set, auto self) {
            return set.add(self, std::string(each == 0 ? 1290 : 90, 'x') + std::to_string(each));
        });
    all.run_for(60s);
    for (const auto& [address, node] : all.nodes) CHECK(node.state().size() == 300);
    CHECK(events_of(all.nodes.begin()->second, event_kind::path_limit) > 0);
}

TEST_CASE("a new member gets a large state over a path that takes no large datagrams") {
    wires<engine> all = engines(1);
    all.passes = [](const auto&, const auto&, std::size_t bytes) { return bytes <= 1260; };
    state many;
    for (int each = 0; each < 1100; ++each)
        many.add({7}, std::string(50, 'x') + std::to_string(each));
    engine& source = all.nodes.begin()->second;
    source.merge_local(many);
    source.restore(source.snapshot(), 1);
    const engine& joiner =
        all.nodes.emplace(member_address(1), engine(exact_config(1), 1)).first->second;
    all.run_for(3s); // if only repair searched the path, that would take two seconds more
    CHECK(joiner.state().size() == 1100);
}

TEST_CASE("a member far away is there all the time") {
    wires<engine> all = engines(6);
    const std::string far = member_address(5);
    all.delay = [&](const std::string& from, const std::string& to) -> gossip::duration {
        return from == far || to == far ? 700ms : 5ms;
    };
    all.run_for(60s);
    for (auto& [address, node] : all.nodes) take_events(node);
    all.run_for(300s);
    for (auto& [address, node] : all.nodes) {
        CHECK(node.live_count() == 5);
        CHECK(events_of(node, event_kind::member_down) == 0);
    }
}

TEST_CASE("nobody is told of a member that was never reached") {
    wires<engine> all = engines(5);
    const std::string hub = member_address(0); // the others are behind address translation
    all.passes = [&](const std::string& from, const std::string& to, std::size_t) {
        return from == hub || to == hub;
    };
    all.run_for(120s);
    for (auto& [address, node] : all.nodes) {
        CHECK(node.live_count() == (address == hub ? 4 : 1));
        const auto events = take_events(node);
        CHECK(count_of(events, event_kind::member_down) == 0);
        CHECK(count_of(events, event_kind::member_up) == (address == hub ? 4 : 1));
    }
    all.nodes.at(member_address(3)).update([](state& set, auto self) {
        return set.add(self, "x");
    });
    all.run_for(10s);
    for (const auto& [address, node] : all.nodes) CHECK(node.state().contains("x"));
}

TEST_CASE("two engines send as fast as their path takes") {
    wires<engine> all = engines(2);
    all.run_for(5s);
    engine& from = all.nodes.at(member_address(0));
    const engine& to = all.nodes.at(member_address(1));
    const auto write = [&](gossip::duration length) {
        std::uint64_t made = from.state().size();
        for (const auto end = all.now + length; all.now < end; all.run_for(5ms))
            for (int each = 0; each < 40; ++each, ++made)
                from.update([&](state& set, auto self) {
                    return set.add(self, std::string(1000, 'x') + std::to_string(made));
                });
    };
    write(2s);
    const auto before = to.state().size();
    write(1s);
    CHECK(to.state().size() - before > 6000); // 6 MB; 1.3 MB are what an interval begins with
}

} // namespace exactness_test
