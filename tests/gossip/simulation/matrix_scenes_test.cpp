// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// Bounds on scenes of the matrix, in simulated time. To look at a run that fails:
//     scripts/bench gossip --play "hub-killed-n5 hub=4 seed=1 trace=1"
#include "../support/matrix/play_scene.hpp"
#include "../support/seeds.hpp"

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace matrix_scenes_test {

using namespace gossip_matrix;

struct bound {
    std::string figure;
    double most; ///< ms or bytes
};

struct row {
    std::string scene;
    std::vector<bound> bounds;
    std::uint64_t seeds = 2;
    std::size_t hubs = 0; ///< each of so many members is the hub in turn; 0: the busiest is
};

/// Adds runs of further seeds until the delays are enough for a p99.
std::vector<result> play_sample(const std::string& scene, const std::string& more,
                                std::uint64_t seed) {
    std::vector<result> runs;
    for (std::size_t delays = 0; delays < histogram::samples_for_p99; seed += 100) {
        const std::string arguments = more + "seed=" + std::to_string(seed);
        INFO(arguments);
        runs.push_back(play_scene(scene, arguments));
        for (const std::string& each : violations)
            CHECK_MESSAGE(runs.back().totals.at(each) == 0, each);
        const auto& latencies = runs.back().latencies;
        const bool has_healthy = latencies.at("delay").size() != 0;
        const std::size_t samples = latencies.at(has_healthy ? "delay" : "impaired").size();
        REQUIRE(samples > 0);
        delays += samples;
    }
    return runs;
}

void check_bounds(const row& of, const std::string& more) {
    for (const std::uint64_t seed : gossip_test::seeds(of.seeds)) {
        INFO(of.scene, " ", more, "seed=", seed);
        const std::vector<result> runs = play_sample(of.scene, more, seed);
        for (const bound& each : of.bounds)
            CHECK_MESSAGE(figure(runs, each.figure) <= each.most, each.figure);
    }
}

void check_rows(const std::vector<row>& rows) {
    for (const row& each : rows) {
        if (each.hubs == 0) check_bounds(each, "");
        for (std::size_t hub = 0; hub < each.hubs; ++hub)
            check_bounds(each, "hub=" + std::to_string(hub) + ' ');
    }
}

double count_events(const std::string& kind, const std::string& scene,
                    const std::string& more = "") {
    return play_scene(scene, more).statistics["event." + kind];
}

TEST_CASE("healthy members do not wait for one that is dead, cut off or slow") {
    check_rows({{"hub-killed-n5", {{"delay_max", 700}}, 12, 5},
                {"partition", {{"delay_max", 1000}}, 3},
                {"partition-json", {{"delay_max", 1000}}, 3},
                {"slow-disk", {{"delay_p99", 500}}, 2, 7}});
}

TEST_CASE("a busy replica soon has what it has missed") {
    check_rows({{"missed-busy", {{"impaired_max", 3600}}, 4}});
}

TEST_CASE("small clusters deliver and acknowledge quickly") {
    check_rows({{"n3-r30-all", {{"delay_p99", 2}}},
                {"n5-r30-all", {{"delay_p99", 2}}},
                {"n10-r30-all", {{"delay_p99", 2}}},
                {"n3-r5000-all", {{"delay_p99", 20}}},
                {"ack-rare-later", {{"ack_max", 8}}}});
}

TEST_CASE("a hot key costs few bytes, and cold keys little delay") {
    check_rows({{"hot-key-r1000", {{"bytes", 5}}},
                {"hot-small-key", {{"bytes", 2}}},
                {"cold-keys-r500", {{"delay_p99", 110}}}});
}

TEST_CASE("an update crosses to each zone about once, and quickly") {
    check_rows({{"zones3-n48", {{"cross_zone_bytes", 1500}, {"delay_p99", 200}}},
                {"zones3-n9", {{"cross_zone_bytes", 800}, {"delay_p99", 150}}}});
}

TEST_CASE("two zones go on when the third dies") {
    check_rows({{"zone-killed-n9", {{"delay_p99", 300}, {"delay_max", 600}}, 2, 3}});
}

TEST_CASE("members that leave without a timeout, together or after a burst, lose no update") {
    check_rows({{"several-leave", {{"lost", 0}}, 5}, {"leave-after-burst", {{"lost", 0}}}});
}

TEST_CASE("the only update of a member arrives soon after an outage, while others keep writing") {
    check_rows({{"quiet-writer", {{"delay_max", 2500}}},
                {"quiet-writer-zones", {{"delay_max", 2500}}},
                {"quiet-writer-killed", {{"unsent", 0}}},
                {"quiet-writer-evicted", {{"delay_max", 5000}}},
                {"quiet-writer-no-tree", {{"delay_max", 5000}}}});
    for (const char* fanout : {"fanout=1 ", "fanout=2 ", "fanout=4 ", "fanout=5 "})
        check_bounds({"quiet-writer-zones", {{"delay_max", 5000}}},
                     fanout + std::string("seconds=10 "));
}

TEST_CASE("a member that is cut off from all who advertise to it gets updates from the others") {
    check_rows({{"cut-off-reader", {{"impaired_p50", 1000}, {"impaired_max", 10'000}}, 8}});
}

TEST_CASE("an evicted update is repaired once, however long its origin stays quiet") {
    const auto sessions = [](const char* length) {
        return play_scene("quiet-writer-evicted", length).statistics["repair_sessions"];
    };
    CHECK(sessions("seconds=45") <= sessions("seconds=25") + 5);
}

TEST_CASE("a whole zone that leaves without a timeout loses no update") {
    check_rows({{"zone-leaves", {{"lost", 0}}}, {"large-zone-leaves", {{"lost", 0}}}});
}

TEST_CASE("members of small zones wait neither for a relay nor for a slow member") {
    check_rows({{"pairs-healthy", {{"delay_p99", 5}}},
                {"pairs-slow-disk", {{"delay_p99", 10}}, 2, 6},
                {"pairs-slow-disk-json", {{"delay_max", 700}}, 2, 6},
                {"lone-zone-slow-disk", {{"delay_max", 700}}, 2, 5}});
}

TEST_CASE("a path that drops full datagrams stalls updates only briefly") {
    check_rows({{"stream-mtu1280", {{"impaired_max", 400}, {"bytes", 200}}},
                {"stream-mtu1000", {{"impaired_max", 400}, {"impaired_p50", 100}}},
                {"stream-mtu-drops", {{"impaired_max", 400}}},
                {"stream-mtu-drops-twice", {{"impaired_max", 1000}}},
                {"tree-mtu1280", {{"impaired_max", 1000}, {"bytes", 250}}},
                {"zones-mtu1000", {{"impaired_max", 1000}, {"impaired_p50", 150}}},
                {"blobs-mtu1000", {{"impaired_max", 1000}}}});
    CHECK(play_scene("tree-mtu1280").statistics["tree_overloads"] == 0);
}

TEST_CASE("a lost piece of a large update is asked for again without the full timeout") {
    check_rows({{"loss5-blobs", {{"delay_p50", 200}}}});
}

TEST_CASE("a narrow path is reported, and an outage or a full link is not") {
    CHECK(count_events("path_limit", "stream-mtu1280") >= 2);
    for (const std::uint64_t seed : gossip_test::seeds(4)) {
        INFO("seed=", seed);
        for (const char* scene : {"tree-outage", "leaf-slow-link"})
            CHECK(count_events("path_limit", scene, "seed=" + std::to_string(seed)) == 0);
    }
}

TEST_CASE("any update that fits a datagram crosses to each zone about once") {
    check_rows({{"zones3-n48-450", {{"cross_zone_bytes", 1500}, {"delay_p99", 200}}}});
}

TEST_CASE("a member that is alone in its zone does not send a large update to all zones") {
    check_rows({{"zones12-thin-uplinks", {{"delay_p99", 600}}, 5}});
}

TEST_CASE("each member of a busy cluster reports a 17th zone once") {
    const auto reports = [](const std::string& more) {
        return play_scene("zones17-n51", "nodes=17 ramp=0 " + more).statistics["too_many_zones"];
    };
    CHECK(reports("") == 17);
    CHECK(reports("zones=16") == 0);
    CHECK(reports("rate=1") == 0);
    CHECK(reports("spanning_tree=0") == 0);
}

/// For scenes with too few writes for a p99. Returns the runs.
std::vector<result> check_runs(const std::string& scene, const std::vector<bound>& bounds) {
    std::vector<result> runs;
    for (const std::uint64_t seed : gossip_test::seeds(2)) {
        INFO(scene, " seed=", seed);
        const result& run = runs.emplace_back(play_scene(scene, "seed=" + std::to_string(seed)));
        for (const std::string& each : violations) CHECK_MESSAGE(run.totals.at(each) == 0, each);
        for (const bound& each : bounds)
            CHECK_MESSAGE(figure({run}, each.figure) <= each.most, each.figure);
    }
    return runs;
}

TEST_CASE("a missed update is found within the times that guarantees.md states") {
    check_runs("found-idle", {{"delay_max", 1200}});
    check_runs("found-gap", {{"delay_max", 2000}});
    check_runs("found-gap-evicted", {{"delay_max", 5000}});
    // The member is cut off for 29 s after its write, and is retried within 10 s of that.
    check_runs("found-dead", {{"delay_max", 41'000}});
}

TEST_CASE("the hub of a star relays each update to all clients at once") {
    check_rows({{"star-n6", {{"delay_max", 500}}},
                {"star-n20", {{"delay_max", 500}}},
                {"star-n40", {{"delay_max", 500}}},
                {"star-n20-busy", {{"delay_max", 500}}},
                {"star-two-hubs", {{"delay_max", 500}}},
                {"star-hub-killed", {{"delay_max", 500}}},
                {"star-n20-lossy", {{"delay_max", 3000}}},
                {"star-restarts", {{"delay_max", 3500}}}});
}

TEST_CASE("a transfer on a slow link takes little more than the link needs, and kills nobody") {
    // The state of the joins has 252 kB, and the others have 200 to 220 kB for each uplink.
    const std::vector<std::pair<std::string, double>> seconds{
        {"serial-join", 26},       {"serial-join-19200", 170}, {"serial-join-9600", 350},
        {"thin-uplink-joins", 30}, {"serial-join-small", 50},  {"serial-burst", 25},
        {"serial-blob", 40}};
    for (const auto& each : seconds) {
        CAPTURE(each.first);
        for (result& run : check_runs(each.first, {{"settle", 1000 * each.second}})) {
            CHECK(run.totals.at("false_deaths") == 0);
            CHECK(run.statistics["state_transfers_given_up"] == 0);
            CHECK(run.statistics["event.path_limit"] == 0);
        }
    }
}

TEST_CASE("a member that catches up sends no further digests while a transfer runs") {
    CHECK(play_scene("serial-join-9600", "seed=1").statistics["bytes_of_kind_1"] < 20'000);
}

TEST_CASE("a member that dies or goes deaf during a transfer on a slow link is declared dead") {
    for (const std::string victim : {"0", "1"}) {
        CAPTURE(victim);
        CHECK(count_events("member_down", "serial-join", "seconds=25 timeout=0 5:kill:" + victim) ==
              1);
        CHECK(count_events("member_down", "serial-join",
                           "seconds=25 timeout=0 5:cut:all:" + victim) == 2);
    }
}

TEST_CASE("the small updates of a deaf member are not taken for a transfer, with any frame") {
    for (const std::uint64_t seed : gossip_test::seeds(4)) {
        const std::string deaf = "max_datagram=120 size=8 seconds=8 timeout=0 0:cut:all:4 seed=";
        // The deaf member needs longer to give up the others.
        CHECK(count_events("member_down", "n5-r30-all", deaf + std::to_string(seed)) >= 4);
    }
}

TEST_CASE("values that are larger than a frame are not asked for again while others arrive") {
    for (result& run : check_runs("serial-small-frames", {{"settle", 100'000}}))
        CHECK(run.statistics["bytes_of_kind_11"] < 250'000);
}

TEST_CASE("digests do not keep a repair from ending on thin uplinks") {
    for (result& run : check_runs("thin-uplinks-evicted", {{"settle", 3000}}))
        CHECK(run.statistics["bytes_of_kind_1"] < 500'000);
}

TEST_CASE("all survivors agree on the death of a whole zone within 16 s") {
    CHECK(count_events("member_down", "zone-killed-n170", "timeout=0") == 90 * 80);
}

TEST_CASE("a starved cluster calms down after a freeze, and declares nobody dead") {
    check_runs("starved-n30", {{"false_deaths", 0}, {"datagrams", 35'000}});
}

TEST_CASE("a killed member is found within 25 s after all paths have become slow") {
    check_runs("idle-killed-slowed", {{"detect_max", 25'000}, {"false_deaths", 0}});
}

TEST_CASE("a path that drops every large datagram is reported, once at each end") {
    const std::string narrow =
        "nodes=2 preload=100 seconds=120 timeout=0 0:mtu:all:280 1:replace:1";
    CHECK(count_events("path_limit", "n3-r1-all", narrow) == 2);
}

TEST_CASE("engines that are replaced in turn under writes are ready only with the whole state") {
    check_runs("roll-ready", {{"ready_max", 500}});
}

} // namespace matrix_scenes_test
