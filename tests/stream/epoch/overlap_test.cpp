// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../support/samples.hpp"

#include <algorithm>

namespace overlap_test {

using namespace stream_test;
using stream::checkpoint;
using stream::status;
using stream::verdict;

namespace {

const std::vector<std::string> workers{"w1", "w2", "w3"};

stream::submission counted(const std::string& worker, std::uint64_t begin, std::uint64_t end) {
    auto what = said(1, worker, worker);
    what.offsets = {{"in", {begin, end}}};
    return what;
}

// Each submission is heard by another replica; then they meet.
checkpoint heard_apart(const std::vector<stream::submission>& all) {
    const auto start = with_plan(workers);
    auto met = start;
    for (const auto& each : all) {
        auto replica = start;
        CHECK(replica.submit(each).first == verdict::accepted);
        met.merge(replica);
    }
    return met;
}

} // namespace

TEST_CASE("two workers that counted the same input make the epoch conflicted") {
    const auto first = counted("w1", 0, 100), second = counted("w2", 50, 60);
    for (const auto& third : {said(1, "w3", "w3"), counted("w3", 100, 120)}) {
        auto state = heard_apart({first, second, third});
        CHECK(state.status_of(1) == status::conflicted);
        CHECK_FALSE(newest(state).has_value());
        const auto evidence = state.evidence();
        REQUIRE(evidence.size() == 1);
        CHECK(evidence[0].plan_id == state.plan_for(1)->id());
        std::vector<std::string> who{evidence[0].first.member, evidence[0].second.member};
        CHECK(evidence[0].first.digest() < evidence[0].second.digest());
        std::sort(who.begin(), who.end());
        CHECK(who == std::vector<std::string>{"w1", "w2"});
        for (const auto& worker : workers)
            CHECK(state.acknowledge(1, state.plan_for(1)->id(), worker).first == verdict::conflict);
        CHECK_FALSE(state.latest().has_value());
    }
}

TEST_CASE("workers that share an input one after the other do not conflict") {
    auto state = heard_apart({counted("w1", 0, 50), counted("w2", 50, 60), counted("w3", 60, 60)});
    CHECK(state.status_of(1) == status::complete);
    CHECK(state.evidence().empty());
    acknowledge(state, 1, workers);
    CHECK(state.status_of(1) == status::stable);
}

TEST_CASE("a partition that another member counted too is a conflict") {
    auto other = said(1, "w2", "w2");
    other.offsets["w1"] = {19, 20};
    const auto state = heard_apart({said(1, "w1", "w1"), other});
    CHECK(state.status_of(1) == status::conflicted);
    CHECK(state.evidence().size() == 1);
}

} // namespace overlap_test
