// SPDX-License-Identifier: Apache-2.0
// Members with identity::hand_on_ids.
#include "rig.hpp"
#include "turnover.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <vector>

namespace shard_churn_test {

using namespace ledgers;
using namespace std::chrono_literals;
using shard_tests::turnover;

const shards::options one_copy{.replicas = 1, .shards = 1, .least_log = 0};
constexpr std::uint64_t seed = 1;

int rounds() { return std::getenv("JOINERY_LONG") != nullptr ? 1000 : 20; }

template <class Node>
gossip::id_statistics ids_of(const Node& node) {
    return node.statistics().replica.value_or(gossip::replica_statistics{}).ids;
}
/// Returns the dot of the write.
crdt::dot write_on(rig& one) {
    one.request(3, 1);
    one.sync();
    const shards::token written = one.sent<detail::reply>(3).at(0).written;
    return {written.writer, written.number};
}
std::vector<crdt::dot> spares_for(rig& one, detail::member to) {
    std::vector<crdt::dot> all;
    for (const auto& each : one.sent<detail::spare>(to)) all.push_back(each.last);
    return all;
}

TEST_CASE("drains and joins leave k + 2 ids, and an exact cart (rule G8)") {
    CAPTURE(seed);
    turnover all(4, true, seed);
    for (int left = rounds(); left > 0; --left) all.replace();
    const turnover::result found = all.finish();
    CHECK(found.is_exact);
    CHECK(found.ids <= 5);
}

TEST_CASE("restarts on a database leave at most k + 2 ids") {
    CAPTURE(seed);
    turnover all(3, true, seed);
    for (int left = rounds(); left > 0; --left) all.restart_on_copy();
    const turnover::result found = all.finish();
    CHECK(found.is_exact);
    CHECK(found.ids <= 5);
}

TEST_CASE("a spare id needs a copy with exactly its writes (rule G8)") {
    const std::vector<std::uint32_t> exact{1, 2, 3};
    for (const auto& numbers : {exact, {}, {1, 2}, {1, 3}, {2, 3}, {1, 2, 3, 4}}) {
        disk its;
        rig one(its, one_copy, {0});
        one.give(1, detail::spare{0, {stranger, 3}});
        for (const std::uint32_t each : numbers) one.push(1, each);
        CHECK((write_on(one) == crdt::dot{stranger, 4}) == (numbers == exact));
        CHECK(ids_of(one.node).spare_ids == (numbers == exact ? 0 : 1));
    }
}

TEST_CASE("no folder, copy or image revives an id that was handed on "
          "(rule G7)") {
    CAPTURE(seed);
    shard_tests::bank all(2, {.replicas = 2, .shards = 1}, seed, {}, true);
    REQUIRE(all.settle());
    const std::size_t first = all.owners(0).at(0), second = 1 - first;
    const auto increment = [&](std::size_t via) {
        const auto ended = all.write(via, "a", shard_tests::increment{}, {.copies = 1});
        REQUIRE(ended.outcome == shards::outcome::done);
        return ended.token;
    };
    const shards::token earliest = increment(first);
    const disk image = *all.disks[first];
    increment(first);
    REQUIRE(all.shut_down(first));
    const disk folder = *all.disks[first];
    disk copy = folder;
    copy.copy_files();
    CHECK(increment(second) == shards::token{0, earliest.writer, 3});
    CHECK(ids_of(all[second]).ids_inherited == 1);
    CHECK(ids_of(all[second]).replica_ids == 1);

    std::uint64_t count = 3;
    for (const disk& each : {folder, copy, image}) {
        all.net.partition({{first}, {second}});
        *all.disks[first] = each;
        all.restart(first);
        all.net.run_for(3s);
        CHECK(increment(first).writer != earliest.writer);
        CHECK(increment(second).writer == earliest.writer);
        count += 2;
        all.net.heal();
        REQUIRE(all.settle());
        const auto found = all.read(first, "a", {.after = earliest});
        CHECK((found.value && found.value->count.value() == count));
    }
}

TEST_CASE("an id is either logged or handed on, and logged from the second start on (rule G7)") {
    disk its;
    for (const bool is_first_start : {true, false}) {
        rig one(its, one_copy, {0}, true);
        const crdt::dot written = write_on(one);
        const crdt::replica_id logged = is_first_start ? crdt::replica_id{} : written.replica;
        CHECK(restored(its, one_copy).store[0].id == logged);
        one.core.store.has_gap = true;
        one.turn();
        REQUIRE(one.core.env.counters.compactions == 1);
        CHECK(restored(its, one_copy).store[0].id == logged);
        one.give(1, detail::hello{});
        one.list({0, 1});
        one.node.quiesce();
        CHECK(spares_for(one, 1) == std::vector(is_first_start ? 1 : 0, written));
    }
}

TEST_CASE("the id of a dropped copy is sent once, and not used again (rules G7, G8)") {
    disk its;
    rig one(its, one_copy, {1}, true);
    one.give(1, detail::hello{});
    const crdt::dot written = write_on(one);
    one.turn();
    one.give(1, detail::confirm{0, one.sent<detail::report>(1).at(0).offer});
    CHECK(spares_for(one, 1) == std::vector{written});
    one.core.peers.reset(1);
    one.turn();
    CHECK(spares_for(one, 1).empty());
    one.give(1, detail::push{0, parts_of(detail::change{0, written})});
    CHECK(write_on(one).replica != written.replica);
}

TEST_CASE("spare ids precede the report, and wait until their recipient has spoken (rule G8)") {
    disk its;
    rig one(its, one_copy, {1, 2});
    const auto order = one.core.ownership.order(0);
    one.found();
    one.give(order[1], detail::hello{});
    one.give(3, detail::spare{0, {stranger, 3}});
    one.turn();
    CHECK(one.sent<detail::report>(order[0]).empty());
    CHECK(spares_for(one, order[0]).empty());
    one.give(order[0], detail::hello{});
    one.pass();
    CHECK(one.sent<detail::report>(order[0]).size() == 1);
    CHECK(spares_for(one, order[0]).size() == 1);
    CHECK(spares_for(one, order[1]).empty());
}

TEST_CASE("an owner gives each other owner one spare id, and reserves one (rule G8)") {
    disk its;
    rig one(its, {.replicas = 2, .shards = 1}, {0, 1});
    one.give(1, detail::hello{});
    for (std::uint64_t id = 1; id <= 3; ++id) {
        const crdt::dot last{{id}, 1};
        one.give(3, detail::push{0, parts_of(detail::change{0, last})});
        one.give(3, detail::spare{0, last});
        CHECK(spares_for(one, 1).size() == (id == 2 ? 1 : 0));
    }
    CHECK(ids_of(one.node).spare_ids == 2);
}

TEST_CASE("a member keeps 16 spare ids of a shard, and returns them only after a second") {
    disk its;
    rig one(its, one_copy, {1});
    one.found();
    one.give(1, detail::hello{});
    CHECK_FALSE(one.give(1, detail::spare{1, {stranger, 1}}));
    CHECK_FALSE(one.give(1, detail::spare{0, {stranger, crdt::max_count}}));
    for (std::uint64_t id = 1; id <= 20; ++id) one.give(1, detail::spare{0, {{id}, 1}});
    CHECK(ids_of(one.node).ids_dropped == 4);
    one.pass();
    CHECK(spares_for(one, 1).empty());
    one.turn();
    CHECK(spares_for(one, 1).size() == 16);
}

} // namespace shard_churn_test
