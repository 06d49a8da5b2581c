// SPDX-License-Identifier: Apache-2.0
// Each adapter at its ordinary work on its real engine. The optimised build runs this file, and
// those with generated cases, which have the SQL sinks, simdjson and zlib.
#include <doctest/doctest.h>

#include "../coordination/processes.hpp"
#include "../stream/support/journal_keeper.hpp"
#include "connectors/live_steps.hpp"
#include "etcd/etcd_server.hpp"
#include "kafka/kafka_shared.hpp"
#include "nats/nats_server.hpp"
#include "postgres/postgres_server.hpp"
#include "redis/redis_server.hpp"
#include "s3/s3_server.hpp"
#include "support/scratch.hpp"
#include "support/scripted_http.hpp"
#include "support/whole_files.hpp"

#include <coordination/lock.hpp>
#include <extras/advance.hpp>
#include <extras/cctz/locate_zone.hpp>
#include <extras/curl/curl_transport.hpp>
#include <extras/curl/tracer.hpp>
#include <extras/encoded_store.hpp>
#include <extras/etcd/etcd_lock_store.hpp>
#include <extras/guarded.hpp>
#include <extras/kafka/kafka_sink.hpp>
#include <extras/nats/nats_source.hpp>
#include <extras/postgres/postgres.hpp>
#include <extras/postgres/postgres_lock_store.hpp>
#include <extras/postgres/postgres_queue.hpp>
#include <extras/redis/redis.hpp>
#include <extras/redis/redis_queue.hpp>
#include <extras/redis/redlock.hpp>
#include <extras/rocksdb/rocksdb_state.hpp>
#include <extras/s3/s3.hpp>
#include <extras/sodium/audit_log.hpp>
#include <extras/sodium/sodium_keys.hpp>
#include <extras/sqlite/sqlite.hpp>
#include <extras/sqlite/sqlite_lock_store.hpp>
#include <extras/zstd/zstd_compressor.hpp>
#include <testing/key_value_suite.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace adapters_test {

namespace coordination = joinery::coordination;
namespace extras = joinery::extras;
namespace storage = joinery::storage;
using namespace extras_test;
using namespace std::chrono_literals;
using coordination_test::wait_for;

constexpr auto ample = 60s;

void check_store(const joinery::testing::key_value_suite::opener& open) {
    REQUIRE(wait_for([&] { return open()->get("up").ok(); }, ample));
    expect_none(
        joinery::testing::check_key_value(open, {.operations = 100, .largest_value = 100'000}));
}

void check_queue(storage::work_queue& jobs) {
    REQUIRE(jobs.push("cat.png").ok());
    const auto pulled = jobs.pull(10, 1h).messages;
    REQUIRE(pulled.size() == 1);
    CHECK(pulled[0].body == "cat.png");
    CHECK(jobs.counts().in_flight == 1);
    CHECK(jobs.ack(pulled[0]).ok());
    CHECK(jobs.counts().in_flight == 0);
}

void check_lock(auto store) {
    coordination::lock first(coordination_test::one("report", 10min));
    coordination::lock second(coordination_test::one("report", 10min));
    REQUIRE(extras::acquire(store, first, ample));
    CHECK_FALSE(extras::acquire(store, second, 100ms));
    CHECK(store.write(first.fence(), "page", "1").what == coordination::outcome::done);
    CHECK(store.read("page", ample).value == "1");
}

TEST_CASE("SQLite keeps values and locks") {
    const scratch folder;
    check_store([&] { return std::make_unique<extras::sqlite>(folder.path() / "values"); });
    check_lock(extras::sqlite_lock_store(folder.path() / "locks"));
}

TEST_CASE("PostgreSQL keeps values, locks and a queue") {
    if (!has_postgres()) return;
    const postgres_server server;
    check_store([&] { return std::make_unique<extras::postgres>(server.where()); });
    check_lock(extras::postgres_lock_store(server.where()));
    extras::postgres db(server.where());
    extras::postgres_queue jobs(db, "jobs", {.timeout = ample});
    check_queue(jobs);
}

TEST_CASE("Redis keeps values, leases and a queue") {
    if (!has_redis()) return;
    const redis_server server;
    check_store([&] { return std::make_unique<extras::redis>(server.address()); });
    extras::redlock locks({.servers = {server.address()}},
                          {.max_ttl = 1h, .timeout = ample, .quarantine = false});
    CHECK(locks.acquire("report", 10min, ample).held());
    CHECK_FALSE(locks.acquire("report", 10min, 0s).held());
    extras::redis db(server.address());
    extras::redis_queue jobs(db, "jobs", {.timeout = ample});
    check_queue(jobs);
}

TEST_CASE("S3 keeps values") {
    if (!has_s3()) return;
    const s3_server server;
    const extras::s3_options options{.credentials = {s3_server::access_key, s3_server::secret_key}};
    check_store([&] { return std::make_unique<extras::s3>(server.url(), options); });
}

TEST_CASE("etcd keeps locks, over either transport") {
    if (!has_etcd()) return;
    const etcd_server server;
    check_lock(extras::etcd_lock_store(server.where()));
    extras::etcd_lock_store over_curl({"http://" + server.where()[0]},
                                      {.transport = extras::curl_transport()});
    CHECK(over_curl.read("page", ample).value == "1");
}

TEST_CASE("Kafka's source reads what its sink has committed") {
    if (!has_kafka()) return;
    extras::kafka_sink sink(kafka_broker_test::broker().address(), "job", {.timeout = ample});
    sink.commit(live_step(1), [](auto& out) { out.send("rows", "key", "first"); });
    CHECK(kafka_broker_test::values_in("rows") == std::vector<std::string>{"first"});
}

TEST_CASE("NATS's source reads a stream to its end") {
    if (!has_nats()) return;
    const scratch folder;
    const nats_server server(folder.path());
    nats_publisher publisher(server.url());
    publisher.make("orders");
    for (const char* text : {"a", "b"}) publisher.publish("orders.x", text);
    publisher.seal("orders");

    extras::nats_source source(server.url(), {{"orders"}});
    source.seek(0, 0);
    std::string read;
    CHECK(wait_for([&] {
        if (const auto record = source.poll(0)) read += record->bytes;
        return source.ended(0);
    }));
    CHECK(read == "ab");
}

TEST_CASE("a value is compressed by zstd, encrypted and audited by libsodium, and traced by curl") {
    const scratch folder;
    write_file(folder.path() / "keys", std::string(64, 'a'));
    extras::sqlite file(folder.path() / "values"), book(folder.path() / "audit");
    extras::encoded_store encoded(file,
                                  {.compressor = extras::zstd_compressor(),
                                   .keys = extras::sodium_keys({.file = folder.path() / "keys"})});
    extras::audit_log log(book);
    const auto anybody = [](auto...) { return true; };
    extras::guarded audited(encoded, "anna", anybody, std::ref(log));
    const scripted_http collector([](const std::string&) { return scripted_http::reply(200, ""); });
    extras::tracer tracer({.url = collector.url(), .interval = 10ms, .timeout = ample});
    extras::observed db(audited, tracer.spans("sqlite", "values"));

    const std::string value(10'000, 'x');
    REQUIRE(db.put("key", value).ok());
    CHECK(db.get("key").value == value);
    CHECK(file.get("key").value.value_or(value).size() < 200);
    CHECK(log.verify().ok());
    CHECK(wait_for([&] { return tracer.statistics().exported == 2; }));
}

TEST_CASE("cctz has the rules of a zone") {
    CHECK(extras::locate_zone("Asia/Tokyo")->to_local({}).time_since_epoch() == 9h);
}

TEST_CASE("RocksDB holds a keyed state") {
    const scratch folder;
    keyed_support::journal_keeper job;
    joinery::stream::keyed_state state(extras::rocksdb_state(folder.path()));
    const auto timers = state.timers<std::string>(1);
    job.restore(state);
    timers.set(0, {}, "due");
    job.run_epoch(state);
    CHECK(timers.fire_next(0, {}, [](auto, const std::string& key) { CHECK(key == "due"); }));
}

} // namespace adapters_test
