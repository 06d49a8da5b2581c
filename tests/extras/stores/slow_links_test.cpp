// SPDX-License-Identifier: Apache-2.0
// Slow is not down: PostgreSQL, Redis, etcd and a collector of traces behind a slow link.
#include <doctest/doctest.h>

#include "../connectors/live_steps.hpp"
#include "../etcd/etcd_server.hpp"
#include "../postgres/postgres_server.hpp"
#include "../redis/redis_server.hpp"
#include "../support/eventually.hpp"
#include "../support/scripted_http.hpp"
#include "../support/slow_proxy.hpp"
#include "slow_values.hpp"

#include <crdt/or_set.hpp>
#include <extras/curl/tracer.hpp>
#include <extras/etcd/etcd_lock_store.hpp>
#include <extras/postgres/postgres.hpp>
#include <extras/postgres/postgres_queue.hpp>
#include <extras/postgres/postgres_sink.hpp>
#include <extras/records.hpp>
#include <extras/redis/redis.hpp>
#include <extras/redis/redis_queue.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <future>
#include <optional>
#include <string>
#include <vector>

namespace slow_links_test {

namespace extras = joinery::extras;
namespace storage = joinery::storage;
using namespace std::chrono_literals;
using extras_test::eventually;
using extras_test::slow_proxy;
using extras_test::slow_rate;

namespace {

struct distant_postgres {
    static const extras_test::postgres_server& server() {
        static const extras_test::postgres_server one;
        REQUIRE(eventually([] { return PQping(one.where().c_str()) == PQPING_OK; }));
        return one;
    }
    slow_proxy link{extras_test::own_address() + ':' + server().port(), slow_rate};
    std::string where = server().where() + " port=" + link.port();
};

// The queue has a timeout of a second, and each transfer takes two.
void check_slow_messages(storage::work_queue& queue, const slow_proxy& link,
                         const std::function<void()>& meanwhile) {
    const std::vector<storage::message> all(8, {std::string(slow_rate / 4, 'm')});
    REQUIRE(eventually([&] { return queue.counts().ok(); }));
    CHECK(link.is_filled_by("push", 2 * slow_rate, [&] {
        auto push = std::async(std::launch::async, [&] { return queue.push(all).ok(); });
        while (push.wait_for(200ms) != std::future_status::ready) meanwhile();
        return push.get();
    }));
    CHECK(link.is_filled_by("pull", 2 * slow_rate, [&] { return queue.pull(8, 1ms).count == 8; }));
}

// Each transfer would take two seconds. A timeout closes the connection.
void check_fixed_deadline(storage::key_value& near, storage::key_value& far,
                          storage::work_queue& queue) {
    const std::string value(2 * slow_rate, 'v');
    REQUIRE(near.apply({{"large", value}}, 60s).ok());
    const auto reconnect = [&] { REQUIRE(eventually([&] { return far.get("small").ok(); })); };
    reconnect();
    CHECK(far.get("large", {.timeout = 500ms}).outcome == storage::outcome::unavailable);
    reconnect();
    CHECK(far.scan("large", "", 1, {.timeout = 500ms}).outcome == storage::outcome::unavailable);
    reconnect();
    CHECK(far.apply({{"other", value}}, 500ms).outcome == storage::outcome::unknown);
    REQUIRE(eventually([&] { return queue.counts().ok(); }));
    const std::vector<storage::message> all(8, {std::string(slow_rate / 4, 'm')});
    CHECK(queue.push(all).outcome == storage::outcome::unknown);
}

// Commits the next step of a sink.
template <class Rows>
bool commits(extras::postgres_sink& sink, int& steps, Rows rows) try {
    steps += sink.commit(extras_test::live_step(steps + 1), rows).empty() ? 0 : 1;
    return true;
} catch (const joinery::stream::store_failure& failure) {
    MESSAGE(std::string(failure.what()));
    return false;
}

} // namespace

TEST_CASE("PostgreSQL: a value may take longer than the timeout while data flows") {
    if (!extras_test::has_postgres()) return;
    distant_postgres its;
    extras::postgres db(its.where);
    extras_test::check_slow_values(db, its.link);
}

TEST_CASE("PostgreSQL: many small writes fill a slow link") {
    if (!extras_test::has_postgres()) return;
    const distant_postgres its;
    extras::postgres db(its.where);
    REQUIRE(eventually([&] { return db.put("small", "value").ok(); }));
    std::vector<storage::write> writes(6000);
    std::vector<storage::batch> batches;
    for (storage::write& each : writes) {
        each.key = std::to_string(batches.size());
        batches.emplace_back(&each, 1);
    }
    CHECK(its.link.is_filled_by("apply_each", 0,
                                [&] { return db.apply_each(batches, 10s).back().ok(); }));
}

TEST_CASE("PostgreSQL: other clients do not take a slow push for a frozen one") {
    if (!extras_test::has_postgres()) return;
    const distant_postgres its;
    extras::postgres near(distant_postgres::server().where()), db(its.where);
    REQUIRE(extras::postgres_queue(near, "slow", {.timeout = 60s}).counts().ok()); // makes tables
    extras::postgres_queue queue(db, "slow", {.timeout = 1s});
    check_slow_messages(queue, its.link,
                        [] { extras::postgres(distant_postgres::server().where()).get("key"); });
}

TEST_CASE("PostgreSQL: a sink fills a slow link, with short rows and with one that takes long") {
    if (!extras_test::has_postgres()) return;
    const distant_postgres its;
    extras::postgres_sink near(distant_postgres::server().where());
    near.execute("CREATE TABLE hits (site text)");
    extras::postgres_sink sink(its.where, {.timeout = 1s});
    int steps = 0;
    REQUIRE(
        eventually([&] { return commits(sink, steps, [](auto& db) { db.insert("hits", ""); }); }));
    CHECK(its.link.is_filled_by("short rows", 0, [&] {
        return commits(sink, steps, [](auto& db) {
            for (int i = 0; i < 20'000; ++i) db.insert("hits", "a");
        });
    }));
    const std::string row(3 * slow_rate, 'r');
    CHECK(its.link.is_filled_by("a long row", row.size(), [&] {
        return commits(sink, steps, [&](auto& db) { db.insert("hits", row); });
    }));
}

TEST_CASE("PostgreSQL: a fixed deadline ends a call while data flows") {
    if (!extras_test::has_postgres()) return;
    const distant_postgres its;
    extras::postgres near(distant_postgres::server().where());
    extras::postgres far(its.where, {.fixed_deadline = true});
    REQUIRE(extras::postgres_queue(near, "fixed", {.timeout = 60s}).counts().ok()); // makes tables
    extras::postgres_queue queue(far, "fixed", {.timeout = 1s});
    check_fixed_deadline(near, far, queue);
}

TEST_CASE("PostgreSQL: under a fixed deadline, a slow standby leaves time for the primary") {
    if (!extras_test::has_postgres()) return;
    const extras_test::postgres_server& primary = distant_postgres::server();
    const std::string value(2 * slow_rate, 'v'), host = extras_test::own_address();
    REQUIRE(extras::postgres(primary.where()).apply({{"large", value}}, 60s).ok());
    const extras_test::postgres_server standby(&primary);
    REQUIRE(eventually([&] { return PQping(standby.where().c_str()) == PQPING_OK; }));
    const slow_proxy link(host + ':' + standby.port(), slow_rate);
    extras::postgres db(primary.where() + " host=" + host + ',' + host + " port=" + primary.port() +
                            ',' + link.port(),
                        {.max_lag = 1h, .fixed_deadline = true});
    REQUIRE(eventually(
        [&] { return db.get("small", {.stale = true}).ok() && db.standby_reads() == 1; }));
    CHECK(db.get("large", {.timeout = 2s, .stale = true}).ok());
    CHECK(db.standby_reads() == 1);
}

TEST_CASE("PostgreSQL: a fixed deadline ends a statement of a sink while data flows") {
    if (!extras_test::has_postgres()) return;
    const distant_postgres its;
    const extras::postgres_sink near(distant_postgres::server().where(), {.name = "fixed"});
    extras::postgres_sink sink(its.where,
                               {.name = "fixed", .timeout = 500ms, .fixed_deadline = true});
    int steps = 0;
    REQUIRE(eventually([&] { return commits(sink, steps, [](auto&) {}); }));
    const std::string row(2 * slow_rate, 'r');
    CHECK(!commits(sink, steps, [&](auto& db) { db.execute("SELECT length($1)", row); }));
}

TEST_CASE("Redis: values and messages may take longer than the timeout while data flows") {
    if (!extras_test::has_redis()) return;
    const extras_test::redis_server server;
    slow_proxy link(server.address(), slow_rate);
    extras::redis db(link.address());
    extras::redis_queue queue(db, "slow", {.timeout = 1s});
    check_slow_messages(queue, link, [] {});
    extras_test::check_slow_values(db, link);
}

TEST_CASE("Redis: a fixed deadline ends a call while data flows") {
    if (!extras_test::has_redis()) return;
    const extras_test::redis_server server;
    const slow_proxy link(server.address(), slow_rate);
    extras::redis near(server.address());
    extras::redis far({.servers = {link.address()}, .fixed_deadline = true});
    extras::redis_queue queue(far, "fixed", {.timeout = 500ms});
    check_fixed_deadline(near, far, queue);
}

TEST_CASE("Redis: under a fixed deadline, a slow replica leaves time for the master") {
    if (!extras_test::has_redis()) return;
    const extras_test::redis_server master, replica;
    const slow_proxy link(replica.address(), slow_rate);
    const std::string host = extras_test::own_address(), port = std::to_string(master.port());
    REQUIRE(extras::redis(master.address()).put("large", std::string(4 * slow_rate, 'v')).ok());
    replica.ask({"CONFIG", "SET", "replica-announce-port", link.port()});
    replica.ask({"REPLICAOF", host, port});
    replica.await_master();
    const extras_test::redis_server sentinel("sentinel monitor main " + host + ' ' + port + " 1");
    sentinel.await({"SENTINEL", "REPLICAS", "main"}, "master-link-status ok");

    extras::redis db(
        {.servers = {sentinel.address()}, .sentinel_master = "main", .fixed_deadline = true});
    CHECK(db.get("large", {.timeout = 3s, .stale = true}).ok());
    replica.await({"INFO", "commandstats"}, "cmdstat_get:");
    CHECK(master.ask({"INFO", "commandstats"}).find("cmdstat_get:") != std::string::npos);
}

TEST_CASE("Redis: a large batch is sent once to a server that lacks its script") {
    if (!extras_test::has_redis()) return;
    const extras_test::redis_server server;
    const slow_proxy link(server.address(), slow_rate);
    extras::redis db(link.address());
    REQUIRE(eventually([&] { return db.get("key").ok(); }));
    const std::string value(slow_rate, 'v');
    CHECK(link.is_filled_by("apply", value.size(), [&] {
        server.ask({"SCRIPT", "FLUSH"});
        return db.apply({{"a", value}, {"b", ""}}, 10s).ok();
    }));
}

TEST_CASE("a record whose read takes longer than the timeout is still written") {
    if (!extras_test::has_redis()) return;
    using words = joinery::crdt::or_set<std::string>;
    const extras_test::redis_server server;
    const slow_proxy link(server.address(), slow_rate);
    extras::redis near(server.address()), far(link.address());
    extras::records<words>(near, "words/").update("a", [](words& all, auto id) {
        return all.add(id, std::string(slow_rate * 3 / 2, 'w'));
    });
    extras::records<words> distant(far, "words/", {.timeout = 1s});
    const std::vector<std::string> keys{"a"};
    const auto add = [](const std::string&, words& all, auto id) { return all.add(id, "word"); };
    CHECK(eventually([&] { return distant.update_each(keys, add).front().ok(); }, 10s));
    extras::records<words> bounded(far, "words/", {.timeout = 1s, .fixed_deadline = true});
    CHECK(!bounded.update_each(keys, add).front().ok());
}

TEST_CASE("etcd: a value fills a slow link, and short watches see a change") {
    if (!extras_test::has_etcd()) return;
    using joinery::coordination::outcome;
    const extras_test::etcd_server server;
    // Under sanitizers, parsing a reply takes as long as its transfer would at the usual rate.
    constexpr std::size_t rate = slow_rate / 16;
    const slow_proxy link(server.where().front(), rate);
    extras::etcd_lock_store near(server.where()), far({link.address()});
    REQUIRE(eventually([&] { return near.read("key", 1s).what == outcome::done; }));

    std::uint64_t version = near.compare_and_set("key", 0, "old", 60s).version;
    CHECK(eventually([&] { return far.watch("key", version, 20ms).what == outcome::unchanged; },
                     10s));
    near.compare_and_set("key", version, "new", 60s);
    CHECK(eventually([&] { return far.watch("key", version, 20ms).value == "new"; }, 10s));

    const std::string value(2 * rate, 'v');
    CHECK(link.is_filled_by("compare_and_set", 0, [&] {
        version = near.read("key", 60s).version;
        return far.compare_and_set("key", version, value, 10s).what == outcome::done;
    }));
    CHECK(link.is_filled_by("read", 0, [&] { return far.read("key", 10s).value == value; }));
}

TEST_CASE("an export of spans may take longer than the timeout while data flows, except the last") {
    const extras_test::scripted_http collector(
        [](const std::string&) { return extras_test::scripted_http::reply(200, "{}"); });
    const slow_proxy link(collector.url(), 150'000);
    constexpr std::size_t batch = 100; // under sanitizers, more would take long to encode
    std::optional<extras::tracer> tracer;
    const auto trace = [&](std::size_t name_size) {
        tracer.emplace(extras::tracer_options{.url = "http://" + link.address(),
                                              .max_queue = 2 * batch - 1,
                                              .interval = 1h,
                                              .timeout = 2s});
        const auto report = tracer->spans("redis", std::string(name_size, 'n'));
        for (std::size_t i = 0; i < batch; ++i) report({.operation = "get", .outcome = "ok"});
    };
    CHECK(link.is_filled_by("export", 0, [&] {
        trace(2000);
        eventually(
            [&] { return tracer->statistics().exported + tracer->statistics().dropped > 0; });
        return tracer->statistics().exported == batch;
    }));

    const std::size_t before = collector.requests().size();
    trace(5500);
    tracer.reset();
    REQUIRE(eventually([&] { return collector.requests().size() > before; }));
    CHECK(!collector.requests().back().ends_with("]}]}]}"));
}

TEST_CASE("a fixed deadline ends an export of spans while data flows") {
    const extras_test::scripted_http collector(
        [](const std::string&) { return extras_test::scripted_http::reply(200, "{}"); });
    const slow_proxy link(collector.url(), slow_rate);
    extras::tracer tracer(
        {.url = "http://" + link.address(), .max_queue = 1, .timeout = 1s, .fixed_deadline = true});
    const std::string name(slow_rate, 'n'); // a span has it twice
    tracer.spans("redis", name)({.operation = "get", .outcome = "ok"});
    REQUIRE(
        eventually([&] { return tracer.statistics().exported + tracer.statistics().dropped > 0; }));
    CHECK(tracer.statistics().dropped == 1);
}

} // namespace slow_links_test
