// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../support/samples.hpp"

#include <algorithm>
#include <ctime>
#include <limits>

namespace many_members_test {

using namespace stream_test;
using stream::checkpoint;
using stream::status;
using stream::verdict;

namespace {

std::vector<std::string> members(std::size_t count) {
    std::vector<std::string> all;
    for (std::size_t i = 0; i < count; ++i) all.push_back("p" + std::to_string(10'000 + i));
    return all;
}

} // namespace

TEST_CASE("many members acknowledge in one act what each would alone") {
    const auto all = members(300);
    auto one_by_one = with_plan(all);
    complete(one_by_one, 1, all);
    auto at_once = one_by_one, peer = one_by_one;
    const auto plan_id = at_once.plan_for(1)->id();
    acknowledge(one_by_one, 1, all);
    const std::vector<std::string> half(all.begin(), all.begin() + 150);
    const auto [how, delta] = at_once.acknowledge_all(1, plan_id, half);
    CHECK(how == verdict::accepted);
    CHECK(at_once.status_of(1) == status::complete);
    // Who signed already adds nothing, and the list of submissions is told once.
    const auto [again, rest] = at_once.acknowledge_all(1, plan_id, all);
    CHECK(again == verdict::accepted);
    CHECK(wire::encode(rest).size() < 100);
    CHECK(at_once == one_by_one);
    CHECK(at_once.acknowledge_all(1, plan_id, all) == std::pair{verdict::duplicate, checkpoint{}});
    peer.merge(rest);
    peer.merge(delta);
    CHECK(peer == at_once);
    CHECK(peer.latest()->epoch == 1);
}

TEST_CASE("to acknowledge for a thousand members costs little more than for one") {
    const auto all = members(1'000);
    auto start = with_plan(all);
    complete(start, 1, all);
    const auto plan_id = start.plan_for(1)->id();
    const auto cost = [&](std::size_t count) {
        const std::span who(all.data(), count);
        auto least = std::numeric_limits<std::clock_t>::max();
        for (int i = 0; i < 3; ++i) {
            auto state = start;
            const auto before = std::clock();
            CHECK(state.acknowledge_all(1, plan_id, who).first == verdict::accepted);
            least = std::min(least, std::clock() - before);
        }
        return least;
    };
    CHECK(cost(1'000) < 20 * cost(1));
}

TEST_CASE("members that signed another root are left out of a common act") {
    const std::vector<std::string> four{"p0", "p1", "p2", "p3"}, two{"p0", "p1"};
    auto state = with_plan(four, stream::ack_policy::majority);
    complete(state, 4, four);
    const auto old = state.plan_for(4)->id();
    CHECK(state.acknowledge(4, old, "p0").first == verdict::accepted);
    state.set_plan(plan_of(2, two, 3));
    complete(state, 4, two);
    const auto next = state.plan_for(4)->id();
    const std::vector<std::string> stranger{"p1", "p2"};
    CHECK(state.acknowledge_all(4, next, stranger) == std::pair{verdict::not_member, checkpoint{}});
    CHECK(state.acknowledge_all(4, next, two).first == verdict::accepted);
    CHECK(state.status_of(4, next) == status::complete);
    CHECK(state.acknowledge_all(4, next, two) == std::pair{verdict::conflict, checkpoint{}});
    CHECK(state.acknowledge_all(4, next, std::vector<std::string>{}) ==
          std::pair{verdict::duplicate, checkpoint{}});
}

TEST_CASE("a forged list of some members is not taken for the epoch's") {
    const std::vector<std::string> three{"p0", "p1", "p2"}, two{"p0", "p1"};
    auto state = with_plan(three, stream::ack_policy::majority);
    complete(state, 1, three);
    const auto plan_id = state.plan_for(1)->id();
    auto list = newest(state)->submissions;
    list.pop_back();
    for (auto& each : list) each = each.without_witness();
    const auto root = stream::certificate::of(1, 1, plan_id, list).global_root;
    wire::writer w; // no floors, plans or cells, and one acknowledged root
    for (const unsigned zero : {0U, 0U, 0U, 0U, 0U}) w.varint(zero);
    w.varint(1);
    stream::detail::ack_key{1, {1, plan_id}, root}.write(w);
    stream::detail::ack(list, {}).write(w);
    const auto bytes = w.take();
    wire::reader r(bytes);
    checkpoint forged;
    wire::get(r, forged);
    REQUIRE(r.ok());
    state.merge(forged);
    CHECK(state.acknowledge_all(1, plan_id, two).first == verdict::accepted);
    CHECK(state.latest()->submissions.size() == 3);
}

} // namespace many_members_test
