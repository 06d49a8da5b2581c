// SPDX-License-Identifier: Apache-2.0
// What a faulty member may send: it is refused or bounded, and the others are still served.
#include "rig.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <ctime>
#include <string>

namespace batches_test {

using namespace ledgers;
using namespace std::chrono_literals;
using detail::answer, detail::content, detail::pull, detail::reply, detail::report, detail::request,
    detail::verb;

TEST_CASE("a message that is out of range ends its batch and changes nothing") {
    disk its;
    rig one(its, {.replicas = 2, .shards = 2}, {0, 1});
    one.sync();
    const std::string long_name(shards::options::max_name + 1, 'x');
    CHECK_FALSE(one.give(1, report{2}));
    CHECK_FALSE(one.give(1, detail::confirm{2, 1}));
    CHECK_FALSE(one.give(1, pull{2}));
    CHECK_FALSE(one.give(1, answer{2}));
    CHECK_FALSE(one.give(1, detail::digest{2}));
    CHECK_FALSE(one.give(1, request{.does = verb::accept_loss, .shards = {2}}));
    CHECK_FALSE(one.give(1, request{.does = verb::fold}));
    CHECK_FALSE(one.give(1, request{.does = verb::erase, .shards = {0}, .name = "a"}));
    CHECK_FALSE(one.give(1, request{.does = verb::erase, .name = long_name}));
    CHECK_FALSE(one.give(1, request{.does = verb::erase, .copies = 3}));
    CHECK_FALSE(one.give(1, reply{.ended = shards::outcome::unknown}));
    CHECK_FALSE(one.core.parts.take(1, bytes(4)));                              // another layout
    CHECK(one.give_batch(1, bytes{std::byte{99}, std::byte{1}, std::byte{0}})); // a later kind
    CHECK_FALSE(one.store_one());
}

TEST_CASE("a push or an answer with a wrong part is not taken at all") {
    disk its;
    rig one(its, {.replicas = 2, .shards = 2}, {0, 1});
    one.sync();
    const std::uint32_t shard = one.node.shard_of("a");
    const bytes state = state_with(1), no_state(3, std::byte{0xff});
    for (const detail::change& each :
         {detail::change{1 - shard, {stranger, 1}, {}, "a", content::state, state},
          detail::change{7, {stranger, 1}, {}, "a", content::state, state},
          detail::change{shard, {stranger, 0}, {}, "a", content::state, state},
          detail::change{shard, {stranger, 1}, {}, "a", content::state, no_state}}) {
        one.give(1, detail::push{1, parts_of(each)});
        CHECK(one.sent<detail::ack>(1).at(0).says == detail::verdict::skipped);
    }
    one.give(1, answer{shard, {}, founded({1}), space_with("a", 1)}); // nobody has asked
    for (const bytes& wrong :
         {space_with("a", 2), parts_of(detail::space_entry{"a", {}, content::state, state}),
          parts_of(detail::space_entry{"a", {{stranger, 1}}, content::nothing}),
          parts_of(detail::space_entry{"a", {{stranger, 1}}, content::state, no_state}),
          no_state}) {
        one.give(1, report{shard, founded({1})});
        one.pass(10s);
        REQUIRE(one.sent<pull>(1).size() == 1);
        bytes spaces = space_with("a", 1);
        spaces.insert(spaces.end(), wrong.begin(), wrong.end());
        one.give(1, answer{shard, {}, founded({1}), spaces});
    }
    CHECK(one.copy(shard).spaces().empty());
    CHECK_FALSE(one.store_one());
}

TEST_CASE("a flood of pulls or digests costs one pass over the copy") {
    disk its;
    rig one(its, {.replicas = 2, .shards = 1}, {0, 1});
    for (std::uint32_t n = 1; n <= 1000; ++n) one.push(2, n, std::to_string(n));
    one.sync();
    one.give(1, pull{}, 50);
    CHECK(std::ranges::count(one.sent<answer>(1), one.copy().context, &answer::context) == 1);

    const std::clock_t began = std::clock();
    const detail::digest same{0, wire::content_hash64(wire::encode_nested(one.copy().context)),
                              one.copy().digest()};
    const std::clock_t one_pass = std::clock() - began + CLOCKS_PER_SEC / 1000;
    one.give(1, same, 1000);
    CHECK(std::clock() - began < 100 * one_pass);
}

TEST_CASE("a flood of writes is declined once the disk is behind") {
    disk its;
    rig one(its, {.replicas = 2, .shards = 1}, {0, 1});
    one.request(2, 1);
    REQUIRE(one.core.store.poll());
    one.pass(3s);
    const std::uint64_t before = one.core.store.log.unsynced_bytes();
    for (std::uint32_t n = 2; n < 50; ++n) {
        one.request(2, n);
        one.push(1, n);
    }
    CHECK(one.core.store.log.unsynced_bytes() == before);
    CHECK(std::ranges::count(one.sent<reply>(2), shards::reason::disk_behind, &reply::why) == 48);
}

TEST_CASE("a member that claims all numbers of another's id does not keep it from writing") {
    disk its;
    rig one(its, {.replicas = 2, .shards = 1}, {0, 1});
    one.request(2, 1);
    const crdt::replica_id before = one.copy().id;
    one.give(1, detail::push{0, parts_of(detail::change{0, {before, crdt::max_count}, {}, "a"})});
    one.request(2, 2);
    one.sync();
    CHECK(one.sent<reply>(2).at(1).ended == shards::outcome::done);
    CHECK(one.copy().id != before);
    CHECK(have_equal_copies(one.core.store, restored(its, one.core.env.options).store, 1));
}

TEST_CASE("a member that reports writes and never answers does not keep others from being asked") {
    disk its;
    rig one(its, {.replicas = 3, .shards = 1}, {0, 1, 2});
    one.give(1, report{0, founded({1, 2})});
    one.give(2, report{0, founded({1})});
    for (int second = 0; second < 32; ++second) one.turn();
    CHECK(one.sent<pull>(1).size() == 1);
    CHECK(one.sent<pull>(2).size() == 1);
}

TEST_CASE("a copy that differed is not pulled for ever once it is gone") {
    disk its;
    rig one(its, {.replicas = 2, .shards = 1}, {0, 1});
    one.push(2, 1);
    one.give(1,
             detail::digest{0, wire::content_hash64(wire::encode_nested(one.copy().context)), 0});
    one.turn();
    REQUIRE(one.sent<pull>(1).size() == 1);
    one.give(1, report{});
    one.give(1, answer{});
    for (int second = 0; second < 3; ++second) one.turn();
    CHECK(one.sent<pull>(1).empty());
}

TEST_CASE("a busy router sends new calls once they are a third of all, or after 20 ms") {
    disk its;
    rig one(its, {.replicas = 1, .shards = 1, .weight = 0}, {1});
    const auto sent_of = [&](int reads, gossip::duration after = {}) {
        for (; reads > 0; --reads) one.node.read("a", {}, [](const auto&) {});
        one.pass(after);
        return one.sent<detail::extended_request>(1);
    };
    const auto first = sent_of(200);
    one.pass(400ms);
    const bytes state = state_with(1);
    for (const request& each : first)
        one.give(1, reply{.tag = each.tag, .ended = shards::outcome::done, .body = state});
    CHECK(sent_of(200).size() == 200);
    CHECK(sent_of(1).size() == 1);
    CHECK(sent_of(100).empty());
    CHECK(sent_of(1).size() == 101);
    CHECK(sent_of(1, 19ms).empty());
    CHECK(one.core.parts.router.deadline() == one.core.env.now + 1ms);
    CHECK(sent_of(0, 1ms).size() == 1);
}

} // namespace batches_test
