// SPDX-License-Identifier: Apache-2.0
// Queries, windows and topics that every worker reads, with real threads, sockets and a store.
#include "consumer_job.hpp"

#include <future>

// A program may have declared it, so it keeps its one parameter.
namespace joinery::extras {
template <class Row>
class consumer;
} // namespace joinery::extras

namespace consumer_test {
namespace {

using namespace joinery;

struct counting_worker {
    consumer_job& of;
    topic clicks = of.clicks; // each worker needs its own offsets
    extras::host host = of.host();
    stream::keyed_state state{};
    stream::keyed_table<std::string, int> counts = state.table<std::string, int>(1);
    extras::threaded_outbox<std::string> output{
        host, state, [this] { return memory_sink{of.sink}; },
        [](lines& to, const std::string& row) { to.push_back(row); }, of.delivery};
    extras::aggregating_consumer<std::string, crdt::g_counter> loop{host, state, output};
    std::chrono::milliseconds window_time{0};
    int windows = 0;

    void start() {
        loop.read("clicks", clicks, [this](const extras::consumer_record& click) {
            ++counts.update(click.group, click.key);
            loop.total(click.group).increment(loop.id_of(click.group));
            loop.window(click.group, click.event_time)->increment(loop.id_of(click.group));
        });
        loop.on_window(1s, [this](auto group, timestamp, const crdt::g_counter& all) {
            std::this_thread::sleep_for(window_time);
            ++windows;
            output.emit(group, crdt::to_string(all.value()));
        });
        loop.start(of.opener(), of.options);
    }
    auto count_of(std::uint32_t partition) { return loop.query(counts, partition, "a"); }
};

/// The same job, with totals of another type.
struct retyped_worker {
    consumer_job& of;
    extras::host host = of.host();
    stream::keyed_state state{};
    extras::threaded_outbox<std::string> output{
        host, state, [this] { return memory_sink{of.sink}; }, [](lines&, const std::string&) {}};
    extras::aggregating_consumer<std::string, crdt::max_register<std::uint64_t>> loop{host, state,
                                                                                      output};

    /// Runs until the total has a value.
    std::optional<std::uint64_t> last_offset() {
        loop.read("clicks", of.clicks, [this](const extras::consumer_record& click) {
            loop.total(click.group).assign(loop.id_of(click.group), click.offset);
        });
        loop.start(of.opener(), of.options);
        std::optional<std::uint64_t> offset;
        eventually([&] {
            loop.step(5ms);
            if (const auto total = loop.committed_total().value) offset = total->value();
            return offset.has_value();
        });
        return offset;
    }
};

TEST_CASE_FIXTURE(consumer_job, "a checkpointer takes totals of another type only after a drop") {
    clicks.all[0].records = {{0, "a"}, {1000, "a"}};
    {
        counting_worker former{*this};
        former.start();
        REQUIRE(eventually([&] { return former.loop.step(5ms), !rows().empty(); }));
        CHECK(eventually([&] {
            former.loop.step(5ms);
            const std::string metrics = page_of(former.host, "/metrics");
            return metrics.find("joinery_job_totals_limit_bytes") != std::string::npos;
        }));
        former.loop.checkpoints().stop();
        REQUIRE(eventually([&] { return !former.loop.step(5ms); }));
    }
    clicks.all[0].records.emplace_back(2000, "a");
    CHECK_THROWS_WITH(retyped_worker{*this}.last_offset(), doctest::Contains("call drop_totals"));

    retyped_worker next{*this};
    next.loop.drop_totals();
    CHECK(next.last_offset() == 2);
    CHECK(has_logged("totals_dropped"));
}

TEST_CASE_FIXTURE(consumer_job, "until a drop has reached a worker, it warns and has no total") {
    clicks.all = {{.records = {{0, "a"}}}, {.records = {{0, "b"}}}};
    counting_worker former{*this}, dropping{*this};
    former.start();
    const auto total_of = [](counting_worker& worker) { return worker.loop.committed_total(); };
    REQUIRE(eventually([&] { return former.loop.step(5ms), total_of(former).is_here; }));

    dropping.loop.drop_totals();
    dropping.start();
    const auto both_reach = [&](auto holds) {
        return eventually([&] { return former.loop.step(5ms), dropping.loop.step(5ms), holds(); });
    };
    REQUIRE(both_reach([&] { return has_logged("window_partial"); }));
    CHECK(!total_of(former).is_here);

    // The rolling update ends.
    former.loop.checkpoints().stop();
    REQUIRE(eventually([&] { return dropping.loop.step(5ms), !former.loop.step(5ms); }));
    dropping.clicks.all[0].records.emplace_back(1, "a");
    dropping.clicks.all[1].records.emplace_back(1, "b");
    CHECK(eventually([&] {
        dropping.loop.step(5ms);
        return total_of(dropping).value.value_or(crdt::g_counter()).value() == 2;
    }));
}

TEST_CASE_FIXTURE(consumer_job, "while only some key groups have had a drop, nobody has a total") {
    clicks.all = {{.records = {{0, "a"}}}, {.records = {{0, "b"}}}};
    counting_worker former{*this}, dropping{*this}, spare{*this};
    std::vector<counting_worker*> running;
    const auto reach = [&](auto holds) {
        return eventually([&] {
            std::erase_if(running, [](counting_worker* each) { return !each->loop.step(2ms); });
            return holds();
        });
    };
    // The answers of all workers, some commits after these have become the members.
    const auto totals_of = [&](std::size_t members) {
        const auto status = [&] { return running.back()->loop.checkpoints().status(); };
        REQUIRE(reach([&] { return running.size() == members; }));
        REQUIRE(reach([&] { return status().members.size() == members; }));
        const std::uint64_t epoch = status().epoch + 4;
        REQUIRE(reach([&] { return status().epoch >= epoch; }));
        std::string answers;
        for (counting_worker* each : running) {
            const auto total = each->loop.committed_total().value;
            answers += total ? crdt::to_string(total->value()) : "-";
        }
        return answers;
    };
    const auto start = [&](counting_worker& worker) {
        worker.start();
        running.push_back(&worker);
    };
    start(former);
    REQUIRE(totals_of(1) == "2");

    dropping.loop.drop_totals();
    start(dropping);
    CHECK(totals_of(2) == "--");
    start(spare); // it gets no partition
    CHECK(totals_of(3) == "---");
    former.loop.checkpoints().stop(); // the program with the drop leads now
    CHECK(totals_of(2) == "--");
    spare.loop.checkpoints().stop();
    CHECK(totals_of(1) == "0");
}

TEST_CASE_FIXTURE(consumer_job, "other threads get answers that no recovery takes back") {
    counting_worker one{*this};
    one.start();
    std::atomic<bool> is_running = true, has_regressed = false;
    std::atomic<int> answers = 0;
    const auto ask = [&] {
        int last = 0;
        crdt::uint128 last_total = 0;
        while (is_running) {
            if (const auto count = one.count_of(0).get().value) {
                if (*count < std::exchange(last, *count)) has_regressed = true;
                ++answers;
            }
            if (const auto total = one.loop.committed_total().value)
                if (total->value() < std::exchange(last_total, total->value()))
                    has_regressed = true;
            one.loop.query_range(one.counts, 0, {}, {}, 10).get();
        }
    };
    std::thread first(ask), second(ask);

    for (int recoveries = 0; recoveries < 3; ++recoveries) {
        const auto has_enough = [&, goal = answers + 50] {
            one.clicks.all[0].records.emplace_back(0, "a");
            one.loop.step(1ms);
            return answers > goal;
        };
        CHECK(eventually(has_enough));
        one.loop.checkpoints().fail(one.state.generation(), "a test");
    }
    one.loop.checkpoints().stop();
    CHECK(eventually([&] { return !one.loop.step(20ms); }));
    is_running = false;
    first.join();
    second.join();
    CHECK(!has_regressed);
}

TEST_CASE_FIXTURE(consumer_job, "the queue of queries is bounded, and none outlasts the consumer") {
    std::vector<std::future<extras::query_answer<int>>> answers;
    {
        counting_worker one{*this};
        one.start();
        one.loop.step();
        std::thread([&] {
            for (int i = 0; i < 1025; ++i) answers.push_back(one.count_of(0));
        }).join();
        CHECK(answers[1023].wait_for(0s) == std::future_status::timeout);
        CHECK(answers[1024].wait_for(0s) == std::future_status::ready);
    }
    CHECK(std::ranges::none_of(answers, [](auto& each) { return each.get().is_here; }));
}

TEST_CASE("a flood of slow queries leaves time for the loop") {
    auto now = std::chrono::steady_clock::time_point();
    extras::detail::query_queue queries(std::make_shared<extras::detail::wakeup>(),
                                        [&] { return now; });
    queries.open();
    int answered = 0;
    const auto slow_query = [&](bool may_read) {
        answered += may_read ? 1 : 0;
        now += 1s;
    };
    std::thread([&] {
        for (int i = 0; i < 3; ++i) queries.push(slow_query);
    }).join();
    CHECK(queries.answer());
    CHECK(answered == 1);
    queries.close();
}

TEST_CASE_FIXTURE(consumer_job, "slow handlers of windows and periods hold up nothing else") {
    clicks.is_complete = true;
    constexpr int windows = 60;
    for (int i = 0; i < windows; ++i) clicks.all[0].records.emplace_back(i * 1000, "a");
    counting_worker one{*this};
    one.window_time = 10ms;
    int fast_calls = 0;
    one.loop.every(5ms, [](auto) { std::this_thread::sleep_for(10ms); });
    one.loop.every(5ms, [&](auto) { ++fast_calls; });
    one.start();
    int most_in_step = 0;
    CHECK(eventually([&] {
        one.windows = 0;
        const bool goes_on = one.loop.step();
        most_in_step = std::max(most_in_step, one.windows);
        return !goes_on;
    }));
    CHECK(rows().size() == windows);
    CHECK(most_in_step < windows / 4);
    CHECK(fast_calls > 0);
}

TEST_CASE_FIXTURE(consumer_job, "no query waits for a loop whose step has thrown") {
    clicks.all[0].records = {{1, "a"}};
    consumer_worker one(*this);
    one.loop.read("clicks", clicks, [](const auto&) { throw std::domain_error("a bug"); });
    one.start();
    CHECK_THROWS_AS(one.reaches([] { return false; }), std::domain_error);
    const auto answer = std::async([&] { return one.loop.query(one.counts, 0, "a"); }).get();
    CHECK(answer.wait_for(0s) == std::future_status::ready);
}

TEST_CASE_FIXTURE(consumer_job, "queries are answered while the outbox is full") {
    delivery.max_undelivered_bytes = 1;
    sink.refuses_commits = true;
    clicks.all[0].records = {{1, "a"}, {2, "a"}};
    consumer_worker one(*this);
    one.count_clicks();
    one.run_epochs(2);
    REQUIRE(one.output.is_full());
    auto answer = std::async([&] { return one.loop.query(one.counts, 0, "a").get(); });
    CHECK(one.reaches([&] { return answer.wait_for(0s) == std::future_status::ready; }));
    CHECK(answer.get().value == 1);
}

TEST_CASE_FIXTURE(consumer_job, "two workers merge their windows, and each names the other") {
    clicks.all = {{.records = {{1, "a"}}}, {.records = {{2, "a"}, {3, "a"}}}};
    counting_worker one{*this};
    one.start();
    counting_worker two{*this};
    two.start();
    const auto reach = [&](auto holds) {
        return eventually([&] { return one.loop.step(2ms), two.loop.step(2ms), holds(); });
    };
    const auto has_total = [](counting_worker& worker) {
        const auto total = worker.loop.committed_total().value;
        return total && total->value() == 3;
    };
    const auto has_one_partition = [](counting_worker& worker) {
        return worker.count_of(0).get().is_here != worker.count_of(1).get().is_here;
    };
    REQUIRE(reach([&] { return has_total(one) && has_total(two); }));
    REQUIRE(reach([&] { return has_one_partition(one) && has_one_partition(two); }));

    const std::uint32_t elsewhere = one.count_of(0).get().is_here ? 1 : 0;
    const auto redirect = one.count_of(elsewhere).get();
    CHECK((!redirect.is_here && redirect.owner->name == two.host.identity().name));
    CHECK(two.count_of(elsewhere).get().value == int(elsewhere) + 1);

    for (counting_worker* worker : {&one, &two})
        for (auto& partition : worker->clicks.all) partition.records.emplace_back(1000, "a");
    CHECK(reach([&] { return rows() == lines{"3"}; }));
}

TEST_CASE_FIXTURE(consumer_job, "a worker loads a topic that all read before it joins") {
    clicks.all[0].records = {{1, "a"}};
    profiles.all[0].records = {{1, "rate"}};
    profiles.is_confirmed = false;
    consumer_worker one(*this);
    int rates = 0;
    one.loop.read_everywhere("rates", profiles, [&](const stream::message&) { ++rates; });
    one.count_clicks();
    for (const auto end = std::chrono::steady_clock::now() + 500ms;
         std::chrono::steady_clock::now() < end;)
        one.loop.step(10ms);
    CHECK(rates == 1);
    CHECK(one.loop.checkpoints().status().generation == 0);
    CHECK(page_of(one.host, "/healthz").find(" 200 ") != std::string::npos);
    CHECK(page_of(one.host, "/readyz").find(" 503 ") != std::string::npos);

    SUBCASE("and catches up after a restore, while barriers go on") {
        profiles.is_confirmed = true;
        CHECK(one.delivers({"a1"}));
        profiles.is_confirmed = false;
        const std::uint64_t generation = one.state.generation();
        one.loop.checkpoints().fail(generation, "a test");
        REQUIRE(one.reaches([&] { return one.state.generation() > generation; }));
        clicks.all[0].records.emplace_back(2, "a");
        one.run_epochs(3);
        CHECK(one.handled == 1);
        profiles.is_confirmed = true;
        CHECK(one.delivers({"a1", "a2"}));
    }
    SUBCASE("and can be stopped meanwhile") {
        one.stop();
        CHECK(one.handled == 0);
    }
}

} // namespace
} // namespace consumer_test
