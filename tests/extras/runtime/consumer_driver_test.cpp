// SPDX-License-Identifier: Apache-2.0
#include "driver_job.hpp"

#include <extras/kafka_partition.hpp>

#include <functional>
#include <map>
#include <stdexcept>

namespace driver_test {
namespace {

using driver = extras::consumer_driver<std::string>;

/// Counts clicks by user.
struct counter {
    driver test;
    extras::test_topic& clicks = test.topic(4);
    extras::consumer_base<>& loop = test.loop();
    stream::keyed_table<std::string, int> counts = test.state().table<std::string, int>(1);
    int calls = 0;
    bool throws_once = false;

    explicit counter(extras::test_checkpoint from = {}) : test(std::move(from)) {
        loop.read("clicks", clicks, [this](const consumer_record& click) {
            ++calls;
            if (click.has("amount")) static_cast<void>(int(click.number("amount")));
            const int count = ++counts.update(click.group, click.key);
            test.output().emit(click.group, std::string(click.key) + std::to_string(count));
            if (std::exchange(throws_once, false)) throw std::domain_error("once");
        });
    }
};

TEST_CASE("a driver's rows appear with a commit, and once through a crash") {
    counter job;
    job.clicks.push(0, {.key = "anna"});
    job.test.run();
    CHECK(job.calls == 1);
    CHECK(job.test.rows().empty());
    job.test.commit();
    CHECK(take_rows(job.test) == lines{"anna1"});

    job.clicks.push(0, {.key = "anna"});
    job.test.run();
    job.test.crash();
    CHECK(job.calls == 3);
    job.test.end();
    CHECK(job.test.rows() == lines{"anna2"});
    CHECK_THROWS_AS(job.clicks.push(0, {}), std::invalid_argument);
}

TEST_CASE("a driver shows dead letters, and recovers from a handler's exception") {
    counter job;
    job.clicks.push(1, {.key = "anna", .headers = {{"amount", "much"}}});
    job.clicks.push(1, {.key = "bert"});
    job.throws_once = true;
    CHECK_THROWS_AS(job.test.commit(), std::domain_error);
    CHECK(has_logged(job.test, "handler_failed"));
    job.test.commit();
    CHECK(job.test.rows() == lines{"bert1"});
    REQUIRE(job.test.dead_letters().size() == 1);
    CHECK(job.test.dead_letters()[0].key == "anna");
}

TEST_CASE("a driver continues another's checkpoint, and refuses a table of another type") {
    counter first;
    first.clicks.push(2, {.key = "anna"});
    first.test.commit();
    first.clicks.push(2, {.key = "anna"});
    first.test.run();

    counter second(first.test.checkpoint());
    second.test.commit();
    CHECK(second.test.rows() == lines{"anna2"});

    driver third(first.test.checkpoint());
    third.state().table<std::string, std::string>(1);
    third.loop().read("clicks", third.topic(4), [](const consumer_record&) {});
    CHECK_THROWS_AS(third.run(), stream::keyed_state_error);
}

TEST_CASE("one commit of a driver has all records, past a run of bad ones and a late start") {
    driver test;
    auto& clicks = test.topic(1);
    const auto time_of = [](const stream::message& click) { return click.time("at"); };
    test.loop().read("clicks", clicks,
                     [&](const consumer_record&) { test.output().emit(0, "row"); },
                     {.time_of = time_of, .starts_at = noon});
    for (int i = 0; i < 1000; ++i) clicks.push(0, {.timestamp = noon});
    clicks.push(0, {.headers = {{"at", "2026-01-01 12:00:00"}}});
    test.commit();
    CHECK(test.dead_letters().size() == 1000);
    CHECK(test.rows() == lines{"row"});
}

TEST_CASE("a record is too far ahead only of a clock that the test has set") {
    driver test;
    auto& clicks = test.topic(1);
    test.loop().read("clicks", clicks, [](const consumer_record&) {},
                     {.time_of = [](const stream::message&) { return noon; }});
    clicks.push(0, {});
    test.commit();
    CHECK(test.dead_letters().empty());
    test.set_clock(noon - 2h);
    clicks.push(0, {});
    test.commit();
    CHECK(test.dead_letters().size() == 1);
}

TEST_CASE("a query sees only what is committed") {
    counter job;
    CHECK(!job.loop.query(job.counts, 3, "anna").get().is_here);
    job.clicks.push(3, {.key = "anna"});
    job.test.run();
    const auto early = job.loop.query(job.counts, 3, "anna").get();
    CHECK((early.is_here && !early.value && early.epoch == 0));

    job.test.commit();
    job.clicks.push(3, {.key = "anna"});
    job.test.run();
    const auto answer = job.loop.query(job.counts, 3, "anna").get();
    CHECK((answer.is_here && answer.value == 1 && answer.epoch == 1));
    CHECK(!job.loop.query(job.counts, 2, "anna").get().value);
    CHECK(!job.loop.query(job.counts, 9, "anna").get().is_here);
    job.test.end();
    CHECK(!job.loop.query(job.counts, 3, "anna").get().is_here);
}

TEST_CASE("a range query takes bounds and a limit, on any table") {
    using entries = std::vector<std::pair<std::string, int>>;
    driver test;
    const auto recent = test.state().expiring_table<std::string, int>(1);
    const auto all = test.state().table<std::string, int>(2);
    auto& topic = test.topic(1);
    test.loop().read("clicks", topic, [&](const consumer_record& click) {
        ++recent.update(0, click.key, click.event_time + 1h);
        ++all.update(0, click.key);
    });
    for (const char* key : {"d", "b", "a", "c", "b"}) topic.push(0, {key, "", noon});
    test.commit();
    topic.push(0, {"bb", "", noon});
    test.run();

    auto& loop = test.loop();
    CHECK(loop.query_range(all, 0, "b", "d", 9).get().value == entries{{"b", 2}, {"c", 1}});
    CHECK(loop.query_range(recent, 0, {}, {}, 2).get().value == entries{{"a", 1}, {"b", 2}});
    CHECK(loop.query_range(all, 0, "d", "b", 9).get().value == entries{});
    CHECK(loop.query_range(all, 0, {}, {}, 0).get().value == entries{});
    CHECK(loop.query(recent, 0, "b").get().value == 2);
    CHECK_THROWS_AS(loop.query_range(all, 0, {}, {}, 10'001), std::invalid_argument);
}

TEST_CASE("kafka_partition has the values of the Java client's tests") {
    // They are hashes, and the remainder for 2^31 partitions lacks only the sign.
    const std::map<std::string, std::int32_t> hashes{{"21", -973932308},
                                                     {"foobar", -790332482},
                                                     {"a-little-bit-long-string", -985981536},
                                                     {"a-little-bit-longer-string", -1486304829},
                                                     {"abc", 479470107}};
    for (const auto& [key, hash] : hashes)
        CHECK(extras::kafka_partition(key, 1U << 31U) == std::uint32_t(hash & 0x7fffffff));
}

/// Each click is retried after 30 s.
struct retrier {
    driver test;
    extras::test_topic& clicks = test.topic(2);
    stream::timer_table<std::string> retries = test.state().timers<std::string>(1);

    retrier() {
        auto& loop = test.loop();
        loop.read("clicks", clicks, [&](const consumer_record& click) {
            retries.set(click.group, loop.now() + 30s, click.key);
        });
        loop.on_clock(retries, [&](auto group, timestamp time, const std::string& key) {
            test.output().emit(group, key + text_of(time));
        });
        test.set_clock(noon);
    }
};

TEST_CASE("timers by the clock fire once and in order, after a crash too, and not at the end") {
    retrier job;
    job.clicks.push(0, {.key = "b"});
    job.test.advance_clock(10s);
    job.clicks.push(0, {.key = "a"});
    job.test.commit();
    job.test.advance_clock(19s);
    job.test.commit();
    CHECK(job.test.rows().empty());

    job.test.advance_clock(1h);
    job.test.crash();
    job.clicks.push(1, {.key = "c"});
    job.test.end();
    CHECK(job.test.rows() == lines{"b30", "a40"});
    CHECK(has_logged(job.test, "timers_unfired"));
}

TEST_CASE("every calls each group once in a period, and skips those that it has missed") {
    retrier job;
    job.test.loop().every(10s, [&](auto group) {
        job.test.output().emit(group, std::to_string(group) + '@' + text_of(job.test.now()));
    });
    for (const auto time : {9s, 1s, 5s, 60s}) job.test.advance_clock(time);
    job.test.commit();
    CHECK(job.test.rows() == lines{"0@10", "0@75", "1@10", "1@75"});
}

/// Converts orders with rates that every worker reads.
struct converter {
    driver test;
    extras::test_topic& orders = test.topic(2);
    extras::test_topic& rates_topic = test.topic(3);
    std::map<std::string, std::string> rates;
    std::function<void()> on_rate = [] {};

    explicit converter(extras::test_checkpoint from = {}) : test(std::move(from)) {
        test.loop().read("orders", orders, [this](const consumer_record& order) {
            test.output().emit(order.group, rates[std::string(order.key)]);
        });
        test.loop().read_everywhere("rates", rates_topic, [this](const stream::message& rate) {
            on_rate();
            rates[std::string(rate.key)] = rate.has_null_value ? "gone" : rate.bytes;
        });
    }
};

TEST_CASE("a topic that every worker reads comes before the records, and is not rewound") {
    converter job;
    job.orders.push(1, {.key = "EUR"});
    job.rates_topic.push(2, {"EUR", "1.1"});
    job.rates_topic.push(2, {"EUR", "1.2"});
    job.test.run();
    job.rates_topic.push(2, {"EUR", "1.3"});
    int calls = 0;
    job.on_rate = [&] { ++calls; };
    job.test.crash();
    job.test.commit();
    CHECK(calls == 1);
    CHECK(job.test.rows() == lines{"1.3"});

    converter restarted(job.test.checkpoint());
    restarted.rates_topic.push(0, {.key = "USD", .has_null_value = true});
    restarted.orders.push(0, {.key = "EUR"});
    restarted.orders.push(0, {.key = "USD"});
    restarted.test.end();
    CHECK(restarted.test.rows() == lines{"1.3", "gone"});
}

TEST_CASE("the handler of such a topic skips a bad message, retries another, and may not emit") {
    converter job;
    job.test.run();
    job.on_rate = [] { throw stream::bad_field("no number"); };
    job.rates_topic.push(0, {"EUR", "x"});
    job.test.run();
    CHECK(has_logged(job.test, "record_skipped"));

    job.on_rate = [&] { job.test.output().emit(0, "row"); };
    job.rates_topic.push(0, {"USD", "1"});
    CHECK_THROWS_AS(job.test.run(), std::logic_error);
    job.rates.clear();
    job.on_rate = [] {};
    job.test.commit();
    CHECK(job.rates == std::map<std::string, std::string>{{"USD", "1"}});
    CHECK(job.test.rows().empty());
}

TEST_CASE("after a failure such a topic goes on, or if it is another one, begins again") {
    for (const bool is_recreated : {false, true}) {
        unreliable_topic rules{{"a", "b"}};
        counter job;
        std::string seen;
        job.loop.read_everywhere("rules", rules,
                                 [&](const stream::message& rule) { seen += rule.bytes; });
        job.test.run();
        rules.is_failing = true;
        job.test.run();
        CHECK(job.loop.problems().size() == 1);
        rules.is_failing = false;
        rules.records = is_recreated ? lines{"x", "y", "z"} : lines{"a", "b", "c"};
        job.test.advance_clock(5s);
        job.test.advance_clock(5s);
        CHECK(seen == (is_recreated ? "abxyz" : "abc"));
        CHECK(job.loop.problems().empty());
    }
}

TEST_CASE("the log says why such a topic does not load") {
    unreliable_topic rules{.records = {}, .is_confirmed = false, .warning = "no file matches"};
    counter job;
    job.loop.read_everywhere("rules", rules, [](const stream::message&) {});
    job.test.advance_clock(1min);
    CHECK(has_logged(job.test, "source_warning"));
    CHECK(has_logged(job.test, "input_stalled"));
}

} // namespace
} // namespace driver_test
