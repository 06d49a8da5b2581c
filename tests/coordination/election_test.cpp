// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "table.hpp"

#include <coordination/election.hpp>
#include <gossip/event.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <vector>

namespace election_test {

namespace coordination = joinery::coordination;
namespace gossip = joinery::gossip;
using coordination::election;
using coordination_test::candidate;
using coordination_test::table;
using std::chrono::seconds;

namespace {

std::vector<election> candidates(table& t, std::uint64_t size) {
    std::vector<election> all;
    for (std::uint64_t id = 1; id <= size; ++id) {
        all.emplace_back(candidate(id));
        t.settle(all.back());
    }
    t.settle_all(all);
    return all;
}

} // namespace

TEST_CASE("all know the leader, and the next one follows who resigns") {
    table t;
    auto all = candidates(t, 5);
    CHECK(all[0].leads(t.now));
    for (const election& each : all) CHECK(each.leader()->who == "process 1");
    all[0].resign();
    t.settle_all(all);
    CHECK(all[1].leads(t.now));
    for (const election& each : all) CHECK(each.leader()->who == "process 2");
    CHECK(all[1].fence().token > all[0].fence().token);
    all[0].stand();
    t.settle_all(all);
    CHECK(all[1].leads(t.now));
}

TEST_CASE("a leader that gossip reports down is replaced at once, in two requests") {
    table t;
    auto all = candidates(t, 3);
    const auto writes = t.store.writes();
    gossip::event told;
    told.kind = gossip::event_kind::member_suspect;
    told.name = "process 1";
    all[1].receive(told);
    t.settle(all[1]);
    CHECK_FALSE(all[1].leads(t.now));
    told.kind = gossip::event_kind::member_down;
    all[1].receive(told);
    t.step(all[1]);
    CHECK(all[1].leads(t.now));
    CHECK(t.store.writes() == writes + 1);

    // It was alive.
    CHECK(all[0].leads(t.now));
    CHECK_FALSE(t.writes(all[0]));
    t.settle(all[0]);
    CHECK_FALSE(all[0].leads(t.now));
    CHECK(all[0].statistics().deposed == 1);
    // It stands again, at the end of the line.
    t.settle_all(all);
    all[1].resign();
    t.settle_all(all);
    CHECK(all[2].leads(t.now));
}

TEST_CASE("whoever leads has lost it before another one leads, and stands again") {
    table t;
    auto all = candidates(t, 5);
    std::uint64_t last = 0;
    for (std::size_t round = 0; round < 20; ++round) {
        election& now = all[round % 5];
        REQUIRE(now.leads(t.now));
        CHECK(now.fence().token > last);
        last = now.fence().token;
        for (int i = 0; i < 3; ++i) {
            t.now += seconds(1);
            CHECK(std::count_if(all.begin(), all.end(),
                                [&](const election& each) { return each.leads(t.now); }) <= 1);
            for (election& each : all)
                if (&each != &now) t.settle(each);
        }
        t.settle_all(all);
    }
}

} // namespace election_test
