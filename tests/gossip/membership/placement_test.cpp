// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include <gossip/placement.hpp>
#include <gossip/random.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace placement_test {

namespace gossip = joinery::gossip;
using gossip::place;
using gossip::placement;

namespace {

std::vector<place> nodes(std::size_t count, std::size_t zones = 1) {
    std::vector<place> all;
    for (std::size_t each = 0; each < count; ++each)
        all.push_back(
            {"node" + std::to_string(each), "zone" + std::to_string(each % zones), 1, true});
    return all;
}

std::vector<std::uint64_t> keys(std::size_t count) {
    gossip::random random(1);
    std::vector<std::uint64_t> all;
    for (std::size_t each = 0; each < count; ++each) all.push_back(random.next());
    return all;
}

std::map<std::string, std::size_t> load(const placement& on,
                                        const std::vector<std::uint64_t>& all) {
    std::map<std::string, std::size_t> count;
    for (const std::uint64_t key : all)
        for (const auto& owner : on.owners(key)) ++count[owner];
    return count;
}

} // namespace

TEST_CASE("no node has a fifth more or less than its share") {
    for (const std::size_t size : {3U, 10U, 30U}) {
        const auto count = load(placement(nodes(size), 1), keys(10'000 * size));
        REQUIRE(count.size() == size);
        for (const auto& [name, held] : count) {
            CHECK(held > 8'000);
            CHECK(held < 12'000);
        }
    }
    const auto thrice = load(placement(nodes(12, 3), 3), keys(40'000));
    for (const auto& [name, held] : thrice) {
        CHECK(held > 8'000);
        CHECK(held < 12'000);
    }
}

TEST_CASE("a key has the same owners on every machine and in every version") {
    // Otherwise a deploy would move all data. These are the owners of the first release.
    auto all = nodes(20, 4);
    for (std::uint32_t each = 0; each < 20; ++each) all[each].weight = 1 + each % 7 * each;
    std::string text;
    for (const std::size_t replicas : {1U, 3U})
        for (const std::uint64_t key : keys(300))
            for (const auto& owner : placement(all, replicas).owners(key)) text += owner + " ";
    CHECK(joinery::wire::content_hash64(std::as_bytes(std::span(text))) == 1758198564887345074U);
    CHECK(placement(all, 3).owners("a key") ==
          std::vector<std::string>{"node16", "node18", "node17"});
}

TEST_CASE("a node's share goes with its weight") {
    auto all = nodes(4);
    all[1].weight = 2;
    all[2].weight = 5;
    all[3].weight = 0;
    const auto count = load(placement(all, 1), keys(80'000));
    CHECK(count.size() == 3);
    CHECK(count.at("node0") > 9'000);
    CHECK(count.at("node0") < 11'000);
    CHECK(count.at("node1") > 19'000);
    CHECK(count.at("node1") < 21'000);
    CHECK(count.at("node2") > 49'000);
    CHECK(count.at("node2") < 51'000);
}

TEST_CASE("replicas are in different zones as far as there are any") {
    for (const std::size_t zones : {1U, 2U, 3U, 5U}) {
        const placement on(nodes(10, zones), 3);
        for (const std::uint64_t key : keys(500)) {
            const auto owners = on.owners(key);
            REQUIRE(owners.size() == 3);
            std::set<std::string> names(owners.begin(), owners.end());
            CHECK(names.size() == 3);
            std::set<std::string> seen;
            for (const place& each : on.places())
                if (names.contains(each.name)) seen.insert(each.zone);
            CHECK(seen.size() == std::min<std::size_t>(zones, 3));
        }
    }
    CHECK(placement({}, 3).owners("key").empty());
    CHECK(placement(nodes(2), 3).owners("key").size() == 2);
}

TEST_CASE("a node that comes or goes moves only the keys that it gets or had") {
    const auto all = keys(20'000);
    const placement ten(nodes(10), 2);
    const placement eleven(nodes(11), 2);
    std::size_t moved = 0;
    for (const std::uint64_t key : all) {
        const auto before = ten.owners(key);
        for (const std::string& owner : eleven.owners(key)) {
            if (std::ranges::contains(before, owner)) continue;
            CHECK(owner == "node10");
            ++moved;
        }
    }
    CHECK(moved > all.size() * 2 / 11 * 9 / 10);
    CHECK(moved < all.size() * 2 / 11 * 11 / 10);
}

TEST_CASE("a zone that goes leaves its keys' other replicas where they are") {
    const auto all = keys(5'000);
    const placement three(nodes(12, 3), 2);
    auto left = nodes(12, 3);
    std::erase_if(left, [](const place& each) { return each.zone == "zone2"; });
    const placement two(left, 2);
    for (const std::uint64_t key : all) {
        const auto old = three.owners(key);
        const auto now = two.owners(key);
        for (const auto& each : old) {
            const auto at = std::find_if(left.begin(), left.end(),
                                         [&](const place& p) { return p.name == each; });
            if (at != left.end()) CHECK(std::find(now.begin(), now.end(), each) != now.end());
        }
    }
}

TEST_CASE("the order in which places are given, and doubles, do not matter") {
    auto all = nodes(9, 3);
    const placement one(all, 3);
    std::reverse(all.begin(), all.end());
    all.push_back(all.front());
    const placement other(all, 3);
    for (const std::uint64_t key : keys(200)) CHECK(one.owners(key) == other.owners(key));
    CHECK(one.owners("a key") == one.preference("a key", {}, 0));
}

TEST_CASE("a router asks the primary, then the near and the healthy, then who would be next") {
    auto all = nodes(9, 3);
    const placement well(all, 3);
    const auto owners = well.owners("key");
    const auto zone_of = [&](const std::string& name) {
        for (const place& each : all)
            if (each.name == name) return each.zone;
        return std::string{};
    };
    const auto near = well.preference("key", zone_of(owners[2]));
    REQUIRE(near.size() == 4);
    CHECK(near[0] == owners[0]);
    CHECK(near[1] == owners[2]);
    CHECK(near[2] == owners[1]);
    CHECK(std::find(owners.begin(), owners.end(), near[3]) == owners.end());
    for (place& each : all) each.healthy = each.name != owners[0];
    const auto ill = placement(all, 3).preference("key");
    CHECK(ill[2] == owners[0]);
    CHECK(placement(all, 3).owners("key") == owners); // a suspicion moves nothing
}

} // namespace placement_test
