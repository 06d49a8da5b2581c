// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../../coordination/scenarios.hpp"
#include "../support/scratch.hpp"

#include <coordination/once.hpp>
#include <extras/sqlite/sqlite_lock_store.hpp>

#include <chrono>
#include <ctime>
#include <filesystem>
#include <sqlite3.h>
#include <stdexcept>
#include <string>
#include <sys/syscall.h>
#include <thread>
#include <unistd.h>

// This program's wall clock: the C++ library asks here.
namespace {
int wall_clock_is_ahead = 0; // hours
}
extern "C" int clock_gettime(clockid_t which, timespec* now) noexcept {
    const auto result = static_cast<int>(::syscall(SYS_clock_gettime, which, now));
    if (which == CLOCK_REALTIME) now->tv_sec += 3600 * wall_clock_is_ahead;
    return result;
}

namespace sqlite_lock_store_test {

namespace coordination = joinery::coordination;
namespace extras = joinery::extras;
using coordination::outcome;

namespace {

struct engine {
    extras_test::scratch folder;
    extras::sqlite_lock_store open() const {
        return extras::sqlite_lock_store(folder.path() / "cells.db");
    }
};

} // namespace

TEST_CASE("locks and leaders of many processes, over SQLite") {
    engine its;
    coordination_test::all_scenarios(its, its.folder.path() / "file", 100);
}

TEST_CASE("a wall clock that jumps by an hour changes nothing") {
    const engine its;
    auto here = its.open();
    auto there = its.open();
    coordination::lock held(coordination_test::one("clock", std::chrono::milliseconds(1500)));
    coordination::lock waits(coordination_test::one("clock", std::chrono::milliseconds(1500)));
    REQUIRE(extras::acquire(here, held, std::chrono::seconds(5)));
    waits.acquire();
    int clock_jumps = 0;
    for (int i = 0; i < 60; ++i) {
        const auto before = std::chrono::system_clock::now();
        wall_clock_is_ahead = i % 3 - 1;
        const auto jump = std::chrono::system_clock::now() - before;
        clock_jumps += std::chrono::abs(jump) > std::chrono::minutes(59) ? 1 : 0;
        extras::advance(here, held, std::chrono::milliseconds(50));
        extras::advance(there, waits, std::chrono::milliseconds(50));
        REQUIRE(held.held(extras::steady_now()));
    }
    wall_clock_is_ahead = 0;
    MESSAGE("clock_jumps ", clock_jumps);
    CHECK(clock_jumps > 50);
    CHECK(waits.statistics().expired == 0);
    extras::release(here, held);
    CHECK(extras::acquire(there, waits, std::chrono::seconds(5)));
}

TEST_CASE("rows are written with the fence of a holder, or not at all") {
    const engine its;
    auto store = its.open();
    const auto run = [](sqlite3* on, const char* text) {
        return ::sqlite3_exec(on, text, nullptr, nullptr, nullptr);
    };
    REQUIRE(run(store.connection(), "CREATE TABLE rows (text TEXT UNIQUE)") == SQLITE_OK);
    const auto insert = [&](sqlite3* on) { run(on, "INSERT INTO rows VALUES ('one')"); };
    const auto count = [&] {
        int rows = 0;
        const auto add = [](void* to, int, char**, char**) { return ++*static_cast<int*>(to), 0; };
        ::sqlite3_exec(store.connection(), "SELECT * FROM rows", add, &rows, nullptr);
        return rows;
    };
    coordination::lock lock(coordination_test::one("rows", std::chrono::seconds(10)));
    CHECK(store.write(lock.fence(), insert) == outcome::refused);
    REQUIRE(extras::acquire(store, lock, std::chrono::seconds(5)));
    CHECK_THROWS_AS(store.write(lock.fence(),
                                [&](sqlite3* on) {
                                    insert(on);
                                    throw std::runtime_error("no");
                                }),
                    std::runtime_error);
    CHECK(count() == 0);
    CHECK(store.write(lock.fence(), insert) == outcome::done);
    CHECK(count() == 1);
    CHECK(extras::release(store, lock));
    CHECK(store.write(lock.fence(), insert) == outcome::refused);
}

TEST_CASE("what would let two hold at once, or nobody, is refused") {
    const engine its;
    auto store = its.open();
    CHECK_THROWS_AS(extras::sqlite_lock_store(""), std::invalid_argument);
    CHECK_THROWS_AS(extras::sqlite_lock_store(":memory:"), std::invalid_argument);
    using std::chrono::milliseconds;
    for (const milliseconds ttl : {milliseconds(0), milliseconds(-1), milliseconds(1LL << 42)})
        CHECK_THROWS_AS(coordination::lock(coordination_test::one("one", ttl)),
                        std::invalid_argument);
    coordination::lock lock(coordination_test::one("one", std::chrono::seconds(10)));
    REQUIRE(extras::acquire(store, lock, std::chrono::seconds(5)));
    CHECK_THROWS_AS(store.write(lock.fence(), lock.fence().name, "x"), std::invalid_argument);
    coordination::lock& emptied = lock;
    coordination::lock elsewhere = std::move(lock);
    CHECK(!emptied.held(extras::steady_now()));
    CHECK_THROWS_AS(extras::acquire(store, emptied, std::chrono::seconds(1)), std::logic_error);
    CHECK(extras::release(store, elsewhere));
}

TEST_CASE("a renewal that is always due does not keep the caller for ever") {
    const engine its;
    auto store = its.open();
    coordination::lock lock(coordination_test::one("one", std::chrono::milliseconds(1)));
    const auto began = extras::steady_now();
    extras::acquire(store, lock, std::chrono::milliseconds(10));
    CHECK(extras::steady_now() - began < std::chrono::seconds(20));
}

TEST_CASE("a task whose write fails is not done") {
    const engine its;
    auto store = its.open();
    coordination::once task(coordination_test::one("task", std::chrono::seconds(60)));
    task.begin(1);
    extras::advance_until(
        store, task, [&] { return task.fence().token != 0; }, std::chrono::seconds(10));
    const std::string large(200'000, 'x');
    SUBCASE("the database is full") {
        ::sqlite3_exec(store.connection(), "PRAGMA max_page_count = 10", nullptr, nullptr, nullptr);
        const auto got = store.write(task.fence(), "report", large);
        CHECK(got.what == outcome::unavailable);
        CHECK(got.reason == "database or disk is full");
    }
    SUBCASE("the value is too long") {
        ::sqlite3_limit(store.connection(), SQLITE_LIMIT_LENGTH, 9000);
        CHECK_THROWS_AS(store.write(task.fence(), "report", large), std::runtime_error);
    }
    CHECK(store.write(task.fence(), "report", "short").what == outcome::done);
}

TEST_CASE("a holder that has slept through its lease gets the free lock again") {
    const engine its;
    auto store = its.open();
    coordination::lock lock(coordination_test::one("one", std::chrono::seconds(1)));
    REQUIRE(extras::acquire(store, lock, std::chrono::seconds(10)));
    const auto first = lock.fence().token;
    std::this_thread::sleep_for(std::chrono::seconds(1));
    CHECK(extras::acquire(store, lock, std::chrono::seconds(10)));
    CHECK(lock.fence().token > first);
}

TEST_CASE("a connection refuses once its file is deleted or its folder renamed") {
    const extras_test::scratch folder;
    const auto inside = folder.path() / "locks";
    const std::chrono::seconds within(10);
    std::filesystem::create_directory(inside);
    extras::sqlite_lock_store store((inside / "db").string());
    coordination::lock lock(coordination_test::one("moved", std::chrono::seconds(60)));
    REQUIRE(extras::acquire(store, lock, within));
    SUBCASE("deleted") { std::filesystem::remove_all(inside); }
    SUBCASE("renamed") { std::filesystem::rename(inside, folder.path() / "old"); }
    std::filesystem::create_directory(inside);
    const extras::sqlite_lock_store next((inside / "db").string());
    CHECK_THROWS_AS(store.read("any", within), std::runtime_error);
    CHECK_THROWS_AS(store.compare_and_set("any", 0, "", within), std::runtime_error);
    CHECK_THROWS_AS(store.write(lock.fence(), "data", ""), std::runtime_error);
}

TEST_CASE("tokens rise after the row of a lock is deleted") {
    const engine its;
    auto store = its.open();
    const std::chrono::seconds within(10);
    coordination::lock old(coordination_test::one("deleted", std::chrono::seconds(60)));
    coordination::lock next(coordination_test::one("deleted", std::chrono::seconds(60)));
    REQUIRE(extras::acquire(store, old, within));
    const auto stale = old.fence();
    REQUIRE(::sqlite3_exec(store.connection(), "DELETE FROM joinery_cells", nullptr, nullptr,
                           nullptr) == SQLITE_OK);
    REQUIRE(extras::acquire(store, next, within));
    CHECK(next.fence().token > stale.token);
    REQUIRE(store.write(stale, "data", "").what == outcome::refused);
    extras::release(store, next);
    extras::release(store, old);
    CHECK(extras::acquire(store, old, within));
}

TEST_CASE("a running process throws when a backup is restored under it") {
    const engine its;
    auto store = its.open();
    const auto run = [&](const char* text) {
        REQUIRE(::sqlite3_exec(store.connection(), text, nullptr, nullptr, nullptr) == SQLITE_OK);
    };
    coordination::lock lock(coordination_test::one("restored", std::chrono::seconds(60)));
    const auto work = [&] {
        return extras::acquire(store, lock, std::chrono::seconds(8)) &&
               extras::release(store, lock);
    };
    REQUIRE(work());
    run("CREATE TABLE backup AS SELECT * FROM joinery_cells");
    REQUIRE(work());
    run("DELETE FROM joinery_cells; INSERT INTO joinery_cells SELECT * FROM backup");
    CHECK_THROWS_AS(work(), std::runtime_error);
}

TEST_CASE("a busy database is the reason of an answer, and a read-only one throws") {
    const engine its;
    auto store = its.open();
    const auto other = its.open();
    ::sqlite3_exec(other.connection(), "BEGIN IMMEDIATE", nullptr, nullptr, nullptr);
    CHECK(store.compare_and_set("x", 0, "", {}).reason == "database is locked");
    ::sqlite3_exec(store.connection(), "PRAGMA query_only = 1", nullptr, nullptr, nullptr);
    CHECK_THROWS_AS(store.compare_and_set("x", 0, "", {}), std::runtime_error);
}

} // namespace sqlite_lock_store_test
