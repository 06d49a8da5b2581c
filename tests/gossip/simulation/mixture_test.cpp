// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include "../support/mixture.hpp"

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace mixture_test {

// What a user meets who does several unusual things at once.
namespace {

using single = gossip::engine<older>;

// The way from a process: how large a datagram may be, and what names stand for.
template <class Engine>
struct on_path : Engine {
    using Engine::Engine;
    std::size_t path = 65'536;
    std::function<void(std::string&)> resolve = [](auto&) {};
    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) {
        while (auto next = Engine::poll_outgoing(buffer)) {
            resolve(next->to);
            if (next->size <= path) return next;
        }
        return std::nullopt;
    }
};
using engines = testing::network<on_path<single>>;
using members = testing::network<on_path<gossip::membership>>;

gossip::config settings_of(std::size_t node) {
    gossip::config made = config_of(node, 2);
    made.seeds = {address_of(0), address_of(1)};
    made.incarnation = node + 1;
    return made;
}
engines engines_of(std::size_t nodes, const testing::faults& chances = {}) {
    engines net(7, chances);
    for (std::size_t node = 0; node < nodes; ++node)
        net.add(address_of(node), on_path<single>(settings_of(node), 70 + node));
    return net;
}
template <class Engine>
void add(Engine& on, const std::string& text) {
    on.update(&older::tags, [&](auto& all, auto self) { return all.add(self, text); });
}
bool are_equal(const engines& net) {
    for (std::size_t node = 1; node < net.size(); ++node)
        if (net.engine(node).state() != net.engine(0).state()) return false;
    return true;
}

} // namespace

TEST_CASE("whatever happens together, a cluster is whole and quiet soon after") {
    for (const std::uint64_t seed : scenario_seeds(8)) {
        mixture all(seed);
        INFO("JOINERY_SEED=" << seed << " " << all.plan.text());
        all.run(60);
        all.end();
        all.settles(120s);
        CHECK(all.wrong() == "");
        all.pass(30s);
        all.changes();
        const auto before = all.bytes_sent();
        all.pass(30s);
        CHECK((all.bytes_sent() - before) / (30 * mixture::people) < 150);
        CHECK(all.changes() == 0);
        all.write_all();
        all.settles(10s);
        CHECK(all.wrong() == "");
    }
}

TEST_CASE("members find each other over paths of 500 bytes") {
    members net(3);
    for (std::size_t node = 0; node < 40; ++node) {
        on_path<gossip::membership> made(member_config(node), 300 + node);
        made.path = 500;
        net.add(member_address(node), std::move(made));
    }
    CHECK(net.run_until([&] { return all_see(net, up_to(40)); }, 60s, 200ms));
}

TEST_CASE("a restored state crosses a path of 500 bytes") {
    single before(settings_of(0), 1);
    for (int each = 0; each < 60; ++each) add(before, std::string(20, 'x') + std::to_string(each));
    engines net = engines_of(2);
    for (std::size_t node = 0; node < 2; ++node) net.engine(node).path = 500;
    net.engine(0).restore(before.snapshot(), 9);
    CHECK(net.run_until([&] { return are_equal(net); }, 60s));
}

TEST_CASE("a path that loses a third is not taken for a narrow one") {
    engines net = engines_of(4, {300, 50, 1ms, 60ms});
    for (std::size_t each = 0; each < 150; ++each) {
        add(net.engine(each % 4), std::string(1100, 'a') + std::to_string(each));
        net.run_for(300ms);
    }
    std::size_t told = 0;
    for (std::size_t node = 0; node < 4; ++node)
        told += count_of(take_events(net.engine(node)), event_kind::path_limit);
    CHECK(told <= 2);
}

TEST_CASE("a large value that takes its time is no sign of a slow path") {
    engines net = engines_of(2, {0, 0, 100ms, 100ms});
    net.run_for(5s);
    add(net.engine(0), std::string(500'000, 'x'));
    CHECK(net.run_until([&] { return are_equal(net); }, 60s));
    for (std::size_t node = 0; node < 2; ++node)
        CHECK(net.engine(node).statistics().slowdowns == 0);
}

TEST_CASE("two applications that are both asked let each other in") {
    members net(5, {200, 50, 1ms, 60ms});
    for (std::size_t node = 0; node < 6; ++node) {
        auto settings = member_config(node);
        settings.confirm_joins = true;
        net.add(member_address(node), on_path<gossip::membership>(settings, 500 + node));
    }
    const auto is_whole = [&] {
        for (std::size_t node = 0; node < 6; ++node)
            for (const auto& each : take_events(net.engine(node)))
                if (each.kind == event_kind::join_requested)
                    net.engine(node).admit(each.name, true);
        return all_see(net, up_to(6));
    };
    CHECK(net.run_until(is_whole, 120s, 200ms));
}

TEST_CASE("a seed that is a name of all is asked again and again") {
    members net(3);
    std::vector<std::size_t> asked(6);
    for (std::size_t node = 0; node < 6; ++node) {
        auto settings = member_config(node);
        settings.seeds = {"all:1"};
        on_path<gossip::membership> made(settings, 300 + node);
        made.resolve = [&asked, node](std::string& to) { // at first each pair finds itself alone
            const std::size_t times = to == "all:1" ? asked[node]++ : 0;
            if (to == "all:1") to = member_address(times < 4 ? node ^ 1U : times % 6);
        };
        net.add(member_address(node), std::move(made));
    }
    CHECK(net.run_until([&] { return all_see(net, up_to(6)); }, 300s, 200ms));
}

TEST_CASE("news of processes that all have one name is as fast as any (rule N9)") {
    engines net(5);
    for (std::size_t node = 0; node < 12; ++node) {
        auto settings = settings_of(node);
        settings.name = "localhost";
        net.add(address_of(node), on_path<single>(settings, 500 + node));
    }
    net.run_for(30s);
    for (std::size_t each = 0; each < 5; ++each) {
        add(net.engine(each), std::to_string(each));
        CHECK(net.run_until([&] { return are_equal(net); }, 300ms));
        net.run_for(2s);
    }
}

TEST_CASE("an engine and its copy at another address both stay members (rule N9)") {
    engines net = engines_of(4);
    net.run_for(20s);
    drop_events(net);
    const std::size_t copy = net.add("copy:1", std::as_const(net).engine(3));
    net.engine(copy).set_address("copy:1");
    net.run_for(60s);
    for (std::size_t node = 0; node < 5; ++node) {
        CHECK(net.engine(node).live_count() == 4);
        const auto told = take_events(net.engine(node));
        CHECK(count_of(told, event_kind::id_clash) > 0);
        CHECK(count_of(told, event_kind::member_moved) <= 1);
    }
}

TEST_CASE("who starts again has room in a full table, and drives nobody out (rule N8)") {
    members net(9);
    const auto settings = [](std::size_t node) {
        auto made = member_config(node);
        made.max_members = 7;
        made.address = (node < 6 ? "a:" : "b:") + std::to_string(node);
        made.seeds = {"a:0", "b:7"};
        return made;
    };
    const auto make = [&](std::size_t node, std::uint64_t seed) {
        return on_path<gossip::membership>(settings(node), seed);
    };
    for (std::size_t node = 0; node < 8; ++node) net.add(settings(node).address, make(node, node));
    REQUIRE(net.run_until([&] { return all_see(net, up_to(8)); }, 60s));
    drop_events(net);
    net.restart(7, make(7, 100));
    net.run_for(5s);
    CHECK(all_see(net, up_to(8)));
    for (std::size_t node = 0; node < 7; ++node)
        for (const auto& each : take_events(net.engine(node))) CHECK(each.name == member_name(7));
}

TEST_CASE("a wall clock that was ahead for a moment is forgotten (rule N7)") {
    engines net = engines_of(2);
    const std::uint64_t wall = 1'000'000'000, year = 31'536'000'000;
    for (const std::uint64_t ms : {wall + 10 * year, wall}) net.engine(1).observe_wall(ms);
    net.run_for(2s);
    net.engine(0).update(&older::page, [&](auto& at, auto self) {
        return at.assign(self, (wall + year) << 16U, "from the future");
    });
    net.run_for(5s);
    CHECK(net.engine(1).state().page.value() == nullptr);
}

TEST_CASE("a narrow path that becomes wide again carries whole datagrams again") {
    engines net = engines_of(2);
    int written = 0;
    const auto blobs_in = [&](int seconds) {
        const auto before = net.engine(0).statistics().blobs_offered;
        for (int each = 0; each < seconds; ++each) {
            add(net.engine(0), std::string(1100, 'a') + std::to_string(++written));
            net.run_for(1s);
        }
        return net.engine(0).statistics().blobs_offered - before;
    };
    net.engine(0).path = 1000;
    CHECK(blobs_in(30) > 0);
    net.engine(0).path = 1400;
    blobs_in(60);
    CHECK(blobs_in(10) == 0);
}

TEST_CASE("engines replay the recorded datagrams and counters") {
    std::uint64_t all = 0;
    for (std::uint64_t seed = 1; seed <= 8; ++seed) {
        mixture run(seed);
        run.run(40);
        run.end();
        run.pass(10s);
        all = wire::mix(all, run.trace());
    }
    CHECK_MESSAGE(all == 3897536623268813450U, "see Recorded runs in tests/README.md");
}

TEST_CASE("a busy cluster in three zones with small caps agrees, and replays as recorded") {
    constexpr std::size_t nodes = 15;
    engines net(3, {100, 10, 1ms, 30ms});
    for (std::size_t node = 0; node < nodes; ++node) {
        auto settings = settings_of(node);
        settings.zone = std::to_string(node % 3);
        settings.max_datagram = 500;
        settings.relay_bytes = 20'000;
        net.add(address_of(node), on_path<single>(settings, 70 + node));
    }
    net.lines().bandwidth(2, 10'000, 5000);
    for (std::size_t step = 0; step < 400; ++step) {
        if (step == 100) net.partition({{3, 4, 5, 6}});
        if (step == 300) net.heal();
        const std::string tag = std::string(step % 150, 'x');
        net.engine(step % nodes).update(&older::tags, [&](auto& all, auto self) {
            return all.contains(tag) ? all.remove(self, tag) : all.add(self, tag);
        });
        net.run_for(step % 20 == 0 ? 2s : 5ms);
    }
    CHECK(net.run_until([&] { return are_equal(net); }, 120s, 1s));
    CHECK_MESSAGE(net.trace() == 1745893013237663056U, "see Recorded runs in tests/README.md");
}

} // namespace mixture_test
