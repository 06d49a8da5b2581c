// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../../checkout.hpp"
#include "checkpointed_job.hpp"

#include <extras/detail/runtime/status/checkpointer_status.hpp>
#include <stream/keyed_state.hpp>

#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>

namespace shared_checkpointer_test {

using steady = std::chrono::steady_clock;
using doctest::Contains;

TEST_CASE("workers without names, ports, seeds or folders join, stop, recover and finish") {
    job sums;
    std::optional<running_worker> lost(std::in_place, sums);
    REQUIRE(lost->commits_with(1));
    running_worker leaving(sums), staying(sums);
    REQUIRE(staying.commits_with(3));
    const std::filesystem::directory_iterator data(sums.folder.path() / "data");
    for (const auto& each : data) CHECK(each.path().filename() == "secret");

    leaving.c.stop();
    REQUIRE(eventually([&] { return leaving.has_ended.load(); }));
    REQUIRE(staying.commits_with(2));
    CHECK(sums.logs("generation", "a planned rescale"));
    lost.reset();
    REQUIRE(staying.commits_with(1));

    sums.has_input_ended = true;
    REQUIRE(eventually([&] { return staying.has_ended.load(); }));
    CHECK(worker(sums).next<checkpointer::finished>().epoch == staying.committed);
}

TEST_CASE("SIGTERM stops a worker after a last epoch, and a second one at once") {
    job sums;
    sums.options.interval = 1h;
    worker one(sums);
    for (int events = 0; events < 3; ++events) one.step(60s);
    std::raise(SIGTERM);
    const auto last = one.next<checkpointer::begin>();
    CHECK(last.is_last());
    CHECK(one.shows("/readyz", "leaving"));
    SUBCASE("one signal") {
        one.handle(last);
        one.handle(one.next<checkpointer::committed>());
    }
    SUBCASE("two") { std::raise(SIGTERM); }
    CHECK(one.next<checkpointer::stopped>().error.empty());
    CHECK_FALSE(one.c.poll(1ms));
    CHECK_FALSE(one.c.submit(1, 3, {}));
}

/// Counts its epochs in a keyed state.
struct keyed_worker : worker {
    using worker::worker;

    stream::keyed_state tables;
    stream::keyed_table<int, std::uint64_t> epochs = tables.table<int, std::uint64_t>(1);

    void turn() {
        while (tables.follow(c)) {}
        while (const auto event = c.poll())
            std::visit([this](const auto& each) { this->on(each); }, *event);
    }
    void on(const checkpointer::restore& event) {
        state = event;
        if (tables.restore(c, event)) c.confirm_restore(event.generation);
    }
    void on(const checkpointer::begin& event) {
        for (const auto& each : state.journals)
            CHECK(++epochs.update(each.first, 0) == event.epoch);
        c.submit(event.generation, event.epoch,
                 {.inputs = state.inputs, .journals = tables.seal(event.epoch)});
    }
    void on(const checkpointer::committed& event) { tables.commit(committed = event.epoch); }
    void on(const auto&) {}
};

constexpr const char* warm_up_variable = "JOINERY_CHECKPOINTER_WARM_UP_SECONDS";

TEST_CASE("the environment turns warm-up on, and the pages show who warms up") {
    job sums;
    sums.options.has_journals = true;
    sums.options.join_delay = 500ms;
    ::setenv(warm_up_variable, "5m", 1);
    CHECK_THROWS_WITH(keyed_worker{sums}, Contains("_SECONDS is a number from 0 to 86400"));
    ::setenv(warm_up_variable, "300", 1);
    {
        keyed_worker owner(sums);
        REQUIRE(eventually([&] { return owner.turn(), owner.committed > 3; }));
        keyed_worker joiner(sums);
        joiner.turn();
        const std::string name = joiner.host.identity().name;
        REQUIRE(eventually([&] { return owner.turn(), joiner.c.status().warming_up.size() == 1; }));
        CHECK(owner.shows("/status", R"("warming_up": {")" + name + R"(": 0})"));
        CHECK(joiner.shows("/readyz", "warms up before it joins"));
        CHECK(sums.logs("warm_up", name));
        CHECK(eventually([&] { return owner.turn(), joiner.turn(), joiner.committed != 0; }));
    }
    ::unsetenv(warm_up_variable);
}

TEST_CASE("the constructor refuses what no retry can mend, and closes its connections") {
    job sums;
    extras::host host = sums.host();
    CHECK_THROWS_AS(checkpointer(host, sums.opener(), {}), std::invalid_argument);
    const auto none = [] { return std::unique_ptr<storage::key_value>(); };
    CHECK_THROWS_AS(checkpointer(host, none, sums.options), std::invalid_argument);
    const auto nowhere = [&] { return extras::sqlite(sums.file + "/below/a/file"); };
    CHECK_THROWS_AS(checkpointer(host, nowhere, sums.options), storage::store_error);
    sums.store->can.keeps_acknowledged = false;
    CHECK_THROWS_WITH(checkpointer(host, sums.opener(), sums.options),
                      Contains("may lose acknowledged writes"));
    CHECK(sums.store->connections == 0);
}

TEST_CASE("a store that cannot be opened is retried for wait_for_store") {
    job sums;
    int failures = 2;
    const auto open = [&] {
        if (failures-- > 0) throw std::runtime_error("connection refused");
        return std::make_unique<extras::sqlite>(sums.file);
    };
    extras::host hasty({.listen = "127.0.0.1:0", .data = sums.folder.path(), .wait_for_store = 0s});
    CHECK_THROWS_WITH(checkpointer(hasty, open, sums.options), "connection refused");
    extras::host host = sums.host();
    checkpointer c(host, open, sums.options);
    CHECK(sums.logs("store_unavailable", "connection refused; retrying"));
    CHECK(c.poll(60s));
}

TEST_CASE("a store that is away, at the start or later, is reported and loses nothing") {
    job sums;
    sums.options.epoch_timeout = 500ms;
    sums.store->is_away = true;
    running_worker one(sums);
    CHECK(sums.logs("head_unreadable", "no route to the store"));
    for (const char* why : {"no generation is known", "no commit for"}) {
        sums.store->is_away = true;
        CHECK(one.shows("/readyz", why));
        CHECK(one.shows("/readyz", " 503 "));
        CHECK(one.shows("/status", "no route to the store"));
        sums.store->is_away = false;
        REQUIRE(one.commits_with(1));
        CHECK(one.shows("/readyz", " 200 "));
        CHECK(one.shows("/status", R"("problems": [])"));
    }
}

TEST_CASE("a group above the store's largest value is committed once a full store has room") {
    job sums;
    const std::vector<std::byte> large(3U << 20U, std::byte{7});
    {
        worker one(sums);
        one.start();
        sums.store->is_full = true;
        CHECK(one.c.submit(1, 1, {{{2, large}}, one.state.inputs}));
        CHECK(sums.logs("transfer_failed", "database or disk is full"));
        CHECK_FALSE(one.c.poll());
        sums.store->is_full = false;
        CHECK(one.next<checkpointer::committed>().epoch == 1);
    }
    CHECK((worker(sums).next<checkpointer::restore>().groups.at(2) == large));
}

TEST_CASE("slow objects hold up neither the head nor the destructor") {
    job sums;
    sums.options.object_bytes = 100;
    std::optional<worker> one(std::in_place, sums);
    one->start();
    sums.store->holds_objects = true;
    one->c.submit(1, 1, {{{0, std::vector<std::byte>(1000)}}, one->state.inputs});
    CHECK(eventually([&] { return sums.store->held == 2; }));
    const std::uint64_t before = one->c.status().requests;
    CHECK(eventually([&] { return one->c.status().requests > before + 2; }));
    SUBCASE("the store catches up") {
        CHECK(sums.logs("store_slow", "in transfer"));
        sums.store->holds_objects = false;
        CHECK(one->next<checkpointer::committed>().epoch == 1);
    }
    SUBCASE("it does not") {}
    const auto began = steady::now();
    one.reset();
    CHECK(steady::now() - began < 5s);
    sums.store->holds_objects = false;
    CHECK(eventually([&] { return sums.store->connections == 0; }));
}

TEST_CASE("objects that wait for the store are not written once their generation is over") {
    job sums;
    sums.options.object_bytes = 100;
    worker one(sums);
    one.start();
    sums.store->holds_objects = true;
    one.c.submit(1, 1, {{{0, std::vector<std::byte>(1000)}}, one.state.inputs});
    REQUIRE(eventually([&] { return sums.store->held == 2; }));
    one.c.fail(1, "a test");
    one.handle(one.next<checkpointer::restore>());
    const std::uint64_t before = one.c.status().requests; // the next tell the generation
    REQUIRE(eventually([&] { return one.c.status().requests > before + 1; }));
    sums.store->holds_objects = false;
    one.handle(one.next<checkpointer::begin>());
    one.next<checkpointer::committed>();
    CHECK(sums.store->first_generation_puts == 2);
}

TEST_CASE("another number of key groups stops a worker with the reason") {
    job sums;
    worker(sums).start();
    sums.options.key_groups = 5;
    CHECK_FALSE(worker(sums).next<checkpointer::stopped>().error.empty());
    CHECK(sums.logs("job_differs", "4 key groups, not 5"));
}

TEST_CASE("a refused snapshot is thrown by poll, once, and a new generation follows") {
    job sums;
    worker one(sums);
    one.start();
    CHECK(one.c.submit(1, 1, {}));
    CHECK_THROWS_WITH_AS(one.c.poll(60s), Contains("lacks the input in"), std::invalid_argument);
    CHECK_FALSE(one.c.submit(1, 1, {{}, one.state.inputs}));
    CHECK(one.next<checkpointer::restore>().generation == 2);
    CHECK(sums.logs("processor_failed", "lacks the input in"));
}

TEST_CASE("a processor that does not poll is left out, and gets no outdated restore") {
    job sums;
    sums.options.epoch_timeout = 300ms;
    worker hung(sums);
    hung.c.on_ready([] {});
    REQUIRE(eventually([&] { return hung.c.status().generation != 0; }));
    CHECK(hung.shows("/readyz", "restoring"));
    running_worker other(sums);
    REQUIRE(other.commits_with(1));
    CHECK(sums.logs("restore_overdue", "not confirmed"));
    CHECK(hung.shows("/status", R"("phase": "standby")"));
    CHECK(hung.next<checkpointer::standby>().generation > 1);
    CHECK(hung.next<checkpointer::restore>().epoch > 0);
}

TEST_CASE("on_ready tells of each event once, also of one that was there before") {
    job sums;
    std::atomic<int> calls = 0;
    worker one(sums);
    REQUIRE(one.shows("/readyz", "restoring"));
    one.c.on_ready([&] {
        if (++calls == 1) throw std::runtime_error("the first call");
    });
    for (int events = 1; events < 10; ++events) {
        REQUIRE(eventually([&] { return calls == events; }));
        one.step(0ms);
    }
    CHECK(sums.logs("callback_failed", "the first call"));
    one.c.on_ready([&] { one.step(0ms); });
    CHECK(eventually([&] { return one.committed > 8; }));
    one.c.on_ready(nullptr);
}

/// A summary whose merge keeps the loop inside the checkpointer, as a long turn does.
struct slow_summary {
    static inline std::atomic<bool> holds = false, is_held = false;
    bool is_set = false;

    bool merge(const slow_summary& other) {
        eventually([] { return !(is_held = holds.load()); });
        return other.is_set && !std::exchange(is_set, true);
    }
    void serialize(auto& archive) { archive(is_set); }
    friend bool operator==(const slow_summary&, const slow_summary&) = default;
};

TEST_CASE("the processor's calls do not wait for a busy loop") {
    job sums;
    sums.options.inputs.clear();
    extras::host host = sums.host();
    extras::shared_checkpointer<slow_summary> c(host, sums.opener(), sums.options);
    REQUIRE(c.poll(60s));
    c.confirm_restore(1);
    REQUIRE(c.poll(60s));
    slow_summary::holds = true;
    c.submit(1, 1, {.summaries = {{0, {true}}}});
    REQUIRE(eventually([] { return slow_summary::is_held.load(); }));
    const auto began = steady::now();
    CHECK(c.submit(1, 2, {}));
    c.request_epoch();
    c.add_input("more");
    CHECK_FALSE(c.poll());
    CHECK(steady::now() - began < 5s);
    slow_summary::holds = false;
}

TEST_CASE("the pages show the epochs, who is awaited, and each metric that an alert reads") {
    job sums;
    worker one(sums);
    for (int events = 0; events < 3; ++events) one.step(60s);
    CHECK(one.shows("/status", R"("epoch": 1, "open_epoch": 2, "waiting_for": [")" +
                                   one.host.identity().name +
                                   R"("], "epochs": [{"epoch": 1, "generation": 1, )"));
    CHECK(one.shows("/metrics", R"(,phase="running"} 1)"));
    CHECK(one.c.status().epochs.at(0).committed_ms >= one.host.identity().started_ms);

    sums.store->is_away = true; // only a problem has a sample of its own
    std::ifstream file(joinery_test::checkout() / "deploy/alerts.yml");
    const std::string alerts(std::istreambuf_iterator<char>(file), {});
    std::size_t at = 0, found = 0;
    for (; (at = alerts.find("joinery_checkpointer_", at + 1)) != std::string::npos; ++found)
        CHECK(one.shows("/metrics",
                        alerts.substr(at, alerts.find_first_of(" )[{\n", at) - at) + '{'));
    CHECK(found > 0);
}

TEST_CASE("the pages say why a commit is overdue") {
    job sums;
    sums.options.epoch_timeout = 1s;
    running_worker one(sums);
    REQUIRE(one.commits_with(1));
    sums.store->is_away = true;
    CHECK(one.shows("/status", R"("stall_cause": "the commit after epoch)"));
    CHECK(one.shows("/status", "is overdue: checkpoints/sums/head cannot be read: no route"));
    CHECK(one.shows("/metrics", R"(,event="commit_overdue"} 1)"));
    CHECK(one.shows("/metrics", R"(,event="head_unreadable"} 1)"));
    sums.store->is_away = false;
    CHECK(one.shows("/status", R"("stall_cause": "")"));
}

TEST_CASE("a worker that stands by is not ready until it has written to the store") {
    job sums;
    running_worker first(sums);
    REQUIRE(first.commits_with(1));
    sums.store->holds_objects = true;
    const running_worker second(sums);
    REQUIRE(eventually([&] { return second.c.status().generation != 0; }));
    CHECK(second.shows("/readyz", "this worker has yet to write to the store"));
    CHECK(second.shows("/readyz", " 503 "));
    sums.store->holds_objects = false;
    CHECK(second.shows("/readyz", " 200 "));
}

TEST_CASE("generations that commit only their first epoch are no progress") {
    const auto progress_of = [](const std::vector<std::uint64_t>& generations) {
        std::vector<stream::epoch_statistics> history;
        for (const std::uint64_t each : generations)
            history.insert(history.begin(),
                           {.generation = each, .committed_ms = history.size() + 1});
        return extras::detail::progress_ms(history);
    };
    CHECK(progress_of({}) == 0);
    CHECK(progress_of({1, 1, 1}) == 3);
    CHECK(progress_of({1, 1, 2}) == 3); // as after a long suspension
    CHECK(progress_of({1, 1, 2, 3, 4}) == 3);
    CHECK(progress_of({2, 3, 4}) == 1);
    CHECK(progress_of({1, 1, 2, 3, 3}) == 5);
}

} // namespace shared_checkpointer_test
