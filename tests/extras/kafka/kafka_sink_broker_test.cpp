// SPDX-License-Identifier: Apache-2.0
// kafka_sink against Apache Kafka: a part of the program kafka_broker_test.
#include <doctest/doctest.h>

#include "../../checkout.hpp"
#include "../connectors/source_reading.hpp"
#include "../support/joined.hpp"
#include "../support/scratch.hpp"
#include "../support/whole_files.hpp"
#include "kafka_consumers.hpp"
#include "kafka_producer.hpp"
#include "kafka_shared.hpp"
#include "kafka_steps.hpp"

#include <extras/kafka/kafka_sink.hpp>
#include <testing/sink_suite.hpp>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <mutex>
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

using namespace kafka_steps;

// Whether the topic has that many messages, committed or not.
bool has_arrived(const std::string& address, const std::string& topic, std::uint64_t count) {
    extras::kafka_source source(
        address, topic, {.patience = 60s, .settings = {{"isolation.level", "read_uncommitted"}}});
    return eventually([&] {
        if (source.poll(0)) --count;
        return count == 0;
    });
}

struct token_maker {
    std::mutex guard;
    std::map<const rd_kafka_t*, int> made; // for each client

    static void refresh(rd_kafka_t* client, const char*, void* opaque) {
        auto& self = *static_cast<token_maker*>(opaque);
        const std::lock_guard held(self.guard);
        const auto life = ++self.made[client] == 1 ? 1s : 1h;
        const auto end = std::chrono::system_clock::now().time_since_epoch() + life;
        // {"alg":"none"} and {"sub":"anna","exp":9999999999}
        const char* token = "eyJhbGciOiJub25lIn0.eyJzdWIiOiJhbm5hIiwiZXhwIjo5OTk5OTk5OTk5fQ.";
        if (rd_kafka_oauthbearer_set_token(client, token, end / 1ms, "anna", nullptr, 0, nullptr,
                                           0))
            rd_kafka_oauthbearer_set_token_failure(client, "too slow");
    }
};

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

TEST_CASE("Kafka: a dead letter has its record's key, timestamp and headers as far as they fit") {
    if (!extras_test::has_kafka()) return;
    kafka_producer(broker().address()).make("whole.dead-letters", {{"max.message.bytes", "5000"}});
    auto sink = sink_of("whole");
    const std::string large(6000, 'x');
    auto first = step("", "1");
    first.dead_letters = {
        {.key = "k", .headers = {{"size", "1"}, {"a", ""}}, .timestamp = stream::timestamp(7ms)},
        {.timestamp = stream::timestamp(7ms)},
        {.key = "k", .headers = {{"a", "1"}, {"b", large}}},
        {.key = large, .headers = {{"a", "1"}}}};
    CHECK(sink.commit(first, no_rows) == key("1"));

    set_size_limit("whole.dead-letters", 2000); // the sink does not know this limit
    auto second = step("1", "2");
    second.dead_letters = {{.key = std::string(3000, 'x')}};
    CHECK(commits(sink, second, no_rows));

    texts found;
    read_all("whole.dead-letters", [&](const auto& each) { found.push_back(spelled(each)); });
    const std::string plain = "partition-0= reason:bad partition:0 offset:0 place: detail: size:0";
    CHECK(found == texts{plain + " key:k timestamp:7 headers:2 header.size:1 header.a:",
                         plain + " timestamp:7 headers:0", plain + " key:k headers:2", plain,
                         plain});
}

TEST_CASE("Kafka: a message keeps its timestamp, and one that Kafka cannot store ends the run") {
    if (!extras_test::has_kafka()) return;
    auto sink = sink_of("timed");
    const auto row_at = [](stream::timestamp time) {
        return [=](extras::kafka_transaction& out) {
            out.send({.topic = "timed", .key = "key", .value = "", .timestamp = time});
        };
    };
    const auto now =
        std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
    CHECK_THROWS_WITH_AS(sink.commit(step("", "1"), row_at(stream::timestamp(-1ms))),
                         Contains("timed: the message with the key \"key\" has the timestamp -1"),
                         extras::sink_error);
    CHECK_THROWS_WITH_AS(sink.commit(step("", "1"), row_at(now + 48h)),
                         Contains("timed: a message's timestamp is too far"), extras::sink_error);
    sink.commit(step("", "1"), [&](extras::kafka_transaction& out) {
        for (const auto time : {now - 1h, stream::timestamp(), stream::start_of_time})
            row_at(time)(out);
        out.send("timed", "key", "", {});
    });
    std::vector<std::optional<stream::timestamp>> times;
    read_all("timed", [&](const stream::message& each) { times.push_back(each.timestamp); });
    REQUIRE(times.size() == 4);
    CHECK(times[0] == now - 1h);
    CHECK(times[1] == stream::timestamp(1ms));
    CHECK(times[2] == std::nullopt);
    CHECK(times[3] >= now);
}

TEST_CASE("Kafka: a message goes to the partition that it names, if the topic has it") {
    if (!extras_test::has_kafka()) return;
    kafka_producer producer(broker().address());
    producer.make("placed", {}, 2);
    auto sink = sink_of("placed");
    // The rows take longer than the step's key, so the broker acknowledges them last.
    const auto rows_in = [](std::uint32_t partition) {
        return [=](extras::kafka_transaction& out) {
            const std::string value(600'000, 'x');
            for (int i = 0; i < 4; ++i)
                out.send({.topic = "placed", .key = "key", .value = value, .partition = partition});
        };
    };
    CHECK(sink.commit(step("", "1", p1), rows_in(1)) == key("1")); // the key is in partition 1 too
    CHECK(sink.commit(step("1", "2", p1), rows_in(0)) == key("2"));
    CHECK(sink.read_key(p1) == key("2"));
    CHECK_THROWS_WITH_AS(sink.commit(step("2", "3", p1), rows_in(2)),
                         Contains("partition 2 of the topic placed: its last partition is 1"),
                         extras::sink_error);
    CHECK(sink.commit(step("2", "3", p1), rows_in(1)) == key("3"));
    producer.grow("placed", 3);
    CHECK(commits(sink, step("3", "4", p1), rows_in(2)));

    auto source = open("placed");
    std::vector<int> counts(3);
    for (std::uint32_t p = 0; p < 3; ++p)
        REQUIRE(eventually([&] {
            while (source.poll_message(p)) ++counts[p];
            return source.ended(p);
        }));
    CHECK(counts == std::vector{4, 8, 4});
}

TEST_CASE("Kafka: the error for a message that is too large has its topic, key and size") {
    if (!extras_test::has_kafka()) return;
    kafka_producer(broker().address()).make("tiny", {{"max.message.bytes", "1000"}});
    auto sink = sink_of("tiny");
    const auto refusal = [&](extras::kafka_transaction::bytes row_key, std::size_t size) {
        try {
            sink.commit(step("", "1"), [&](extras::kafka_transaction& out) {
                out.send("tiny", "fits", "");
                out.send("tiny", row_key, std::string(size, 'x'));
            });
        } catch (const extras::sink_error& error) {
            return std::string(error.what());
        }
        return std::string();
    };
    const std::string start =
        "Kafka cannot write to the topic tiny: Broker: Message size too large "
        "(the message with ";
    // The broker refuses the first, and the client the others.
    const std::string odd_key = "é\"\n\xff";
    CHECK(refusal(odd_key, 2000) == start + R"(the key "é\"\x0a\xff" takes about 2102 bytes))");
    CHECK(refusal(std::nullopt, 2'000'000) == start + "a null key takes about 2000097 bytes)");
    CHECK(refusal(std::string(2'000'000, 'k'), 0) ==
          start + "the key \"" + std::string(64, 'k') + "\"... takes about 2000097 bytes)");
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

TEST_CASE("Kafka: rows and dead letters that share a key are refused by a compacted topic") {
    if (!extras_test::has_kafka()) return;
    kafka_producer producer(broker().address());
    producer.make("table-only", {{"cleanup.policy", "compact"}});
    producer.make("table-both", {{"cleanup.policy", "compact,delete"}});
    producer.make("tables.dead-letters", {{"cleanup.policy", "compact"}});
    auto sink = sink_of("tables");
    for (const std::string topic : {"table-only", "table-both"}) {
        const auto swallows = [&](extras::kafka_transaction& out) {
            out.send(topic, "key", "aborted");
            CHECK_THROWS_AS(out.insert(topic, 1), extras::sink_error);
        };
        CHECK_THROWS_WITH_AS(sink.commit(step("", "1"), swallows), Contains("use send"),
                             extras::sink_error);
    }
    auto rejects = step("", "1");
    rejects.dead_letters = {{.bytes = "text"}};
    CHECK_THROWS_WITH_AS(sink.commit(rejects, no_rows),
                         Contains("tables.dead-letters is compacted"), extras::sink_error);

    const auto mixes = [](extras::kafka_transaction& out) {
        out.send("table-only", "key", "row");
        out.insert("table-log", 1);
    };
    CHECK(sink.commit(step("", "1"), mixes) == key("1"));
    CHECK(values_in("table-only") == texts{"row"});
    CHECK(values_in("table-log") == texts{"[1]"});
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

TEST_CASE("Kafka: a record or a key that is damaged on the broker's disk is an error") {
    if (!extras_test::has_kafka()) return;
    sink_of("flipped").commit(step("", "pays 100"), row("flipped", "pays 100"));
    REQUIRE(values_in("flipped.partition-keys") == texts{"pays 100"});
    flip_bit("flipped");
    flip_bit("flipped.partition-keys");
    auto source = open("flipped");
    CHECK_THROWS_WITH_AS(extras_test::reading(source), Contains("CRC"), stream::source_failure);
    CHECK_THROWS_WITH_AS(sink_of("flipped").read_key(p0), Contains("CRC"), extras::sink_error);
}

TEST_CASE("Kafka: small rows arrive in a topic with a low size limit, also once it is lowered") {
    if (!extras_test::has_kafka()) return;
    kafka_producer(broker().address()).make("narrow", {{"max.message.bytes", "65536"}});
    extras::kafka_sink sink(broker().address(), "narrow",
                            {.timeout = 30s, .backoff = 50ms, .settings = {{"linger.ms", "5000"}}});
    const auto rows = [](extras::kafka_transaction& out) {
        for (int i = 0; i < 1000; ++i) out.send("narrow", "k", std::string(98, 'x'), {{"a", "b"}});
    };
    CHECK(commits(sink, step("", "1"), rows));

    set_size_limit("narrow", 20000);
    CHECK(commits(sink, step("1", "2"), rows));
    CHECK(values_in("narrow").size() == 2000);
}

TEST_CASE("Kafka: a sink creates an output topic again that was deleted") {
    if (!extras_test::has_kafka()) return;
    extras::kafka_sink sink(broker().address(), "purged", {.timeout = 2s, .backoff = 50ms});
    REQUIRE(commits(sink, step("", "1"), row("purged", "old")));
    const extras::detail::kafka_handle admin(broker().address(), {});
    auto* which = rd_kafka_DeleteTopic_new("purged");
    admin.administer(rd_kafka_DeleteTopics, which, -1, 30s);
    rd_kafka_DeleteTopic_destroy(which);
    REQUIRE(eventually([] { return !exists(broker().data() / "purged-0"); }));
    REQUIRE(commits(sink, step("1", "2"), row("purged", "new")));
    CHECK(values_in("purged") == texts{"new"});
}

TEST_CASE("Kafka: a sink creates its topics where a policy restricts their settings") {
    if (!extras_test::has_kafka()) return;
    for (const char* job : {"managed", "strict"}) CHECK(sink_of(job).read_key(p0).empty());
}

TEST_CASE("Kafka: a refusal to create a topic shows its cause, also while the sink backs off") {
    if (!extras_test::has_kafka()) return;
    CHECK_THROWS_WITH_AS(sink_of("forbidden"), Contains("name is reserved"), extras::sink_error);
    CHECK_THROWS_WITH_AS(sink_of("over-quota").read_key(p0), Contains("quota of partitions"),
                         stream::store_failure);
    auto sink = sink_of("refused", 1h);
    CHECK_THROWS_WITH_AS(sink.commit(step("", "1"), row("forbidden", "")),
                         Contains("name is reserved"), extras::sink_error);
    for (int attempt = 0; attempt < 2; ++attempt)
        CHECK_THROWS_WITH_AS(sink.commit(step("", "1"), row("over-quota", "")),
                             Contains("quota of partitions"), stream::store_failure);
}

TEST_CASE("Kafka: all clients of a sink and a source log in with the program's tokens, and renew "
          "them while idle") {
    if (!extras_test::has_kafka()) return;
    token_maker tokens;
    const auto configure = [&](rd_kafka_conf_t* client) {
        rd_kafka_conf_set_opaque(client, &tokens);
        rd_kafka_conf_set_oauthbearer_token_refresh_cb(client, token_maker::refresh);
    };
    const extras::detail::kafka_settings login{{"security.protocol", "sasl_plaintext"},
                                               {"sasl.mechanism", "OAUTHBEARER"}};
    const std::string address = broker().address_with_login();
    extras::kafka_sink sink(address, "tokens",
                            {.timeout = 30s, .settings = login, .configure = configure});
    REQUIRE(commits(sink, step("", "1"), row("tokens", "row")));
    extras::kafka_source source(
        address, "tokens",
        {.complete = true, .patience = 60s, .settings = login, .configure = configure});
    CHECK(extras_test::reading(source).ends_with(" end"));
    CHECK(eventually([&] {
        const std::lock_guard held(tokens.guard);
        return std::ranges::all_of(tokens.made, [](const auto& each) { return each.second > 1; });
    }));
}

TEST_CASE("Kafka: a sink that starts while the broker is away waits for it; a wrong login ends "
          "the run") {
    if (!extras_test::has_kafka()) return;
    const auto login = [](const char* password) {
        return extras::kafka_sink(broker().address_with_login(), "early",
                                  {.timeout = 500ms,
                                   .settings = {{"security.protocol", "sasl_plaintext"},
                                                {"sasl.mechanism", "PLAIN"},
                                                {"sasl.username", "anna"},
                                                {"sasl.password", password}}});
    };
    std::optional<extras::kafka_sink> sink, stranger;
    broker().freeze(true);
    CHECK_NOTHROW(sink.emplace(login("right")));
    CHECK_NOTHROW(stranger.emplace(login("wrong")));
    broker().freeze(false);
    REQUIRE((sink && stranger));
    CHECK(eventually([&] {
        try {
            return sink->read_key(p0).empty();
        } catch (const stream::store_failure&) {
            return false;
        }
    }));
    CHECK(values_in("early.dead-letters").empty());
    CHECK_THROWS_WITH_AS(commits(*stranger, step("", "1"), no_rows),
                         Contains("Invalid username or password"), extras::sink_error);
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
          "is read once") {
    if (!extras_test::has_kafka()) return;
    const extras_test::scratch folder;
    auto owner = run_case("the owner that is frozen", folder.path());
    REQUIRE_MESSAGE(owner.wait_until_stopped(), owner.output());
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
    consumers.emplace(joinery_test::checkout() / JOINERY_EXISTING_CONSUMER);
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
        CHECK(eventually([&] { return !is_caught_up(); }));
        broker().revive();
    };
    CHECK(joined(suite_of("killed").run_failure(restart)) == "");
    producer.publish("outage", 1);
    CHECK(extras_test::reading(source, 2) == "1");
    CHECK(eventually(is_caught_up));
    if (consumers) consumers->finish();
}

} // namespace kafka_broker_test
