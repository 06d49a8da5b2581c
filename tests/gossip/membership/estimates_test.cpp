// SPDX-License-Identifier: Apache-2.0
// What the failure detector has learnt about a member that froze does not last.
// Has generated cases.
#include "../support/members.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace estimates_test {

using namespace gossip_test;

namespace {

constexpr std::size_t victim = 4;

// Members that know each other, on a network with round trips of 2 to 4 ms.
struct cluster {
    member_network net;

    cluster(std::size_t size, std::uint64_t seed) : net(members_of(size, seed, {0, 0, 1ms, 2ms})) {
        net.run_for(20s);
        REQUIRE(all_see(net, up_to(size)));
    }
    void freeze(gossip::duration length) {
        net.pause(victim, length);
        net.run_for(length);
    }
    // Until all others have declared it dead.
    double seconds_to_detect_kill() {
        const gossip::time_point killed = net.now();
        net.stop(victim);
        auto others = up_to(net.size());
        std::erase(others, victim);
        REQUIRE(net.run_until([&] { return all_see(net, others); }, 200s, 100ms));
        return std::chrono::duration<double>(net.now() - killed).count();
    }
    // The longest that any member has for the victim.
    std::int64_t round_trip_ms() const {
        gossip::duration longest{0};
        for (std::size_t by = 0; by < net.size(); ++by)
            for (const gossip::peer& each : net.engine(by).members())
                if (each.name == member_name(victim)) longest = std::max(longest, each.round_trip);
        return longest / 1ms;
    }
    std::uint64_t deaths() const {
        std::uint64_t sum = 0;
        for (std::size_t by = 0; by < net.size(); ++by) sum += net.engine(by).counts().deaths;
        return sum;
    }
};

} // namespace

TEST_CASE("a minute after a freeze, a kill is detected as quickly as without one") {
    for (const std::size_t size : {5U, 20U})
        for (const std::uint64_t seed : scenario_seeds(5)) {
            CAPTURE(size);
            INFO("JOINERY_SEED=" << seed);
            cluster all(size, seed);
            all.freeze(10s);
            REQUIRE(all.deaths() > 0);
            all.net.run_for(62s);
            CHECK(all.seconds_to_detect_kill() < 8);
        }
}

TEST_CASE("answers that waited for a frozen member do not stay in its round trip") {
    for (const auto length : {2s, 10s, 30s}) {
        CAPTURE(length.count());
        cluster all(20, 1);
        all.freeze(length);
        all.net.run_for(100ms);
        CHECK(all.round_trip_ms() < 75);
    }
}

TEST_CASE("the round trip follows a path that becomes slow, and drops once it is quick again") {
    cluster all(5, 1);
    all.net.set_faults({0, 0, 400ms, 500ms});
    all.net.run_for(120s);
    CHECK(all.round_trip_ms() > 700);
    CHECK(all.deaths() == 0);
    all.net.set_faults({0, 0, 1ms, 2ms});
    all.net.run_for(10s);
    CHECK(all.round_trip_ms() < 75);
}

TEST_CASE("a member that keeps freezing is declared dead only the first time") {
    for (const auto& [frozen, running] : {std::pair(4s, 6s), {10s, 20s}, {10s, 55s}}) {
        CAPTURE(frozen.count());
        CAPTURE(running.count());
        cluster all(5, 1);
        all.freeze(10s);
        const std::uint64_t first = all.deaths();
        for (const auto end = all.net.now() + 5min; all.net.now() < end;) {
            all.net.run_for(running);
            all.freeze(frozen);
        }
        CHECK(all.deaths() == first);
    }
}

} // namespace estimates_test
