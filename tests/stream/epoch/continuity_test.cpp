// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include <doctest/doctest.h>

#include "../support/samples.hpp"

namespace continuity_test {

using namespace stream_test;
using stream::checkpoint;
using stream::offset_range;
using stream::verdict;
using names = std::vector<std::string>;

namespace {

// Worker a reads in0. The other member of a plan reads in1.
stream::submission covers(std::uint64_t epoch, const std::string& member, offset_range range) {
    auto what = said(epoch, member, member);
    what.offsets = {{member == "a" ? "in0" : "in1", range}};
    return what;
}

struct job {
    stream::plan plan = plan_of(1, {"a", "b"});
    checkpoint state = with_plan({"a", "b"});

    void replan(const names& members, std::uint64_t from) {
        plan = plan.successor(members, from);
        state.set_plan(plan);
    }
    void submit(std::uint64_t epoch, const std::string& member, offset_range range) {
        REQUIRE(state.submit(covers(epoch, member, range)).first == verdict::accepted);
    }
    void submit_all(std::uint64_t epoch, offset_range range) {
        for (const auto& member : plan.members) submit(epoch, member, range);
    }
    // On a replica that has heard only of the plan.
    void submit_unchecked(std::uint64_t epoch, const std::string& member, offset_range range) {
        checkpoint newcomer;
        newcomer.set_plan(plan);
        REQUIRE(state.merge(newcomer.submit(covers(epoch, member, range)).second));
    }
    verdict sign(std::uint64_t epoch) {
        return state.acknowledge_all(epoch, plan.id(), plan.members).first;
    }
    void commit(std::uint64_t epoch, offset_range range) {
        submit_all(epoch, range);
        REQUIRE(sign(epoch) == verdict::accepted);
    }
};

job after_epoch_1() {
    job made;
    made.commit(1, {0, 100});
    return made;
}

// The new owner of in1 begins epoch 2 at `begin`.
job rescaled_at(std::uint64_t begin) {
    job made = after_epoch_1();
    made.replan({"a", "c"}, 2);
    made.submit(2, "a", {100, 200});
    made.submit_unchecked(2, "c", {begin, 200});
    return made;
}

} // namespace

TEST_CASE("a new plan goes on from the stable epoch, whatever the survivors had submitted") {
    for (const std::uint64_t from : {2U, 3U, 4U, 10U}) {
        job run = after_epoch_1();
        run.submit(2, "a", {100, 200});
        run.submit(3, "a", {0, 50, 1});
        run.replan({"a", "c"}, from);
        CHECK(run.state.submit(covers(from, "a", {50, 170})).first == verdict::bad_offsets);
        run.submit_all(from + 1, {170, 180});
        run.commit(from, {100, 170});
        CHECK(run.sign(from + 1) == verdict::accepted);
    }
}

TEST_CASE("a new plan starts over if no epoch is stable, but not from inside an epoch") {
    job run;
    run.submit_all(1, {0, 100});
    run.replan({"a", "c"}, 2);
    for (const std::uint64_t begin : {50U, 150U})
        CHECK(run.state.submit(covers(2, "c", {begin, 200})).first == verdict::bad_offsets);
    run.commit(2, {0, 70});
}

TEST_CASE("a new plan may replay the dead worker's input alone") {
    job run = after_epoch_1();
    run.submit_all(2, {100, 200});
    run.replan({"a", "c"}, 3);
    run.submit(3, "a", {200, 300});
    run.submit(3, "c", {100, 300});
    CHECK(run.sign(3) == verdict::accepted);
}

TEST_CASE("a new plan goes back beyond a stable epoch only with all its inputs") {
    for (const std::uint64_t begin : {100U, 200U}) {
        job run = after_epoch_1();
        run.commit(2, {100, 200});
        run.replan({"a", "c"}, 3);
        run.submit(3, "c", {100, 300});
        run.submit(3, "a", {begin, 300});
        CHECK(run.sign(3) == (begin == 100 ? verdict::accepted : verdict::bad_offsets));
    }
}

TEST_CASE("nobody signs an epoch that skips or repeats input, nor one that builds on it") {
    for (const std::uint64_t begin : {0U, 150U}) {
        job run = rescaled_at(begin);
        const checkpoint before = run.state;
        CHECK(run.sign(2) == verdict::bad_offsets);
        CHECK(run.state == before);
        run.submit_all(3, {200, 300});
        CHECK(run.sign(3) == verdict::bad_offsets);
        run.replan({"a", "d"}, 4);
        run.submit_all(4, {300, 400});
        CHECK(run.sign(4) == verdict::bad_offsets);
        run.replan({"a", "d"}, 5);
        run.commit(5, {100, 200});
    }
}

TEST_CASE("a skip is not signed under one plan either, until the input is reset") {
    job run = after_epoch_1();
    run.submit(2, "a", {100, 200});
    run.submit_unchecked(2, "b", {150, 200});
    CHECK(run.sign(2) == verdict::bad_offsets);
    run.commit(3, {200, 300, 1});
}

TEST_CASE("a skip is not signed when the next plan repeats it") {
    job run = rescaled_at(150);
    run.replan({"a", "c"}, 3);
    run.submit(3, "a", {100, 200});
    run.submit_unchecked(3, "c", {150, 200});
    CHECK(run.sign(3) == verdict::bad_offsets);
}

TEST_CASE("inputs may pause and end, and earlier epochs may be late") {
    job run = after_epoch_1();
    run.replan({"a"}, 2);
    run.commit(2, {100, 200});
    run.replan({"a", "b"}, 3);
    run.submit(3, "a", {200, 300});
    run.submit(3, "b", {100, 300});
    CHECK(run.sign(3) == verdict::accepted);
    run.commit(5, {400, 500});
    run.commit(4, {300, 400});
}

TEST_CASE("a correct processor is never refused, through any series of recoveries") {
    for (const std::uint64_t seed : seeds(2'000)) {
        CAPTURE(seed);
        rng chance(seed);
        job run;
        std::uint64_t stable = 0;
        std::uint64_t stable_end = 0;
        std::uint64_t epoch = 0;
        std::uint64_t end = 0;
        for (int i = 0; i < 30; ++i) {
            if (chance.chance(1, 3)) {
                if (chance.chance(2, 3)) { // otherwise a rescale without a restore
                    epoch = chance.chance(1, 2) ? stable : epoch + chance.below(3);
                    end = stable_end;
                }
                run.replan({"a", "w" + std::to_string(chance.below(2))}, epoch + 1);
            }
            const offset_range range{end, end + chance.below(4)};
            end = range.end;
            ++epoch;
            if (chance.chance(1, 4)) {
                run.commit(epoch, range);
                stable = epoch;
                stable_end = end;
                continue;
            }
            for (const auto& member : run.plan.members)
                if (chance.chance(3, 4)) run.submit(epoch, member, range);
        }
    }
}

TEST_CASE("a discontinuity names its input and offsets") {
    const job run = rescaled_at(150);
    CHECK(run.state.discontinuity(2, run.plan.id()) == stream::offset_mismatch{"in1", 100, 150});
    CHECK_FALSE(run.state.discontinuity(2, {}).has_value());
}

TEST_CASE("the restored certificate names the inputs that a new plan drops or skips") {
    const auto lost = [](const names& members, offset_range range) {
        job run = after_epoch_1();
        run.replan(members, 10);
        run.submit_all(10, range);
        const auto restored = run.state.latest().value_or(stream::certificate{});
        return restored.inputs_not_continued_by(newest(run.state).value_or(restored));
    };
    CHECK(lost({"a", "c"}, {100, 200}).empty());
    CHECK(lost({"a"}, {100, 200}) == names{"in1"});
    CHECK(lost({"a", "c"}, {150, 200}) == names{"in0", "in1"});
    CHECK(lost({"a", "c"}, {100, 200, 1}) == names{"in0", "in1"});
}

} // namespace continuity_test
