// SPDX-License-Identifier: Apache-2.0
// Two carts are merged by hand, and then by two gossip engines whose network is a plain queue.
// docs/core/first-steps.md explains it.
#include <joinery/crdt/g_counter.hpp>
#include <joinery/crdt/or_set.hpp>
#include <joinery/crdt/struct.hpp>
#include <joinery/gossip/engine.hpp>
#include <joinery/wire.hpp>

#include <chrono>
#include <iostream>
#include <map>
#include <queue>
#include <string>
#include <vector>

using namespace joinery;
using namespace std::chrono_literals;

struct cart {
    crdt::or_set<std::string> items;
    crdt::g_counter visits;
    static constexpr std::string_view schema_name = "cart";
};

void print(const std::string& label, const cart& value) {
    std::cout << label << ": visits " << crdt::to_string(value.visits.value()) << ", items";
    for (const std::string& item : value.items.elements()) std::cout << ' ' << item;
    std::cout << '\n';
}

bool merge_by_hand() {
    const auto anna = crdt::replica_id::fresh(); // each writer has its own id
    const auto bert = crdt::replica_id::fresh();
    cart a;
    cart b;
    a.items.add(anna, "milk");
    a.visits.increment(anna, 3);
    b.items.add(bert, "eggs");
    b.visits.increment(bert, 4);

    crdt::merge(a, b);
    crdt::merge(b, wire::decode<cart>(wire::encode(a))); // the same through bytes
    print("merged", b);
    return crdt::equal(a, b) && a.visits.value() == 7;
}

struct datagram {
    std::string from;
    std::string to;
    std::vector<std::byte> bytes;
};

// The network and the clock. Here an engine's address is its name.
struct cluster {
    std::map<std::string, gossip::engine<cart>> engines;
    std::queue<datagram> network;
    gossip::time_point now;
    bool is_partitioned = false;

    gossip::engine<cart>& start(const gossip::config& config) {
        return engines.try_emplace(config.name, config).first->second;
    }

    void step() {
        std::vector<std::byte> buffer(1400);
        for (auto& [name, engine] : engines) {
            engine.tick(now);
            while (const auto out = engine.poll_outgoing(buffer))
                network.push({name, out->to, {buffer.data(), buffer.data() + out->size}});
        }
        if (is_partitioned) network = {};
        for (; !network.empty(); network.pop()) {
            const datagram& in = network.front();
            engines.at(in.to).receive(in.from, in.bytes, now);
        }
    }

    void run(const std::string& title, gossip::duration length) {
        for (const auto end = now + length; now < end; now += 10ms) step();
        std::cout << title << '\n';
        for (const auto& [name, engine] : engines) print("  " + name, engine.state());
    }
};

bool merge_by_gossip() {
    cluster nodes;
    auto& anna = nodes.start({.name = "anna", .seeds = {"bert"}});
    auto& bert = nodes.start({.name = "bert", .seeds = {"anna"}});

    anna.update(&cart::items, [](auto& items, auto me) { return items.add(me, "milk"); });
    bert.update(&cart::items, [](auto& items, auto me) { return items.add(me, "eggs"); });
    nodes.run("connected", 1s);

    nodes.is_partitioned = true;
    anna.update(&cart::items, [](auto& items, auto me) { return items.remove(me, "milk"); });
    anna.update(&cart::items, [](auto& items, auto me) { return items.remove(me, "eggs"); });
    bert.update(&cart::items, [](auto& items, auto me) { return items.add(me, "milk"); });
    anna.update(&cart::visits, [](auto& visits, auto me) { return visits.increment(me, 1); });
    bert.update(&cart::visits, [](auto& visits, auto me) { return visits.increment(me, 2); });
    nodes.run("partitioned", 30s);

    nodes.is_partitioned = false;
    nodes.run("healed", 30s);
    return crdt::equal(anna.state(), bert.state()) && anna.state().visits.value() == 3;
}

int main() { return merge_by_hand() && merge_by_gossip() ? 0 : 1; }
