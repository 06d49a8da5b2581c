// SPDX-License-Identifier: Apache-2.0
// Full shards and disks, wrong clocks, and many restarts.
#include "shop.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <cstddef>
#include <string>

namespace edges_test {

using namespace shard_tests;
using namespace std::chrono_literals;
using shards::outcome, shards::reason;

TEST_CASE("a full shard takes commands that make a space smaller, and then has room") {
    bank all(3, {.shards = 1, .max_shard = 10'000});
    REQUIRE(all.settle());
    all.write(0, "bert", add_item{"milk", 1});
    all.write(0, "anna", add_item{std::string(20'000, 'x'), 1});
    CHECK(all.write(0, "bert", add_item{"tea", 1}).reason == reason::shard_full);
    CHECK(all.write(0, "bert", remove_item{"milk"}).outcome == outcome::done);
    CHECK(all.read(0, "bert").value.value_or(account{}).items.empty());
    CHECK(all.write(0, "anna", remove_item{}).outcome == outcome::done);
    CHECK(all.write(0, "bert", add_item{"tea", 1}).outcome == outcome::done);
}

TEST_CASE("rolling restarts add no ids to a shard") {
    shop all(3);
    for (std::size_t round = 0; round < 9; ++round) {
        const std::size_t down = all.owner[round % 3], via = all.owner[(round + 1) % 3];
        all[down].leave();
        all.net.run_for(1s);
        all.net.stop(down);
        all.done(via, increment{});
        all.restart(down);
        REQUIRE(all.settle());
    }
    CHECK(all[0].status(0).ids == 2);
}

TEST_CASE("a member whose clock is far ahead leaves stamped commands to the others") {
    shop all(3);
    const std::size_t first = all.owner[0];
    for (std::size_t i = 0; i < 3; ++i) all.net.engine(i).skew = 0s;
    all.done(first, increment{}, {.copies = 3});
    all.net.engine(first).skew = 24h;
    all.done(first, set_title{"early"}, {.copies = 3});
    CHECK(all.net.engine(first).count(gossip::event_kind::clock_too_far_ahead) == 1);
    SUBCASE("it is corrected") { all.net.engine(first).skew = 0s; }
    SUBCASE("all clocks jump") {
        for (std::size_t i = 0; i < 3; ++i) all.net.engine(i).skew = 48h;
    }
    all.done(first, set_title{"late"}, {.copies = 3});
    CHECK(all.settle());
}

TEST_CASE("a member whose clock is behind is not ready without the data that it cannot take") {
    shop all(3);
    for (std::size_t i = 0; i < 2; ++i) all.net.engine(i).skew = 0s;
    all.net.stop(2);
    all.net.run_for(300ms);
    all.done(0, set_title{"now"});
    SUBCASE("it is empty") { all.wipe(2); }
    SUBCASE("it has its disk") { all.restart(2); }
    all.net.engine(2).skew = -1h;
    all.net.run_for(20s);
    CHECK_FALSE(all[2].caught_up());
    all.net.engine(2).skew = 0s;
    CHECK(all.settle());
}

TEST_CASE("the only owner does not take one other member's word that its clock is ahead") {
    bank all(2, {.replicas = 1, .shards = 1});
    REQUIRE(all.settle());
    const std::size_t other = 1 - all.owners(0)[0];
    all.net.engine(other).skew = -1h;
    CHECK(all.write(other, "anna", set_title{"now"}).outcome == outcome::done);
}

TEST_CASE("a space can be read while all its disks are full") {
    shop all(3);
    all.done(0, add_item{"milk", 119}, {.copies = 3});
    for (const auto& each : all.disks) each->is_full = true;
    CHECK(all.write(0, "anna", note{"n"}, {10s, 1}).outcome == outcome::unknown);
    CHECK(all.cart(0) == "milk 119");
}

} // namespace edges_test
