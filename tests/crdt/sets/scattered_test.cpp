// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// Sets that thousands of replicas have added one element each to.
#include "../../cases.hpp"
#include "../support/scarce_memory.hpp"

#include <crdt/merge_encoded.hpp>
#include <crdt/or_map.hpp>
#include <crdt/or_set.hpp>
#include <gossip/random.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace scattered_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;

namespace {

using set = crdt::or_set<std::uint64_t>;

// Every tenth id is no hash, so that it shares its first bits with others.
crdt::replica_id id_of(std::uint64_t n) { return {n % 10 == 0 ? n : wire::mix(n)}; }

// A set, and the same in standard containers.
struct modelled {
    set real;
    std::map<crdt::dot, std::uint64_t> live;
    std::set<crdt::dot> seen;

    void remove(std::uint64_t value) {
        real.remove({}, value);
        std::erase_if(live, [&](const auto& each) { return each.second == value; });
    }
    void add(crdt::replica_id self, std::uint64_t value) {
        const crdt::dot minted = real.context().next(self);
        for (const auto& former : real.dots_of(value)) live.erase(former);
        real.add(self, value);
        live[minted] = value;
        seen.insert(minted);
    }
    void merge_model(const modelled& other) {
        std::erase_if(live, [&](const auto& each) {
            return other.seen.contains(each.first) && !other.live.contains(each.first);
        });
        for (const auto& [d, value] : other.live)
            if (!seen.contains(d) ||
                (live.contains(d) && wire::encode_nested(live[d]) < wire::encode_nested(value)))
                live[d] = value;
        seen.insert(other.seen.begin(), other.seen.end());
    }
    void check() const {
        std::vector<std::pair<crdt::dot, std::uint64_t>> found, expected(live.begin(), live.end());
        real.for_each_dot(
            [&](const auto& d, std::uint64_t value) { found.emplace_back(d, value); });
        REQUIRE(found == expected);
        std::map<std::uint64_t, std::vector<crdt::dot>> dots;
        for (const auto& [d, value] : live) dots[value].push_back(d);
        std::size_t entries = 0;
        crdt::for_each_entry(real, [&](auto, const auto&) { ++entries; });
        CHECK(entries == dots.size());
        CHECK(real.size() == dots.size());
        CHECK(std::all_of(dots.begin(), dots.end(), [&](const auto& each) {
            return real.contains(each.first) && real.dots_of(each.first) == each.second;
        }));
        CHECK(wire::decode<set>(wire::encode(real)) == real);
    }
};

} // namespace

TEST_CASE("sets of thousands of replicas agree with a model, also on dots that were used twice") {
    for (std::uint64_t seed = 1; seed <= 1 + joinery_test::share_of(20U); ++seed) {
        CAPTURE(seed);
        joinery::gossip::random chance(seed);
        modelled a, b;
        for (int round = 0; round < 9; ++round, std::swap(a, b)) {
            for (int step = 0; step < 700; ++step) {
                const auto self = id_of(chance.below(4000));
                a.add(self, chance.below(5000));
                if (step % 8 == 0) a.remove(chance.below(5000));
                if (step % 4 == 0) b.add(self, chance.below(5000));
            }
            a.merge_model(b);
            wire::error why;
            if (round % 3 == 0) a.real.merge(b.real);
            if (round % 3 == 1) a.real.merge(b.real.difference(a.real));
            if (round % 3 == 2) crdt::merge_encoded(a.real, wire::encode(b.real), {}, why);
            a.check();
        }
    }
}

TEST_CASE("such a set keeps its elements when one replica makes it dense") {
    modelled all;
    for (std::uint64_t each = 1; each <= 700; ++each) all.add(id_of(each), each);
    for (std::uint64_t each = 1000; each < 14'000; ++each) all.add(id_of(699), each);
    all.check();
}

TEST_CASE("such a set is as it was or as it is to be if memory runs out") {
    crdt::or_set<std::string> all;
    const auto text = [](std::uint64_t n) { return std::string(20, 'x') + std::to_string(n); };
    for (std::uint64_t n = 1; n < 700; ++n) {
        const auto value = text(n % 7 == 0 ? n - 1 : n);
        const auto add = [&](auto& to) { to.add(id_of(n), value); };
        const auto before = n > 500 ? wire::encode(all) : std::vector<std::byte>();
        for (std::size_t left = n > 500 ? 0 : 10'000; joinery::testing::runs_out(all, left, add);
             ++left)
            REQUIRE(wire::encode(all) == before);
    }
    CHECK(all.size() == 600);
}

TEST_CASE("a large map finds no key that was erased, and a copy finds its own") {
    crdt::or_map<std::uint64_t, set> all;
    const auto add = [](auto& to, auto self) { return to.add(self, 1); };
    for (std::uint64_t key = 0; key < 1000; ++key) all.update({1}, key, add);
    const auto copy = all;
    for (std::uint64_t key = 0; key < 1000; key += 2) all.erase({1}, key);
    for (std::uint64_t key = 0; key < 1000; ++key) {
        REQUIRE(all.contains(key) == (key % 2 == 1));
        REQUIRE(copy.find(key) == &copy.lower_bound(key)->second);
    }
}

} // namespace scattered_test
