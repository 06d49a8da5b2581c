// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include "workload.hpp"

#include <shards/detail/copysets.hpp>
#include <shards/stored_member.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <set>
#include <stdexcept>
#include <string>
#include <vector>

namespace copysets_test {

using namespace shard_tests;
using namespace std::chrono_literals;
namespace wire = joinery::wire;
using positions = std::vector<std::size_t>;

/// Zones and the weights from 1 take turns among the members.
struct shape {
    std::uint32_t members = 16, zones = 1, weights = 1, replicas = 3, shards = 1600;
};

/// The owners of each shard, in both layouts.
struct placed {
    explicit placed(const shape& its) {
        std::vector<gossip::place> places;
        places.reserve(its.members);
        for (std::uint32_t i = 0; i < its.members; ++i)
            places.push_back(
                {bank::name(100 + i), std::to_string(i % its.zones), 1 + i % its.weights});
        const gossip::placement base(places, its.replicas);
        const shards::detail::copysets sets(base, {its.shards, its.replicas});
        for (std::uint32_t shard = 0; shard < its.shards; ++shard) {
            hashed.emplace_back(base.order(shard)).resize((std::min)(its.members, its.replicas));
            grouped.emplace_back(sets.order(shard)).resize(hashed.back().size());
        }
    }
    std::vector<positions> hashed, grouped;
};

bool keeps_primaries_and_zones(const placed& all, std::size_t zones) {
    return std::ranges::equal(all.hashed, all.grouped, [&](const positions& a, const positions& b) {
        const auto share_zone = [&](std::size_t x, std::size_t y) {
            return x % zones == y % zones;
        };
        return a.empty() || (a[0] == b[0] && std::ranges::is_permutation(a, b, share_zone));
    });
}
double copies_on(std::size_t who, const std::vector<positions>& all) {
    double count = 0;
    for (const positions& owners : all)
        count += static_cast<double>(std::ranges::count(owners, who));
    return count;
}
/// The members that it pushes to, or that push to it.
std::size_t peers_of(std::size_t who, const std::vector<positions>& all) {
    std::set<std::size_t> peers{who};
    for (const positions& owners : all) {
        if (owners[0] == who) peers.insert(owners.begin(), owners.end());
        if (std::ranges::count(owners, who) != 0) peers.insert(owners[0]);
    }
    return peers.size() - 1;
}
double copies_moved(const std::vector<positions>& before, const std::vector<positions>& after) {
    double count = 0;
    for (std::size_t shard = 0; shard < before.size(); ++shard)
        for (const std::size_t who : after[shard])
            count += std::ranges::count(before[shard], who) == 0 ? 1 : 0;
    return count;
}

TEST_CASE("copysets have few peers, keep zones and weights, and never change") {
    struct expected {
        shape its;
        std::size_t most_peers; ///< on average
        double most_moved;      ///< by a join or a leave, over rendezvous hashing
        std::uint64_t digest;
    };
    for (const expected& each : {expected{{}, 3, 2, 18344099452950795787U},
                                 {{.zones = 3}, 5, 4, 11840558796448129415U},
                                 {{.weights = 3}, 4, 3, 16875936257006120432U}}) {
        INFO(each.its.zones, " zones, ", each.its.weights, " weights");
        const placed all(each.its);
        CHECK(keeps_primaries_and_zones(all, each.its.zones));
        std::size_t peers = 0;
        for (std::size_t who = 0; who < each.its.members; ++who) {
            CHECK(copies_on(who, all.grouped) <= 1.15 * copies_on(who, all.hashed));
            peers += peers_of(who, all.grouped);
        }
        CHECK(peers <= each.its.members * each.most_peers);

        shape larger = each.its;
        ++larger.members;
        const placed joined(larger);
        CHECK(copies_moved(all.grouped, joined.grouped) <=
              each.most_moved * copies_moved(all.hashed, joined.hashed));

        std::uint64_t digest = 0;
        for (const positions& owners : all.grouped)
            for (const std::size_t who : owners) digest = wire::mix(digest, who);
        CHECK(digest == each.digest);
    }
}

TEST_CASE("copysets place the shards of tiny and uneven clusters") {
    for (std::uint32_t members = 0; members < 8; ++members)
        for (const std::uint32_t zones : {1U, 2U, 5U})
            for (const std::uint32_t replicas : {1U, 2U, 4U, 16U})
                for (const std::uint32_t count : {1U, 20U})
                    CHECK(keeps_primaries_and_zones(placed({members, zones, 7, replicas, count}),
                                                    zones));
}

TEST_CASE("a cluster with copysets grows, drains and loses a member under load") {
    workload all(6, {.shards = 24, .copysets = true});
    all.fill();
    std::vector<gossip::place> places(all.size());
    for (std::size_t i = 0; i < all.size(); ++i) places[i].name = bank::name(i);
    const gossip::placement base(places, 3);
    const shards::detail::copysets sets(base, {24, 3});
    for (std::uint32_t shard = 0; shard < 24; ++shard) {
        positions owners = sets.order(shard);
        owners.resize(3);
        CHECK(all.owners(shard) == owners);
    }

    all.add();
    all.run(4s);
    all[1].drain();
    REQUIRE(all.run_until([&] { return all[1].drained(); }));
    CHECK(all.verdict() == "exact");
    CHECK(all.is_all_done());

    all.net.stop(2);
    all[0].remove("m2");
    all.run(4s);
    CHECK(all.verdict() == "exact");
}

TEST_CASE("members, files and backups that disagree on copysets are refused") {
    for (const bool has_copysets : {true, false}) {
        bank all = settled(2, {.shards = 4, .copysets = has_copysets});
        all.options.copysets = !has_copysets;
        all.add();
        all.net.run_for(3s);
        const auto& events = all.net.engine(2).events;
        const auto told =
            std::ranges::find(events, gossip::event_kind::layout_differs, &gossip::event::kind);
        REQUIRE(told != events.end());
        CHECK(told->names.back() == (has_copysets ? "copysets = true" : "copysets = false"));
        CHECK(all[0].status().members.size() == 2);
        CHECK(ending(all.write(0, "anna", increment{})) == "done");
        CHECK(ending(all.write(2, "anna", increment{}, {1s})) == "refused not_founded");

        gossip::identity who = all.identity(0);
        const doctest::Contains why(has_copysets ? "with copysets" : "without copysets");
        CHECK_THROWS_WITH_AS(account_node(who, all.options), why, std::invalid_argument);
        shards::stored_member<account> stored(who.stored);
        CHECK(stored.has_copysets() == has_copysets);
        who.stored = stored.backup();
        CHECK_THROWS_WITH_AS(account_node(who, all.options), why, std::invalid_argument);
        CHECK(account_node(who, {.shards = 4, .copysets = has_copysets}).status().spaces == 1);
    }
}

TEST_CASE("release 0.3 sees copysets as 256 more replicas") {
    const shards::detail::layout its{64, 3, 7, true}, seen{64, 259, 7};
    CHECK(wire::encode_nested(its) == wire::encode_nested(seen));
    CHECK(its.fingerprint() == seen.fingerprint());
}

} // namespace copysets_test
