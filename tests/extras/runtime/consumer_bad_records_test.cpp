// SPDX-License-Identifier: Apache-2.0
// A handler that finds its record bad after it has changed state.
#include "../support/scratch.hpp"
#include "windowed_job.hpp"

#include <extras/zlib/logs.hpp>

#include <fstream>

namespace driver_test::bad_records {
namespace {

using std::chrono::seconds;

std::ptrdiff_t recoveries(auto& test) {
    return std::ranges::count(test.log(), "handler_undone", &extras::log_record::event);
}

/// Makes each kind of change for an order, and only then reads its amount.
struct order_job {
    extras::consumer_driver<std::string> test;
    extras::test_topic& orders = test.topic(1);
    stream::keyed_table<std::string, lines> seen = test.state().table<std::string, lines>(1);
    stream::ordered_table<std::string, int> last = test.state().ordered_table<std::string, int>(2);

    explicit order_job(extras::test_checkpoint from = {}) : test(std::move(from)) {
        const auto due = test.state().timers<std::string>(3);
        const auto open = test.state().expiring_table<std::string, int>(4);
        test.loop().read("orders", orders, [=, this](const consumer_record& order) {
            const std::string amount(order.bytes);
            seen.update(0, order.key).push_back(amount);
            seen.update(0, order.key).emplace_back("-");
            last.scan(0, {}, {}, [&](const std::string& key, int) { last.erase(0, key); });
            last.put(0, amount, 1);
            due.cancel(0, noon + 1h, "first");
            due.set(0, order.event_time + 1h, amount);
            ++open.update(0, order.key, order.event_time + 2h);
            test.output().emit(0, "order " + amount);
            static_cast<void>(stream::number(amount).integer());
        });
        test.loop().on_timer(due, [this](auto, auto, const std::string& amount) {
            test.output().emit(0, "due " + amount);
        });
        test.loop().expire(open, [this](auto, timestamp end, const std::string& user, int count) {
            test.output().emit(0, user + std::to_string(count) + '@' + text_of(end));
        });
    }
    void order(std::string user, std::string amount, seconds time) {
        orders.push(0, {std::move(user), std::move(amount), noon + time});
    }
};

TEST_CASE("a bad record leaves nothing but its dead letter, whatever its handler has changed") {
    order_job job;
    job.order("anna", "3", 0s);
    SUBCASE("after a change in the same epoch") {}
    SUBCASE("after a committed change") { job.test.commit(); }
    job.order("anna", "free", 1s);
    job.order("bert", "cheap", 1s);
    job.test.commit();
    SUBCASE("in memory") {}
    SUBCASE("in the checkpoint") { job.test.crash(); }

    CHECK(job.seen.find(0, "anna") == lines{"3", "-"});
    CHECK(!job.seen.contains(0, "bert"));
    CHECK(job.last.contains(0, "3"));
    CHECK(!job.last.contains(0, "cheap"));
    job.test.end();
    CHECK(job.test.rows() == lines{"order 3", "due 3", "anna1@7200"});
    REQUIRE(job.test.dead_letters().size() == 2);
    CHECK(job.test.dead_letters()[0].detail.contains("free"));
    CHECK(logged(job.test, "handler_undone").contains("offset 1 of the input orders/0"));
}

TEST_CASE("frequent bad records cost one recovery, and one after a quiet time another") {
    order_job job;
    job.test.set_clock(noon);
    for (int round = 0; round < 50; ++round) {
        for (const char* amount : {"1", "free"}) job.order("anna", amount, 0s);
        job.test.advance_clock(1s);
        job.test.commit();
    }
    CHECK(recoveries(job.test) == 1);
    job.test.advance_clock(1h);
    job.order("anna", "free", 0s);
    job.test.commit();
    CHECK(recoveries(job.test) == 2);
    CHECK(job.test.dead_letters().size() == 51);
    CHECK(job.test.rows() == lines(50, "order 1"));
}

TEST_CASE("a bad record adds nothing to a window or the total, and opens no window") {
    extras::consumer_driver<std::string, fewer_totals> test;
    auto& loop = test.loop();
    auto& orders = test.topic(1);
    loop.read("orders", orders, [&](const consumer_record& order) {
        fewer_totals* const part = loop.window(0, order.event_time);
        for (fewer_totals* each : {part, &loop.total(0)}) each->clicks.increment(loop.id_of(0));
        static_cast<void>(stream::number(order.bytes).integer());
    });
    loop.on_window(1min, [&](auto, timestamp start, const fewer_totals& all) {
        test.output().emit(0, text_of(start) + ':' + crdt::to_string(all.clicks.value()));
    });
    const std::vector<std::pair<seconds, std::string>> all{
        {0s, "x"}, {1s, "1"}, {2s, "x"}, {3s, "1"}, {60s, "x"}, {120s, "x"}, {121s, "1"}};
    for (const auto& [time, amount] : all) orders.push(0, {"anna", amount, noon + time});
    test.end();
    CHECK(test.rows() == lines{"0:2", "120:1"});
    CHECK(loop.committed_total().value.value().clicks.value() == 3U);
}

TEST_CASE("a handler that rejects its record keeps its changes, and costs no recovery") {
    extras::consumer_driver<std::string> test;
    auto& orders = test.topic(1);
    test.loop().read("orders", orders, [&](const consumer_record& order) {
        test.output().emit(0, "seen");
        test.loop().reject(order, "unknown");
    });
    orders.push(0, {});
    test.commit();
    CHECK(test.rows() == lines{"seen"});
    CHECK(recoveries(test) == 0);
}

TEST_CASE("a bad line of a file is undone, and its letter has its place") {
    const extras_test::scratch folder;
    std::ofstream(folder.path() / "orders.log") << "1\nfree\n2\n";
    extras::logs files({(folder.path() / "orders.log").string()}, {.complete = true});
    extras::consumer_driver<std::string> test;
    test.loop().read("orders", files, [&](const consumer_record& line) {
        test.output().emit(0, std::string(line.bytes));
        static_cast<void>(stream::number(line.bytes).integer());
    });
    test.end();
    CHECK(test.rows() == lines{"1", "2"});
    REQUIRE(test.dead_letters().size() == 1);
    CHECK(test.dead_letters()[0].place.ends_with("orders.log, byte 2"));
}

} // namespace
} // namespace driver_test::bad_records
