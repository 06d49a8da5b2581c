// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include "../../cases.hpp"
#include "../support/replica_world.hpp"
#include "../support/seeds.hpp"

#include <doctest/doctest.h>

#include <cstdint>
#include <cstdlib>
#include <initializer_list>
#include <map>
#include <string>

namespace replica_runs_test {

using namespace gossip_test;

namespace {

std::uint64_t as_usual(std::uint64_t runs) {
    return std::getenv("JOINERY_LONG") != nullptr ? 100 * runs : runs;
}

// Plays so many runs, in which all of `expected` has to happen.
void play(std::uint64_t runs, disk_trouble trouble, std::initializer_list<const char*> expected) {
    std::map<std::string, std::uint64_t> all;
    for (const std::uint64_t seed : seed_range(as_usual(runs))) {
        INFO("JOINERY_SEED=" << seed);
        replica_world world(seed, trouble);
        CHECK(world.run() == "");
        for (const auto& [what, count] : world.counts) all[what] += count;
    }
    for (const auto& [what, count] : all) MESSAGE(what << ": " << count);
    if (std::getenv("JOINERY_SEED") == nullptr && joinery_test::divisor() == 1)
        for (const char* each : expected) CHECK_MESSAGE(all[each] > 0, each);
}

// How many runs it takes until one goes wrong, 0 if none does.
template <class Make>
std::uint64_t found_after(std::uint64_t most, Make make) {
    for (std::uint64_t seed = 1; seed <= most; ++seed) {
        replica_world world = make(seed);
        if (const std::string wrong = world.run(); !wrong.empty()) {
            MESSAGE("run " << seed << ": " << wrong);
            return seed;
        }
    }
    return 0;
}
std::uint64_t found_without(bool& rule, disk_trouble trouble) {
    rule = false;
    const auto found =
        found_after(400, [&](std::uint64_t seed) { return replica_world(seed, trouble); });
    rule = true;
    return found;
}

} // namespace

TEST_CASE("nothing acknowledged is lost by crashes, full disks, copies and missing files") {
    play(100, disk_trouble::seen,
         {"damaged disks", "full disks", "live backups", "new incarnations"});
}

TEST_CASE("nor by disks that are set back to an earlier state") {
    play(100, disk_trouble::hidden,
         {"disks set back", "restarts before an answer", "new incarnations"});
}

TEST_CASE("nor if the members that know better are down or cut off (rule I4)") {
    play(100, disk_trouble::sudden, {"writes left on a peer's disk", "new incarnations"});
}

TEST_CASE("nor if the identities have no entropy") {
    replica_world::repeats = false;
    play(20, disk_trouble::seen, {"damaged disks"});
    play(20, disk_trouble::sudden, {"disks set back"});
    replica_world::repeats = true;
}

TEST_CASE("whatever happens to disks, all replicas end equal, and conflicts are told (rule I6)") {
    play(100, disk_trouble::any, {"disks set back"});
    droppable_rules::asks_first = false; // or hardly any dot is used twice
    play(100, disk_trouble::any, {"disks set back", "conflicts"});
    droppable_rules::asks_first = true;
}

TEST_CASE("what is on a majority of disks survives a blackout and a lost disk") {
    std::uint64_t confirmed = 0;
    for (const std::uint64_t seed : seed_range(as_usual(100))) {
        INFO("JOINERY_SEED=" << seed);
        replica_world world(seed, disk_trouble::seen);
        CHECK(world.run_to_blackout(joinery::gossip::by::majority_stored) == "");
        confirmed += world.counts["confirmed"];
    }
    MESSAGE("confirmed: " << confirmed);
    if (std::getenv("JOINERY_SEED") == nullptr) CHECK(confirmed > 0);
}

TEST_CASE("taking the memory of a majority for its disks is found") {
    bool found = false;
    for (std::uint64_t seed = 1; seed <= 400 && !found; ++seed)
        found = !replica_world(seed, disk_trouble::seen)
                     .run_to_blackout(joinery::gossip::by::majority)
                     .empty();
    CHECK(found);
}

TEST_CASE("telling before the disk has it is found (rule I1)") {
    CHECK(found_without(droppable_rules::tells_what_is_stored, disk_trouble::seen) > 0);
}

TEST_CASE(
    "files without births, so that copies look like the files themselves, are found (rule I2)") {
    CHECK(found_after(2000, [](std::uint64_t seed) {
              return replica_world(seed, disk_trouble::seen, false);
          }) > 0);
}

TEST_CASE("taking a missing log for an empty one is found (rule I3)") {
    CHECK(found_after(2000, [](std::uint64_t seed) {
              return replica_world(seed, disk_trouble::seen, true, true);
          }) > 0);
}

TEST_CASE("resuming an id before all have answered is found (rule I4)") {
    CHECK(found_without(droppable_rules::asks_first, disk_trouble::hidden) > 0);
}

TEST_CASE("ignoring that others know more is found (rule I5)") {
    CHECK(found_without(droppable_rules::heeds_news, disk_trouble::hidden) > 0);
}

TEST_CASE("keeping the first of two payloads is found (rule I6)") {
    droppable_rules::asks_first = false;
    CHECK(found_without(sayings::greater_wins, disk_trouble::any) > 0);
    droppable_rules::asks_first = true;
}

TEST_CASE("replicas replay the recorded datagrams") {
    std::uint64_t all = 0;
    for (std::uint64_t seed = 1; seed <= 8; ++seed) {
        replica_world world(seed, disk_trouble::any);
        world.run();
        all = joinery::wire::mix(all, world.trace());
    }
    CHECK_MESSAGE(all == 12407437050468422328U, "see Recorded runs in tests/README.md");
}

} // namespace replica_runs_test
