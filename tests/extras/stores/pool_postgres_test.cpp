// SPDX-License-Identifier: Apache-2.0
// The pool, retries and the circuit breaker, over a real PostgreSQL.
#include <doctest/doctest.h>

#include "../postgres/postgres_server.hpp"
#include "../support/dropping_proxy.hpp"

#include <extras/circuit_breaker.hpp>
#include <extras/pool.hpp>
#include <extras/postgres/postgres.hpp>
#include <extras/retry.hpp>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <random>
#include <string>
#include <thread>
#include <vector>

namespace pool_postgres_test {

namespace extras = joinery::extras;
namespace storage = joinery::storage;
using namespace std::chrono_literals;
using coordination_test::wait_for;
using extras_test::postgres_server;
using std::chrono::steady_clock;
using storage::outcome;

postgres_server* server() {
    if (!extras_test::has_postgres()) return nullptr;
    static postgres_server its;
    REQUIRE(extras::postgres(its.where()).apply({{.key = "ready"}}, 60s).ok());
    return &its;
}

/// The first column of the first row, through a borrowed adapter.
std::string ask(extras::pool<extras::postgres>& pool, const std::string& sql) {
    std::string found;
    const auto query = [&](auto& it) { found = it.query(sql).at(0).at(0).value(); };
    REQUIRE(pool.borrow()->transaction(extras::isolation::read_committed, query, 60s).ok());
    return found;
}

TEST_CASE("the circuit opens while a server is down, and closes again") {
    postgres_server* const its = server();
    if (its == nullptr) return;
    extras::pool pool([&] { return extras::postgres(its->where()); });
    extras::retry retry(pool);
    extras::circuit_breaker db(retry, {.failures = 2, .open_for = 500ms});
    REQUIRE(db.put("kept", "1").ok());
    its->kill();
    for (int i = 0; i < 2; ++i) CHECK(!db.get("kept", {100ms}).ok());
    CHECK(db.is_open());
    std::vector<double> times;
    for (int i = 0; i < 101; ++i) {
        const auto began = steady_clock::now();
        CHECK(db.apply({{.key = "kept"}}, 100ms).outcome == outcome::unavailable);
        times.push_back(std::chrono::duration<double>(steady_clock::now() - began).count() * 1e6);
    }
    std::ranges::sort(times);
    MESSAGE("an open circuit answers in " << times[50] << " microseconds");
    CHECK(times[50] < 1000);
    its->start();
    CHECK(wait_for([&] { return db.get("kept").value == "1"; }, 60s));
    CHECK(!db.is_open());
}

TEST_CASE("the late answer of a frozen server reaches no other call") {
    postgres_server* const its = server();
    if (its == nullptr) return;
    extras::pool pool([&] { return extras::postgres(its->where()); }, {.size = 1});
    REQUIRE(pool.apply({{.key = "a", .value = "A"}, {.key = "b", .value = "B"}}).ok());
    const std::string backend = ask(pool, "SELECT pg_backend_pid()");
    REQUIRE(::kill(std::stoi(backend), SIGSTOP) == 0);
    const auto late = pool.get("a", {100ms});
    ::kill(std::stoi(backend), SIGCONT);
    MESSAGE("the frozen call: " << late.reason);
    CHECK(late.outcome == outcome::unavailable);
    CHECK(pool.get("b", {60s}).value == "B");
    CHECK(ask(pool, "SELECT pg_backend_pid()") != backend);
}

TEST_CASE("100 threads share 8 connections with random resets") {
    postgres_server* const its = server();
    if (its == nullptr) return;
    std::signal(SIGPIPE, SIG_IGN); // for the proxy
    extras_test::dropping_proxy proxy(extras_test::own_address(),
                                      static_cast<std::uint16_t>(std::stoi(its->port())));
    std::atomic<int> stores = 0, resets = 0, unknown = 0;
    extras::pool pool([&] {
        ++stores;
        return extras::postgres(its->where() + " port=" + std::to_string(proxy.port()));
    });
    extras::retry retry(pool);
    extras::circuit_breaker db(retry, {.failures = 1000});
    constexpr unsigned seed = 1;
    // Each thread appends to its own key. A write that was sent twice would conflict with itself.
    const auto run = [&](unsigned number) {
        std::minstd_rand chance(seed + number);
        const std::string key = "thread " + std::to_string(number);
        std::string expected = key;
        for (int i = 0; i < 8; ++i) {
            const auto seen = db.get(key, {120s});
            if (!seen.ok()) {
                FAIL_CHECK(seen.reason);
                return;
            }
            CHECK(seen.value.value_or(key) == expected);
            if (chance() % 13 == 0) {
                proxy.drop_next();
                ++resets;
            }
            const auto made = db.apply({{key, expected + "+", storage::unchanged(seen)}}, 120s);
            if (made.outcome == outcome::unknown) return void(++unknown);
            CHECK_MESSAGE(made.ok(), made.reason);
            expected += "+";
        }
    };
    const std::string sessions = "SELECT sum(sessions) FROM pg_stat_database";
    const int before = std::stoi(ask(pool, sessions));
    std::vector<std::thread> threads;
    for (unsigned i = 0; i < 100; ++i) threads.emplace_back(run, i);
    for (std::thread& each : threads) each.join();
    extras::pool direct([&] { return extras::postgres(its->where()); });
    const int connections = std::stoi(ask(direct, sessions)) - before;
    MESSAGE("seed " << seed << ": " << resets.load() << " resets asked for, " << connections
                    << " connections made, " << unknown.load() << " writes left unknown");
    CHECK(stores <= 8);
    CHECK(connections > 10);
    CHECK(unknown <= 5); // the proxy loses only answers, so nearly all can be proven
}

} // namespace pool_postgres_test
