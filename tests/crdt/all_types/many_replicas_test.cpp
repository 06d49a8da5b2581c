// SPDX-License-Identifier: Apache-2.0
// States of thousands of replicas, whose ids come one by one: the same values, at the same cost.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <time.h>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <crdt/causal_context.hpp>
#include <crdt/g_counter.hpp>
#include <crdt/lattice.hpp>
#include <crdt/or_set.hpp>
#include <crdt/version_vector.hpp>
#include <testing/random_history.hpp>

namespace many_replicas_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
using joinery::testing::rng;

namespace {

crdt::replica_id id_of(std::uint64_t n) { return {wire::mix(n)}; }

double now() {
    timespec at{};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &at);
    return static_cast<double>(at.tv_sec) + 1e-9 * static_cast<double>(at.tv_nsec);
}

// How many times as long a change takes by each of 500 new replicas, in a large state and a small.
template <class S, class Change>
double growth(std::uint64_t few, std::uint64_t many, Change change) {
    const auto cost = [&](std::uint64_t n) {
        S state;
        std::vector<std::uint64_t> order(n);
        for (std::uint64_t i = 0; i < n; ++i) order[i] = wire::mix(i);
        std::sort(order.begin(), order.end()); // in order, they come quickly whatever the type does
        for (const auto id : order) change(state, crdt::replica_id{id});
        double best = 1e9;
        for (std::uint64_t round = 0; round < 5; ++round) {
            const auto before = now();
            for (std::uint64_t i = 0; i < 500; ++i) change(state, id_of(n + 500 * round + i));
            best = std::min(best, now() - before);
        }
        return best;
    };
    const auto small = cost(few);
    return cost(many) / small;
}

using dots = std::map<std::uint64_t, std::uint64_t>; // a bit for each counter up to 64

// A context of many replicas with gaps beside what it should hold.
struct seen {
    crdt::causal_context ours;
    dots model;

    void add(std::uint64_t n, std::uint64_t first, std::uint64_t last) {
        const bool grew = ours.add(crdt::causal_context::interval{id_of(n), first, last});
        auto& bits = model[wire::mix(n)];
        const auto before = bits;
        for (auto at = first; at <= last; ++at) bits |= std::uint64_t{1} << at;
        REQUIRE(grew == (bits != before));
    }
    void check() const {
        crdt::causal_context rebuilt;
        std::uint64_t size = 0;
        for (const auto& [id, bits] : model)
            for (std::uint64_t at = 1; at < 64; ++at)
                if ((bits >> at & 1) != 0) {
                    ++size;
                    rebuilt.add(crdt::dot{{id}, at});
                }
        REQUIRE(ours.size() == size);
        REQUIRE(ours == rebuilt);
        REQUIRE(ours.intervals().size() == ours.interval_count());
        REQUIRE(std::equal(ours.intervals().begin(), ours.intervals().end(),
                           rebuilt.intervals().begin(), rebuilt.intervals().end()));
        crdt::causal_context read;
        REQUIRE(wire::decode_nested(wire::encode_nested(ours), read));
        REQUIRE(read == ours);
        REQUIRE(wire::encode_nested(ours) == wire::encode_nested(rebuilt));
    }
};

} // namespace

TEST_CASE("a new replica costs a state of 100,000 little more than one of 1,000") {
    const auto counting = [](auto& state, crdt::replica_id id) { state.increment(id); };
    CHECK(growth<crdt::g_counter>(1000, 100'000, counting) < 10);
    CHECK(growth<crdt::version_vector>(1000, 100'000, counting) < 10);
    CHECK(growth<crdt::g_counter>(1000, 100'000, [](auto& state, crdt::replica_id id) {
              crdt::g_counter delta;
              delta.increment(id, 3U);
              state.merge(delta);
          }) < 10);
    using set = crdt::or_set<std::uint64_t>;
    CHECK(growth<set>(1000, 100'000,
                      [](set& state, crdt::replica_id id) { state.add(id, id.value); }) < 10);
    CHECK(growth<set>(1000, 100'000, [](set& state, crdt::replica_id id) {
              set delta;
              delta.add(id, id.value);
              state.merge(delta);
          }) < 10);
}

TEST_CASE("contexts of thousands of replicas hold what they were given") {
    for (std::uint64_t seed = 1; seed <= 4; ++seed) {
        rng random(seed);
        const auto domain = 1500 + 1500 * seed;
        seen all[2];
        for (int i = 0; i < 12'000; ++i) {
            const auto first = 1 + random.below(50);
            auto& one = all[random.below(3) == 0 ? 0 : 1];
            one.add(random.below(domain), first, first + random.below(12));
            if (i % 4000 != 3999) continue;
            all[0].check();
            all[1].check();
            // Some, and then all, of the other one.
            crdt::causal_context some;
            for (const auto& each : all[0].ours.intervals())
                if (random.below(20) == 0) some.add(each);
            auto joined = all[1].ours;
            CHECK(joined.merge(some) == !crdt::leq(some, all[1].ours));
            CHECK(crdt::leq(some, joined));
            CHECK(joined.difference(all[1].ours) == some.difference(all[1].ours));
            const auto whole = crdt::join(all[0].ours, all[1].ours);
            CHECK(whole == crdt::join(all[1].ours, all[0].ours));
            CHECK(whole == crdt::join(joined, all[0].ours));
            const auto both = all[0].ours.intersection(all[1].ours);
            CHECK(both.size() + whole.size() == all[0].ours.size() + all[1].ours.size());
            CHECK(crdt::join(all[0].ours.difference(all[1].ours), all[1].ours) == whole);
        }
    }
}

TEST_CASE("counters of thousands of replicas are what a map says") {
    for (std::uint64_t seed = 1; seed <= 4; ++seed) {
        rng random(seed);
        const auto domain = 3000 + 2500 * seed;
        crdt::g_counter all[2];
        std::map<std::uint64_t, std::uint64_t> models[2];
        crdt::g_counter::place_hint place = 0;
        const auto check = [&](int which) {
            crdt::uint128 sum = 0;
            for (const auto& [id, count] : models[which]) {
                REQUIRE(all[which].slot({id}) == count);
                sum += count;
            }
            REQUIRE(all[which].value() == sum);
            REQUIRE(wire::decode<crdt::g_counter>(wire::encode(all[which])) == all[which]);
        };
        for (int i = 0; i < 16'000; ++i) {
            const auto which = random.below(2);
            const auto id = id_of(random.below(domain));
            all[which].increment(id, 1U, place);
            if (random.below(2) == 0) all[which].increment(id, 1U, place);
            models[which][id.value] = all[which].slot(id);
            if (i % 4000 != 3999) continue;
            check(0);
            check(1);
            const auto whole = crdt::join(all[0], all[1]);
            CHECK(whole == crdt::join(all[1], all[0]));
            CHECK(crdt::leq(all[0], whole));
            CHECK(!crdt::leq(whole, all[0]));
            const auto lacking = whole.difference(all[0]);
            CHECK(crdt::join(all[0], lacking) == whole);
            // Some of the other one's, as a delta has them.
            const crdt::id_set wanted([&] {
                std::vector<crdt::entry_id> ids;
                const auto note = [&](crdt::entry_id entry, const wire::digest&) {
                    if (random.below(50) == 0) ids.push_back(entry);
                };
                crdt::for_each_entry(all[1], note);
                return ids;
            }());
            const auto some = crdt::fragment(all[1], wanted);
            const bool below = crdt::leq(some, all[0]);
            CHECK(all[0].merge(some) == !below);
            CHECK(crdt::leq(some, all[0]));
            CHECK(crdt::join(all[0], lacking) == whole);
            for (const auto& [other, count] : models[1]) {
                if (const auto given = some.slot({other}); given != 0)
                    models[0][other] = std::max(models[0][other], given);
            }
        }
    }
}

} // namespace many_replicas_test
