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
        REQUIRE(runs.back().latencies.at("delay").size() > 0);
        delays += runs.back().latencies.at("delay").size();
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

} // namespace matrix_scenes_test
