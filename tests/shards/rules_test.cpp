// SPDX-License-Identifier: Apache-2.0
// The safety rules one by one, in orders of messages that random schedules rarely produce.
#include "rig.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <cstdint>

namespace rules_test {

using namespace ledgers;
using namespace std::chrono_literals;
using detail::ack, detail::answer, detail::confirm, detail::pull, detail::push, detail::reply,
    detail::report, detail::verdict;

/// The offer that it makes to a member after the next second.
std::uint64_t next_offer(rig& one, detail::member to) {
    one.turn();
    const auto reports = one.sent<report>(to);
    REQUIRE(!reports.empty());
    REQUIRE(reports.back().offer != 0);
    return reports.back().offer;
}
/// Lets it write, and returns the dot.
crdt::dot next_dot(rig& one) {
    one.request(3, 100);
    one.sync();
    const auto replies = one.sent<reply>(3);
    REQUIRE(replies.size() == 1);
    return {replies[0].written.writer, replies[0].written.number};
}
detail::change change_of(const push& sent) {
    detail::change found;
    REQUIRE(detail::decode(sent.change, found));
    return found;
}

TEST_CASE("no message speaks of a write before it is stored") {
    disk its;
    rig one(its, {.replicas = 2, .shards = 1}, {0, 1});
    one.found();
    one.sync();
    one.request(2, 100);
    one.push(3, 1);
    one.give(1, pull{});
    one.give(2, report{0, founded({1}), 0, 9});
    one.pass(1s);
    for (const std::size_t expected : {0U, 1U}) {
        CHECK(one.sent<push>(1).size() == expected);
        CHECK(one.sent<reply>(2).size() == expected);
        CHECK(one.sent<ack>(3).size() == expected);
        CHECK(one.sent<answer>(1).size() == expected);
        CHECK(one.sent<confirm>(2).size() == expected);
        CHECK(one.sent<report>(1).size() == expected);
        one.sync();
    }
}

TEST_CASE("a copy is dropped only after k owners have confirmed its present offer") {
    disk its;
    rig one(its, {.replicas = 2, .shards = 1}, {1, 2});
    one.push(1, 1);
    std::uint64_t offer = next_offer(one, 1);
    bool is_dropped = false;
    detail::member second = 2;
    SUBCASE("two owners") { is_dropped = true; }
    SUBCASE("one owner, twice") { second = 1; }
    SUBCASE("the only owner") {
        one.list({1});
        offer = next_offer(one, 1);
        second = 1;
    }
    SUBCASE("a write has come since") { one.push(1, 2); }
    SUBCASE("there is a later offer") {
        one.push(1, 2);
        next_offer(one, 1);
    }
    SUBCASE("it has become an owner") { one.list({0, 1}); }
    one.give(1, confirm{0, offer});
    one.give(second, confirm{0, offer});
    one.sync();
    CHECK(one.copy().context.empty() == is_dropped);
    CHECK(restored(its, one.core.env.options).store[0].context.empty() == is_dropped);
}

TEST_CASE("an owner that has confirmed an offer does not lag") {
    disk its;
    rig one(its, {.replicas = 2, .shards = 1}, {1, 2});
    one.push(1, 1);
    one.give(1, confirm{0, next_offer(one, 1)});
    const auto lags = one.core.parts.replication.lags();
    CHECK(lags.at(1).writes == 0);
    CHECK(lags.at(2).writes == 1);
}

TEST_CASE("an offer is confirmed only by an owner that has all its dots") {
    disk its;
    rig one(its, {.replicas = 1, .shards = 1}, {2});
    one.push(1, 1);
    SUBCASE("it is no owner") { one.found(); }
    SUBCASE("it lacks the founding dot") { one.list({0}); }
    one.give(1, report{0, founded({1}), 0, 9});
    one.turn();
    CHECK(one.sent<confirm>(1).empty());
    one.found();
    one.list({0});
    one.turn();
    CHECK(one.sent<confirm>(1).size() == 1);
}

TEST_CASE("an answer whose base was handed off meanwhile is not taken") {
    disk its;
    rig one(its, {.replicas = 1, .shards = 1}, {0});
    one.found();
    one.push(1, 1);
    one.give(1, report{0, founded({1, 2})});
    REQUIRE(one.sent<pull>(1).size() == 1);
    one.list({2});
    one.give(2, confirm{0, next_offer(one, 2)});
    one.list({0});
    one.give(1, answer{0, founded({1}), founded({1, 2}), space_with("b", 2)});
    CHECK(one.copy().context.empty());
}

TEST_CASE("a pull that is no longer needed ends with its channel") {
    disk its;
    rig one(its, {.replicas = 2, .shards = 1}, {0, 1});
    one.found();
    one.give(1, report{0, founded({1})});
    one.push(2, 1);
    one.turn();
    REQUIRE(one.node.status(0).incoming);
    one.core.peers.reset(1);
    one.turn();
    CHECK_FALSE(one.node.status(0).incoming);
}

TEST_CASE("a pull fills a gap, with tombstones and marks, and its answer is stored") {
    const shards::options chosen{.replicas = 2, .shards = 1};
    disk first, second;
    rig source(first, chosen, {0, 1}), asker(second, chosen, {0, 1});
    source.found();
    source.push(2, 1, "a");
    source.give(
        2,
        push{0, parts_of(detail::change{0, {stranger, 2}, {}, "b", detail::content::tombstone})});
    for (rig* each : {&source, &asker}) each->push(2, 3, "c");
    asker.give(1, report{0, source.copy().context});
    source.give(1, asker.sent<pull>(1).at(0));
    source.sync();
    asker.give(1, source.sent<answer>(1).at(0));
    asker.sync();
    REQUIRE(have_equal_copies(source.core.store, asker.core.store, 1));
    CHECK(have_equal_copies(source.core.store, restored(second, chosen).store, 1));
    for (const char* name : {"a", "b", "c"})
        CHECK(asker.copy().find(name)->marks == source.copy().find(name)->marks);
}

TEST_CASE("an id outlives a restart only if all other owners know no more of it") {
    const shards::options chosen{.replicas = 3, .shards = 1};
    disk its;
    const crdt::dot before = [&] {
        rig earlier(its, chosen, {0, 1, 2});
        return next_dot(earlier);
    }();
    rig one(its, chosen, {0, 1, 2});
    causal_context known = one.copy().context;
    bool is_kept = false;
    SUBCASE("none has reported") {}
    SUBCASE("one has") { one.give(1, report{0, known}); }
    SUBCASE("both have") {
        one.give(1, report{0, known});
        one.give(2, report{0, {}});
        is_kept = true;
    }
    SUBCASE("one has a later write") {
        one.give(1, report{0, known});
        known.add({before.replica, 2});
        one.give(2, report{0, known});
    }
    const crdt::dot after = next_dot(one);
    CHECK((after.replica == before.replica) == is_kept);
    CHECK(after.counter == (is_kept ? 2 : 1));
}

TEST_CASE("an id outlives a handoff only if its writes have come back") {
    disk its;
    rig one(its, {.replicas = 1, .shards = 1}, {0});
    const crdt::dot before = next_dot(one);
    one.give(1, pull{});
    const answer all = one.sent<answer>(1).at(0);
    one.list({1});
    one.give(1, confirm{0, next_offer(one, 1)});
    one.list({0});
    SUBCASE("they have not") { CHECK(next_dot(one).replica != before.replica); }
    SUBCASE("they have") {
        one.give(1, report{0, all.context});
        one.give(1, all);
        CHECK(next_dot(one) == crdt::dot{before.replica, 2});
    }
}

TEST_CASE("a write whose effect lies in an earlier one is done only where that is stored too") {
    const shards::options chosen{.replicas = 3, .shards = 1};
    disk first, second;
    rig one(first, chosen, {0, 1, 2}), target(second, chosen, {0, 1, 2});
    one.push(3, 7);
    for (rig* each : {&one, &target}) each->push(3, 9); // without needs
    SUBCASE("it has no effect") { one.request(3, 7, 2, false); }
    SUBCASE("one of its changes has none") { one.request(3, 7, 2, true); }
    SUBCASE("it is retried") { one.request(3, 8, 2, true, true); }
    one.sync();
    const push bare = one.sent<push>(1).at(0);
    target.give(1, bare);
    CHECK(target.copy().context.size() == 1);
    const ack refusal = target.sent<ack>(1).at(0);
    CHECK(refusal.says == verdict::lacks_dots);

    one.give(1, refusal);
    one.core.peers.reset(2);
    one.pass(100ms);
    one.sync();
    const push whole = one.sent<push>(1).at(0);
    CHECK(change_of(whole).dot != change_of(bare).dot);
    one.give(2, ack{bare.tag});
    CHECK(one.sent<reply>(3).empty());
    target.give(1, whole);
    target.sync();
    CHECK(has(target.copy(), "a", 7));
    one.give(1, target.sent<ack>(1).at(0));
    CHECK(one.sent<reply>(3).at(0).written.number == change_of(whole).dot.counter);
}

TEST_CASE("writes to one space share a rewrite, and are stored only with it (rule C1)") {
    const shards::options chosen{.replicas = 2, .shards = 1};
    disk first, second;
    rig one(first, chosen, {0, 1}), target(second, chosen, {0, 1});
    for (const std::uint32_t note : {100U, 101U}) one.request(3, note, 2);
    one.sync();
    for (const push& each : one.sent<push>(1)) one.give(1, ack{each.tag, verdict::lacks_dots});
    one.sync();
    const auto again = one.sent<push>(1);
    CHECK(change_of(again.at(1)).delta.empty());
    target.give(1, again[1]);
    CHECK(target.copy().context.empty());
    for (const push& each : again) target.give(1, each);
    CHECK(target.copy().context.size() == 2);
    CHECK(has(target.copy(), "a", 101));
}

TEST_CASE("a read gives no token for a write that a crash could undo (rule C2)") {
    disk its;
    rig one(its, {.replicas = 1, .shards = 1}, {0});
    one.found();
    one.give(1, detail::hello{});
    one.request(3, 100);
    one.give(1, detail::request{.tag = 1, .name = "a"});
    one.give(1, detail::request{.tag = 2, .name = "b"});
    CHECK(one.sent<reply>(1).at(0).tag == 2);
    SUBCASE("the disk stores it") {
        one.sync();
        CHECK(one.sent<reply>(1).at(0).written.number == 1);
    }
    SUBCASE("the only disk stalls") {
        const crdt::replica_id former = one.copy().id;
        REQUIRE(one.core.store.poll());
        one.pass(3s);
        one.give(1, detail::request{.tag = 3, .name = "a"});
        CHECK(one.sent<reply>(1).at(0).written.writer != former);
    }
}

TEST_CASE("a token of several dots goes whole to a member that has not yet spoken") {
    disk its;
    rig one(its, {.replicas = 3, .shards = 1}, {0, 1, 2});
    one.found();
    one.request(3, 100);
    one.push(1, 1);
    one.give(1, detail::request{.tag = 1, .name = "a", .need = shards::grade::complete});
    one.sync();
    shards::token seen = one.sent<reply>(1).at(0).written;
    REQUIRE(seen.more_count == 1);

    ++seen.number;
    one.node.read("a", {.after = seen}, [](const auto&) {});
    bool has_asked_silent = false;
    for (int round = 0; round < 4; ++round) {
        one.pass(200ms);
        for (detail::member to = 1; to <= 2; ++to)
            for (const auto& asked : one.sent<detail::extended_request>(to)) {
                CHECK(asked.after == seen);
                has_asked_silent = has_asked_silent || to == 2;
                one.give(to,
                         reply{asked.tag, shards::outcome::refused, shards::reason::behind_token});
            }
    }
    CHECK(has_asked_silent);
}

TEST_CASE("a load that a member does not repeat refuses no scatter") {
    disk its;
    rig one(its, {.replicas = 1, .shards = 1}, {0});
    one.found();
    one.give(1, detail::load{~0U});
    for (const auto expected : {shards::reason::overloaded, shards::reason::none}) {
        auto found = shards::reason::stopped;
        one.node.scatter(shards::census{}, {}, [&](const auto& all) { found = all.reason; });
        one.pass(1s);
        CHECK(found == expected);
    }
}

TEST_CASE("a member remembers the spaces that it has used last (rule C3)") {
    detail::sessions all;
    const auto use = [&](std::uint64_t space) {
        all.record(space, {0, stranger, 1}, {}, false, detail::origin);
    };
    constexpr std::uint64_t kept = 65'536, odd = 0x9e3779b97f4a7c15;
    std::size_t forgotten = 0;
    for (std::uint64_t n = 1; n <= 2 * kept + 1; ++n) {
        use(n * odd);
        if (n >= kept && all.marks_of((n - kept + 1) * odd).empty()) ++forgotten;
    }
    CHECK(forgotten == 0);
    CHECK(all.marks_of(odd).empty());
}

TEST_CASE("an owner that has missed a push is current only after a later refresh (rule C4)") {
    disk its;
    rig one(its, {.replicas = 2, .shards = 1}, {0, 1});
    const auto is_current = [&] { return one.node.status(0).grade == shards::grade::current; };
    const auto miss = [&] {
        one.give(1, detail::bare<detail::kind::missed>{});
        one.pass(100ms);
        return detail::refreshed{one.sent<detail::refresh>(1).at(0)};
    };
    one.core.parts.absence.heard();
    one.found();
    one.give(1, detail::hello{});
    one.give(1, report{0, founded()});
    REQUIRE(is_current());
    const auto first = miss();
    const auto second = miss();
    one.give(1, first);
    CHECK_FALSE(is_current());
    one.give(1, report{0, founded({1})});
    one.give(1, second);
    CHECK_FALSE(is_current());
    one.push(1, 1);
    CHECK(is_current());
}

TEST_CASE("a push that overtakes the answer that it builds on is taken behind it (rule C1)") {
    disk its;
    rig one(its, {.replicas = 2, .shards = 1}, {0, 1});
    one.give(1, report{0, founded({1})});
    REQUIRE(one.sent<pull>(1).size() == 1);
    const bytes delta = state_with(2);
    one.give(1, push{0, parts_of(detail::change{
                            0, {stranger, 2}, founded({1}), "a", detail::content::state, delta})});
    CHECK(one.copy().context.empty());
    one.give(1, answer{0, {}, founded({1}), space_with("a", 1)});
    CHECK(has(one.copy(), "a", 2));
}

TEST_CASE("the scrub makes copies equal that have one dot for two writes") {
    const shards::options chosen{.replicas = 2, .shards = 1, .scrub_every = 64s};
    disk first, second;
    rig one(first, chosen, {0, 1}), other(second, chosen, {0, 1});
    one.push(2, 1, "a");
    other.push(2, 1, "b");
    const auto carry = [](rig& from, rig& to) {
        from.turn();
        for (const auto& each : from.sent<detail::digest>(1)) to.give(1, each);
        for (const auto& each : from.sent<pull>(1)) to.give(1, each);
        for (const auto& each : from.sent<answer>(1)) to.give(1, each);
    };
    for (int second_of = 0; second_of < 80; ++second_of) {
        carry(one, other);
        carry(other, one);
    }
    CHECK(have_equal_copies(one.core.store, other.core.store, 1));
    CHECK(one.count(gossip::event_kind::writes_in_doubt) >= 1);
    CHECK(one.core.env.counters.pulls + other.core.env.counters.pulls <= 3);
}

} // namespace rules_test
