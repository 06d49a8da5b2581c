// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include <extras/describe.hpp>
#include <extras/status.hpp>
#include <stream/detail/shared/partition_status.hpp>
#include <stream/live_status.hpp>

#include <chrono>
#include <string>
#include <vector>

namespace status_test {

namespace crdt = joinery::crdt;
namespace extras = joinery::extras;
namespace gossip = joinery::gossip;
namespace stream = joinery::stream;
using namespace std::chrono_literals;

namespace {

struct component {
    std::vector<gossip::peer> known;
    std::vector<gossip::peer> members() const { return known; }
    std::vector<gossip::lag> lags() const { return {{"bert", "10.0.0.2:7117", 5, 1s, 3ms}}; }
    gossip::statistics statistics() const {
        gossip::statistics made;
        made.updates = 7;
        return made;
    }
};

component sample() {
    component made;
    made.known.resize(2);
    made.known[0].name = "bert";
    made.known[0].address = "10.0.0.2:7117";
    made.known[0].round_trip = 3042us;
    made.known[1].name = "<b>\"x\"\\\n\x1b\xff\xc3\xa9";
    made.known[1].status = gossip::member_status::suspect;
    return made;
}

struct counting_component : component {
    static crdt::replica_id self() { return crdt::replica_id::of("anna", 1); }
    static std::vector<stream::partition_status> partition_statuses() {
        stream::partition_status first{.partition = 0, .counted = 9, .stable = 5, .put_out = 4};
        first.end = 12;
        first.run = crdt::replica_id::of("bert", 1);
        stream::partition_status second{.partition = 1};
        second.run = self();
        second.stopped = stream::partition_failure{stream::stop_reason::bad_record, {8, 7}, {}, {}};
        stream::partition_status third{.partition = 2};
        third.run = crdt::replica_id::of("a stranger", 1);
        return {first, second, third};
    }
};

struct live_component : counting_component {
    stream::live_status live{true,
                             stream::timestamp(60s),
                             {{stream::timestamp(61'007ms), {1, 2, 3, 4}, true},
                              {stream::end_of_time, {}, false},
                              {std::nullopt, {}, true}}};
    stream::live_status live_status() const { return live; }
};

bool has(const std::string& text, const std::string& part) {
    return text.find(part) != std::string::npos;
}

} // namespace

TEST_CASE("The status of a component is JSON, whatever names others have") {
    component of = sample();
    const std::string text = extras::to_json("anna", of);
    CHECK(text.starts_with(
        R"({"name": "anna", "members": [{"name": "bert", "state": "alive", "address": )"
        R"("10.0.0.2:7117", "round_trip_ms": 3.042, "behind": 5}, {"name": )"
        "\"<b>\\\"x\\\"\\\\\\u000a\\u001b\\ufffd\xc3\xa9\", \"state\": \"suspect\""));
    CHECK(text.find(R"("statistics": {"health": 0, "entries": 0, "updates": 7,)") !=
          std::string::npos);
    CHECK(text.ends_with("}}\n"));
    int nothing = 0;
    CHECK(extras::to_json("anna", nothing) == "{\"name\": \"anna\"}\n");
}

TEST_CASE("The status of a job has its partitions, and who counts them by name") {
    counting_component of;
    of.known = sample().known;
    of.known[0].id = crdt::replica_id::of("bert", 1);
    const std::string text = extras::to_json("anna", of);
    CHECK(text.find(R"("partitions": [{"partition": 0, "counted": 9, "stable": 5, "put_out": 4, )"
                    R"("end": 12, "by": "bert"}, {"partition": 1, "counted": 0, "stable": 0, )"
                    R"("put_out": 0, "by": "anna", "stopped": "stops: the job threw at a record, )"
                    R"(at offset 7"}, {"partition": 2, "counted": 0, "stable": 0, "put_out": 0}], )"
                    R"("statistics")") != std::string::npos);
}

TEST_CASE("The status of a live job has watermarks, what holds a window up, and dead letters") {
    live_component of;
    const std::string text = extras::to_json("anna", of);
    CHECK(has(text, R"("end": 12, "watermark": 61007, "holds_window": true, "dead_letters": )"
                    R"({"bad": 1, "late": 2, "future": 3, "lost": 4}}, {"partition": 1,)"));
    CHECK(has(text, R"(at offset 7", "watermark": "end", "dead_letters": {"bad": 0,)"));
    CHECK(has(text, R"("put_out": 0, "holds_window": true, "dead_letters": {"bad": 0,)"));
    CHECK(has(text, R"(}}], "windows": {"emitted": 60000}, "statistics")"));

    of.live.emitted.reset();
    of.live.partitions.pop_back();
    CHECK(has(extras::to_json("anna", of), R"("put_out": 0}], "windows": {}, "statistics")"));
    of.live.has_windows = false;
    CHECK_FALSE(has(extras::to_json("anna", of), "watermark"));
    CHECK_FALSE(has(extras::to_json("anna", of), "windows"));
}

TEST_CASE("The metrics of a live job have the same") {
    live_component of;
    const auto says = [&](const std::string& line) {
        return has(extras::to_metrics("anna", of), "\njoinery_job_" + line + "\n");
    };
    CHECK(says(R"(dead_letters_total{node="anna",partition="0",reason="late"} 2)"));
    CHECK(says(R"(dead_letters_total{node="anna",partition="2",reason="lost"} 0)"));
    CHECK(says(R"(watermark_seconds{node="anna",partition="0"} 61.007)"));
    CHECK(says(R"(watermark_seconds{node="anna",partition="1"} +Inf)"));
    CHECK(says(R"(holds_window{node="anna",partition="0"} 1)"));
    CHECK(says(R"(holds_window{node="anna",partition="1"} 0)"));
    CHECK(says(R"(windows_emitted_seconds{node="anna"} 60.000)"));
    of.live.emitted = stream::timestamp(-250ms);
    CHECK(says(R"(windows_emitted_seconds{node="anna"} -0.250)"));

    of.live.has_windows = false;
    CHECK(says(R"(dead_letters_total{node="anna",partition="0",reason="bad"} 1)"));
    CHECK_FALSE(has(extras::to_metrics("anna", of), "watermark"));
    counting_component plain;
    CHECK_FALSE(has(extras::to_metrics("anna", plain), "dead_letters"));
}

TEST_CASE("The metrics are those of Prometheus") {
    component of = sample();
    const std::string text = extras::to_metrics("anna", of);
    CHECK(text.find("joinery_gossip_updates_total{node=\"anna\"} 7\n") != std::string::npos);
    CHECK(text.find("joinery_gossip_lag_deltas{node=\"anna\",peer=\"bert\"} 5\n") !=
          std::string::npos);
}

TEST_CASE("An event is one line without control characters") {
    gossip::event what;
    what.name = "be\nrt\x1b[31m\xc2\x9b\xed\xa0\x80 \xe2\x82\xac";
    what.address = "10.0.0.2:7117";
    CHECK(extras::describe(what) == "be?rt?[31m???? \xe2\x82\xac is here, at 10.0.0.2:7117");
    for (int kind = 0; kind < 100; ++kind) {
        what.kind = static_cast<gossip::event_kind>(kind);
        CHECK_FALSE(extras::describe(what).empty());
    }
}

TEST_CASE("An event about the set-up names the setting to check") {
    const auto mentions = [](const gossip::event& what, const char* text) {
        return extras::describe(what).find(text) != std::string::npos;
    };
    constexpr auto unreachable = gossip::event_kind::member_unreachable;
    CHECK(mentions({unreachable, "", "a:1", {}, 0, {"seed"}}, "the seed a:1 does not answer"));
    CHECK(mentions({unreachable, "", "a:1", {}, 10, {"max_peers"}}, "raise max_peers above 10"));
    CHECK(mentions({unreachable, "", "a:1", {}, 0, {}}, "others reach the member at a:1"));
    CHECK(mentions({gossip::event_kind::path_limit, "a", "a:1", {}, 0, {}}, "lower max_datagram"));
}

} // namespace status_test
