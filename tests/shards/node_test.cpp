// SPDX-License-Identifier: Apache-2.0
#include "accounts.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <numeric>
#include <string>

namespace node_test {

using namespace shard_tests;
using namespace std::chrono_literals;
using shards::outcome;

TEST_CASE("a write through one member is read, and counted, through the others") {
    bank all(5, {.shards = 64});
    const auto first = all.write(4, "anna", increment{}, {.deadline = 1min});
    REQUIRE(first.outcome == outcome::done);
    REQUIRE(all.settle());
    for (std::size_t i = 0; i < 100; ++i) {
        const std::string space = "s" + std::to_string(i % 40);
        const auto written = all.write(i % 5, space, increment{});
        REQUIRE(written.outcome == outcome::done);
        const auto seen = all.read((i + 1) % 5, space, {.after = written.token});
        CHECK(seen.value.value_or(account{}).count.value() == i / 40 + 1);
    }
    const auto sums = all.scatter(2, total{});
    CHECK(sums.covered == 1);
    CHECK(std::accumulate(sums.answers.begin(), sums.answers.end(), std::uint64_t{0}) == 101);

    for (std::size_t i = 0; i < 5; ++i) all.restart(i);
    all.add();
    all.net.run_for(3s);
    REQUIRE(all.settle());
    all[0].drain();
    REQUIRE(all.net.run_until([&] { return all[0].drained(); }, 60s));
    all.net.stop(0);
    REQUIRE(all.settle());
    const auto later = all.scatter(5, total{});
    CHECK(std::accumulate(later.answers.begin(), later.answers.end(), std::uint64_t{0}) == 101);
}

} // namespace node_test
