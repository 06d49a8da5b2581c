// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../support/samples.hpp"

#include <limits>

namespace open_epochs_test {

using namespace stream_test;
using stream::checkpoint;
using stream::status;
using stream::verdict;

namespace {

const std::vector<std::string> both{"a", "b"};

verdict submit(checkpoint& state, std::uint64_t epoch, const std::string& member) {
    return state.submit(said(epoch, member, member)).first;
}

// One member goes on alone for as long as it may; says the first epoch refused.
std::uint64_t alone(checkpoint& state, std::uint64_t from) {
    std::uint64_t epoch = from;
    while (submit(state, epoch, "a") == verdict::accepted) ++epoch;
    CHECK(submit(state, epoch, "a") == verdict::future);
    return epoch;
}

} // namespace

TEST_CASE("a new plan goes on where too many epochs wait for a lost member") {
    auto state = with_plan(both);
    const auto refused = alone(state, 1);
    CHECK(refused == 1 + checkpoint::max_open_epochs);
    const auto old = *state.plan_for(refused);
    state.set_plan(old.successor({"a"}, refused));
    CHECK(submit(state, refused, "a") == verdict::accepted);
    acknowledge(state, refused, {"a"});
    CHECK(state.latest()->epoch == refused);
    state.raise_floor(*state.latest());
    CHECK(state.floor() == refused);
    stabilise(state, refused + 1, {"a"});
    CHECK(state.latest()->epoch == refused + 1);
}

TEST_CASE("epochs may be named by the clock, and a pause skips some") {
    for (const std::uint64_t now : {1'025ULL, 1'700'000'000ULL, 1'700'000'000'000'000'000ULL}) {
        auto state = with_plan(both);
        std::uint64_t epoch = now;
        for (const std::uint64_t pause : {1ULL, 1ULL, 1'000'000'000ULL, 1ULL}) {
            stabilise(state, epoch, both);
            CHECK(state.status_of(epoch) == status::stable);
            epoch += pause;
        }
        CHECK(state.raise_floor(*state.latest()) != checkpoint{});
        CHECK(submit(state, epoch + 5'000, "a") == verdict::accepted);
        // Who is late finishes what others began, however far apart.
        CHECK(submit(state, epoch + 5'000, "b") == verdict::accepted);
    }
}

TEST_CASE("a member alone is bounded wherever the epochs begin") {
    const std::uint64_t now = 1'700'000'000;
    auto state = with_plan(both);
    CHECK(alone(state, now) == now + checkpoint::max_open_epochs);
    CHECK(submit(state, std::numeric_limits<std::uint64_t>::max(), "a") == verdict::future);
    CHECK(submit(state, now - 1, "a") == verdict::future);
    CHECK(submit(state, now, "b") == verdict::accepted);
}

TEST_CASE("finished epochs are bounded too, until the floor rises") {
    auto state = with_plan({"a"});
    std::uint64_t epoch = 1;
    for (; submit(state, epoch, "a") == verdict::accepted; ++epoch)
        acknowledge(state, epoch, {"a"});
    CHECK(epoch == 1 + checkpoint::max_open_epochs);
    state.raise_floor(*state.latest());
    CHECK(submit(state, epoch, "a") == verdict::accepted);
}

TEST_CASE("epochs near the floor count towards the limit too") {
    auto from_zero = with_plan({"a"}), high_first = from_zero;
    CHECK(alone(from_zero, 0) == checkpoint::max_open_epochs);
    CHECK(alone(high_first, 5'000) == 5'000 + checkpoint::max_open_epochs);
    CHECK(submit(high_first, 0, "a") == verdict::future);
}

} // namespace open_epochs_test
