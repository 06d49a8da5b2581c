// SPDX-License-Identifier: Apache-2.0
// What a remove, a token and a grade promise when an owner has missed writes.
#include "accounts.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

namespace removes_test {

using namespace shard_tests;
using namespace std::chrono_literals;
using shards::grade, shards::outcome, shards::reason;
namespace wire = joinery::wire;

/// The three owners of the space "anna" in placement order, and the other members.
struct shop : bank {
    explicit shop(std::size_t members = 5) : bank(members, {.shards = 1}) {
        REQUIRE(settle());
        owner = owners(0);
        other = all_but(owner);
    }

    template <class Command>
    shards::token done(std::size_t via, const Command& command,
                       const shards::write_options& how = {}) {
        const auto result = write(via, "anna", command, how);
        REQUIRE(result.outcome == outcome::done);
        return result.token;
    }
    /// The items and the cents, or why the read was refused.
    std::string cart(std::size_t via, const shards::token& after = {}) {
        const auto found = read(via, "anna", {.after = after});
        if (!found.value) return std::string(name_of(found.reason));
        std::string text;
        for (const std::string& item : found.value->items) text += item + " ";
        return text + std::to_string(static_cast<std::uint64_t>(found.value->count.value()));
    }

    /// Calls f while the first owner does not push to these members.
    template <class F>
    void without(const std::vector<std::size_t>& away, F f) {
        const auto sees = [&](std::size_t who) {
            return (*this)[owner[0]].status().members[who].reachable;
        };
        net.partition({away});
        done(owner[0], set_title{"to find them gone"}, {.copies = 1});
        REQUIRE(net.run_until([&] { return std::ranges::none_of(away, sees); }, 5s));
        f();
        net.heal();
        REQUIRE(net.run_until([&] { return std::ranges::all_of(away, sees); }, 5s, 1ms));
    }
    /// The first owner misses that write, and stays cut off from the other owners.
    void add_milk_behind_first_owner(std::size_t via) {
        net.partition({{owner[0]}});
        net.run_for(300ms);
        done(via, add_item{"milk", 119});
        net.heal();
        for (const std::size_t each : {owner[1], owner[2]}) net.cut(each, owner[0]);
    }

    std::vector<std::size_t> owner, other;
};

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

TEST_CASE("a token and a read's result keep their structured bindings") {
    static_assert(std::is_trivially_copyable_v<shards::token>);
    constexpr shards::token written{1, {2}, 3};
    const auto& [shard, writer, number] = written;
    const auto bytes = wire::encode_nested(std::tuple(shard, writer, number));
    CHECK(wire::encode_nested(written) == bytes);
    const auto [ended, why, of_copy, value, error] = shards::read_result<int>{.value = 7};
    const bool has_value = value == 7;
    CHECK(has_value);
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

} // namespace removes_test
