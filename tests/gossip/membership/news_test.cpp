// SPDX-License-Identifier: Apache-2.0
#include <gossip/detail/dissemination/holdings.hpp>
#include <gossip/detail/dissemination/overlay.hpp>
#include <gossip/detail/estimates.hpp>
#include <gossip/random.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace news_test {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
using namespace std::chrono_literals;
using gossip::detail::holdings;
using gossip::detail::item_key;
using gossip::detail::item_range;
using gossip::detail::member_id;
using gossip::detail::overlay;

// How news travels: circles of neighbours, what peers are known to have, what losses tell.
namespace {

constexpr crdt::replica_id one{1}, two{2};

std::string zone_of(std::size_t node, std::size_t zones) {
    return zones == 0 ? std::string{} : "zone" + std::to_string(node % zones);
}

// The neighbours of each of so many members that know each other.
std::vector<std::vector<member_id>> circles(std::size_t nodes, std::size_t count,
                                            std::size_t zones = 0) {
    std::vector<std::vector<member_id>> all;
    for (std::size_t self = 0; self < nodes; ++self) {
        const auto run = [](std::size_t node) { return 1000 + node; };
        overlay made(count, run(self), zone_of(self, zones));
        for (std::size_t node = 0; node < nodes; ++node)
            if (node != self) made.add(node + 1, run(node), zone_of(node, zones));
        all.push_back(made.neighbours());
    }
    return all;
}

std::size_t reached_from(const std::vector<std::vector<member_id>>& next, std::size_t start) {
    std::set<std::size_t> met{start};
    std::vector<std::size_t> left{start};
    while (!left.empty()) {
        const std::size_t at = left.back();
        left.pop_back();
        for (const member_id each : next[at]) {
            const std::size_t to = each - 1;
            if (met.insert(to).second) left.push_back(to);
        }
    }
    return met.size();
}

bool same(const std::vector<item_range>& a, const std::vector<item_range>& b) {
    return std::equal(a.begin(), a.end(), b.begin(), b.end(), [](const auto& x, const auto& y) {
        return x.origin == y.origin && x.lo == y.lo && x.hi == y.hi;
    });
}

} // namespace

TEST_CASE("circles of all members reach everybody, whoever begins, and burden all alike") {
    for (const std::size_t zones : {0U, 3U})
        for (const std::size_t nodes : {2U, 3U, 4U, 10U, 200U}) {
            INFO("nodes " << nodes << ", zones " << zones);
            const auto next = circles(nodes, 3, zones);
            std::map<member_id, std::size_t> told;
            for (std::size_t node = 0; node < nodes; ++node) {
                CHECK(reached_from(next, node) == nodes);
                CHECK(next[node].size() <= 3);
                for (const auto& to : next[node]) ++told[to];
            }
            CHECK(told.size() == nodes);
            for (const auto& [to, times] : told) CHECK(times <= 3);
        }
}

TEST_CASE("in a small zone, no member depends on one other") {
    for (const std::size_t zones : {0U, 3U})
        for (std::size_t in_zone = 3; in_zone <= 11; ++in_zone) {
            INFO("members in a zone " << in_zone << ", zones " << zones);
            const auto next = circles(in_zone * std::max<std::size_t>(zones, 1), 3, zones);
            std::map<member_id, std::size_t> told;
            for (const auto& neighbours : next) {
                CHECK(neighbours.size() >= 2);
                for (const member_id to : neighbours) ++told[to];
            }
            for (const auto& [to, times] : told) CHECK(times >= 2);
        }
}

TEST_CASE("no single member cuts off a zone, however small") {
    for (std::size_t nodes = 3; nodes <= 20; ++nodes)
        for (std::size_t zones = 2; zones <= nodes; ++zones)
            for (std::size_t stalled = 0; stalled < nodes; ++stalled) {
                INFO("nodes " << nodes << ", zones " << zones << ", stalled " << stalled);
                auto next = circles(nodes, 3, zones);
                next[stalled].clear();
                std::size_t least = nodes;
                for (std::size_t writer = 0; writer < nodes; ++writer)
                    if (writer != stalled) least = std::min(least, reached_from(next, writer));
                CHECK(least == nodes);
            }
}

TEST_CASE("with zones one circle alone crosses them") {
    const auto next = circles(60, 3, 3);
    std::size_t across = 0;
    for (std::size_t node = 0; node < next.size(); ++node) {
        const auto far = std::count_if(next[node].begin(), next[node].end(),
                                       [&](const auto& to) { return (to - 1) % 3 != node % 3; });
        CHECK(far <= 1);
        across += static_cast<std::size_t>(far);
    }
    CHECK(across > 0);
}

TEST_CASE("what a peer is known to have is left out, no more and no less") {
    holdings at;
    const std::vector<item_range> news{{one, 3, 9}, {two, 1, 1}};
    CHECK(same(at.lacking(1, news), news));
    at.note(1, {{one, 3, 5}});
    CHECK(same(at.lacking(1, news), {{one, 6, 9}, {two, 1, 1}}));
    CHECK(same(at.lacking(2, news), news));
    at.note(1, {{one, 6, 9}, {two, 1, 4}});
    CHECK(at.lacking(1, news).empty());
    at.note(1, {{one, 20, 22}}); // a gap: what is before it is known no more
    CHECK(at.lacking(1, {{one, 20, 22}}).empty());
    CHECK(same(at.lacking(1, {{one, 19, 20}}), {{one, 19, 20}}));
    CHECK(same(at.lacking(1, {{one, 22, 23}}), {{one, 23, 23}}));
    at.note(1, {{one, 18, 20}});
    CHECK(at.lacking(1, {{one, 18, 22}}).empty());
    at.forget(1);
    CHECK(same(at.lacking(1, news), news));
}

TEST_CASE("64 peers are remembered, the one not heard of for longest goes first") {
    holdings at;
    const auto name = [](std::size_t peer) { return member_id{peer + 1}; };
    for (std::size_t peer = 0; peer < 64; ++peer) at.note(name(peer), {{one, 1, 5}});
    CHECK(at.size() == 64);
    at.note(name(0), {{one, 6, 6}});
    for (std::size_t peer = 64; peer < 1000; ++peer) {
        at.note(name(peer), {{one, 1, 5}});
        CHECK(at.size() == 64);
        at.note(name(0), {{two, peer, peer}});
    }
    CHECK(at.lacking(name(0), {{one, 1, 6}}).empty());
    CHECK(at.lacking(name(999), {{one, 1, 5}}).empty());
    CHECK(!at.lacking(name(1), {{one, 1, 5}}).empty());
    at.note(5000, {});
    CHECK(at.size() == 64);
    for (std::uint64_t origin = 1; origin < 10'000; ++origin)
        at.note(6000, {{crdt::replica_id{origin}, 1, 1}});
    std::size_t kept = 0;
    for (std::uint64_t origin = 1; origin < 10'000; ++origin)
        kept += at.lacking(6000, {{crdt::replica_id{origin}, 1, 1}}).empty() ? 1U : 0U;
    CHECK(kept <= holdings::max_origins);
    CHECK(kept > 0);
}

TEST_CASE("losses by chance are told from a path that is gone") {
    gossip::detail::loss_estimate at;
    CHECK(at.by_chance() == 1);
    gossip::random random(1);
    for (int each = 0; each < 500; ++each) at.note(random.chance(51, 100)); // 30 % each way
    CHECK(at.by_chance() >= 3);
    CHECK(at.by_chance() <= 12);
    for (int each = 0; each < 100; ++each) at.note(false);
    CHECK(at.by_chance() == 1);
    unsigned row = 0; // all is lost at once: that is no chance
    for (; row < 12 && row <= at.by_chance(); ++row) at.note(true);
    CHECK(row < 6);
}

TEST_CASE("the usual round trip follows what is measured") {
    gossip::detail::round_trips at;
    CHECK(at.patience() == gossip::duration::zero());
    for (int each = 0; each < 50; ++each) at.note(20ms);
    CHECK(at.patience() >= 40ms);
    CHECK(at.patience() < 50ms);
    for (int each = 0; each < 50; ++each) at.note(each % 2 == 0 ? 20ms : 200ms);
    CHECK(at.patience() > 200ms);
}

} // namespace news_test
