// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../support/samples.hpp"

#include <wire/json.hpp>

#include <limits>

namespace forged_test {

using namespace stream_test;
using stream::checkpoint;
using stream::verdict;

namespace {

constexpr std::uint64_t last = std::numeric_limits<std::uint64_t>::max();
const std::vector<std::string> three{"a", "b", "c"};

checkpoint running() {
    auto state = with_plan(three, stream::ack_policy::majority);
    for (std::uint64_t epoch = 1; epoch < 4; ++epoch) stabilise(state, epoch, three);
    return state;
}

// Bytes that anybody can make who knows the plan: a floor with a certificate that nobody signed.
std::vector<std::byte> bare_floor(std::uint64_t epoch, std::uint64_t generation,
                                  const stream::certificate& proof) {
    wire::writer w;
    w.varint(epoch);
    w.varint(generation);
    w.u8(1);
    proof.write(w);
    for (int table = 0; table < 3; ++table) w.varint(0);
    return w.take();
}

// What the first release wrote: epoch 1 of two members stable, the floor there, and a second plan.
constexpr std::string_view stored_floor =
    "4a4e014dc0643c0101010101a22e367718b9c5b191487320c9dabefcb7bb44ef716fe808ba5b99989b17"
    "fdff02027030ffbe6046298f0ea167e50a597de06a6266000105696e2d7030e807d00fde070109000000"
    "027031ffbe6046298f0ea167e50a597de06a6266000105696e2d7031e807d00fde0701090000000201a2"
    "2e367718b9c5b191487320c9dabefc0100020270300270310001021cf65960778f339d664136fb064d9b"
    "090203030270300270310270320002020101a22e367718b9c5b191487320c9dabefc02703001ffbe6046"
    "298f0ea167e50a597de06a6266000105696e2d7030e807d00fde07010900027731030101a22e367718b9"
    "c5b191487320c9dabefc02703101ffbe6046298f0ea167e50a597de06a6266000105696e2d7031e807d0"
    "0fde0701090002773203010101a22e367718b9c5b191487320c9dabefcb7bb44ef716fe808ba5b99989b"
    "17fdff02027030ffbe6046298f0ea167e50a597de06a6266000105696e2d7030e807d00fde0701090002"
    "7031ffbe6046298f0ea167e50a597de06a6266000105696e2d7031e807d00fde070109000103";

} // namespace

TEST_CASE("a floor that no quorum signed neither drops nor restores anything") {
    const auto before = running();
    const auto plan_id = before.plan_for(4)->id();
    std::vector<stream::submission> invented;
    for (const auto& member : three) {
        auto what = said(last, member, "invented", "", 0);
        what.plan = plan_id;
        invented.push_back(what);
    }
    const auto forged = stream::certificate::of(last, 1, plan_id, invented);
    auto honest = *before.latest();
    for (auto& each : honest.submissions) each = each.without_witness();
    for (const auto& bytes : {bare_floor(last, 1, forged), bare_floor(3, last, honest)}) {
        auto state = before;
        wire::reader r(bytes);
        checkpoint claim;
        wire::get(r, claim);
        state.merge(claim);
        CHECK(state.floor() == 0);
        CHECK(state.oldest_generation() == 0);
        CHECK(state.latest() == before.latest());
        CHECK(state.submit(said(4, "a", "a")).first == verdict::accepted);
    }
}

TEST_CASE("a submission cannot build on a later one") {
    auto state = running();
    const auto later = said(5, "a", "later");
    REQUIRE(state.submit(later).first == verdict::accepted);
    auto what = said(4, "a", "earlier");
    what.base = stream::increment{5, later.root, later.root, 5, 1};
    CHECK(state.submit(what).first == verdict::bad_base);
}

TEST_CASE("a floor without any certificate is no value") {
    for (const auto& [epoch, generation] : {std::pair{3, 0}, std::pair{0, 1}, std::pair{0, 0}}) {
        wire::writer w;
        w.varint(static_cast<std::uint64_t>(epoch));
        w.varint(static_cast<std::uint64_t>(generation));
        for (int empty = 0; empty < 4; ++empty) w.varint(0); // proofs, and three tables
        wire::reader r(w.bytes());
        checkpoint claim;
        wire::get(r, claim);
        CHECK(r.ok() == (epoch == 0 && generation == 0));
    }
}

TEST_CASE("above every plan that was claimed there is a next one") {
    auto state = running();
    checkpoint evil;
    evil.set_plan(plan_of(last, {"x"}, 0, stream::ack_policy::majority));
    state.merge(evil);
    CHECK(state.plan_for(4)->generation == 1);
    CHECK(state.submit(said(4, "a", "a")).first == verdict::accepted);
    // One within reach takes over, and the members can take over again.
    for (int times = 0; times < 100; ++times) {
        const auto now = state.plan_for(5)->generation;
        checkpoint next;
        next.set_plan(plan_of(now + (last - now) / 8, {"x"}, 0, stream::ack_policy::majority));
        state.merge(next);
        CHECK(state.plan_for(5)->generation > now);
        state.set_plan(state.plan_for(5)->successor(three, 5));
        CHECK(state.plan_for(5)->members == three);
    }
    CHECK(state.submit(said(5, "a", "a")).first == verdict::accepted);
}

TEST_CASE("there are epochs and generations above every floor") {
    checkpoint evil;
    evil.set_plan(plan_of(1, {"x"}, last - 9, stream::ack_policy::majority));
    stabilise(evil, last - 9, {"x"});
    if (const auto proof = evil.latest()) evil.raise_floor(*proof);
    CHECK(evil.floor() == last / 2 + 1);
    CHECK(wire::decode<checkpoint>(wire::encode(evil)) == evil);
    auto state = running();
    state.merge(evil);
    CHECK(state.submit(said(4, "a", "a")).first == verdict::stale);
    CHECK(state.submit(said(state.floor() + 1, "a", "a")).first == verdict::accepted);
}

TEST_CASE("a stored floor of the first release is proven by the records beside it") {
    auto state = wire::decode<checkpoint>(wire::from_hex(stored_floor));
    CHECK(state.floor() == 1);
    CHECK(state.oldest_generation() == 1);
    REQUIRE(state.latest().has_value());
    CHECK(state.latest()->epoch == 1);
    CHECK(state.submissions(1).size() == 2);
    CHECK(state.submit(said(0, "p0", "x")).first == verdict::stale);
    CHECK(wire::decode<checkpoint>(wire::encode(state)) == state);
    checkpoint peer;
    peer.merge(state);
    CHECK(peer == state);
}

} // namespace forged_test
