// SPDX-License-Identifier: Apache-2.0
// Replicas that join, lag and leave while their writers never stop.
// Has generated cases.
#include "../support/seeds.hpp"
#include "../support/steady_load.hpp"
#include "../support/step_states.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

namespace never_at_rest_test {

using namespace std::chrono_literals;
namespace gossip = joinery::gossip;
using state = step_states::nested;
using cluster = steady_load::cluster<state>;

namespace {

constexpr std::size_t removed = 20;

std::string removed_key(std::size_t number) { return "removed" + std::to_string(number); }

std::size_t removed_keys_at(const cluster& all, std::size_t node) {
    std::size_t count = 0;
    for (std::size_t each = 0; each < removed; ++each)
        count += all.values(node).contains(removed_key(each)) ? 1U : 0U;
    return count;
}

std::size_t join(cluster& all) {
    all.add(1);
    const std::size_t node = all.net.size() - 1;
    REQUIRE(all.run_until([&] { return all[node].caught_up(); }, 10s));
    return node;
}

} // namespace

TEST_CASE("removed keys never return, although all members that stored the removal are replaced") {
    for (const std::uint64_t seed : gossip_test::seeds(3)) {
        INFO("JOINERY_SEED=" << seed);
        cluster all({.keys = 50, .rate = 200, .relay_bytes = 20'000, .seed = seed});
        for (std::size_t each = 0; each < removed; ++each) all.write(0, removed_key(each));
        all.run(3s);
        all.net.stop(2);
        for (std::size_t each = 0; each < removed; ++each) all.erase(0, removed_key(each));
        all.run(2s);
        for (const std::size_t old : {0U, 1U}) {
            join(all);
            all.net.stop(old);
        }
        std::size_t shown = 0;
        all.net.observe([&](std::size_t node, const auto&) {
            if (node > 2) shown = std::max(shown, removed_keys_at(all, node));
        });
        all.restart(2);
        REQUIRE(removed_keys_at(all, 2) == removed);
        REQUIRE(all.run_until([&] { return all[2].caught_up(); }, 20s));
        CHECK(removed_keys_at(all, 2) == 0);
        all.run(3s);
        CHECK(shown == 0);
    }
}

TEST_CASE("a ready member shows no removed key while it replays its peers' items") {
    cluster all({.keys = 20});
    for (std::size_t each = 0; each < removed; ++each) {
        all.write(each % 3, removed_key(each));
        all.run(300ms);
        all.erase((each + 1) % 3, removed_key(each));
    }
    all.run(30s);
    all.net.observe([&](std::size_t node, const auto& replica) {
        if (node != 3 || !replica.caught_up()) return;
        REQUIRE(removed_keys_at(all, node) == 0);
        REQUIRE(all.values(node).context() == all.values(0).context());
    });
    join(all);
    all.run(3s);
}

TEST_CASE("the gaps in a context stay bounded on a link that is too slow, and then close") {
    cluster all({.keys = 50, .value_bytes = 1000, .rate = 100, .relay_bytes = 100'000});
    all.reader = 2;
    const auto gaps = [&] { return all.values(2).context().intervals().size(); };
    all.net.stop(1);
    all.net.lines().bandwidth(0, 50'000, 5000);
    all.run(30s);
    // Gaps open all the time, and each sweep closes those from before its cut.
    CHECK(all.run_until([&] { return gaps() < 4 * all.load.keys; }, 30s));
    all.net.lines().clear();
    CHECK(all.run_until([&] { return gaps() <= 3; }, 30s));
}

TEST_CASE("a load that was carried before a partition is carried again after it") {
    steady_load::workload load{.keys = 200, .value_bytes = 1000, .rate = 80};
    SUBCASE("on a slow link") { load.uplink = 100'000; }
    SUBCASE("under a cap") { load.bulk_bytes = 20'000; }
    const auto recovered = steady_load::recover_from_partition<state>(load, 35);
    CHECK(recovered.bytes_a_second > 55'000);
    CHECK(recovered.delay_restored <= 30);
    CHECK(recovered.writes_arrived <= 30);
}

TEST_CASE("writes whose items are gone hold up no acknowledgement, and the alarm ends") {
    const auto result = steady_load::acknowledge_after_partition<state>(
        {.keys = 50, .rate = 200, .relay_bytes = 20'000}, 8s);
    CHECK(result.seconds < 1);
    CHECK_FALSE(result.is_overdue);
}

TEST_CASE("a member hands over while others write") {
    cluster all({.keys = 50, .rate = 300});
    SUBCASE("it has written") {}
    SUBCASE("it never wrote") { all.reader = 2; }
    all.run(1s);
    all.reader = 2;
    all[2].leave(10s);
    std::string successor;
    const auto has_handed_over = [&] {
        while (const auto event = all[2].poll_event())
            if (event->kind == gossip::event_kind::handed_over) successor = event->name;
        return !successor.empty();
    };
    CHECK(all.run_until(has_handed_over, 1500ms));
}

TEST_CASE("a restarted member becomes ready although each side has a value that cannot travel") {
    cluster all({.keys = 20});
    all.net.partition({{2}});
    for (const std::size_t node : {0U, 2U}) all.write(node, "large" + std::to_string(node), 20'000);
    all.run(2s);
    all.configure = [](gossip::config& settings) { settings.max_blob = 10'000; };
    for (const std::size_t node : {0U, 1U, 2U}) {
        all.restart(node);
        if (node == 2) all.net.heal();
        CHECK(all.run_until([&] { return all[node].caught_up(); }, 20s));
    }
}

TEST_CASE("a member that cannot sweep still becomes ready under writes") {
    cluster all({.keys = 50, .rate = 200});
    all.run(1s);
    all.configure = [](gossip::config& settings) { settings.repair = false; };
    CHECK(all.values(join(all)).size() == all.load.keys);
}

} // namespace never_at_rest_test
