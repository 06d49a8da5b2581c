// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "table.hpp"

#include <coordination/lock.hpp>
#include <extras/lease_renewer.hpp>

#include <chrono>
#include <stdexcept>
#include <string>
#include <thread>

namespace failures_test {

namespace coordination = joinery::coordination;
using coordination::outcome;
using coordination_test::candidate;
using std::chrono::milliseconds;

TEST_CASE("a lock throws when its store stays set back") {
    coordination_test::table before;
    coordination::lock its(candidate(1));
    its.acquire();
    before.settle(its);
    its.release();
    before.settle(its);
    its.acquire();
    coordination_test::table restored;
    const auto run_for = [&](milliseconds time) {
        for (const auto end = restored.now + time; restored.now < end;) {
            restored.step(its);
            restored.now += milliseconds(10);
        }
    };
    CHECK_NOTHROW(run_for(milliseconds(1000)));
    SUBCASE("for good") { CHECK_THROWS_AS(run_for(milliseconds(2000)), std::runtime_error); }
    SUBCASE("but not when a replica catches up") {
        before.now = restored.now;
        before.settle(its);
        CHECK(its.held(before.now));
    }
}

TEST_CASE("a lock keeps the reason of a failed call until one succeeds") {
    coordination_test::table t;
    coordination::lock its(candidate(1));
    its.acquire();
    its.receive(*its.poll_request(t.now), {outcome::unavailable, 0, "", "no leader"}, t.now);
    CHECK(its.reason() == "no leader");
    t.now += milliseconds(10);
    t.settle(its);
    CHECK(its.reason().empty());
}

TEST_CASE("what a store throws in a lease_renewer's thread reaches the caller") {
    struct refusing : joinery::testing::memory_lock_store {
        static coordination::answer read(const std::string&, coordination::duration) {
            throw std::runtime_error("permission denied");
        }
    };
    coordination::lock its(candidate(1));
    its.acquire();
    const joinery::extras::lease_renewer kept(refusing{}, its);
    const auto wait = [&] {
        for (int i = 0; i < 3000 && !kept.held(); ++i)
            std::this_thread::sleep_for(milliseconds(10));
    };
    CHECK_THROWS_WITH(wait(), "permission denied");
}

} // namespace failures_test
