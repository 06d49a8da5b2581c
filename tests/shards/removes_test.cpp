// SPDX-License-Identifier: Apache-2.0
// What a remove, a token and a grade promise when an owner has missed writes.
#include "shop.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <tuple>
#include <type_traits>

namespace removes_test {

using namespace shard_tests;
using namespace std::chrono_literals;
using shards::grade, shards::outcome;
namespace wire = joinery::wire;

TEST_CASE("without a token, a member removes what it has added or read (rule C3)") {
    shop all;
    const std::size_t via = all.other[0];
    SUBCASE("added") { all.add_milk_behind_first_owner(via); }
    SUBCASE("read") {
        all.add_milk_behind_first_owner(all.other[1]);
        all.net.cut(via, all.owner[0]);
        REQUIRE(all.cart(via) == "milk 119");
        all.net.mend(via, all.owner[0]);
    }
    REQUIRE(
        all.net.run_until([&] { return all[via].status().members[all.owner[0]].reachable; }, 5s));
    CHECK(all.cart(via) == "milk 119");
    all.done(via, remove_item{"milk"});
    all.net.heal();
    REQUIRE(all.settle());
    CHECK(all.cart(via) == "119");
}

TEST_CASE("with the token of a read, any member removes what that read saw (rule C2)") {
    shop all;
    all.add_milk_behind_first_owner(all.owner[1]);
    const auto seen = all.read(all.owner[1], "anna");
    const auto kept = wire::decode<shards::token>(wire::encode(seen.token));
    all.done(all.other[0], remove_item{"milk"}, {.after = kept});
    all.net.heal();
    REQUIRE(all.settle());
    CHECK(all.cart(all.other[1]) == "119");
}

TEST_CASE("a read's token covers the writes of any number of coordinators (rule C2)") {
    shop all(3);
    for (std::size_t ids = 1; ids <= shards::token::max_dots + 1; ++ids) {
        all.done(all.owner[0], increment{}, {.copies = 3});
        all.wipe(all.owner[0]);
        REQUIRE(all.settle());
        const shards::token seen = all.read(all.owner[1], "anna").token;
        CHECK(seen.more_count + 1U == (ids <= shards::token::max_dots ? ids : 1));
        CHECK(wire::decode<shards::token>(wire::encode(seen)) == seen);
        CHECK(all.cart(all.owner[2], seen) == std::to_string(ids));
        if (ids != 3) continue;
        shards::token ahead = seen;
        ++ahead.more[1].counter;
        CHECK(all.cart(all.owner[2], ahead) == "behind_token");
    }
}

TEST_CASE("a token of one dot has the bytes of its shard, writer and number") {
    static_assert(std::is_trivially_copyable_v<shards::token>);
    constexpr shards::token written{1, {2}, 3};
    const auto bytes =
        wire::encode_nested(std::tuple(written.shard, written.writer, written.number));
    CHECK(wire::encode_nested(written) == bytes);
}

TEST_CASE("a call that finds no copy with its member's writes goes on, below current (rule C3)") {
    shop all;
    const std::size_t via = all.other[0];
    all.net.partition({{all.owner[0], via}});
    const shards::token lost = all.done(via, add_item{"milk", 119}, {.copies = 1});
    all.wipe(all.owner[0]);
    all.net.heal();
    REQUIRE(all.settle());
    CHECK(all.cart(via, lost) == "behind_token");
    CHECK(all.write(via, "anna", increment{}).grade == grade::complete);
    CHECK(all.read(via, "anna").grade == grade::complete);
    CHECK(all.read(all.other[1], "anna").grade == grade::current);
    all.net.jump_clock(via, 10min);
    REQUIRE(all.settle());
    CHECK(all.cart(via) == "1");
    CHECK(all.read(via, "anna").grade == grade::current);
}

TEST_CASE("an owner that was away is not current before it has what it missed (rule C4)") {
    shop all;
    SUBCASE("frozen") { all.net.pause(all.owner[0], 2s); }
    SUBCASE("cut off") { all.net.partition({{all.owner[0]}}); }
    const time_point back = all.net.now() + 2s;
    all.net.run_for(300ms);
    all.done(all.owner[1], add_item{"milk", 119});
    all.net.run_for(back - all.net.now());
    all.net.heal();
    all.net.run_for(1ms);
    const auto is_current = [&] { return all[all.owner[0]].status(0).grade == grade::current; };
    REQUIRE(all.net.run_until(is_current, 10s, 1ms));
    CHECK(all[all.owner[0]].status(0).spaces == 1);
}

TEST_CASE("an owner that reaches no other owner is complete, not current (rule C4)") {
    shop all(3);
    all.done(0, add_item{"milk", 119}, {.copies = 3});
    all.net.partition({{0}});
    SUBCASE("it runs on") {}
    SUBCASE("it starts there") { all.restart(0); }
    all.net.run_for(20s);
    CHECK(all.cart(0) == "milk 119");
    CHECK(all.read(0, "anna").grade == grade::complete);
}

TEST_CASE("a remove's token never reads an add that the remove had replaced (rule C1)") {
    shop all;
    const std::size_t first = all.owner[0];
    all.done(first, add_item{"milk", 1}, {.copies = 3});
    all.without({all.owner[1]}, [&] { all.done(first, add_item{"milk", 1}); });
    const shards::token removed = all.done(first, remove_item{"milk"});
    all.net.stop(first);
    all.net.cut(all.owner[2], all.owner[1]);
    CHECK(all.cart(all.other[0], removed) == "2");
}

TEST_CASE("a write's token never reads half of an earlier command (rule C1)") {
    shop all;
    const std::size_t first = all.owner[0];
    all.without({all.owner[1]}, [&] { all.done(first, add_item{"milk", 119}); });
    const shards::token bread = all.done(first, add_item{"bread", 200});
    all.net.stop(first);
    all.net.cut(all.owner[2], all.owner[1]);
    CHECK(all.cart(all.other[0], bread) == "bread milk 319");
}

TEST_CASE("a write that survives a lost disk keeps all that it saw (rule C1)") {
    shop all(3);
    const std::size_t first = all.owner[0];
    const auto alone = [&](const auto& command) {
        all.without(all.all_but({first}), [&] { all.done(first, command, {.copies = 1}); });
    };
    std::string expected;
    SUBCASE("a clear keeps an earlier remove") {
        for (const char* item : {"milk", "bread"})
            all.done(first, add_item{item, 1}, {.copies = 3});
        alone(remove_item{"milk"});
        all.done(first, remove_item{}, {.copies = 3});
        expected = "2";
    }
    SUBCASE("an add keeps the whole of an earlier one") {
        alone(add_item{"milk", 119});
        all.done(first, add_item{"bread", 200});
        expected = "bread milk 319";
    }
    all.wipe(first);
    REQUIRE(all.settle());
    CHECK(all.cart(all.owner[1]) == expected);
}

TEST_CASE("a call does not spend its deadline on looking for a lost write") {
    shop all(8);
    const std::size_t via = all.other[0];
    all.net.partition({{all.owner[0], via}});
    all.done(via, increment{}, {.copies = 1});
    all.wipe(all.owner[0]);
    all.net.heal();
    REQUIRE(all.settle());
    all.net.set_faults({.delay_min = 50ms, .delay_max = 50ms});
    all.done(via, increment{}, {.deadline = 1s});
}

TEST_CASE("causal order does not make each write to a busy space send all of it") {
    shop all;
    all.done(all.owner[0], add_item{std::string(70'000, 'x'), 1}, {.copies = 3});
    all.net.set_faults({.delay_min = 25ms, .delay_max = 25ms});
    const std::uint64_t before = all.net.bytes_sent();
    std::size_t done = 0;
    const auto count = [&](const shards::write_result& result) {
        done += result.outcome == outcome::done ? 1 : 0;
    };
    SUBCASE("a large push is under way") {
        all[all.owner[0]].write("anna", add_item{std::string(70'000, 'y'), 1}, {}, [](auto) {});
    }
    SUBCASE("a stand-in lacks the space") { all.net.stop(all.owner[1]); }
    for (int i = 0; i < 100; ++i) {
        all[all.owner[0]].write("anna", increment{}, {.copies = 3}, count);
        all.net.run_for(10ms);
    }
    CHECK(all.net.run_until([&] { return done == 100; }, 5s));
    CHECK(all.net.bytes_sent() - before < 1'000'000);
}

} // namespace removes_test
