// SPDX-License-Identifier: Apache-2.0
// Runs the blocks of docs/core/how-types-work.md beside the real types, and compares states and
// deltas after each step. JOINERY_SEED=n runs one history of each size.

// First, so that the page has to include what it needs. The linter runs without it.
#if __has_include("how-types-work_examples.inc")
#include "how-types-work_examples.inc"
#endif

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <map>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <crdt/g_counter.hpp>
#include <crdt/lww_register.hpp>
#include <crdt/or_set.hpp>
#include <crdt/pn_counter.hpp>
#include <crdt/version_vector.hpp>
#include <gossip/random.hpp>

namespace plain_types {

namespace crdt = joinery::crdt;
using rng = joinery::gossip::random;

struct history_size {
    std::uint64_t histories;
    std::size_t steps;
    std::uint64_t ids_per_replica;
    std::uint64_t values;
    std::size_t initial_changes; // of each replica, before the first step
};

constexpr std::uint64_t replica_count = 3;
constexpr history_size small{100, 80, 1, 4, 0};
// Sets of several chunks.
constexpr history_size many_values{1, 150, 1, 2000, 900};
// Sparse sets, and counters and contexts in pages.
constexpr history_size many_writers{1, 100, 1200, 2000, 1500};

/// A real value and its model. A mutator of either kind returns the two deltas.
template <class Real, class Plain>
struct twin {
    Real real;
    Plain plain;

    void merge(const twin& other) {
        real.merge(other.real);
        plain.merge(other.plain);
    }
};

using counts = std::map<std::uint64_t, std::uint64_t>;

/// The counts above zero that `count_of(id)` gives.
counts counts_of(const history_size& size, const auto& count_of) {
    counts found;
    for (std::uint64_t id = 0; id < replica_count * size.ids_per_replica; ++id)
        if (const auto count = count_of(crdt::replica_id{id}); count != 0) found[id] = count;
    return found;
}

template <class Plain>
struct g_counters {
    using state = twin<crdt::g_counter, Plain>;

    static state change(state& x, std::uint64_t self, rng& draw, const history_size&) {
        const auto amount = draw.below(4);
        return {x.real.increment({self}, amount), x.plain.increment(self, amount)};
    }
    static void compare(const state& x, const history_size& size) {
        REQUIRE(x.plain.counts == counts_of(size, [&](auto id) { return x.real.slot(id); }));
        REQUIRE(x.plain.value() == static_cast<std::uint64_t>(x.real.value()));
    }
};

template <class Plain>
struct pn_counters {
    using state = twin<crdt::pn_counter, Plain>;

    static state change(state& x, std::uint64_t self, rng& draw, const history_size&) {
        const auto amount = draw.below(4);
        if (draw.chance(1, 2))
            return {x.real.increment({self}, amount), x.plain.increment(self, amount)};
        return {x.real.decrement({self}, amount), x.plain.decrement(self, amount)};
    }
    static void compare(const state& x, const history_size& size) {
        REQUIRE(x.plain.added.counts == counts_of(size, [&](auto id) { return x.real.added(id); }));
        REQUIRE(x.plain.taken.counts == counts_of(size, [&](auto id) { return x.real.taken(id); }));
        REQUIRE(x.plain.value() == static_cast<std::int64_t>(x.real.value()));
    }
};

template <class Plain>
struct lww_registers {
    using state = twin<crdt::lww_register<std::uint64_t>, Plain>;

    static state change(state& x, std::uint64_t self, rng& draw, const history_size&) {
        // Near the current stamp, so that ties are common. Small values are ordered as their bytes.
        const auto stamp = x.real.stamp() / 2 * 2 + draw.below(3);
        const auto value = draw.below(4);
        return {x.real.assign({self}, stamp, value), x.plain.assign(self, stamp, value)};
    }
    static void compare(const state& x, const history_size&) {
        const auto& winner = x.plain.winner;
        REQUIRE(winner.has_value() == (x.real.value() != nullptr));
        if (!winner) return;
        REQUIRE(winner->stamp == x.real.stamp());
        REQUIRE(winner->writer == x.real.writer().value);
        REQUIRE(winner->value == *x.real.value());
    }
};

template <class Plain>
struct or_sets {
    using state = twin<crdt::or_set<std::uint64_t>, Plain>;

    static state change(state& x, std::uint64_t self, rng& draw, const history_size& size) {
        const auto value = draw.below(size.values);
        if (draw.chance(1, 3)) return {x.real.remove({self}, value), x.plain.remove(value)};
        return {x.real.add({self}, value), x.plain.add(self, value)};
    }
    static void compare(const state& x, const history_size&) {
        decltype(Plain::live) live;
        x.real.for_each_dot([&](const crdt::dot& tag, std::uint64_t element) {
            live[{tag.replica.value, tag.counter}] = element;
        });
        REQUIRE(x.plain.live == live);

        decltype(Plain::seen) seen;
        for (const auto& range : x.real.context().intervals())
            for (auto n = range.first; n <= range.last; ++n) seen.insert({range.replica.value, n});
        REQUIRE(x.plain.seen == seen);
    }
};

template <class Plain>
struct version_vectors {
    using state = twin<crdt::version_vector, Plain>;

    static state change(state& x, std::uint64_t self, rng&, const history_size&) {
        return {x.real.increment({self}), x.plain.increment(self)};
    }
    static void compare(const state& x, const history_size& size) {
        REQUIRE(x.plain.counts == counts_of(size, [&](auto id) { return x.real.get(id); }));
    }
};

/// Three replicas make changes. They receive states, and deltas that are late, repeated or joined.
template <class Kind>
void run_history(const history_size& size, std::uint64_t seed) {
    using state = typename Kind::state;
    INFO("JOINERY_SEED=", seed);
    rng draw(seed);
    std::vector<state> replicas(replica_count);
    std::vector<state> deltas(1);
    const auto change = [&](std::uint64_t replica) {
        const auto self = replica + replica_count * draw.below(size.ids_per_replica);
        deltas.push_back(Kind::change(replicas[replica], self, draw, size));
    };
    const auto pick = [&](const std::vector<state>& all) { return all[draw.below(all.size())]; };

    for (std::size_t i = 0; i < replica_count * size.initial_changes; ++i)
        change(i % replica_count);

    for (std::size_t step = 0; step < size.steps; ++step) {
        CAPTURE(step);
        const auto replica = draw.below(replica_count);
        state& here = replicas[replica];
        if (draw.chance(1, 2)) {
            change(replica);
            Kind::compare(deltas.back(), size);
        } else {
            state incoming = pick(draw.chance(1, 4) ? replicas : deltas);
            if (draw.chance(1, 4)) incoming.merge(pick(deltas));
            Kind::compare(incoming, size);
            if constexpr (requires { incoming.plain.leq(here.plain); })
                REQUIRE(incoming.plain.leq(here.plain) == incoming.real.leq(here.real));
            here.merge(incoming);
        }
        Kind::compare(here, size);
    }
}

template <class Kind>
void run_histories() {
    const char* const forced = std::getenv("JOINERY_SEED");
    for (const history_size& size : {small, many_values, many_writers}) {
        if (forced != nullptr)
            run_history<Kind>(size, std::stoull(forced));
        else
            for (std::uint64_t seed = 0; seed < size.histories; ++seed)
                run_history<Kind>(size, seed);
    }
}

#if __has_include("how-types-work_examples.inc")

TEST_CASE("plain_g_counter has the states and deltas of g_counter") {
    run_histories<g_counters<plain_g_counter>>();
}

TEST_CASE("plain_pn_counter has the states and deltas of pn_counter") {
    run_histories<pn_counters<plain_pn_counter>>();
}

TEST_CASE("plain_lww_register has the states and deltas of lww_register") {
    run_histories<lww_registers<plain_lww_register<std::uint64_t>>>();
}

TEST_CASE("plain_or_set has the states and deltas of or_set") {
    run_histories<or_sets<plain_or_set<std::uint64_t>>>();
}

TEST_CASE("plain_version_vector has the states, deltas and order of version_vector") {
    run_histories<version_vectors<plain_version_vector>>();
}

#endif

} // namespace plain_types
