// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../connectors/source_reading.hpp"
#include "../support/joined.hpp"
#include "../support/scratch.hpp"
#include "nats_server.hpp"

#include <extras/nats/nats_source.hpp>
#include <stream/step.hpp>
#include <testing/source_suite.hpp>
#include <wire/hash.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <span>
#include <string>
#include <thread>
#include <vector>

namespace nats_source_test {

namespace extras = joinery::extras;
namespace stream = joinery::stream;
namespace wire = joinery::wire;
using extras_test::joined;
using extras_test::nats_publisher;
using extras_test::nats_server;
using extras_test::scratch;

namespace {

// The next record, for which it waits.
std::optional<stream::record> next(extras::nats_source& from, std::uint32_t p = 0) {
    const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(20);
    while (std::chrono::steady_clock::now() < until) {
        if (const auto found = from.poll(p)) return found;
        std::this_thread::sleep_for(std::chrono::milliseconds(2));
    }
    return std::nullopt;
}
std::string text(const std::optional<stream::record>& record) {
    return record ? std::string(record->bytes) : "nothing";
}
std::string refusal(extras::nats_source& from) {
    try {
        return "no refusal, but " + text(next(from));
    } catch (const stream::source_failure& thrown) {
        return thrown.what();
    }
}

} // namespace

TEST_CASE("streams of NATS are a source, with gaps and by subject") {
    if (!extras_test::has_nats()) return;
    const scratch folder;
    nats_server server(folder.path());
    nats_publisher publisher(server.url());
    for (const char* name : {"plain", "mixed", "empty"}) publisher.make(name);
    for (int i = 0; i < 60; ++i) {
        publisher.publish("plain.x", std::string(static_cast<std::size_t>(i % 5), 'a'));
        publisher.publish(i % 3 == 0 ? "mixed.b" : "mixed.a.x", std::to_string(i));
    }
    publisher.remove("plain", 7);
    publisher.remove("plain", 60);
    for (const char* name : {"plain", "mixed", "empty"}) publisher.seal(name);
    joinery::testing::source_suite suite([&] {
        return extras::nats_source(server.url(), {{"plain"},
                                                  {"mixed", "mixed.a.*"},
                                                  {"mixed", "mixed.b"},
                                                  {"empty"},
                                                  {"mixed", "mixed.c"}});
    });
    REQUIRE(joined(suite.run()) == "");
    REQUIRE(suite.records().size() == 5);
    CHECK(suite.records()[0].size() == 58);
    CHECK(suite.records()[1].size() == 40);
    CHECK(suite.records()[2].size() == 20);
    CHECK(suite.records()[2][1].bytes == "3");
    CHECK(suite.records()[2][1].offset == 4);
}

TEST_CASE("messages come as they are published, through a restart of the server, until the seal") {
    if (!extras_test::has_nats()) return;
    const scratch folder;
    nats_server server(folder.path());
    nats_publisher publisher(server.url());
    publisher.make("in");
    extras::nats_source source(server.url(), {{"in"}});
    source.seek(0, 0);
    CHECK_FALSE(source.poll(0));
    for (int i = 1; i <= 3; ++i) {
        publisher.publish("in.x", "before " + std::to_string(i));
        CHECK(text(next(source)) == "before " + std::to_string(i));
    }
    server.kill();
    CHECK_FALSE(source.poll(0));
    server.start();
    nats_publisher again(server.url());
    for (int i = 1; i <= 100; ++i) again.publish("in.x", "after " + std::to_string(i));
    for (int i = 1; i <= 100; ++i) CHECK(text(next(source)) == "after " + std::to_string(i));
    CHECK_FALSE(source.ended(0));
    again.seal("in");
    for (int i = 0; i < 1000 && !source.ended(0); ++i) {
        CHECK_FALSE(source.poll(0));
        std::this_thread::sleep_for(std::chrono::milliseconds(5));
    }
    CHECK(source.ended(0));
}

TEST_CASE("messages that the server lost and replaced are noticed, by a reader that goes on and by "
          "one that starts again") {
    if (!extras_test::has_nats()) return;
    const scratch folder;
    nats_server server(folder.path());
    const auto copy = folder.path() / "copy";
    {
        nats_publisher publisher(server.url());
        publisher.make("in");
        for (int i = 1; i <= 7; ++i) publisher.publish("in.x", std::to_string(i));
    }
    server.kill();
    std::filesystem::copy(server.store(), copy, std::filesystem::copy_options::recursive);
    server.start();
    {
        nats_publisher publisher(server.url());
        for (int i = 8; i <= 10; ++i) publisher.publish("in.x", std::to_string(i));
    }
    extras::nats_source source(server.url(), {{"in"}});
    source.seek(0, 0);
    stream::position last;
    while (last.offset < 11) {
        const auto record = next(source);
        REQUIRE(record);
        last = {record->offset + 1, record->offset,
                wire::content_hash64(std::as_bytes(std::span(record->bytes))),
                source.generation(0)};
    }

    // What a power failure does to a server that syncs every two minutes.
    server.kill();
    std::filesystem::remove_all(server.store());
    std::filesystem::rename(copy, server.store());
    server.start();
    nats_publisher publisher(server.url());
    for (int i = 8; i <= 12; ++i) publisher.publish("in.x", "other " + std::to_string(i));

    CHECK(refusal(source).find("message 10 is another one") != std::string::npos);
    extras::nats_source restarted(server.url(), {{"in"}});
    CHECK(restarted.generation(0) == last.generation);
    restarted.seek(0, last.last);
    const auto record = next(restarted);
    REQUIRE(record);
    CHECK(record->offset == last.last);
    CHECK(wire::content_hash64(std::as_bytes(std::span(record->bytes))) != last.digest);
}

TEST_CASE("a stream that was made anew, is too short or is not there is told of") {
    if (!extras_test::has_nats()) return;
    const scratch folder;
    nats_server server(folder.path());
    nats_publisher publisher(server.url());
    publisher.make("in");
    publisher.publish("in.x", "old");
    extras::nats_source source(server.url(), {{"in"}});
    source.seek(0, 0);
    CHECK(text(next(source)) == "old");
    publisher.remove("in");
    publisher.make("in");
    publisher.publish("in.x", "new");
    CHECK(refusal(source) == "the stream in was made anew");
    CHECK_THROWS_AS(source.poll(0), stream::input_changed);
    source.seek(0, 0);
    CHECK(text(next(source)) == "new");
    source.seek(0, 7);
    CHECK(refusal(source).find("it ends at 1, before 7") != std::string::npos);
    CHECK_THROWS_WITH_AS(extras::nats_source(server.url(), {{"in"}, {"out"}}),
                         "there is no stream out", stream::source_failure);
    CHECK_THROWS_WITH_AS(extras::nats_source(server.url(), {{"in", "other.x"}}),
                         doctest::Contains("cannot read in: consumer filter subject"),
                         stream::source_failure);
}

TEST_CASE("streams with interest or work-queue retention are refused") {
    if (!extras_test::has_nats()) return;
    const scratch folder;
    nats_server server(folder.path());
    nats_publisher publisher(server.url());
    publisher.make("a", false, js_InterestPolicy);
    publisher.make("b", false, js_WorkQueuePolicy);
    CHECK_THROWS_WITH_AS(extras::nats_source(server.url(), {{"a"}}),
                         doctest::Contains("a has interest retention"), stream::source_failure);
    CHECK_THROWS_WITH_AS(extras::nats_source(server.url(), {{"b"}}),
                         doctest::Contains("b has work-queue retention"), stream::source_failure);
}

TEST_CASE("an error names the server without its password or token") {
    if (!extras_test::has_nats()) return;
    const scratch folder;
    nats_server server(folder.path());
    server.kill();
    const std::string host = server.url().substr(std::string("nats://").size());
    for (const char* front : {"nats://anna:hidden@", "nats://hidden@", "anna:hidden@"}) {
        extras::nats_source source(front + host, {{"in"}});
        const std::string message = extras_test::warning(source, "retrying");
        CAPTURE(message);
        CHECK(message.find(host) != std::string::npos);
        CHECK(message.find("hidden") == std::string::npos);
    }
}

TEST_CASE("a message of NATS has subject, time and headers; a partition is caught up only while "
          "the server confirms it") {
    if (!extras_test::has_nats()) return;
    using namespace std::chrono_literals;
    const scratch folder;
    nats_server server(folder.path());
    nats_publisher publisher(server.url());
    publisher.make("in");
    publisher.publish("in.a", "first", {{"b", "2"}, {"a", "1"}, {"b", "3"}});
    publisher.publish("in.a", "second");
    publisher.publish("in.other", "third");
    extras::nats_source source(server.url(), {{"in", "in.a"}, {"in"}, {"in", "in.none"}});
    const auto soon = [](auto holds) {
        for (int i = 0; i < 10'000; ++i, std::this_thread::sleep_for(2ms))
            if (holds()) return true;
        return false;
    };
    std::optional<stream::message> found;
    const auto comes = [&] { return (found = source.poll_message(0)).has_value(); };
    REQUIRE(soon(comes));
    CHECK(std::string(found->key) == "in.a");
    std::string headers;
    for (const auto& [name, value] : found->headers) (headers += name) += value;
    CHECK(headers == "a1b2b3");
    CHECK((std::chrono::abs(std::chrono::system_clock::now() - found->timestamp.value()) < 1h));
    CHECK_FALSE(source.caught_up(0));
    REQUIRE(soon(comes));
    CHECK(found->headers.empty());
    for (const std::uint32_t p : {2U, 1U, 0U})
        CHECK(soon([&] { return !source.poll_message(p) && source.caught_up(p); }));
    CHECK(soon([&] { return !source.caught_up(1); })); // nobody has asked since
    CHECK(soon([&] { return !comes() && source.caught_up(0); }));
    server.kill();
    CHECK(soon([&] { return !comes() && !source.caught_up(0); }));
}

} // namespace nats_source_test
