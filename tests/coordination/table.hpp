// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <doctest/doctest.h>

#include "../support/memory_lock_store.hpp"
#include <coordination/cell.hpp>
#include <coordination/lock_options.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

namespace coordination_test {

namespace coordination = joinery::coordination;

/// Some components around one table: cells and a clock, in one thread.
struct table {
    joinery::testing::memory_lock_store store;
    coordination::time_point now{std::chrono::seconds(1000)};

    /// Makes the next call that is due. False if the component waits for others or for the clock.
    template <class Component>
    bool step(Component& its) {
        const auto asked = its.poll_request(now);
        if (!asked) return false;
        const auto got = coordination::call(store, *asked, {});
        its.receive(*asked, got, now);
        return got.what != coordination::outcome::unchanged;
    }
    /// Makes all calls that are due, until everybody waits for the clock.
    template <class... Components>
    void settle(Components&... all) {
        for (std::size_t calls = 0; (std::size_t{step(all)} + ...) != 0; ++calls)
            REQUIRE(calls < 10000);
    }
    template <class List>
    void settle_all(List& all) {
        std::size_t rounds = 0;
        for (bool any = true; any; ++rounds) {
            REQUIRE(rounds < 10000);
            any = false;
            for (auto& each : all) any = step(each) || any;
        }
    }
    /// Whether a write of this holder is taken.
    template <class Component>
    bool writes(const Component& by) {
        return store.write(by.fence(), [] {});
    }
};

inline coordination::lock_options candidate(std::uint64_t id, std::string name = "report",
                                            std::uint32_t holders = coordination::exclusive) {
    coordination::lock_options made;
    made.name = std::move(name);
    made.id = id;
    made.who = "process " + std::to_string(id);
    made.holders = holders;
    made.ttl = std::chrono::seconds(3);
    return made;
}

} // namespace coordination_test
