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
#include <span>
#include <string>
#include <string_view>

namespace suspended_index_test {

namespace gossip = joinery::gossip;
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

/// An index that takes as many steps to resume as that of a huge state.
struct slow_index : gossip::detail::typed_state<gossip::detail::numbered<shop_state>> {
    using typed_state::typed_state;
    bool can_repair() const override { return steps == 0; }
    void suspend_index() override { steps += steps == 0 ? steps_again : 0; }
    void resume_index() override { --steps; }
    std::uint64_t schema() const override { return version; }

    unsigned steps = 0;
    unsigned steps_again = 0; ///< after each suspension, as under many writes
    std::uint64_t version = 0;
};
struct slow_engine {
    slow_engine(const gossip::config& settings, std::uint32_t key, unsigned steps, unsigned version)
        : state(joinery::wire::keyed_hasher(settings.secret), settings.limits), core([&] {
              state.steps = steps;
              state.version = version;
              return gossip::detail::engine_core::make(settings, key, state);
          }()) {
        shop_state own;
        own.names.put({7}, 1, key, "only here");
        state.begin_with(*core, {own, {}});
    }
    void receive(std::string_view from, std::span<const std::byte> bytes, gossip::time_point now) {
        core->receive(state, from, bytes, now);
    }
    void tick(gossip::time_point now) { core->tick(state, now); }
    auto next_deadline() const { return core->next_deadline(); }
    auto poll_outgoing(std::span<std::byte> buffer) { return core->poll_outgoing(state, buffer); }

    slow_index state;
    joinery::containers::cloned<gossip::detail::engine_core> core;
};

} // namespace

TEST_CASE("repair follows as soon as a huge index has resumed, although the peer has given up") {
    for (unsigned variant = 0; variant < 8; ++variant) {
        CAPTURE(variant);
        joinery::testing::network<slow_engine> net(variant);
        for (const unsigned i : {0U, 1U}) {
            gossip::config settings{
                .name = "n" + std::to_string(i), .incarnation = 1, .seeds = {"n0"}};
            settings.interval = 20ms;
            const bool is_huge = i == variant % 2;
            // Another version backs off for long; a member without repair only responds.
            settings.repair = is_huge || (variant & 4U) == 0;
            net.add(settings.name, {settings, i, is_huge ? 4000U : 0U, i * (variant & 2U)});
        }
        const auto entries = [&] {
            return net.engine(0).state.size() + net.engine(1).state.size();
        };
        net.run_for(3900ms);
        CHECK(entries() == 2);
        net.run_for(1s);
        CHECK(entries() == 4);
    }
}

TEST_CASE("a busy index is not suspended between the round trips of a distant peer") {
    joinery::testing::network<slow_engine> net(1, {.delay_min = 50ms, .delay_max = 50ms});
    for (const unsigned i : {0U, 1U}) {
        gossip::config settings{.name = "n" + std::to_string(i), .incarnation = 1, .seeds = {"n0"}};
        settings.interval = 20ms;
        settings.repair = i == 1;
        net.add(settings.name, {settings, i, 0, 0});
        net.engine(i).state.steps_again = 3;
    }
    net.run_for(3s);
    CHECK(net.engine(0).state.size() + net.engine(1).state.size() == 4);
}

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
