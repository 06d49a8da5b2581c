// SPDX-License-Identifier: Apache-2.0
// kafka_sink against Apache Kafka: a part of the program kafka_broker_test.
#include <doctest/doctest.h>

#include "joined.hpp"
#include "kafka_consumers.hpp"
#include "kafka_producer.hpp"
#include "kafka_shared.hpp"
#include "scratch.hpp"
#include "source_reading.hpp"
#include "whole_files.hpp"

#include <extras/kafka_sink.hpp>
#include <testing/sink_suite.hpp>

#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <vector>

namespace kafka_broker_test {

namespace extras = joinery::extras;
namespace stream = joinery::stream;
using doctest::Contains;
using extras_test::joined;
using extras_test::kafka_producer;
using texts = std::vector<std::string>;

namespace {

constexpr auto p0 = stream::sink_slot::partition(0);
constexpr auto p1 = stream::sink_slot::partition(1);

// No transaction times out, so only fencing ends that of a frozen owner.
extras::kafka_sink sink_of(const std::string& job, std::chrono::milliseconds backoff = 50ms,
                           const std::string& address = broker().address()) {
    return {
        address,
        job,
        {.timeout = 30s,
         .backoff = backoff,
         .settings = {{"transaction.timeout.ms", "600000"}, {"reconnect.backoff.max.ms", "200"}}}};
}

stream::sink_key key(const std::string& text) {
    const auto bytes = std::as_bytes(std::span(text));
    return {bytes.begin(), bytes.end()};
}
stream::step_head step(const std::string& from, const std::string& to,
                       stream::sink_slot slot = p0) {
    return {stream::step_kind::commit, slot, key(from), key(to), {}};
}
auto row(const std::string& topic, const std::string& value) {
    return [=](extras::kafka_transaction& out) { out.send(topic, "key", value); };
}
void no_rows(extras::kafka_transaction&) {}

// Whether the topic has that many messages, committed or not.
bool has_arrived(const std::string& address, const std::string& topic, std::uint64_t count) {
    extras::kafka_source source(address, topic,
                                {.settings = {{"isolation.level", "read_uncommitted"}}});
    return eventually([&] {
        if (source.poll(0)) --count;
        return count == 0;
    });
}

auto suite_of(const std::string& job) {
    const auto topic = [job](stream::sink_slot slot) { return job + std::to_string(slot.number); };
    const auto read = [=](stream::sink_slot slot) {
        joinery::testing::sink_contents found{values_in(topic(slot)), {}};
        read_all(job + ".dead-letters", [&](const stream::message& each) {
            if (each.text("partition") == std::to_string(slot.number))
                found.dead_letters.push_back(std::stoull(std::string(each.text("offset"))));
        });
        return found;
    };
    return joinery::testing::sink_suite(
        [job] { return sink_of(job); },
        [=](extras::kafka_transaction& out, stream::sink_slot slot, const std::string& text) {
            out.send(topic(slot), std::nullopt, text);
        },
        read);
}

} // namespace

TEST_CASE("Kafka: kafka_sink is a live sink, also for two rivals") {
    if (!extras_test::has_kafka()) return;
    auto suite = suite_of("suite");
    CHECK(joined(suite.run(900'000)) == "");
    CHECK(joined(suite.run_rivals(2000, 100)) == "");
}

TEST_CASE("Kafka: messages, rows and dead letters of a sink arrive as documented") {
    if (!extras_test::has_kafka()) return;
    auto sink = sink_of("forms");
    auto first = step("", "1", stream::sink_slot::shard(1));
    first.dead_letters = {{stream::dead_reason::late, 3, 17, "a.log:2", "why", "text"},
                          {stream::dead_reason::bad, 3, 18, "", "", std::string(2'000'000, 'x')}};
    sink.commit(first, [](extras::kafka_transaction& out) {
        out.send("forms", "k", "v", {{"a", "1"}, {"a", ""}});
        out.send("forms", std::nullopt, std::nullopt);
        out.insert("forms", stream::timestamp(1500ms), "a\"\n", -1, 0.5, true, std::nullopt,
                   std::numeric_limits<double>::infinity(), ~std::uint64_t{0}, key("z"));
    });
    texts found;
    const auto note = [&](const stream::message& each) { found.push_back(spelled(each)); };
    read_all("forms", note);
    read_all("forms.dead-letters", note);
    REQUIRE(found.size() == 5);
    CHECK(found[0] == "k=v a:1 a:");
    CHECK(found[1] == "=");
    CHECK(found[2] == R"(shard-1=["1970-01-01T00:00:01.500Z","a\"\u000a",-1,0.5,true,null,null,)"
                      R"(18446744073709551615,"7A"])");
    CHECK(found[3] ==
          "shard-1=text reason:late partition:3 offset:17 place:a.log:2 detail:why size:4");
    CHECK(found[4].ends_with("x reason:bad partition:3 offset:18 place: detail: size:2000000"));
    CHECK(values_in("forms.shard-keys") == texts{"1"});
}

TEST_CASE("Kafka: what a sink can never write ends the run with the cause, and leaves nothing") {
    if (!extras_test::has_kafka()) return;
    kafka_producer producer(broker().address());
    producer.make("small", {{"max.message.bytes", "1000"}});
    producer.make("expires.partition-keys");
    auto sink = sink_of("never");
    CHECK_THROWS_WITH_AS(sink.commit(step("", "1"), row("small", std::string(2000, 'x'))),
                         Contains("topic small: Broker: Message size too large"),
                         extras::sink_error);
    const auto swallows = [](extras::kafka_transaction& out) {
        out.send("small", "key", "fits");
        CHECK_THROWS(out.send("small", "key", std::string(2'000'000, 'x')));
    };
    CHECK_THROWS_AS(sink.commit(step("", "1"), swallows), extras::sink_error);
    CHECK_THROWS_WITH_AS(sink.commit(step("", "1"), row("a b", "")), Contains("\"a b\" is no name"),
                         std::invalid_argument);
    CHECK(sink.commit(step("", "1"), row("small", "last")) == key("1"));
    CHECK(values_in("small") == texts{"last"});
    CHECK_THROWS_WITH_AS(sink_of("expires").read_key(p0), Contains("cleanup.policy"),
                         extras::sink_error);
}

TEST_CASE("Kafka: a dead owner's open transaction holds up no other slot; its own key is not "
          "guessed, and a takeover aborts it") {
    if (!extras_test::has_kafka()) return;
    auto sink = sink_of("dead");
    sink.commit(step("", "1"), no_rows);
    kafka_producer dead(broker().address(), {{"transactional.id", "dead.partition-0"}});
    dead.begin();
    for (int i = 0; i < 40; ++i) dead.send("dead.partition-keys", 0, "never", "partition-0");
    dead.flush();
    sink.commit(step("", "a", p1), no_rows);
    auto other = sink_of("dead");
    CHECK(other.read_key(p1) == key("a"));
    CHECK_THROWS_WITH_AS(other.read_key(p0), Contains("a transaction is open"),
                         stream::store_failure);
    CHECK(other.acquire(p0) == key("1"));
}

TEST_CASE("Kafka: read_key fences nobody and sees each commit at once; a fenced owner backs off") {
    if (!extras_test::has_kafka()) return;
    auto owner = sink_of("turns", 1h);
    auto next = sink_of("turns", 1h);
    for (std::string last; last.size() < 10; last += 'x') {
        owner.commit(step(last, last + 'x'), no_rows);
        CHECK(next.read_key(p0) == key(last + 'x'));
    }
    const std::string last(10, 'x');
    CHECK(next.acquire(p0) == key(last));
    CHECK_THROWS_AS(owner.commit(step(last, "old"), row("turns", "old")), stream::store_failure);
    CHECK_THROWS_WITH_AS(owner.acquire(p0), Contains("backs off"), stream::store_failure);
    CHECK_THROWS_WITH_AS(owner.commit(step(last, "old"), no_rows), Contains("backs off"),
                         stream::store_failure);
    CHECK(next.commit(step(last, "new"), row("turns", "new")) == key("new"));
    CHECK(owner.commit(step(last, "old"), no_rows) == key("new"));
    CHECK(values_in("turns") == texts{"new"});
}

TEST_CASE("Kafka: a key that a commit has not seen in the log aborts it") {
    if (!extras_test::has_kafka()) return;
    auto sink = sink_of("unseen");
    kafka_producer other(broker().address());
    const auto overtaken = [&](extras::kafka_transaction& out) {
        out.send("unseen", "key", "row");
        other.send("unseen.partition-keys", 0, "other", "partition-0");
        other.flush();
    };
    CHECK_THROWS_AS(sink.commit(step("", "1"), overtaken), stream::store_failure);
    CHECK(sink.read_key(p0) == key("other"));
    CHECK(values_in("unseen").empty());
}

TEST_CASE("Kafka: the key survives the compaction of its topic") {
    if (!extras_test::has_kafka()) return;
    kafka_producer(broker().address())
        .make("tidy.partition-keys", {{"cleanup.policy", "compact"},
                                      {"segment.ms", "1"},
                                      {"min.cleanable.dirty.ratio", "0"}});
    auto sink = sink_of("tidy");
    for (std::string last; last.size() < 12; last += 'x')
        sink.commit(step(last, last + 'x'), no_rows);
    CHECK(eventually([] { return values_in("tidy.partition-keys").size() <= 2; }));
    CHECK(sink_of("tidy").acquire(p0) == key(std::string(12, 'x')));
}

// The process of the next case. Its folder has the broker's address.
TEST_CASE("the owner that is frozen" * doctest::skip()) {
    const std::string address = extras_test::read_file("address");
    auto sink = sink_of("frozen", 50ms, address);
    sink.commit(step("", "1"), row("frozen", "1"));
    const auto freezes = [&](extras::kafka_transaction& out) {
        out.send("frozen", "key", "2");
        REQUIRE(has_arrived(address, "frozen", 2));
        REQUIRE(std::raise(SIGSTOP) == 0);
        out.send("frozen", "key", "3");
    };
    CHECK_THROWS_AS(sink.commit(step("1", "3"), freezes), stream::store_failure);
    CHECK(sink.commit(step("1", "3"), row("frozen", "2")) == key("2"));
    REQUIRE(eventually([&] {
        try {
            return sink.acquire(p0) == key("2");
        } catch (const stream::store_failure&) {
            return false;
        }
    }));
    CHECK(sink.commit(step("2", "3"), row("frozen", "3")) == key("3"));
}

TEST_CASE("Kafka: an owner is frozen inside a transaction and resumed after a takeover: each row "
          "is read once (live scenario 18)") {
    if (!extras_test::has_kafka()) return;
    const extras_test::scratch folder;
    auto owner = run_case("the owner that is frozen", folder.path());
    const int frozen = owner.wait();
    REQUIRE_MESSAGE(WIFSTOPPED(frozen), extras_test::read_file(folder.path() / "log"));
    auto next = sink_of("frozen");
    CHECK(next.acquire(p0) == key("1"));
    CHECK(next.commit(step("1", "2"), row("frozen", "2")) == key("2"));
    CHECK(values_in("frozen") == texts{"1", "2"});
    owner.signal(SIGCONT);
    const int status = owner.wait();
    CHECK_MESSAGE(status == 0, extras_test::read_file(folder.path() / "log"));
    CHECK(values_in("frozen") == texts{"1", "2", "3"});
    CHECK(extras_test::read_file(folder.path() / "log").find("|FATAL|") == std::string::npos);
}

// One case, since a restart takes long. It runs last: afterwards a freeze would fence the broker.
TEST_CASE("Kafka: a sink inside a transaction, a source and the example of an existing consumer "
          "outlive a killed broker") {
    if (!extras_test::has_kafka()) return;
    std::optional<existing_consumers> consumers;
#ifdef JOINERY_EXISTING_CONSUMER
    consumers.emplace(JOINERY_EXISTING_CONSUMER);
#endif
    joinery_test::has(consumers.has_value(), "librdkafka++");
    kafka_producer producer(broker().address());
    producer.make("outage");
    producer.publish("outage", 1);
    auto source = open("outage", false);
    const auto is_caught_up = [&] { return !source.poll_message(0) && source.caught_up(0); };
    REQUIRE(eventually(is_caught_up));
    if (consumers) consumers->change();
    const auto restart = [&] {
        broker().kill();
        CHECK(eventually([&] { return !is_caught_up(); }, 10s));
        broker().revive();
    };
    CHECK(joined(suite_of("killed").run_failure(restart)) == "");
    producer.publish("outage", 1);
    CHECK(extras_test::reading(source, 2) == "1");
    CHECK(eventually(is_caught_up));
    if (consumers) consumers->finish();
}

} // namespace kafka_broker_test
