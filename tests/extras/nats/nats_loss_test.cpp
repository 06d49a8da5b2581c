// SPDX-License-Identifier: Apache-2.0
// What nats_source and whole jobs do when the server removes messages, or the link is slow.
#include <doctest/doctest.h>

#include "../connectors/counting_job.hpp"
#include "../connectors/source_reading.hpp"
#include "../support/joined.hpp"
#include "../support/scratch.hpp"
#include "../support/slow_proxy.hpp"
#include "nats_server.hpp"

#include <extras/nats/nats_source.hpp>
#include <testing/source_suite.hpp>

#include <atomic>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <thread>
#include <vector>

namespace nats_loss_test {

namespace extras = joinery::extras;
using namespace std::chrono_literals;
using extras_test::containing;
using extras_test::counting_job;
using extras_test::nats_publisher;
using extras_test::nats_server;
using extras_test::reading;

namespace {

// A server with the stream "in".
struct rig {
    extras_test::scratch folder;
    nats_server server{folder.path()};
    std::optional<nats_publisher> to{server.url()};

    rig() { to->make("in"); }
    void publish(int count, const std::string& subject = "in.a.x") {
        for (; count > 0; --count) to->publish(subject, "text");
    }
    void restart() {
        to.reset();
        server.kill();
        server.start();
        to.emplace(server.url());
    }
    extras::nats_source open(const std::string& subject = ">") const {
        return {server.url(), {{"in", subject}}};
    }
};

} // namespace

TEST_CASE("NATS: what a purge removes is reported, with a subject and without") {
    if (!extras_test::has_nats()) return;
    for (const std::string subject : {">", "in.a.*"}) {
        CAPTURE(subject);
        rig with;
        for (int i = 0; i < 10; ++i) {
            with.publish(1);
            with.publish(1, "in.b");
        }
        joinery::testing::source_suite suite([&] { return with.open(subject); });
        const auto remove = [&](std::uint32_t, std::uint64_t end) { with.to->purge("in", end); };
        CHECK(extras_test::joined(suite.run_removal(0, subject == ">" ? 20 : 10, remove)) == "");
    }
}

TEST_CASE("NATS: deleted messages are reported, also the last ones of a sealed stream") {
    if (!extras_test::has_nats()) return;
    rig with;
    for (const char* subject : {"in.a.x", "in.b", "in.a.x", "in.b"}) with.publish(2, subject);
    for (const std::uint64_t sequence : {1U, 5U, 8U}) with.to->remove("in", sequence);
    with.to->seal("in");
    auto whole = with.open();
    CHECK(reading(whole) == "lost[0,2) 2 3 4 lost[5,6) 6 7 lost[8,9) end");
    auto part = with.open("in.a.*");
    CHECK(reading(part) == "lost[0,2) 2 lost[5,6) 6 lost[8,9) end");
    CHECK(whole.end_offset(0) == 9);
    CHECK(part.end_offset(0) == 7);
}

TEST_CASE("NATS: a quiet subject loses nothing when messages of others are removed") {
    if (!extras_test::has_nats()) return;
    rig with;
    with.publish(1);
    with.publish(9, "in.b");
    auto source = with.open("in.a.*");
    CHECK(reading(source, 2) == "1");
    CHECK(reading(source, 99, 2500ms) == "");
    with.to->purge("in", 11);
    with.publish(1);
    CHECK(reading(source, 12) == "11");
}

TEST_CASE("NATS: an outage is warned of, and what the limits removed meanwhile is reported") {
    if (!extras_test::has_nats()) return;
    rig with;
    with.to->limit("in", 5);
    with.publish(3);
    extras::nats_source source(with.server.url(), {{"in"}}, {.patience = 500ms});
    CHECK(reading(source, 4) == "1 2 3");
    with.server.kill();
    CHECK(extras_test::warning(source, "retrying") == containing{"cannot read in: "});
    with.restart();
    with.publish(7);
    source.seek(0, 4);
    CHECK(reading(source, 11) == "lost[4,6) 6 7 8 9 10");
}

TEST_CASE("NATS: a job that the limits overtake stops and names the range, unless it accepts the "
          "loss") {
    if (!extras_test::has_nats()) return;
    for (const bool accepts : {false, true}) {
        rig with;
        with.to->limit("in", 8);
        with.publish(5);
        counting_job job;
        job.accept_loss = accepts;
        CHECK(job.run(with.open(), 5) == "5, interrupted");
        with.publish(15);
        with.to->seal("in");
        CHECK(job.run(with.open()) ==
              std::string(accepts ? "13, complete" : "5, lacks offsets 6 to 12"));
    }
}

TEST_CASE("NATS: a new reader of a full, busy stream misses the beginning and nothing else") {
    if (!extras_test::has_nats()) return;
    rig with;
    with.to->limit("in", 6000);
    const auto publish = [&] {
        with.publish(1);
        with.publish(1, "in.b");
    };
    for (int i = 0; i < 3010; ++i) publish();
    std::atomic<bool> is_over = false;
    std::thread writer([&] {
        for (; !is_over; std::this_thread::sleep_for(1ms)) publish();
    });
    for (const std::string subject : {">", "in.a.*", "in.quiet"}) {
        const bool is_quiet = subject == "in.quiet";
        for (int round = 0; round < (is_quiet ? 1 : 8); ++round) {
            auto source = with.open(subject);
            source.seek(0, 0);
            std::string later;
            const auto until = std::chrono::steady_clock::now() + 2500ms;
            for (int got = 0; got < 500 && std::chrono::steady_clock::now() < until;) {
                try {
                    if (source.poll(0))
                        ++got;
                    else
                        std::this_thread::sleep_for(100us);
                } catch (const joinery::stream::records_lost& gone) {
                    if (gone.first() != 0 && later.empty()) later = gone.what();
                }
            }
            CAPTURE(subject);
            CHECK(later == "");
        }
    }
    is_over = true;
    writer.join();
}

TEST_CASE("NATS: a job goes on if the limits have removed only what it has counted") {
    if (!extras_test::has_nats()) return;
    rig with;
    with.to->limit("in", 10);
    with.publish(13); // a new job begins with what is there
    counting_job job;
    CHECK(job.run(with.open(), 10) == "10, interrupted");
    with.publish(10);
    with.to->seal("in");
    CHECK(job.run(with.open()) == "20, complete");
}

TEST_CASE("NATS: a reader goes on after the server has changed a stream's time of creation") {
    if (!extras_test::has_nats()) return;
    rig with;
    with.publish(3);
    auto source = with.open();
    CHECK(reading(source, 4) == "1 2 3");
    const auto created = with.to->created("in");
    with.restart();
    with.to->limit("in", 1000);
    with.restart();
    if (with.to->created("in") == created) MESSAGE("this server keeps the time of creation");
    with.publish(1);
    CHECK(reading(source, 5) == "4");
}

TEST_CASE("NATS: after a restart the last record decides whether a stream is the same, also for a "
          "job of 0.2") {
    if (!extras_test::has_nats()) return;
    struct as_in_0_2 : extras::nats_source {
        std::int64_t created;
        std::uint64_t generation(std::uint32_t) const {
            return static_cast<std::uint64_t>(created);
        }
    };
    rig with;
    with.publish(5);
    counting_job job;
    counting_job older;
    counting_job misled;
    CHECK(job.run(with.open(), 5) == "5, interrupted");
    CHECK(older.run(as_in_0_2{with.open(), with.to->created("in")}, 5) == "5, interrupted");
    CHECK(misled.run(with.open(), 5) == "5, interrupted");
    with.restart();
    with.publish(5);
    with.to->limit("in", 1000);
    with.restart();
    CHECK(job.run(with.open(), 10) == "10, interrupted");
    CHECK(older.run(with.open(), 10) == "10, interrupted");

    with.to->remove("in");
    with.to->make("in");
    for (int i = 0; i < 10; ++i) with.to->publish("in.a.x", "another text");
    with.to->seal("in");
    CHECK(misled.run(with.open()) == "5, stopped");
}

TEST_CASE("NATS: a source that starts while the server is away waits for it; only a wrong option "
          "or a missing right throws") {
    if (!extras_test::has_nats()) return;
    using doctest::Contains;
    rig with;
    with.publish(2);
    with.to.reset();
    with.server.kill();
    const std::string url =
        "nats://right@" + with.server.url().substr(std::string("nats://").size());
    extras::nats_source source(url, {{"in"}}), missing(url, {{"out"}});
    extras::nats_source misspelled(url, {{"in", "other.x"}});
    auto stranger = with.open();
    CHECK(extras_test::warning(source, "retrying") == containing{"no connection to"});
    CHECK(source.is_unreachable(0));
    CHECK_FALSE(source.caught_up(0));
    CHECK_FALSE(source.ended(0));
    CHECK_FALSE(source.end_offset(0));

    with.server.start({"--auth", "right"});
    CHECK(reading(source, 3) == "1 2");
    CHECK_FALSE(source.is_unreachable(0));
    CHECK_THROWS_WITH(reading(missing), "there is no stream out");
    CHECK_THROWS_WITH(reading(misspelled), Contains("filter subject"));
    CHECK_THROWS_WITH(reading(stranger), Contains("Authorization Violation"));
    CHECK_THROWS_WITH(with.open(), Contains("Authorization Violation"));
}

TEST_CASE("NATS: partitions share one budget for reading ahead, and get each message once") {
    if (!extras_test::has_nats()) return;
    rig with;
    const std::string text(std::size_t{32} * 1024, 'x');
    for (int i = 0; i < 600; ++i) with.to->publish(i % 7 == 3 ? "in.b" : "in.a.x", text);
    const std::vector<extras::nats_partition> partitions(32, {"in"});
    extras::nats_source source(with.server.url(), partitions); // 128 messages for each
    auto filtered = extras::nats_source(with.server.url(), {{"in", "in.a.*"}}, {.read_ahead = 0});
    std::string all = "1", some = "1";
    for (int i = 1; i < 600; ++i) {
        if (i < 300) all += ' ' + std::to_string(i + 1);
        if (i % 7 != 3) some += ' ' + std::to_string(i + 1);
    }
    CHECK(reading(source, 301, 60s) == all);
    CHECK(reading(filtered, 601, 60s) == some);
    // What comes without a server was in memory.
    with.server.kill();
    int ahead = 0;
    while (source.poll(0)) ++ahead;
    CHECK(ahead <= 160);
}

TEST_CASE("NATS: a message that is damaged on the server's disk is reported, not read") {
    if (!extras_test::has_nats()) return;
    rig with;
    for (const char* text : {"first", "pays 100", "last"}) with.to->publish("in.a.x", text);
    with.to->seal("in");
    with.server.kill(SIGINT); // after a crash it would cut the stream off at the damage
    const auto block = with.server.store() / "jetstream/$G/streams/in/msgs/1.blk";
    std::string bytes = extras_test::read_file(block);
    bytes.replace(bytes.find("pays 1"), 6, "pays 9");
    extras_test::write_file(block, bytes);
    with.restart();
    auto source = with.open();
    CHECK(reading(source) == "1 lost[2,3) 3 end");
}

TEST_CASE("NATS: partitions fill a slow link, and an answer behind their backlog is no outage") {
    if (!extras_test::has_nats()) return;
    constexpr std::size_t rate = 600'000, count = 150, size = 10'000;
    rig its;
    its.to->make("other");
    for (const char* subject : {"in.a", "other.a"})
        for (std::size_t i = 0; i < count; ++i) its.to->publish(subject, std::string(size, 'm'));
    const extras_test::slow_proxy link(its.server.url(), rate);
    extras::nats_source source("nats://" + link.address(), {{"in"}, {"other"}});
    CHECK(link.is_filled_by("poll", 2 * count * size, [&] {
        for (const std::uint32_t p : {0U, 1U}) source.seek(p, 0);
        std::size_t read = 0;
        bool has_warned = false;
        extras_test::eventually([&] {
            for (const std::uint32_t p : {0U, 1U}) {
                while (source.poll(p)) ++read;
                has_warned = has_warned || source.poll_warning(p) || source.is_unreachable(p);
            }
            return has_warned || read == 2 * count;
        });
        return !has_warned && read == 2 * count;
    }));
}

} // namespace nats_loss_test
