// SPDX-License-Identifier: Apache-2.0
// What comes into an engine's state by itself, from others or from a snapshot, and what is told.
#include "../support/circle.hpp"

#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <utility>

namespace joining_test {

using namespace circle_test;

namespace {

// Two events that were given one dot.
std::pair<state, state> twins(std::uint64_t times = 1) {
    state one, other;
    for (std::uint64_t each = 0; each < times; ++each) {
        one.add({7}, "one" + std::to_string(each));
        other.add({7}, "other" + std::to_string(each));
    }
    return {one, other};
}

} // namespace

TEST_CASE("a delta from elsewhere is spread like an update, unless it brings nothing") {
    circle at;
    state delta;
    delta.add({7}, "from a file");
    at.it.merge_local(delta);
    at.listen();
    CHECK(at.told(0, at.it.self()).given == std::set<std::uint64_t>{1});
    CHECK(at.told(1, at.it.self()).given == std::set<std::uint64_t>{1});
    CHECK(at.it.state().contains("from a file"));
    at.it.merge_local(delta);
    at.listen();
    CHECK(at.told(0, at.it.self()).given.empty());
    CHECK(at.it.statistics().updates == 1);
    CHECK(at.events().empty());
}

TEST_CASE("one dot for two events is told of, wherever the second comes from") {
    const auto [one, other] = twins(3);
    circle at;
    at.it.merge_local(one);
    at.it.merge_local(other);
    auto told = at.events();
    REQUIRE(told.size() == 1);
    CHECK(told[0].kind == event_kind::conflict);
    CHECK(told[0].amount == 3);
    circle far;
    far.it.merge_local(one);
    const auto bytes = wire::encode_nested(other);
    far.say(1, detail::items_message{{{{writer, 1}, bytes}}});
    told = far.events();
    REQUIRE(told.size() == 1);
    CHECK(told[0].kind == event_kind::conflict);
    CHECK(told[0].amount == 3);
    CHECK(told[0].name == "m1");
}

TEST_CASE("an engine that is restored under its incarnation uses no number again") {
    circle first;
    for (const char* each : {"a", "b", "c"}) {
        first.write(each);
        first.listen();
    }
    const auto saved = std::as_const(first.it).snapshot();
    circle same, next;
    same.it.restore(saved, 1);
    next.it.restore(saved, 2);
    for (circle* at : {&same, &next}) {
        CHECK(at->it.state().size() == 3);
        at->write("d");
        at->run_for(300ms);
    }
    CHECK(same.told(0, same.it.self()).given == std::set<std::uint64_t>{4});
    CHECK(next.it.self() != same.it.self());
    CHECK(next.told(0, next.it.self()).given == std::set<std::uint64_t>{1});
}

TEST_CASE("how far an engine is behind each member is told by name") {
    circle at;
    at.say(1, detail::advert_message{{{writer, 1, 7}}});
    at.run_for(3s);
    const auto lags = at.it.lags();
    REQUIRE(lags.size() == 2);
    for (const gossip::lag& each : lags) {
        CHECK(each.address == each.name + ":1");
        CHECK(each.deltas == (each.name == "m1" ? 7 : 0));
        CHECK(each.heard_ago < 2s);
        CHECK(each.round_trip > 0s);
    }
}

} // namespace joining_test
