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
                   start + "uplink:" + victim + ":0.2", start + "loss:" + victim + ":0.3",
                   start + "mtu:" + victim + ":1000"},
                  chance);
}

/// Its only write is in an outage of at most two seconds, in one direction or both. That mostly
/// comes after the other faults, whose repairs would bring the write along.
std::string draw_quiet_writer(const std::string& writer, random& chance) {
    const int second = chance.chance(1, 4) ? 3 : 12;
    const std::string start = ' ' + to_string(second) + '.' + to_string(chance.below(10)) + ':';
    const std::string impair = start + "delay:" + writer + ":0";
    std::string words = " -1:mute:" + writer;
    words +=
        one_of({start + "partition:" + writer, impair + start + "cut:" + writer + ":all"}, chance);
    words += ' ' + to_string(second + 1) + ":burst:" + writer + ":1";
    words += ' ' + to_string(second + 2) + ":heal";
    return words + " seconds=" + to_string(second + 7);
}

/// Every third seed has zones. The first hub of a star is no victim.
std::string draw_scene(std::uint64_t seed, bool is_star) {
    random chance(seed);
    const std::uint64_t nodes = 5 + chance.below(10);
    std::string line = "catch_up=1 warmup=4 ramp=1 5:heal seed=" + to_string(seed);
    line += " nodes=" + to_string(nodes + 1);
    if (seed % 3 == 0) line += " zones=" + to_string(2 + chance.below(3));
    line += one_of({" rate=40", " rate=100", " rate=200", " rate=400 writers=1"}, chance);
    line += one_of({" size=16", " size=200", " size=600"}, chance);
    line += one_of({"", " causal=1 removes=0.1"}, chance);
    line += one_of({"", "", " replica=1"}, chance);
    line += one_of({"", "", " loss=0.05"}, chance);
    if (is_star) line += one_of({" star=1", " star=2"}, chance);
    const std::uint64_t victim = is_star ? 1 + chance.below(nodes - 2) : chance.below(nodes - 1);
    line += ' ' + draw_fault(to_string(victim), chance);
    line += ' ' + draw_fault(to_string(victim + 1), chance);
    return line + draw_quiet_writer(to_string(nodes), chance);
}

/// Members restart empty and write bursts, at 57,600 to 400,000 baud. Nobody stays away.
std::string draw_slow_scene(std::uint64_t seed) {
    random chance(seed);
    const std::uint64_t nodes = 2 + chance.below(3);
    const auto any_member = [&] { return to_string(chance.below(nodes)); };
    std::string line =
        "catch_up=1 warmup=6 seconds=30 timeout=600 queue=600000 seed=" + to_string(seed);
    line += " nodes=" + to_string(nodes);
    // Three peers on the slowest uplink need a longer interval, as docs/core/transports.md says.
    const std::string slowest = nodes < 4 ? " uplink=0.00576" : " uplink=0.00576 interval=600";
    line += one_of({slowest, " uplink=0.01152", " uplink=0.04"}, chance);
    line += one_of({" delay=2", " delay=20", " delay=100"}, chance);
    // A preload would travel in the warm-up, in which the links are still fast.
    line += one_of({" -2:burst:0:300", " -2:burst:0:3000"}, chance);
    line += one_of({" rate=0.5", " rate=3"}, chance);
    line += one_of({"", " causal=1 removes=0.1"}, chance);
    line += one_of({"", "", " replica=1"}, chance);
    line += one_of({"", "", " loss=0.01"}, chance);
    line += ' ' + to_string(chance.below(20)) + ":replace:" + any_member();
    return line + ' ' + to_string(chance.below(20)) + ":burst:" + any_member() + ":1000";
}

TEST_CASE("under steady writes, healthy members do not wait for others and all converge") {
    const std::vector<std::uint64_t> seeds = gossip_test::seed_range(40);
    std::vector<std::uint64_t> late_seeds;
    for (const std::uint64_t seed : seeds) {
        const bool is_star = seed % 8 == 1, is_slow = seed % 8 == 2;
        const std::string line = is_slow ? draw_slow_scene(seed) : draw_scene(seed, is_star);
        INFO("JOINERY_SEED=" << seed << ": scripts/bench gossip --play \"" << line << "\"");
        gossip_matrix::result run = gossip_matrix::play_scene("n5-r30-all", line);
        for (const std::string& each : gossip_matrix::violations)
            CHECK_MESSAGE(run.totals.at(each) == 0, each);
        if (is_slow) {
            CHECK(run.totals.at("false_deaths") == 0);
            continue;
        }
        CHECK(gossip_matrix::figure({run}, "quiet_max") <= 5000);
        // A replica's last writes may wait for its restart, and the only writer may be a victim.
        const bool has_restart = line.find("restart") != std::string::npos;
        if (has_restart || run.latencies.at("delay").size() == 0) continue;
        const double delay = gossip_matrix::figure({run}, "delay_max");
        CHECK(delay <= 5000);
        if (delay > 2000) late_seeds.push_back(seed);
    }
    // A member waits for a lucky ping if all who advertise to it fail at once, and so does the
    // client of a star after repeated losses.
    INFO("JOINERY_SEED=" << (late_seeds.empty() ? 0 : late_seeds.front()));
    CHECK(200 * late_seeds.size() <= seeds.size());
}

} // namespace matrix_schedules_test
