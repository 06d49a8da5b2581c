// SPDX-License-Identifier: Apache-2.0
// kafka_source and whole jobs against Apache Kafka. All cases share one broker.
#include <doctest/doctest.h>

#include "../connectors/counting_job.hpp"
#include "../connectors/source_reading.hpp"
#include "../support/joined.hpp"
#include "../support/scratch.hpp"
#include "../support/whole_files.hpp"
#include "kafka_producer.hpp"
#include "kafka_shared.hpp"

#include <extras/csv.hpp>
#include <extras/host.hpp>
#include <extras/kafka/kafka_sink.hpp>
#include <extras/kafka/kafka_source.hpp>
#include <stream/aggregate.hpp>
#include <testing/source_suite.hpp>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <malloc.h>
#include <optional>
#include <string>
#include <thread>
#include <vector>

extern "C" [[gnu::weak]] std::size_t __sanitizer_get_current_allocated_bytes();

namespace kafka_broker_test {

namespace extras = joinery::extras;
namespace stream = joinery::stream;
using doctest::Contains;
using extras_test::containing;
using extras_test::counting_job;
using extras_test::kafka_producer;
using extras_test::reading;
using extras_test::warning;

namespace {

struct sales {
    BOOST_HANA_DEFINE_STRUCT(sales, (stream::count, orders), (stream::sum, price));
};

// As a live job reads it.
struct as_messages {
    extras::kafka_source& source;
    std::optional<stream::message> poll(std::uint32_t p) { return source.poll_message(p); }
    bool ended(std::uint32_t p) const { return source.ended(p); }
};

bool is_caught_up(extras::kafka_source& source, std::chrono::milliseconds patience = 60s) {
    return eventually([&] { return !source.poll_message(0) && source.caught_up(0); }, patience);
}

std::size_t heap_bytes() {
    if (__sanitizer_get_current_allocated_bytes != nullptr)
        return __sanitizer_get_current_allocated_bytes();
    const auto heap = ::mallinfo2();
    return heap.uordblks + heap.hblkhd;
}

} // namespace

TEST_CASE("Kafka: what retention removes is reported, and reading continues") {
    if (!extras_test::has_kafka()) return;
    kafka_producer producer(broker().address());
    producer.make("removal");
    producer.publish("removal", 10);
    joinery::testing::source_suite suite([] { return open("removal"); });
    const auto remove = [&](std::uint32_t, std::uint64_t end) {
        producer.remove_before("removal", end);
    };
    CHECK(extras_test::joined(suite.run_removal(0, 10, remove)) == "");
    producer.publish("removal", 2);
    auto source = open("removal");
    source.seek(0, 3);
    CHECK(reading(source) == "lost[3,10) 10 11 end");
    CHECK(eventually([&] { return source.end_offset(0) == 12; }));
    as_messages live{source};
    source.seek(0, 3);
    CHECK(reading(live) == "lost[3,10) 10 11 end");
    source.seek(0, 13);
    CHECK_THROWS_WITH_AS(reading(source), Contains("ends before offset 13"),
                         stream::source_failure);
}

TEST_CASE("Kafka: a partition ends at the high watermark, not at an open transaction; markers and "
          "aborted records are no loss") {
    if (!extras_test::has_kafka()) return;
    kafka_producer plain(broker().address());
    kafka_producer careful(broker().address(), {{"transactional.id", "careful"}});
    plain.make("open");
    careful.begin();
    careful.publish("open", 2);
    careful.commit(); // the marker is at 2
    careful.begin();
    careful.publish("open", 2);
    plain.publish("open", 2);
    auto source = open("open", true, 2s);
    CHECK(reading(source, 2) == "0 1");
    CHECK(warning(source, "transaction") == containing{"at offset 3: a transaction is open"});
    CHECK(reading(source, 7, 200ms) == "");
    careful.abort();
    CHECK(reading(source) == "5 6 end");
}

TEST_CASE("Kafka: what compaction removes is reported") {
    if (!extras_test::has_kafka()) return;
    kafka_producer producer(broker().address());
    producer.make(
        "compact",
        {{"cleanup.policy", "compact"}, {"segment.ms", "1"}, {"min.cleanable.dirty.ratio", "0"}});
    producer.publish("compact", 1, "first");
    producer.publish("compact", 3, "again");
    std::this_thread::sleep_for(20ms);
    producer.publish("compact", 1, "last"); // closes the segment before it
    auto source = open("compact");
    std::string found;
    eventually([&] {
        std::this_thread::sleep_for(100ms);
        source.seek(0, 0);
        return (found = reading(source)) == "0 lost[1,3) 3 4 end";
    });
    CHECK(found == "0 lost[1,3) 3 4 end");
    CHECK(warning(source, "compacted") == containing{"the topic compact is compacted"});

    as_messages live{source};
    source.seek(0, 0);
    CHECK(reading(live) == "0 3 4 end");
    source.seek(0, 1);
    CHECK(reading(live) == "3 4 end");

    auto of_messages = open("compact");
    as_messages unwarned{of_messages};
    CHECK(reading(unwarned) == "0 3 4 end");
    CHECK_FALSE(of_messages.poll_warning(0));
}

TEST_CASE("Kafka: null differs from empty, and a format keeps tombstones only on request") {
    if (!extras_test::has_kafka()) return;
    kafka_producer producer(broker().address());
    producer.make("nulls");
    producer.send_nullable("nulls", "deleted", nullptr);
    producer.send_nullable("nulls", "", "");
    producer.send_nullable("nulls", nullptr, "1");
    producer.flush();
    auto source = open("nulls");
    const auto shown = [](auto& from) {
        std::string all;
        from.seek(0, 0);
        eventually([&] {
            while (const auto found = from.poll_message(0))
                all += (found->has_null_key ? "null" : "") + spelled(*found) +
                       (found->has_null_value ? "null;" : ";");
            return from.ended(0);
        });
        return all;
    };
    CHECK(shown(source) == "deleted=null;=;null=1;");
    extras::csv rows(source, {.columns = {"a"}});
    CHECK(shown(rows) == "null=1 a:1;");
    rows.keep_tombstones();
    CHECK(shown(rows) == "deleted=null;null=1 a:1;");
}

TEST_CASE("Kafka: the polled offset and the offset of a time stop at an open transaction, and a "
          "requested end does not") {
    if (!extras_test::has_kafka()) return;
    kafka_producer producer(broker().address(), {{"transactional.id", "offsets"}});
    producer.make("offsets", {{"retention.ms", "-1"}});
    extras::csv source(open("offsets", false, 2s), {.columns = {"a"}});
    const auto offset_at = [&](std::chrono::milliseconds time) {
        return source.offset_at(0, stream::timestamp(time));
    };
    const auto fresh_end = [&] {
        source.request_end(0);
        std::optional<std::uint64_t> end;
        eventually([&] { return (end = source.poll_end(0)).has_value(); });
        return end;
    };
    CHECK(offset_at(1s) == 0);
    CHECK_FALSE(source.poll_end(0));
    producer.begin();
    for (const std::int64_t time : {1000, 2000}) producer.send("offsets", 0, "1", {}, time);
    producer.commit(); // the marker is at 2
    producer.begin();
    producer.publish("offsets", 1);
    CHECK(eventually([&] { return !source.poll_message(0) && source.polled_offset(0) == 3; }));
    for (std::uint64_t end = 5; end < 10; ++end) {
        producer.publish("offsets", 1);
        CHECK(fresh_end() == end);
    }
    CHECK(source.offset_at(0, stream::start_of_time) == 0);
    CHECK(offset_at(1001ms) == 1);
    CHECK(offset_at(2000ms) == 1);
    CHECK(source.offset_at(0, stream::end_of_time) == 3);
    CHECK(offset_at(24h * 365 * 200) == 3);
    producer.abort();
    CHECK(eventually([&] { return !source.poll_message(0) && source.polled_offset(0) == 10; }));

    broker().freeze(true);
    source.request_end(0);
    CHECK_THROWS_AS(offset_at(1s), stream::source_failure);
    CHECK_FALSE(source.poll_end(0));
    broker().freeze(false);
    CHECK(eventually([&] { return source.poll_end(0) == 10; }));
}

TEST_CASE("Kafka: a live source is caught up unless a record is unread, a transaction is open or "
          "the broker is silent") {
    if (!extras_test::has_kafka()) return;
    kafka_producer careful(broker().address(), {{"transactional.id", "live"}});
    careful.make("live", {{"cleanup.policy", "compact"}});
    auto source = open("live", false);
    as_messages live{source};
    CHECK_FALSE(source.caught_up(0));
    CHECK(is_caught_up(source));
    careful.begin();
    careful.send("live", 0, "aborted", "a");
    careful.flush();
    CHECK(eventually([&] { return !source.caught_up(0); }));
    CHECK_FALSE(is_caught_up(source, 1500ms));
    careful.abort();
    CHECK(is_caught_up(source));
    careful.begin();
    careful.send("live", 0, "committed", "b");
    careful.commit();
    CHECK(eventually([&] { return source.end_offset(0) == 4; }));
    CHECK_FALSE(source.caught_up(0));
    CHECK(reading(live, 3) == "2");
    CHECK(is_caught_up(source));
    broker().freeze(true);
    CHECK(eventually([&] { return !source.caught_up(0); }));
    broker().freeze(false);
    CHECK(is_caught_up(source));
}

TEST_CASE("Kafka: after refresh() added partitions are read, with key, time and headers, and "
          "without a warning") {
    if (!extras_test::has_kafka()) return;
    kafka_producer producer(broker().address());
    producer.make("more", {{"retention.ms", "-1"}});
    auto source = open("more", false);
    source.refresh();
    producer.grow("more", 3);
    REQUIRE(eventually([&] {
        source.refresh();
        return source.partitions() == 3;
    }));
    kafka_producer later(broker().address());
    later.send("more", 2, "value", "key", 1234, "name");
    later.send("more", 2, "plain");
    later.flush();
    std::optional<stream::message> found;
    const auto next = [&] { return (found = source.poll_message(2)).has_value(); };
    REQUIRE(eventually(next));
    CHECK(spelled(*found) == "key=value name:name");
    CHECK((found->timestamp == stream::timestamp(1234ms)));
    REQUIRE(eventually(next));
    CHECK(spelled(*found) == "=plain");
    CHECK(eventually([&] { return !next() && source.caught_up(2); }));
    CHECK_FALSE(source.poll_warning(0));
}

TEST_CASE("Kafka: without reads_headers a message loses only its headers") {
    if (!extras_test::has_kafka()) return;
    kafka_producer producer(broker().address());
    producer.make("headers", {{"retention.ms", "-1"}});
    producer.send("headers", 0, "value", "key", 1234, "name");
    producer.flush();
    CHECK(values_in("headers").size() == 1);

    extras::kafka_source source(broker().address(), "headers",
                                {.patience = 60s, .reads_headers = false});
    std::optional<stream::message> found;
    REQUIRE(eventually([&] { return (found = source.poll_message(0)).has_value(); }));
    CHECK(spelled(*found) == "key=value");
    CHECK((found->timestamp == stream::timestamp(1234ms)));
    CHECK(found->problem.empty());
}

TEST_CASE("Kafka: added partitions and a broker that stops answering are warned of") {
    if (!extras_test::has_kafka()) return;
    kafka_producer producer(broker().address());
    producer.make("grows");
    producer.publish("grows", 1);
    auto source = open("grows", false, 2s);
    CHECK(reading(source, 1) == "0");
    producer.grow("grows", 3);
    CHECK(warning(source, "partitions") == containing{"now has 3 partitions"});
    CHECK(source.partitions() == 1);
    broker().freeze(true);
    CHECK(warning(source, "the leader") == containing{"cannot read the topic grows: "});
    broker().freeze(false);
    producer.publish("grows", 1);
    CHECK(reading(source, 2) == "1");
}

TEST_CASE("Kafka: a refused login has the broker's reason, and not the password") {
    if (!extras_test::has_kafka()) return;
    kafka_producer(broker().address()).make("login");
    const auto login = [](const std::string& password, std::chrono::milliseconds patience) {
        try {
            const extras::kafka_source source(broker().address_with_login(), "login",
                                              {.patience = patience,
                                               .settings = {{"log_level", "0"},
                                                            {"security.protocol", "sasl_plaintext"},
                                                            {"sasl.mechanism", "PLAIN"},
                                                            {"sasl.username", "anna"},
                                                            {"sasl.password", password}}});
            source.partitions();
        } catch (const stream::source_failure& thrown) {
            return std::string(thrown.what());
        }
        return std::string("accepted");
    };
    CHECK(eventually([&] { return login("right", 20s) == "accepted"; }));
    std::string refusal;
    const containing reason{"Invalid username or password"};
    eventually([&] { return (refusal = login("hidden", 2s)) == reason; });
    CHECK(refusal == reason);
    CHECK(refusal.find("hidden") == std::string::npos);
}

TEST_CASE("Kafka: a job that retention overtakes stops and names the range, unless it accepts the "
          "loss") {
    if (!extras_test::has_kafka()) return;
    kafka_producer producer(broker().address());
    for (const bool accepts : {false, true}) {
        const std::string topic = accepts ? "accepts" : "stops";
        producer.make(topic);
        producer.publish(topic, 5);
        counting_job job;
        job.accept_loss = accepts;
        CHECK(job.run(open(topic, false), 5) == "5, interrupted");
        producer.publish(topic, 15);
        producer.remove_before(topic, 12);
        CHECK(job.run(open(topic)) ==
              std::string(accepts ? "13, complete" : "5, lacks offsets 5 to 11"));
    }
}

TEST_CASE("Kafka: a running job that is overtaken does not end as complete") {
    if (!extras_test::has_kafka()) return;
    kafka_producer producer(broker().address());
    producer.make("slow");
    producer.publish("slow", 30);
    // It fetches one message at a time.
    const extras::kafka_source_options slowly{.complete = true,
                                              .patience = 60s,
                                              .settings = {{"log_level", "0"},
                                                           {"queued.min.messages", "1"},
                                                           {"max.partition.fetch.bytes", "1100"}},
                                              .read_ahead = 1};
    extras_test::overtaken<extras::kafka_source> source{
        {broker().address(), "slow", slowly}, [&] { producer.remove_before("slow", 28); }};
    const std::string result = counting_job().run(source);
    CHECK(result == containing{"lacks offsets"});
    CHECK(result.ends_with(" to 27"));
}

TEST_CASE("Kafka: a job goes on if retention has removed only what it has counted") {
    if (!extras_test::has_kafka()) return;
    kafka_producer producer(broker().address());
    producer.make("quiet");
    producer.publish("quiet", 10);
    counting_job job;
    CHECK(job.run(open("quiet", false), 10) == "10, interrupted");
    producer.remove_before("quiet", 10);
    producer.publish("quiet", 10);
    CHECK(job.run(open("quiet")) == "20, complete");
}

TEST_CASE("Kafka: the error of an earlier fetch does not count after a seek") {
    if (!extras_test::has_kafka()) return;
    kafka_producer producer(broker().address());
    producer.make("sought");
    producer.publish("sought", 3);
    auto source = open("sought");
    REQUIRE(reading(source) == "0 1 2 end");
    source.seek(0, 9);
    CHECK_FALSE(source.poll(0));
    std::this_thread::sleep_for(200ms);
    source.seek(0, 2);
    CHECK(reading(source) == "2 end");
}

TEST_CASE("Kafka: all partitions share one budget of memory, and unread ones hold up no other") {
    if (!extras_test::has_kafka()) return;
    {
        kafka_producer producer(broker().address());
        producer.make("wide", {}, 32);
        for (int i = 0; i < 32 * 8; ++i) producer.send("wide", i % 32, std::string(450'000, 'x'));
        producer.flush();
    }
    auto source = open("wide");
    const std::size_t before = heap_bytes();
    std::size_t peak = before;
    const auto expect = [&](std::uint32_t p, std::uint64_t offset) {
        std::optional<stream::record> found;
        REQUIRE(eventually([&] { return (found = source.poll(p)).has_value(); }));
        REQUIRE(found->offset == offset);
        peak = (std::max)(peak, heap_bytes());
    };
    for (std::uint32_t p = 0; p < 32; ++p) expect(p, 0);
    for (std::uint32_t p = 0; p < 32; ++p)
        for (std::uint64_t offset = 1; offset < 8; ++offset) expect(p, offset);
    CHECK(peak - before < 80'000'000); // of 115 MB
}

TEST_CASE("Kafka: fetching resumes as soon as the client's queue has room") {
    if (!extras_test::has_kafka()) return;
    kafka_producer producer(broker().address(),
                            {{"batch.num.messages", "1"}, {"compression.type", "lz4"}});
    producer.make("backlog");
    for (int i = 0; i < 500; ++i) producer.send("backlog", 0, std::string(300'000, 'x'));
    producer.flush();
    // Each fetch fills the queue. With the client's own pauses, this would take minutes.
    extras::kafka_source source(
        broker().address(), "backlog",
        {.complete = true,
         .patience = 60s,
         .settings = {{"queued.min.messages", "1"}, {"max.partition.fetch.bytes", "1"}}});
    CHECK(reading(source).ends_with("499 end"));
}

TEST_CASE("Kafka: a finite job that began without the topic's id goes on with it") {
    if (!extras_test::has_kafka()) return;
    struct with_id : extras::kafka_source {
        std::uint64_t id;
        std::uint64_t generation(std::uint32_t) const { return id; }
    };
    kafka_producer producer(broker().address());
    producer.make("older");
    producer.publish("older", 5);
    counting_job job;
    CHECK(job.run(with_id{open("older", false), 0}, 5) == "5, interrupted");
    producer.publish("older", 5);
    CHECK(job.run(with_id{open("older"), 7}) == "10, complete");
}

// The process of the next cases, and of one in kafka_failover_test.cpp.
TEST_CASE("the live job" * doctest::skip()) {
    const std::string brokers = extras_test::read_file("address");
    extras::host host({.name = "anna", .listen = "127.0.0.1:0", .data = "data"});
    const auto prefix = std::filesystem::exists("prefix") ? extras_test::read_file("prefix") : "";
    extras::kafka_source source(brokers, prefix + "sales");
    extras::kafka_sink sink(brokers, prefix + "minutes");
    const auto job = stream::aggregate<std::string, sales>(
        {.size = 1min, .idle = std::filesystem::exists("idle") ? 3s : 0s},
        [](const stream::message& sale, auto& out) {
            out.add(std::string(sale.key.substr(0, 3)), sale.timestamp.value(),
                    {1, std::stoll(std::string(sale.bytes))});
        });
    stream::worker worker(host.identity(),
                          {.copies = 1, .skip_bad = true, .patience = 100ms, .emit_every = 50ms},
                          job);
    host.run(worker, source, sink, [&](auto& out, const auto& window) {
        for (const auto& [item, sold] : window.rows)
            out.insert(prefix + "minutes", window.start.time_since_epoch() / 1min, item,
                       sold.orders.value(), sold.price.value());
    });
    if (worker.stopped(0)) extras_test::write_file("./stopped", "");
}

TEST_CASE("Kafka: a live job stops if its topic was made anew, also if the last offset now has the "
          "same value or a transaction marker") {
    if (!extras_test::has_kafka()) return;
    for (const std::string prefix : {"value.", "marker."}) {
        const extras_test::scratch folder;
        extras_test::write_file(folder.path() / "prefix", prefix);
        const auto fill = [&](const std::string& key, const std::vector<int>& transactions) {
            kafka_producer till(broker().address(), {{"transactional.id", prefix}});
            till.make(prefix + "sales", {{"retention.ms", "-1"}});
            for (const int count : transactions) {
                till.begin();
                for (std::int64_t i = 1; i <= count; ++i)
                    till.send(prefix + "sales", 0, "1", key, i * 100'000);
                till.commit();
            }
        };
        fill("old", {3});
        kafka_producer(broker().address()).make(prefix + "minutes");
        const std::uint64_t generation = open(prefix + "sales").generation(0);
        auto first = run_case("the live job", folder.path());
        auto output = open(prefix + "minutes", false);
        REQUIRE(eventually([&] { return output.poll(0).has_value(); }));
        first.signal(SIGTERM);
        first.wait();
        kafka_producer(broker().address()).remove(prefix + "sales");
        fill("new", {prefix == "value." ? 3 : 2, 3});
        const auto second = run_case("the live job", folder.path());
        CHECK_MESSAGE(
            eventually([&] { return std::filesystem::exists(folder.path() / "stopped"); }),
            extras_test::read_file(folder.path() / "log"));
        CHECK((open(prefix + "sales").generation(0) != generation) ==
              (RD_KAFKA_VERSION >= 0x02030000));
    }
}

TEST_CASE("Kafka: a live job stops if its topic is recreated while the process is stopped") {
    if (!extras_test::has_kafka()) return;
    const extras_test::scratch folder;
    extras_test::write_file(folder.path() / "prefix", "frozen.");
    const auto fill = [](const std::string& key, std::int64_t count) {
        kafka_producer till(broker().address());
        till.make("frozen.sales", {{"retention.ms", "-1"}});
        for (std::int64_t i = 1; i <= count; ++i)
            till.send("frozen.sales", 0, "1", key, i * 100'000);
        till.flush();
    };
    fill("old", 3);
    kafka_producer(broker().address()).make("frozen.minutes");
    const auto job = run_case("the live job", folder.path());
    auto output = open("frozen.minutes", false);
    REQUIRE(eventually([&] { return output.poll(0).has_value(); }));
    job.signal(SIGSTOP);
    std::this_thread::sleep_for(110ms); // the broker answers the fetch that was waiting there
    kafka_producer(broker().address()).remove("frozen.sales");
    fill("new", 6);
    job.signal(SIGCONT);
    CHECK_MESSAGE(eventually([&] { return std::filesystem::exists(folder.path() / "stopped"); }),
                  job.output());
}

TEST_CASE("Kafka: a live job goes from a compacted topic with aborted transactions to a topic, "
          "through a kill, an added partition and an idle one") {
    if (!extras_test::has_kafka()) return;
    using texts = std::vector<std::string>;
    const extras_test::scratch folder;
    kafka_producer shop(broker().address());
    shop.make("sales", {{"cleanup.policy", "compact"}}, 2);
    shop.make("minutes");
    int sales_made = 0;
    const auto sell = [&](std::int32_t p, const std::vector<int>& seconds,
                          const std::string& price) {
        kafka_producer till(broker().address(), {{"transactional.id", "till"}});
        for (const bool is_kept : {false, true}) {
            till.begin();
            for (const std::int64_t each : seconds)
                till.send("sales", p, price, "tea" + std::to_string(++sales_made), each * 1000);
            till.flush();
            is_kept ? till.commit() : till.abort();
        }
    };
    auto output = open("minutes", false);
    const auto next_row = [&] {
        std::optional<stream::message> found;
        REQUIRE_MESSAGE(eventually([&] { return (found = output.poll_message(0)).has_value(); }),
                        extras_test::read_file(folder.path() / "log"));
        return std::string(found->bytes);
    };
    {
        const auto job = run_case("the live job", folder.path());
        sell(0, {10, 70, 71}, "1");
        sell(1, {20}, "no number");
        sell(1, {20, 66, 67}, "10");
        CHECK(next_row() == R"([0,"tea",2,11])");
        shop.grow("sales", 3);
        sell(2, {30, 70, 130, 131}, "100");
        CHECK(eventually([] { return values_in("minutes.dead-letters").size() == 2; }));
    }
    extras_test::write_file(folder.path() / "idle", "");
    const auto job = run_case("the live job", folder.path());
    CHECK(next_row() == R"([1,"tea",5,122])");
    CHECK(next_row() == R"([2,"tea",2,200])");
    texts reasons;
    read_all("minutes.dead-letters",
             [&](const stream::message& each) { reasons.emplace_back(each.text("reason")); });
    CHECK(reasons == texts{"bad", "late"});
    CHECK(values_in("minutes").size() == 3);
}

} // namespace kafka_broker_test
