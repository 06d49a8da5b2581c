// SPDX-License-Identifier: Apache-2.0
// threaded_outbox_options::shares_transactions against Apache Kafka: a part of the program
// kafka_broker_test.
#include <doctest/doctest.h>

#include "kafka_outboxes.hpp"

#include <extras/detail/runtime/consumer/consumer_ports.hpp>

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <sys/resource.h>
#include <vector>

namespace kafka_broker_test::kafka_sink_sharing_test {

using namespace kafka_outboxes;
using doctest::Contains;

TEST_CASE("Kafka: an epoch of all key groups is one transaction, and a restore fences only the "
          "groups that it gains") {
    if (!extras_test::has_kafka()) return;
    job shared("shared");
    const std::size_t other_clients = open_clients();
    worker owner(shared);
    const auto run_epoch = [&](const std::string& row) {
        shared.commit(owner, row);
        owner.deliver();
    };
    shared.restore(owner, {0, 1, 2, 3});
    CHECK(owner.producers() == 4);
    run_epoch("a");
    run_epoch("b");
    CHECK(shared.rows() == texts{"0a", "0b", "1a", "1b", "2a", "2b", "3a", "3b"});
    CHECK(shared.transactions() == 2);
    CHECK(owner.producers() == 5);
    CHECK(eventually([&] { return open_clients() == other_clients + 3; }));

    // The producer has the id of group 0. Group 4 is new to the topic of keys.
    shared.restore(owner, {0, 1, 4});
    run_epoch("c");
    CHECK(owner.producers() == 6);
    shared.restore(owner, {1, 2});
    CHECK(owner.producers() == 7);
    CHECK(eventually([&] { return open_clients() == other_clients + 2; }));
    ++shared.keeper.generation; // in which another worker may have had both
    shared.restore(owner, {1, 2});
    CHECK(owner.producers() == 9);
    run_epoch("d");
    CHECK(shared.transactions() == 4);
    CHECK(shared.rows().size() == 13);
    CHECK(owner.warnings == "");
}

TEST_CASE("Kafka: a shared transaction has at most 4 MiB of rows, and a larger step goes alone") {
    if (!extras_test::has_kafka()) return;
    job bounded("bounded");
    worker owner(bounded);
    const auto emit_large_rows = [&](std::uint32_t group, int count) {
        for (; count > 0; --count) owner.output.emit(group, std::string(500'000, 'x'));
    };
    bounded.restore(owner, {0, 1, 2});
    for (const std::uint32_t group : owner.groups) emit_large_rows(group, 3);
    bounded.commit(owner, "a");
    owner.deliver();
    CHECK(bounded.transactions() == 2);

    emit_large_rows(0, 9); // its id is that of the shared producer
    bounded.commit(owner, "b");
    owner.deliver();
    CHECK(bounded.transactions() == 4);
    bounded.commit(owner, "c");
    owner.deliver();
    CHECK(std::ranges::count(bounded.rows(), "0c") == 1);
    CHECK(bounded.rows().size() == 27);
    CHECK(owner.warnings == "");
}

TEST_CASE("Kafka: a key group whose key is hidden by an open transaction holds up no other") {
    if (!extras_test::has_kafka()) return;
    job blocked("blocked");
    worker owner(blocked, /*connections=*/1);
    blocked.restore(owner, {0, 1, 2});
    extras::detail::kafka_topics topics(broker().address(), {}, {}, 30s);
    extras::detail::kafka_writer stranger(topics, broker().address(), {}, {}, "stranger",
                                          "blocked.partition-keys", 30s);
    stranger.begin();
    stranger.send({.topic = "blocked.partition-keys", .key = "k", .value = "v", .partition = 1});
    stranger.flush();
    for (const char* row : {"a", "b"}) {
        blocked.commit(owner, row);
        owner.run_until([&] { return blocked.has_row(std::string("2") + row); });
    }
    CHECK(blocked.rows() == texts{"0a", "0b", "2a", "2b"});
    CHECK(owner.warnings.starts_with("the output of key group 1 waits"));
    CHECK(stranger.abort());
    owner.deliver();
    CHECK(blocked.rows() == texts{"0a", "0b", "1a", "1b", "2a", "2b"});
}

TEST_CASE("Kafka: a former owner wakes inside a shared transaction: each row is read once") {
    if (!extras_test::has_kafka()) return;
    job woken("woken");
    worker former(woken), next(woken);
    woken.restore(former, {0, 1, 2});
    former.frozen_at = "2a";
    woken.commit(former, "a");
    former.run_until([&] { return woken.end_offset() == 2; });
    woken.restore(next, {0, 1, 2});
    next.deliver();
    CHECK(woken.rows() == texts{"0a", "1a", "2a"});
    const extras::detail::outbox_ref port(former.output);
    CHECK(port.writing_group() == 2U);
    former.is_thawed = true;
    former.deliver();
    CHECK_FALSE(port.writing_group());
    woken.commit(next, "b");
    next.deliver();
    CHECK(woken.rows() == texts{"0a", "0b", "1a", "1b", "2a", "2b"});
}

TEST_CASE("Kafka: a former owner that nobody has fenced does not repeat the rows of a group that "
          "a producer for each group has delivered") {
    if (!extras_test::has_kafka()) return;
    job late("late-owner");
    worker former(late), next(late, /*connections=*/1, /*shares=*/false);
    late.restore(former, {0, 1, 2});
    late.commit(former, "a");
    former.deliver();
    late.commit(former, "b");
    late.restore(next, {2});
    next.deliver();
    former.deliver();
    CHECK(late.rows() == texts{"0a", "0b", "1a", "1b", "2a", "2b"});
    CHECK(former.warnings.find("another producer has written there") != std::string::npos);
}

TEST_CASE("Kafka: key groups that are too slow together share smaller transactions") {
    using operation = extras::detail::kafka_operation;
    constexpr std::uint32_t groups = 8;
    extras::detail::kafka_planner<stream::step_head> planner(2, 0ms);
    const auto push = [&](stream::sink_slot slot) {
        stream::step_head step;
        step.kind = stream::step_kind::commit;
        step.slot = slot;
        planner.push({step}, 0ms);
    };
    int timeouts = 0;
    const auto run_lane = [&](std::size_t lane) {
        while (const auto next = planner.next(lane)) {
            extras::detail::kafka_outcome outcome;
            if (next->what == operation::kind::write && planner.steps(lane).size() > 3) {
                outcome.failure = std::make_exception_ptr(stream::store_failure("timed out"));
                ++timeouts;
            }
            planner.done(lane, outcome, 0ms);
        }
    };
    std::vector<stream::sink_slot> slots;
    for (std::uint32_t each = 0; each < groups; ++each)
        slots.push_back(stream::sink_slot::partition(each));
    planner.assign(1, slots);
    for (const stream::sink_slot slot : slots) {
        stream::step_head acquire;
        acquire.kind = stream::step_kind::acquire;
        acquire.slot = slot;
        planner.push({acquire}, 0ms);
    }
    run_lane(1);
    REQUIRE(planner.take_answers().size() == groups);

    for (int epoch = 0; epoch < 10; ++epoch) {
        for (const stream::sink_slot slot : slots) push(slot);
        for (std::uint32_t delivered = 0; delivered < groups;) {
            run_lane(1);
            run_lane(0);
            for (const auto& answer : planner.take_answers()) {
                if (answer.failure)
                    push(answer.step.slot);
                else
                    ++delivered;
            }
        }
    }
    CHECK(timeouts == 2); // with 8 steps, and with 4
}

TEST_CASE("Kafka: a row that Kafka never takes fails only its group's step") {
    if (!extras_test::has_kafka()) return;
    job refused("refused-row");
    kafka_steps::set_size_limit("refused-row", 2000);
    worker owner(refused);
    refused.restore(owner, {0, 1, 2});
    owner.output.emit(1, "large" + std::string(3000, 'x'));
    refused.commit(owner, "a");
    CHECK_THROWS_WITH_AS(owner.deliver(), Contains("key \"large\""), extras::sink_error);
    CHECK(eventually([&] { return refused.rows() == texts{"0a", "2a"}; }));
}

TEST_CASE("Kafka: the commit of a subclass is called, although transactions are to be shared") {
    if (!extras_test::has_kafka()) return;
    struct counting_sink : extras::kafka_sink {
        std::atomic<int>* commits;

        stream::sink_key commit(const stream::step_head& step,
                                const std::function<void(extras::kafka_transaction&)>& rows) {
            ++*commits;
            return kafka_sink::commit(step, rows);
        }
    };
    job derived("derived");
    std::atomic<int> commits = 0;
    worker owner(derived, [&] { return counting_sink{kafka_steps::sink_of("derived"), &commits}; });
    derived.restore(owner, {0, 1});
    derived.commit(owner, "a");
    owner.deliver();
    CHECK(commits == 2);
}

TEST_CASE("Kafka: a sink that runs out of files names the cause and the option") {
    if (!extras_test::has_kafka()) return;
    extras::kafka_sink sink(broker().address(), "few-files", {.timeout = 1s});
    const auto failure_of = [](const std::function<void()>& call) -> std::string {
        try {
            call();
            return {};
        } catch (const stream::store_failure& failure) {
            return failure.what();
        }
    };
    const std::function<void()> acquire = [&] { sink.acquire(kafka_steps::p0); };
    REQUIRE(eventually([&] { return failure_of(acquire).empty(); }));
    // UBSan needs a pipe when it first meets a type.
    failure_of([] { throw stream::store_failure("any"); });

    ::rlimit usual{};
    REQUIRE(::getrlimit(RLIMIT_NOFILE, &usual) == 0);
    const ::rlimit low{3, usual.rlim_max};
    REQUIRE(::setrlimit(RLIMIT_NOFILE, &low) == 0);
    const std::string failure = failure_of(acquire);
    REQUIRE(::setrlimit(RLIMIT_NOFILE, &usual) == 0);
    CHECK(failure.find("too many open files") != std::string::npos);
    CHECK_MESSAGE(failure.find("shares_transactions") != std::string::npos, failure);
}

} // namespace kafka_broker_test::kafka_sink_sharing_test
