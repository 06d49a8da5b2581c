// SPDX-License-Identifier: Apache-2.0
#include "../support/child.hpp"
#include "../support/scratch.hpp"

#include <doctest/doctest.h>

#include <crdt/g_counter.hpp>
#include <extras/host.hpp>
#include <gossip/engine.hpp>
#include <gossip/replica.hpp>
#include <shards/node.hpp>
#include <stream/worker.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <iostream>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace host_overrides_test {

namespace crdt = joinery::crdt;
namespace extras = joinery::extras;
namespace gossip = joinery::gossip;
namespace shards = joinery::shards;
namespace stream = joinery::stream;
using namespace std::chrono_literals;

using engine = gossip::engine<crdt::g_counter>;

struct outcome {
    int code;
    std::string output;
};

/// Runs `body` in a process whose host has these variables, without their prefix, and flags.
outcome program(const std::map<std::string, std::string>& variables, std::vector<const char*> flags,
                const std::function<void(extras::host&)>& body) {
    const extras_test::scratch place;
    const std::string data = "--data=" + place.path().string();
    flags.insert(flags.begin(), {"cart", "--name=anna", "--listen=127.0.0.1:0", data.c_str()});
    extras_test::child process(place.path() / "out", [&] {
        for (const auto& [name, value] : variables)
            ::setenv(("JOINERY_HOST_" + name).c_str(), value.c_str(), 1);
        extras::host host(static_cast<int>(flags.size()), flags.data());
        body(host);
        host.check_options();
    });
    const int code = process.wait();
    return {code, process.output()};
}

void check_says(const outcome& got, const std::string& text, int code = 0) {
    INFO("expected: ", text, "\noutput: ", got.output);
    CHECK(got.output.find(text) != std::string::npos);
    CHECK(got.code == code);
}

/// Prints what an engine and a replica use, first if the program sets false, then if it sets true.
void print_tree_settings(extras::host& host) {
    std::string found;
    for (const bool chosen : {false, true}) {
        gossip::config settings = gossip::config_of(host.identity());
        settings.spanning_tree = chosen;
        const engine bare(settings, 1);
        const gossip::replica<crdt::g_counter> replica(host.identity(), settings);
        found += joinery_core_of(bare).settings().spanning_tree ? " on" : " off";
        found += joinery_core_of(replica).settings().spanning_tree ? " on" : " off";
    }
    std::cout << "tree:" << found << '\n';
}

TEST_CASE("JOINERY_HOST_SPANNING_TREE wins over the program's setting, which otherwise stands") {
    check_says(program({}, {}, print_tree_settings), "tree: off off on on\n");
    check_says(program({{"SPANNING_TREE", ""}}, {}, print_tree_settings), "tree: off off on on\n");
    check_says(program({{"SPANNING_TREE", "true"}}, {}, print_tree_settings),
               "tree: on on on on\n");
    const outcome off = program({{"SPANNING_TREE", "false"}}, {}, print_tree_settings);
    check_says(off, "tree: off off off off\n");
    CHECK(off.output.find("belongs to no option") == std::string::npos);
}

TEST_CASE("--spanning-tree is the program's, and a wrong value of the variable is named") {
    const auto reads_flag = [](extras::host& host) {
        std::cout << host.argument("spanning-tree") << ' ';
        print_tree_settings(host);
    };
    check_says(program({}, {"--spanning-tree=false"}, reads_flag), "false tree: off off on on\n");
    check_says(program({{"SPANNING_TREE", "false"}}, {"--spanning-tree=prim"}, reads_flag),
               "prim tree: off off off off\n");
    check_says(program({}, {"--spanning-tree=false"}, print_tree_settings),
               "no such option: --spanning-tree\n", 2);
    check_says(program({{"SPANNING_TREE", "false"}}, {}, reads_flag),
               "cart: --spanning-tree is missing\n", 2);
    check_says(program({{"SPANNING_TREE", "off"}}, {"--spanning-tree=prim"}, reads_flag),
               "cart: JOINERY_HOST_SPANNING_TREE: not one of false, true: off\n", 2);
}

struct count {
    using batch = std::uint64_t;
    using totals = crdt::g_counter;
    static void process(batch&, std::string_view) {}
    static totals fold(const batch&, crdt::replica_id, const totals&) { return {}; }
};

/// The bytes by which two components meet, and tell each other whether they take part in the tree.
/// They are the same for the same identity.
template <class Make>
std::vector<std::byte> traffic_of(Make make, const gossip::identity& who) {
    gossip::identity other = who;
    other.name = other.address = "bert";
    other.seeds = {who.address};
    other.entropy.fill(std::byte{1});
    auto anna = make(who);
    auto bert = make(other);

    std::vector<std::byte> traffic;
    extras::datagram_buffer buffer{};
    const auto turn = [&](auto& from, const std::string& address, auto& to, auto now) {
        from.tick(now);
        while (const auto sent = from.poll_outgoing(buffer)) {
            const auto datagram = std::span(buffer).first(sent->size);
            traffic.insert(traffic.end(), datagram.begin(), datagram.end());
            to.receive(address, datagram, now);
        }
    };
    for (gossip::time_point now{1s}; now < gossip::time_point(2s); now += 50ms) {
        turn(anna, who.address, bert, now);
        turn(bert, other.address, anna, now);
    }
    return traffic;
}

TEST_CASE("JOINERY_HOST_SPANNING_TREE reaches a job's worker and a shard node") {
    const auto body = [](extras::host& host) {
        gossip::identity plain = host.identity();
        plain.overrides.reset();
        const auto compare = [&](auto make) {
            const bool is_same = traffic_of(make, host.identity()) == traffic_of(make, plain);
            std::cout << (is_same ? "default;" : "changed;");
        };
        compare([](const auto& who) { return stream::worker<count>(who); });
        compare([](const auto& who) { return shards::node<crdt::g_counter>(who); });
    };
    check_says(program({{"SPANNING_TREE", "true"}}, {}, body), "default;default;");
    check_says(program({{"SPANNING_TREE", "false"}}, {}, body), "changed;changed;");
}

/// Reports one of these counts of overloads at each call, and throws when they are used up.
struct overloaded {
    static gossip::receipt receive(std::string_view, std::span<const std::byte>,
                                   gossip::time_point) {
        return {};
    }
    static void tick(gossip::time_point) {}
    static gossip::time_point next_deadline() { return (gossip::time_point::max)(); }
    static std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte>) { return {}; }
    static std::optional<gossip::event> poll_event() { return {}; }
    gossip::statistics statistics() {
        gossip::statistics counters;
        counters.*counter = counts.at(calls++);
        return counters;
    }

    std::vector<std::uint64_t> counts;
    std::uint64_t gossip::statistics::* counter = &gossip::statistics::tree_overloads;
    std::size_t calls = 0;
};

/// What a host logs until it has asked for the statistics so often, without its startup warnings.
std::vector<extras::log_record> log_of(overloaded component, std::size_t calls) {
    const extras_test::scratch place;
    std::vector<extras::log_record> log;
    extras::host host({.name = "anna", .listen = "127.0.0.1:0", .data = place.path()},
                      {.logger = [&](const extras::log_record& each) { log.push_back(each); }});
    log.clear();
    const auto timeout = std::chrono::steady_clock::now() + 20s;
    host.run(component, [&] {
        return component.calls == calls || std::chrono::steady_clock::now() > timeout;
    });
    return log;
}

TEST_CASE("a host warns once each time that tree_overloads rises") {
    const auto log = log_of({.counts = {0, 1, 1, 2}}, 4);
    REQUIRE(log.size() == 2);
    for (const extras::log_record& each : log) {
        CHECK(each.level == extras::log_level::warning);
        CHECK(each.event == "tree_overload");
        CHECK(each.message.find("JOINERY_HOST_SPANNING_TREE=false") != std::string::npos);
    }
    CHECK(log[1].message.find("(2 so far)") != std::string::npos);
}

TEST_CASE("a host warns when too_many_zones rises") {
    const auto log =
        log_of({.counts = {0, 1, 1}, .counter = &gossip::statistics::too_many_zones}, 3);
    REQUIRE(log.size() == 1);
    CHECK(log[0].level == extras::log_level::warning);
    CHECK(log[0].event == "too_many_zones");
}

TEST_CASE("a component's statistics() that throws is logged, and does not end the run") {
    const auto log = log_of({.counts = {}}, 1);
    REQUIRE(log.size() == 1);
    CHECK(log[0].event == "callback_failed");
}

} // namespace host_overrides_test
