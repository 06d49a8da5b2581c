// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "table.hpp"

#include "../support/memory_lock_store.hpp"
#include <coordination/lock.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <random>
#include <stdexcept>
#include <string>
#include <vector>

namespace lock_test {

namespace coordination = joinery::coordination;
using coordination::lock;
using coordination::lock_state;
using coordination_test::candidate;
using coordination_test::table;
using joinery::testing::memory_lock_store;
using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

struct falling_versions : memory_lock_store {
    static constexpr bool versions_rise = false;
};

std::vector<lock> line_of(table& t, std::uint64_t size) {
    std::vector<lock> all;
    for (std::uint64_t id = 1; id <= size; ++id) {
        all.emplace_back(candidate(id));
        all.back().acquire();
        t.settle(all.back());
    }
    return all;
}
std::size_t holders(const std::vector<lock>& all, const table& t) {
    return static_cast<std::size_t>(
        std::count_if(all.begin(), all.end(), [&](const lock& each) { return each.held(t.now); }));
}

// Each owner holds one lock and waits for the next one's.
std::vector<lock_state> chase(std::uint64_t size) {
    table t;
    std::vector<lock> all;
    for (std::uint64_t round = 0; round < 2; ++round)
        for (std::uint64_t owner = 0; owner < size; ++owner) {
            auto with = candidate(1 + owner + size * round,
                                  "lock " + std::to_string((owner + round) % size));
            with.owner = 1 + owner;
            all.emplace_back(with);
            all.back().acquire();
            t.settle(all.back());
        }
    std::vector<lock_state> states;
    for (std::uint64_t owner = 0; owner < size; ++owner)
        states.push_back(all[owner + size].state(t.now));
    // The refused one gives up what it holds, and all others finish one after another.
    all[size - 1].release();
    for (std::uint64_t owner = size - 1; owner-- > 0;) {
        t.settle_all(all);
        CHECK(all[owner + size].held(t.now));
        all[owner].release();
        all[owner + size].release();
    }
    return states;
}

} // namespace

static_assert(coordination::cell<memory_lock_store>);
static_assert(!coordination::cell<falling_versions>);

TEST_CASE("who comes first holds first, and tokens rise") {
    table t;
    auto all = line_of(t, 5);
    std::uint64_t last = 0;
    for (lock& each : all) {
        REQUIRE(each.held(t.now));
        CHECK(holders(all, t) == 1);
        CHECK(each.fence().token > last);
        last = each.fence().token;
        CHECK(t.writes(each));
        each.release();
        CHECK_FALSE(each.held(t.now));
        t.settle_all(all);
        CHECK_FALSE(t.writes(each));
    }
    CHECK(holders(all, t) == 0);
}

TEST_CASE("a holder that stands still loses the lock, and its write is refused at once") {
    table t;
    lock a(candidate(1)), b(candidate(2));
    a.acquire();
    t.settle(a);
    b.acquire();
    t.settle(b);
    t.now += seconds(3) - milliseconds(40);
    CHECK(a.held(t.now));
    t.now += milliseconds(10);
    CHECK_FALSE(a.held(t.now)); // before anybody takes it
    CHECK(a.state(t.now) == lock_state::lost);
    t.settle(b);
    CHECK(b.state(t.now) == lock_state::waiting);
    CHECK(t.writes(a)); // which does no harm yet
    t.now += milliseconds(30);
    t.settle(b);
    CHECK(b.held(t.now));
    CHECK_FALSE(t.writes(a)); // though b has written nothing
    CHECK(t.writes(b));
    t.settle(a);
    CHECK(a.state(t.now) == lock_state::lost);
    CHECK(a.statistics().lost == 1);
    CHECK(b.statistics().expired == 1);
    a.acquire();
    t.settle(a, b);
    CHECK(a.state(t.now) == lock_state::waiting);
}

TEST_CASE("a lease that is renewed goes on") {
    table t;
    lock a(candidate(1)), b(candidate(2));
    a.acquire();
    t.settle(a);
    b.acquire();
    for (int i = 0; i < 100; ++i) {
        t.settle(a, b);
        REQUIRE(a.held(t.now));
        REQUIRE(b.state(t.now) == lock_state::waiting);
        t.now += seconds(1);
    }
    CHECK(b.statistics().expired == 0);
}

TEST_CASE("a lease counts from before its write was sent, not from the answer") {
    table t;
    lock a(candidate(1));
    a.acquire();
    t.step(a); // reads
    const auto asked = a.poll_request(t.now);
    REQUIRE(asked);
    const auto got = coordination::call(t.store, *asked, {});
    t.now += milliseconds(900);
    a.receive(*asked, got, t.now);
    CHECK(a.held(t.now));
    t.now += milliseconds(2090);
    CHECK_FALSE(a.held(t.now));
}

TEST_CASE("if a write happens late, and is tried again, the lease counts from the first try") {
    table t;
    lock a(candidate(1)), b(candidate(2));
    a.acquire();
    t.step(a);
    const auto late = a.poll_request(t.now);
    REQUIRE(late);
    a.receive(*late, {}, t.now); // no answer
    t.now += milliseconds(20);
    t.step(a); // reads, and it has not happened
    coordination::call(t.store, *late, {});
    b.acquire();
    t.settle(b);
    t.now += milliseconds(500);
    t.settle(a);
    CHECK(a.held(t.now));
    t.now += milliseconds(2500);
    t.settle(b);
    CHECK(b.held(t.now));
    CHECK_FALSE(a.held(t.now));
}

TEST_CASE("who has waited for long still begins with half of its lease") {
    table t;
    lock a(candidate(1)), b(candidate(2));
    a.acquire();
    t.settle(a);
    b.acquire();
    t.settle(b);
    t.now += milliseconds(1600);
    a.release();
    t.settle(a);
    for (int calls = 0; !b.held(t.now); ++calls) {
        REQUIRE(calls < 10);
        t.step(b);
    }
    t.now += milliseconds(1450);
    CHECK(b.held(t.now));
}

TEST_CASE("a write without an answer is found again and not made twice") {
    for (const auto lost :
         {memory_lock_store::fault::answer_lost, memory_lock_store::fault::request_lost}) {
        table t;
        lock a(candidate(1)), b(candidate(2));
        a.acquire();
        t.step(a); // reads
        t.store.next = lost;
        t.step(a);
        CHECK_FALSE(a.held(t.now));
        t.now += milliseconds(20);
        t.settle(a);
        CHECK(a.held(t.now));
        CHECK(a.statistics().unanswered == 1);
        CHECK(a.statistics().recovered == (lost == memory_lock_store::fault::answer_lost ? 1 : 0));
        CHECK(t.store.writes() == 1);
        b.acquire();
        t.settle(b);
        t.store.next = lost;
        a.release();
        t.settle(a);
        t.now += milliseconds(20);
        t.settle(a, b);
        CHECK_FALSE(a.is_leaving());
        CHECK(b.held(t.now));
    }
}

TEST_CASE("a request that was given up cannot happen later") {
    table t;
    lock a(candidate(1)), b(candidate(2));
    a.acquire();
    t.step(a);
    const auto late = a.poll_request(t.now);
    REQUIRE(late);
    a.receive(*late, {}, t.now);
    a.release();
    t.now += milliseconds(20);
    t.settle(a);
    CHECK(coordination::call(t.store, *late, {}).what == coordination::outcome::refused);
    b.acquire();
    t.settle(b);
    CHECK(b.held(t.now));
    a.receive(*late, {coordination::outcome::done, 1, {}}, t.now);
    CHECK(a.statistics().late == 1);
}

TEST_CASE("readers share, a writer waits for those before it, and no reader overtakes it") {
    table t;
    std::vector<lock> all;
    const auto come = [&](std::uint32_t holders_at_once) {
        all.emplace_back(candidate(all.size() + 1, "page", holders_at_once));
        all.back().acquire();
        t.settle_all(all);
        return all.back().held(t.now);
    };
    CHECK(come(coordination::shared));
    CHECK(come(coordination::shared));
    CHECK_FALSE(come(coordination::exclusive));
    CHECK_FALSE(come(coordination::shared));
    CHECK_FALSE(come(coordination::shared));
    all[0].release();
    t.settle_all(all);
    CHECK_FALSE(all[2].held(t.now));
    all[1].release();
    t.settle_all(all);
    CHECK(all[2].held(t.now));
    CHECK(holders(all, t) == 1);
    all[2].release();
    t.settle_all(all);
    CHECK(holders(all, t) == 2);
}

TEST_CASE("a semaphore has as many holders as it says") {
    table t;
    std::vector<lock> all;
    for (std::uint64_t id = 1; id <= 20; ++id) {
        all.emplace_back(candidate(id, "seats", 3));
        all.back().acquire();
    }
    for (std::size_t left = all.size(); left > 0; --left) {
        t.settle_all(all);
        CHECK(holders(all, t) == std::min<std::size_t>(3, left));
        const auto one =
            std::find_if(all.begin(), all.end(), [&](const lock& its) { return its.held(t.now); });
        REQUIRE(one != all.end());
        one->release();
    }
}

TEST_CASE("of 50 that wait two learn of a release") {
    table t;
    auto all = line_of(t, 50);
    t.settle_all(all);
    const auto woken = [&] {
        std::uint64_t sum = 0;
        for (const lock& each : all) sum += each.statistics().wakeups;
        return sum;
    };
    for (std::size_t i = 0; i + 1 < all.size(); ++i) {
        REQUIRE(all[i].held(t.now));
        const auto before = woken();
        all[i].release();
        t.settle_all(all);
        CHECK(woken() - before <= 2);
    }
    CHECK(all.back().held(t.now));
}

TEST_CASE("who closes a cycle of locks is told, and the others finish") {
    for (const std::uint64_t size : {1U, 2U, 3U, 8U}) {
        const auto states = chase(size);
        CHECK(states.back() == lock_state::deadlock);
        CHECK(std::count(states.begin(), states.end(), lock_state::waiting) ==
              static_cast<std::ptrdiff_t>(size - 1));
    }
}

TEST_CASE("without a cycle nobody is told of one") {
    std::mt19937 random(1);
    std::uint64_t waits = 0;
    for (int round = 0; round < 1000; ++round) {
        table t;
        // Each owner takes its locks in the same order, one after another, then lets go of all.
        std::vector<std::vector<lock>> owners(4);
        std::uint64_t id = 0;
        for (auto& locks : owners)
            for (int name = 0; name < 4; ++name) {
                auto with = candidate(++id, std::to_string(name), 1 + random() % 2);
                with.owner = static_cast<std::uint64_t>(1 + (&locks - owners.data()));
                if (random() % 3 != 0) locks.emplace_back(with);
            }
        for (int left = 1000; !owners.empty(); --left) {
            REQUIRE(left > 0);
            const auto its = owners.begin() + static_cast<long>(random() % owners.size());
            const auto next = std::find_if(its->begin(), its->end(),
                                           [&](const lock& each) { return !each.held(t.now); });
            if (next == its->end()) {
                for (lock& each : *its) each.release();
                t.settle_all(*its);
                owners.erase(its);
                continue;
            }
            next->acquire();
            t.settle(*next);
            REQUIRE(next->state(t.now) != lock_state::deadlock);
            waits += next->held(t.now) ? 0U : 1U;
        }
    }
    CHECK(waits > 1000);
}

TEST_CASE("a lock without an id is refused") {
    CHECK_THROWS_AS(lock(candidate(0)), std::invalid_argument);
    CHECK_THROWS_AS(lock(candidate(1, "report", 0)), std::invalid_argument);
}

TEST_CASE("a cell with something else is left as it is") {
    table t;
    t.store.compare_and_set("locks", 0, "somebody's notes", {});
    lock a(candidate(1));
    a.acquire();
    t.settle(a);
    CHECK(a.is_unreadable());
    CHECK_FALSE(a.held(t.now));
    CHECK(t.store.read("locks", {}).value == "somebody's notes");
}

} // namespace lock_test
