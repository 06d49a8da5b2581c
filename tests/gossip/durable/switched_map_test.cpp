// SPDX-License-Identifier: Apache-2.0
// Programs that differ only in lww_map and unordered_lww_map.
#include "../support/replica_store.hpp"
#include "../support/shop_replica.hpp"

#include <crdt/unordered_lww_map.hpp>
#include <doctest/doctest.h>

#include <array>
#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <span>
#include <string>

namespace switched_map_test {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
using namespace std::chrono_literals;
using ordered = crdt::lww_map<std::string, std::string>;
using strings = std::map<std::string, std::string>;

namespace {

struct world {
    std::map<std::string, gossip_test::simulated_store> disks;
    gossip::random chance{1};
    gossip::time_point now;
    crdt::stamp_t stamp = 0;
    ordered written;
};

template <class Map>
struct process {
    world& in;
    std::string name;
    gossip::replica<Map, gossip_test::short_logs> replica{identity()};

    gossip::identity identity() const {
        gossip::identity who;
        who.name = who.address = name;
        who.seeds = {"a", "b"};
        who.expect = 2;
        for (auto& each : who.entropy) each = static_cast<std::byte>(in.chance.next());
        who.stored = in.disks[name].records();
        return who;
    }
    void write() {
        const std::string key = std::to_string(in.chance.below(400));
        const std::string value(in.chance.below(8) * 10, 'v');
        ++in.stamp;
        const auto apply = [&](auto& map, crdt::replica_id self) {
            return value.empty() ? map.erase(self, in.stamp, key)
                                 : map.put(self, in.stamp, key, value);
        };
        replica.update([&](Map& map, crdt::replica_id self) { return apply(map, self); });
        apply(in.written, {});
    }
    void step(auto& peer) {
        replica.tick(in.now += 10ms);
        in.disks[name].sync(replica, in.chance);
        std::array<std::byte, 2048> buffer{};
        while (const auto sent = replica.poll_outgoing(buffer))
            if (sent->to == peer.name && !in.chance.chance(1, 10))
                peer.replica.receive(name, std::span(buffer).first(sent->size), in.now);
        while (replica.poll_event()) {}
    }
    bool has_all() const { return replica.state().entries() == in.written.entries(); }
};

} // namespace

TEST_CASE("replicas of lww_map and unordered_lww_map swap folders, and repair each other") {
    world all;
    for (int run = 0; run < 5; ++run) {
        CAPTURE(run);
        const bool loses_disk = run >= 3;
        if (loses_disk) all.disks.erase("a");
        process<ordered> sorted{all, run % 2 == 0 ? "a" : "b"};
        process<crdt::unordered_lww_map> hashed{all, run % 2 == 0 ? "b" : "a"};
        REQUIRE((loses_disk || (sorted.has_all() && hashed.has_all())));

        strings seen;
        const auto follow = [&](const gossip::key_change<crdt::unordered_lww_map>& change) {
            CHECK(change.before.value_or("") == seen[change.key]);
            seen.erase(change.key);
            if (change.after) seen[change.key] = *change.after;
        };
        const auto watch = hashed.replica.watch(std::identity(), follow, {.initial = true});
        for (int step = 0; step < 1200; ++step) {
            if (step >= 200 && step < 500) {
                sorted.write();
                hashed.write();
            }
            sorted.step(hashed);
            hashed.step(sorted);
        }
        CHECK((sorted.has_all() && hashed.has_all()));
        CHECK(sorted.replica.root() == hashed.replica.root());
        CHECK((seen == strings(all.written.begin(), all.written.end())));
    }
}

} // namespace switched_map_test
