// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// Random scenes of the matrix: members fail while the others keep writing.
#include "../support/matrix/play_scene.hpp"
#include "../support/seeds.hpp"

#include <gossip/random.hpp>

#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <vector>

namespace matrix_schedules_test {

using joinery::gossip::random;
using std::to_string;

std::string one_of(const std::vector<std::string>& choices, random& chance) {
    return choices[static_cast<std::size_t>(chance.below(choices.size()))];
}

/// It begins within the first three seconds. The cluster heals in the fifth.
std::string draw_fault(const std::string& victim, random& chance) {
    const std::string tenth = to_string(chance.below(10));
    const std::string start = to_string(chance.below(3)) + '.' + tenth + ':';
    const std::string later = " 4." + tenth + ':';
    return one_of({start + "kill:" + victim, start + "kill:" + victim + later + "restart:" + victim,
                   start + "leave:" + victim + ":1" + later + "replace:" + victim,
                   start + "pause:" + victim + ":1.5", start + "partition:" + victim,
                   start + "uplink:" + victim + ":0.2", start + "loss:" + victim + ":0.3"},
                  chance);
}

/// Every third seed has zones.
std::string draw_scene(std::uint64_t seed) {
    random chance(seed);
    const std::uint64_t nodes = 5 + chance.below(10);
    std::string line = "warmup=4 ramp=1 seconds=7 5:heal seed=" + to_string(seed);
    line += " nodes=" + to_string(nodes);
    if (seed % 3 == 0) line += " zones=" + to_string(2 + chance.below(3));
    line += one_of({" rate=40", " rate=100", " rate=200", " rate=400 writers=1"}, chance);
    line += one_of({" size=16", " size=200"}, chance);
    line += one_of({"", " causal=1 removes=0.1"}, chance);
    line += one_of({"", "", " replica=1"}, chance);
    line += one_of({"", "", " loss=0.05"}, chance);
    const std::uint64_t victim = chance.below(nodes - 1);
    line += ' ' + draw_fault(to_string(victim), chance);
    line += ' ' + draw_fault(to_string(victim + 1), chance);
    return line;
}

TEST_CASE("under steady writes, healthy members do not wait for others and all converge") {
    for (const std::uint64_t seed : gossip_test::seed_range(30)) {
        const std::string line = draw_scene(seed);
        INFO("JOINERY_SEED=" << seed << ": scripts/bench gossip --play \"" << line << "\"");
        const gossip_matrix::result run = gossip_matrix::play_scene("n5-r30-all", line);
        for (const std::string& each : gossip_matrix::violations)
            CHECK_MESSAGE(run.totals.at(each) == 0, each);
        // A replica's last writes may wait for its restart, and the only writer may be a victim.
        const bool has_restart = line.find("restart") != std::string::npos;
        if (!has_restart && run.latencies.at("delay").size() != 0)
            CHECK(gossip_matrix::figure({run}, "delay_max") <= 2000);
    }
}

} // namespace matrix_schedules_test
