// SPDX-License-Identifier: Apache-2.0
#include <extras/redis/redlock.hpp>

#include "../stores/key_value_checks.hpp"
#include "../support/dropping_proxy.hpp"
#include "../support/eventually.hpp"
#include "redis_server.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <functional>
#include <future>
#include <string>
#include <thread>
#include <vector>

namespace redlock_test {
namespace {

using namespace std::chrono_literals;
using extras_test::redis_server;
using extras_test::wait_until;
using joinery::extras::redis_options;
using joinery::extras::redlock;
using joinery::extras::redlock_options;
using joinery::extras::steady_now;
using joinery::extras::unfenced_lease;
using joinery::storage::outcome;
using joinery::storage::store_error;

template <class Lock>
concept is_fenced = requires(Lock lock) { lock.fence(); } || requires(Lock lock) { lock.token; };
static_assert(!is_fenced<unfenced_lease> && !is_fenced<redlock>);

const redlock_options patient{.max_ttl = 1h, .timeout = 60s, .quarantine = false};

bool has(const std::string& text, const std::string& part) {
    return text.find(part) != std::string::npos;
}
long calls(const redis_server& server, const std::string& command) {
    const std::string all = server.ask({"INFO", "commandstats"});
    const std::string name = "cmdstat_" + command + ":calls=";
    return has(all, name) ? std::stol(all.substr(all.find(name) + name.size())) : 0;
}

struct three {
    std::array<redis_server, 3> servers;
    redis_options where{
        .servers = {servers[0].address(), servers[1].address(), servers[2].address()}};

    void await_all(const std::vector<std::string>& words, const std::string& wanted) const {
        for (const redis_server& each : servers) each.await(words, wanted);
    }
};

TEST_CASE("redlock: only the owner extends and releases, and the stored bytes are golden") {
    if (!extras_test::has_redis()) return;
    const three all;
    redlock locks(all.where, patient);
    const std::string name("a\r\n\0'{b}", 8);
    const std::string key = "joinery:l:" + name;
    unfenced_lease mine = locks.acquire(name, 100s);
    REQUIRE(mine.ok());
    CHECK(mine.held());
    CHECK(!mine.held(steady_now() + 99s - 2ms));
    all.await_all({"GET", key}, mine.owner);
    CHECK(all.servers[0].ask({"GET", key}) == mine.owner);
    CHECK(mine.owner.find_first_not_of("0123456789") == std::string::npos);

    unfenced_lease other = locks.acquire(name, 100s);
    CHECK(other.outcome == outcome::conflict);
    CHECK(!other.held());
    CHECK(locks.extend(other, 1h).outcome == outcome::conflict);
    CHECK(locks.release(other).outcome == outcome::conflict);

    CHECK(locks.extend(mine, 1000s).ok());
    CHECK(locks.extend(mine, 100s).ok());
    CHECK(mine.held(steady_now() + 500s));
    wait_until([&] { return calls(all.servers[0], "pexpire") == 2; });
    CHECK(std::stol(all.servers[0].ask({"TTL", key})) > 500);

    unfenced_lease copy{{}, name, mine.owner};
    CHECK(redlock(all.where, patient).release(copy).ok());
    for (const redis_server& each : all.servers) CHECK(each.ask({"DBSIZE"}) == "0");
    CHECK(locks.extend(mine, 100s).outcome == outcome::conflict);
    CHECK(!mine.held());

    all.servers[0].ask({"SET", key, "by a holder that died", "PX", "300"});
    all.servers[1].ask({"SET", key, "by a holder that died", "PX", "300"});
    mine = locks.acquire(name, 100s, 60s);
    CHECK(mine.held());
    CHECK(locks.release(mine).ok());
    CHECK(!mine.held());
}

TEST_CASE("redlock: bad arguments, foreign keys and refused logins") {
    if (!extras_test::has_redis()) return;
    const redis_server server;
    CHECK_THROWS_AS(redlock(redis_options{}), std::invalid_argument);
    for (const auto each : {0ms, std::chrono::milliseconds::max()})
        for (const redlock_options& bad : {redlock_options{.max_ttl = each}, {.timeout = each}})
            CHECK_THROWS_AS(redlock({.servers = {server.address()}}, bad), std::invalid_argument);
    const std::string one = server.address();
    CHECK_THROWS_WITH(redlock({.servers = {one, one, one}}), "redlock: a server is listed twice");
    CHECK_THROWS_AS(redlock({.servers = {one + "," + one}}), std::invalid_argument);
    redlock locks({.servers = {one}}, patient);
    CHECK_THROWS_AS((void)locks.acquire("a", 9ms), std::invalid_argument);
    CHECK_THROWS_AS((void)locks.acquire("a", 2h), std::invalid_argument);
    CHECK_THROWS_AS((void)locks.acquire(std::string(4097, 'a'), 1s), std::invalid_argument);

    server.ask({"RPUSH", "joinery:l:list", "kept"});
    CHECK(has(locks.acquire("list", 100s).reason, "WRONGTYPE"));
    CHECK(server.ask({"LLEN", "joinery:l:list"}) == "1");

    const redis_options as_anna{.servers = {server.address()}, .login = {"anna"}};
    redlock annas(as_anna, patient);
    CHECK_THROWS_AS((void)annas.acquire("a", 100s), store_error);
    server.ask({"ACL", "SETUSER", "anna", "on", "nopass", "~joinery:l:*"});
    CHECK_THROWS_AS((void)annas.acquire("a", 100s), store_error);
    server.ask({"ACL", "SETUSER", "anna", "+eval", "+get", "+set", "+del", "+pexpire", "+info"});
    unfenced_lease lease = annas.acquire("a", 100s);
    CHECK(annas.extend(lease, 100s).ok());
    CHECK(annas.release(lease).ok());
    CHECK(has(redlock(as_anna, {.max_ttl = 1h, .timeout = 60s}).acquire("a", 1s).reason, "QUARA"));

    server.ask({"CONFIG", "SET", "requirepass", "secret"});
    CHECK_THROWS_AS((void)redlock({.servers = {server.address()}}, patient).acquire("a", 100s),
                    store_error);
}

TEST_CASE("redlock: a grant whose reply is lost is released") {
    if (!extras_test::has_redis()) return;
    const redis_server server;
    extras_test::dropping_proxy proxy(server.host(), static_cast<std::uint16_t>(server.port()));
    redlock locks({.servers = {server.host() + ":" + std::to_string(proxy.port())}}, patient);
    REQUIRE(locks.acquire("connected", 1h).ok());
    proxy.drop_next();
    CHECK(locks.acquire("a", 1h).outcome == outcome::unknown);
    CHECK(calls(server, "set") == 2);
    CHECK(locks.acquire("a", 1h).ok());
}

TEST_CASE("redlock: a failover grants twice, unless a replica confirms") {
    if (!extras_test::has_redis()) return;
    extras_test::redis_sentinels all;
    redis_options where{.servers = all.addresses, .sentinel_master = "main"};
    redlock plain(where, patient);
    where.wait_for_replicas = 1;
    const unfenced_lease copied = redlock(where, patient).acquire("copied", 1h, 60s);
    REQUIRE(copied.ok());

    all.replica.signal(SIGSTOP);
    REQUIRE(all.master.ask({"CLIENT", "KILL", "TYPE", "replica"}) == "1");
    const unfenced_lease first = plain.acquire("plain", 1h, 60s);
    unfenced_lease careful;
    wait_until([&] {
        redlock locks(where, {.max_ttl = 1h, .timeout = 1s, .quarantine = false});
        careful = locks.acquire("careful" + std::to_string(calls(all.master, "set")), 1h);
        return careful.ok() || has(careful.reason, "only 0 replicas");
    });
    CHECK(all.master.ask({"EXISTS", "joinery:l:" + careful.name}) == "0");
    all.master.kill();
    all.replica.signal(SIGCONT);

    const auto overlaps = [&](const unfenced_lease& earlier, std::chrono::seconds patience) {
        return plain.acquire(earlier.name, 1h, patience).held() && earlier.held() ? 1 : 0;
    };
    const int without = overlaps(first, 60s);
    const int with = overlaps(careful, 0s) + overlaps(copied, 0s);
    MESSAGE("overlaps: " << without << ", and with wait_for_replicas: " << with);
    CHECK(without == 1);
    CHECK(with == 0);
}

TEST_CASE("redlock: an extension that changes nothing waits for the replicas too") {
    if (!extras_test::has_redis()) return;
    const extras_test::redis_pair both;
    const redis_options where{.servers = {both.master.address()}, .wait_for_replicas = 1};
    unfenced_lease lease = redlock(where, patient).acquire("a", 100s);
    REQUIRE(lease.ok());
    both.replica.signal(SIGSTOP);
    for (const auto ttl : {60min, 30min})
        CHECK(!redlock(where, {.max_ttl = 1h, .timeout = 300ms}).extend(lease, ttl).ok());
    CHECK(!lease.held(steady_now() + 100s));
}

TEST_CASE("redlock: it follows one address to the new master, and throws without scripts") {
    if (!extras_test::has_redis()) return;
    const redis_server old, next, bare("rename-command EVAL \"\"");
    extras_test::dropping_proxy name(redis_server::host(), static_cast<std::uint16_t>(old.port()));
    redlock locks({.servers = {redis_server::host() + ":" + std::to_string(name.port())}}, patient);
    REQUIRE(locks.acquire("a", 1h).ok());
    old.ask({"REPLICAOF", redis_server::host(), std::to_string(redis_server::new_port())});
    name.redirect(next.port());
    CHECK(locks.acquire("b", 1h).ok());
    redlock without({.servers = {bare.address()}}, patient);
    CHECK_THROWS_AS(static_cast<void>(without.acquire("a", 1h)), store_error);
}

// Four threads on two objects take turns.
void contend(const redis_options& where, const std::string& name) {
    const redlock_options options{.max_ttl = 1h, .timeout = 2s, .quarantine = false};
    std::array<redlock, 2> locks{redlock(where, options), redlock(where, options)};
    std::atomic<int> inside = 0, overlaps = 0, contended = 0, turns = 0;
    std::vector<std::function<void()>> tasks;
    for (std::size_t i = 0; i < 4; ++i)
        tasks.emplace_back([&, &mine = locks.at(i % 2)] {
            for (const auto end = steady_now() + 60s; turns < 50 && steady_now() < end;) {
                unfenced_lease lease = mine.acquire(name, 20s);
                contended += lease.outcome == outcome::conflict ? 1 : 0;
                if (!lease.ok()) lease = mine.acquire(name, 20s, 50ms);
                if (!lease.ok()) continue;
                overlaps += inside++;
                std::this_thread::sleep_for(1ms);
                --inside;
                ++turns;
                mine.release(lease);
            }
        });
    extras_test::run_together(tasks);
    MESSAGE(name << ": turns " << turns.load() << ", contended " << contended.load());
    CHECK(turns >= 50);
    CHECK(contended > 0);
    CHECK(overlaps == 0);
}

TEST_CASE("redlock: it works with one of three down, and not with two") {
    if (!extras_test::has_redis()) return;
    three all;
    contend(all.where, "all are up");
    redlock locks(all.where, patient);
    REQUIRE(locks.acquire("connected", 1h).ok());

    all.servers[0].signal(SIGSTOP);
    const auto start = steady_now();
    unfenced_lease lease = locks.acquire("a", 1h);
    CHECK(locks.extend(lease, 1h).ok());
    CHECK(locks.acquire("a", 1h).outcome == outcome::conflict);
    CHECK(steady_now() - start < patient.timeout / 2);
    all.servers[0].kill();
    contend(all.where, "one is down");

    all.servers[1].signal(SIGSTOP);
    {
        redlock hasty(all.where, {.timeout = 200ms, .quarantine = false});
        CHECK(!hasty.acquire("silent", 30s).ok());
    }
    all.servers[1].kill();
    CHECK(locks.extend(lease, 1h).outcome == outcome::unknown);
    CHECK(lease.held());
    const long before = calls(all.servers[2], "set");
    const unfenced_lease refused = redlock(all.where, patient).acquire("b", 1h);
    const long grants = calls(all.servers[2], "set") - before;
    MESSAGE("released grants: " << grants << "; " << refused.reason);
    CHECK(refused.outcome == outcome::unavailable);
    CHECK(grants == 1);
    CHECK(all.servers[2].ask({"EXISTS", "joinery:l:b"}) == "0");
}

TEST_CASE("redlock: a server that has restarted stays out") {
    if (!extras_test::has_redis()) return;
    three all;
    const redlock_options options{.max_ttl = 2s, .timeout = 60s};
    redlock locks(all.where, options);
    all.servers[2].kill();
    const unfenced_lease first = locks.acquire("a", 2s, 60s);
    REQUIRE(first.ok());
    const auto restart = steady_now();
    all.servers[1].kill();
    all.servers[1].start();
    all.servers[2].start();

    int quarantined = 0;
    wait_until([&] {
        const unfenced_lease second = locks.acquire("a", 2s);
        quarantined += has(second.reason, "QUARANTINED") ? 1 : 0;
        return second.ok();
    });
    MESSAGE("quarantined: " << quarantined);
    CHECK(quarantined > 0);
    CHECK(!first.held());
    CHECK(steady_now() - restart >= options.max_ttl);
}

TEST_CASE("redlock: validity counts from the successful try's request") {
    if (!extras_test::has_redis()) return;
    const three all;
    redlock locks(all.where, patient);
    // The second vote comes half a second after the first.
    const auto slowly = [&](const std::string& name, std::chrono::milliseconds ttl,
                            std::chrono::milliseconds patience) {
        const long before = calls(all.servers[2], "set");
        for (const std::size_t i : {0U, 1U}) all.servers.at(i).signal(SIGSTOP);
        auto lease = std::async([&] { return locks.acquire(name, ttl, patience); });
        wait_until([&] { return calls(all.servers[2], "set") > before; });
        std::this_thread::sleep_for(500ms);
        for (const std::size_t i : {0U, 1U}) all.servers.at(i).signal(SIGCONT);
        return lease.get();
    };
    const unfenced_lease late = slowly("late", 400ms, 0s);
    const long late_grants = calls(all.servers[0], "set") + calls(all.servers[1], "set");
    MESSAGE("late_grants: " << late_grants);
    CHECK(late_grants > 0);
    CHECK(late.reason == "granted too late");
    CHECK(!late.held());

    CHECK(slowly("again", 400ms, 60s).ok());
    const unfenced_lease slow = slowly("slow", 100s, 0s);
    CHECK(slow.held());
    CHECK(!slow.held(steady_now() + 99s - 500ms));
}

} // namespace
} // namespace redlock_test
