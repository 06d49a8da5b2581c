// SPDX-License-Identifier: Apache-2.0
// What a tracer does with the answers of a collector.
#include <doctest/doctest.h>

#include "../support/eventually.hpp"
#include "../support/scripted_http.hpp"

#include <extras/curl/tracer.hpp>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace tracer_test {

namespace extras = joinery::extras;
using namespace std::chrono_literals;
using extras_test::eventually;
using extras_test::scripted_http;
using std::chrono::steady_clock;

namespace {

void trace(extras::tracer& tracer, int calls) {
    const auto report = tracer.spans("redis", "shop");
    for (int i = 0; i < calls; ++i) report({.operation = "get", .outcome = "ok"});
}
extras::tracer_statistics await_spans(const extras::tracer& tracer, std::uint64_t count) {
    REQUIRE(eventually([&] {
        const auto now = tracer.statistics();
        return now.exported + now.dropped == count;
    }));
    return tracer.statistics();
}
std::string busy_for(const std::string& seconds) {
    std::string reply = scripted_http::reply(429, "");
    return reply.insert(reply.find("Connection"), "Retry-After: " + seconds + "\r\n");
}

} // namespace

TEST_CASE("a collector that is busy or hangs up gets the same spans again") {
    std::vector<std::string> replies{""};
    for (const int status : {429, 502, 503, 504, 200})
        replies.push_back(scripted_http::reply(status, "{}"));
    std::size_t next = 0;
    const scripted_http collector([&](const std::string&) { return replies.at(next++); });
    extras::tracer tracer({.url = collector.url(), .interval = 1ms, .timeout = 60s});
    trace(tracer, 1);
    const auto counted = await_spans(tracer, 1);
    CHECK(counted.exported == 1);
    CHECK(counted.error == "");
    const auto requests = collector.requests();
    CHECK(requests == std::vector(replies.size(), requests.front()));
}

TEST_CASE("spans that wait for a retry count towards the queue's limit") {
    std::atomic<bool> hangs = true, is_busy = true;
    const scripted_http collector([&](const std::string&) {
        eventually([&] { return !hangs; });
        return scripted_http::reply(is_busy ? 503 : 200, "{}");
    });
    extras::tracer tracer(
        {.url = collector.url(), .max_queue = 8, .interval = 1ms, .timeout = 60s});
    trace(tracer, 1);
    REQUIRE(eventually([&] { return collector.requests().size() == 1; }));
    trace(tracer, 100);
    hangs = false;
    REQUIRE(eventually([&] { return !tracer.statistics().error.empty(); }));
    CHECK(tracer.statistics().error == "HTTP status 503");
    CHECK(tracer.statistics().dropped == 93);
    is_busy = false;
    CHECK(await_spans(tracer, 101).exported == 8);
}

TEST_CASE("a retry waits as long as the collector asks, but the destructor does not") {
    int asked = 0;
    const scripted_http collector(
        [&](const std::string&) { return busy_for(++asked == 1 ? "1" : "9223372036854775807"); });
    const auto began = steady_clock::now();
    {
        extras::tracer tracer({.url = collector.url(), .interval = 1ms, .timeout = 60s});
        trace(tracer, 1);
        REQUIRE(eventually([&] { return collector.requests().size() == 2; }));
        CHECK(steady_clock::now() - began >= 1s);
    }
    CHECK(steady_clock::now() - began < 50s);
    CHECK(collector.requests().size() <= 3);
}

TEST_CASE("spans that the collector rejects count as dropped, and are not sent again") {
    struct answer {
        int status;
        std::string body;
        std::uint64_t dropped;
        std::string error;
    };
    for (const answer& each : std::vector<answer>{
             {200, R"({"partialSuccess":{"rejectedSpans":"2","errorMessage":"too old"}})", 2,
              "the collector has rejected 2 spans: too old"},
             {200, R"({"partialSuccess":{"rejectedSpans":1}})", 1,
              "the collector has rejected 1 spans"},
             {200, R"({"partialSuccess":{"rejectedSpans":"99"}})", 3,
              "the collector has rejected 3 spans"},
             {200, R"({"partialSuccess":{"rejectedSpans":"-1"}})", 0, ""},
             {200, R"({"partialSuccess":{}})", 0, ""},
             {200, std::string(100'000, '['), 0, ""},
             {400, "", 3, "HTTP status 400"}}) {
        CAPTURE(each.body.substr(0, 80));
        const scripted_http collector(
            [&](const std::string&) { return scripted_http::reply(each.status, each.body); });
        extras::tracer tracer(
            {.url = collector.url(), .max_queue = 4, .interval = 1h, .timeout = 60s});
        trace(tracer, 3); // more than half of the queue
        const auto counted = await_spans(tracer, 3);
        CHECK(counted.dropped == each.dropped);
        CHECK(counted.error == each.error);
        CHECK(collector.requests().size() == 1);
    }
}

} // namespace tracer_test
