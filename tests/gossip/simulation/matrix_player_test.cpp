// SPDX-License-Identifier: Apache-2.0
// What the matrix of scenes relies on: its parser, its oracle and its percentiles.
#include "../../checkout.hpp"
#include "../support/matrix/ledger.hpp"
#include "../support/matrix/scene.hpp"

#include <doctest/doctest.h>

#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace matrix_player_test {

using namespace gossip_matrix;

/// A key of a causal map that member 0 has written three times, and that member 1 reads.
struct overwritten_key {
    result run;
    ledger history{run, 10s, {.causal = true}};
    view& owner = history.add_view({0, 0});
    view& reader = history.add_view({1, 0});
    key_id key = history.new_key();
    write_id first = history.add_write(owner, key, false, 10s);
    write_id second = history.add_write(owner, key, false, 11s);
    write_id last = history.add_write(owner, key, false, 12s);

    void remove() { history.add_write(owner, key, true, 13s); }
    void show(const std::vector<write_id>& values) {
        for (const write_id each : values) history.on_change(reader, key, each, 14s);
    }
    double closed(const std::string& name) {
        history.close({&reader});
        return figure({run}, name);
    }
};

TEST_CASE("a member that turns ready without a write that all others had is counted") {
    result run;
    ledger history{run, 10s, {.catch_up = true}};
    view& holder = history.add_view({0, 0});
    history.on_ready(holder, 1s);
    const key_id key = history.new_key();
    const write_id write = history.add_write(holder, key, false, 10s);
    history.on_change(holder, key, write, 10s);
    view& thorough = history.add_view({1, 0});
    view& hasty = history.add_view({2, 0});
    history.on_change(thorough, key, write, 11s);
    history.on_ready(thorough, 11s);
    CHECK(run.totals.at("premature") == 0);
    history.on_ready(hasty, 11s);
    CHECK(run.totals.at("premature") == 1);
}

TEST_CASE("a death is timed if that run was killed, and false if it still runs") {
    result run;
    ledger history{run, 10s, {}};
    view& observer = history.add_view({0, 0});
    view& victim = history.add_view({1, 0});
    history.on_up(observer, 1);
    history.on_down(observer, 1, 12s);
    history.on_up(observer, 1);
    victim.killed = 20s;
    history.add_view({1, 0});
    history.on_down(observer, 1, 25s);
    CHECK(figure({run}, "false_deaths") == 1);
    CHECK(figure({run}, "last_false_death") == 2000);
    CHECK(figure({run}, "detect_max") == 5000);
}

TEST_CASE("every scene of the matrix parses") {
    const auto lines =
        read_scenes(joinery_test::checkout() / "tests/gossip/support/matrix/scenes.txt");
    REQUIRE(lines.contains("hub-killed"));
    for (const auto& each : lines) {
        CAPTURE(each.first);
        CHECK_NOTHROW(parse_scene(each.second));
    }
}

TEST_CASE("a scene may repeat an action, name a zone and override an option") {
    const scene parsed = parse_scene("nodes=3 1+2*3:kill:# 0:partition:z1 zones=3 nodes=6");
    REQUIRE(parsed.actions.size() == 4);
    CHECK((parsed.actions[2].at == 5s));
    CHECK(parsed.actions[2].who.listed == std::set<std::size_t>{2});
    CHECK(parsed.actions[3].who.listed == std::set<std::size_t>{1, 4});
}

TEST_CASE("zones may have different sizes") {
    const scene parsed = parse_scene("zone_sizes=3,2,1 0:kill:z1");
    CHECK(parsed.given.nodes == 6);
    CHECK(parsed.actions.at(0).who.listed == std::set<std::size_t>{3, 4});
    CHECK_THROWS_AS(parse_scene("zone_sizes=3,2 nodes=6"), bad_scene);
    CHECK_THROWS_AS(parse_scene("zone_sizes="), bad_scene);
}

TEST_CASE("the error of a bad scene names the word and its fault") {
    const std::vector<std::pair<const char*, const char*>> errors{
        {"node=3", "node=3: there is no option \"node\""},
        {"rate=fast", "rate=fast: \"fast\" is not a number"},
        {"nodes=2.5", "nodes=2.5: 2.5 is not a whole number"},
        {"loss=10", "loss=10: 10 is not between 0 and 1"},
        {"await=1", "await needs replica=1"},
        {"kill", "kill: it is neither NAME=NUMBER nor SECOND:VERB"},
        {"1:stop:0", "1:stop:0: there is no verb \"stop\""},
        {"1:pause:0", "1:pause:0: the form is SECOND:pause:WHO:SECONDS"},
        {"1:kill:5", "1:kill:5: 5 is not between 0 and 4"},
        {"1*3:heal", "1*3:heal: a series is FIRST+STEP*COUNT"},
        {"11:heal", "11:heal: second 11 is before the ramp or after the last write"}};
    for (const auto& each : errors)
        CHECK_THROWS_WITH_AS(parse_scene(each.first), each.second, bad_scene);
}

TEST_CASE("a p99 needs 1,000 samples, which may come from several runs") {
    result run;
    for (int ms = 1; ms <= 500; ++ms) run.latencies["delay"].add(ms * 1ms);
    CHECK(figure({run}, "delay_max") == 500);
    CHECK_THROWS_AS(figure({run}, "delay_p99"), std::domain_error);
    CHECK(figure({run, run}, "delay_p99") == 496);
}

TEST_CASE_FIXTURE(overwritten_key, "an overwrite delivers the writes that it replaces") {
    show({last});
    CHECK(closed("delay_max") == 4000);
    for (const std::string& each : violations) CHECK(figure({run}, each) == 0);
}

TEST_CASE_FIXTURE(overwritten_key, "a last write that a member never shows is lost") {
    show({second});
    CHECK(closed("lost") == 1);
}

TEST_CASE_FIXTURE(overwritten_key, "a key that goes without a remove has vanished") {
    show({last, 0});
    CHECK(closed("vanished") == 1);
}

TEST_CASE_FIXTURE(overwritten_key, "a removed key that stays is undead") {
    remove();
    show({last});
    CHECK(closed("undead") == 1);
}

TEST_CASE_FIXTURE(overwritten_key, "only a value that was seen cancelled counts as returned") {
    remove();
    SUBCASE("one whose overwrite was missed") {
        show({last, 0, first, 0});
        CHECK(closed("returned") == 0);
    }
    SUBCASE("a delayed overwrite, after a repair") {
        show({first, 0, last, 0});
        CHECK(closed("returned") == 0);
    }
    SUBCASE("the one that went") {
        show({first, 0, last, 0, first, 0});
        CHECK(closed("returned") == 1);
    }
}

TEST_CASE("behind a tombstone, any value counts as returned") {
    result run;
    ledger history(run, 0s, {});
    view& only = history.add_view({});
    const key_id key = history.new_key();
    const write_id first = history.add_write(only, key, false, 1s);
    const write_id last = history.add_write(only, key, false, 2s);
    history.add_write(only, key, true, 3s);
    for (const write_id each : {first, write_id{0}, last}) history.on_change(only, key, each, 4s);
    CHECK(figure({run}, "returned") == 1);
}

} // namespace matrix_player_test
