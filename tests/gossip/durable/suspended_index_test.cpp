// SPDX-License-Identifier: Apache-2.0
// Repair between replicas that have suspended their indexes.
// Has generated cases.
#include "../../cases.hpp"
#include "../support/replica_cluster.hpp"
#include "../support/shop_replica.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace suspended_index_test {

using gossip_test::order;
using gossip_test::shop_state;
using namespace std::chrono_literals;

namespace {

constexpr std::uint32_t keys = 4200;

/// Two replicas with enough changes, and no repair for long enough, to suspend their indexes.
struct cluster : gossip_test::replica_cluster<gossip_test::shop_replica> {
    explicit cluster(std::uint64_t seed) : replica_cluster(seed) {
        expect = 2;
        step = 50ms;
        configure = [](auto& settings) { settings.dissemination = false; };
        add(2);
        run(2s);
        // The same writes on both sides, so that they need not travel.
        for (std::size_t i = 0; i < 2; ++i)
            (*this)[i].update(&shop_state::names, [](auto& names, auto) {
                for (std::uint32_t key = 0; key < keys; ++key) names.put({7}, 1, key, "old");
                return names;
            });
        run(15s);
        net.set_faults({.loss = 100});
    }
    bool converges() {
        each_step = [] {};
        return run_until([&] { return (*this)[0].root() == (*this)[1].root(); }, 60s) &&
               (*this)[0].state().names == (*this)[1].state().names;
    }
};

} // namespace

TEST_CASE("suspended indexes repair a partition under loss and continuous writes") {
    for (std::uint64_t seed = 1; seed <= 1 + joinery_test::share_of(20U); ++seed) {
        CAPTURE(seed);
        cluster all(seed);
        all.net.partition({{0}, {1}});
        for (std::uint32_t key = keys - 20; key < keys + 20; ++key) order(all[key % 2], key);
        all.run(3s);
        all.net.heal();
        all.each_step = [&] {
            const auto key = static_cast<std::uint32_t>(all.chance.below(keys));
            order(all[key % 2], key);
        };
        const auto have_new_keys = [&] {
            return all[0].state().names.size() + all[1].state().names.size() == 2 * (keys + 20ULL);
        };
        CHECK(all.run_until(have_new_keys, 60s));
        CHECK(all.converges());
    }
}

TEST_CASE("an empty replica catches up with a writer whose index is suspended") {
    cluster all(1);
    all.restart_empty(1);
    all.each_step = [&] { order(all[0], 1); };
    CHECK(all.run_until([&] { return all[1].state().names.size() == keys; }, 120s));
    CHECK(all.converges());
    CHECK(all.run_until([&] { return all[1].caught_up(); }, 30s));
}

} // namespace suspended_index_test
