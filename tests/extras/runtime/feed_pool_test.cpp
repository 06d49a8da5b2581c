// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include <extras/detail/runtime/jobs/feed_pool.hpp>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <set>
#include <stdexcept>
#include <thread>
#include <vector>

namespace feed_pool_test {

using joinery::extras::detail::feed_pool;
using namespace std::chrono_literals;

TEST_CASE("feed_pool: each record is processed once, a partition in one thread at a time") {
    feed_pool pool(4, 200us);
    std::array<int, 7> left{5000, 0, 1, 3000, 20000, 2, 9000};
    std::array<std::atomic<int>, 7> inside{};
    std::atomic<int> processed = 0;
    std::atomic<int> overlaps = 0;
    while (pool(left.size(), [&](std::size_t i) {
        overlaps += inside[i]++;
        const bool has_one = left[i] != 0;
        if (has_one) --left[i], ++processed;
        --inside[i];
        return has_one;
    })) {}
    CHECK(processed == 37003);
    CHECK(overlaps == 0);
    CHECK_FALSE(pool(0, [](std::size_t) { return true; }));
}

TEST_CASE("feed_pool: partitions with a backlog run at the same time, in each turn") {
    feed_pool pool(3, 10s);
    for (int turn = 0; turn < 20; ++turn) {
        std::array<std::atomic<bool>, 3> is_there{};
        const auto has_to_wait = [&](std::size_t i) {
            is_there[i] = true;
            std::this_thread::yield();
            return !std::ranges::all_of(is_there, [](const auto& each) { return each.load(); });
        };
        REQUIRE_FALSE(pool(3, has_to_wait));
    }
}

TEST_CASE("feed_pool: without a backlog the caller does all of it") {
    feed_pool pool(4);
    std::array<std::thread::id, 50> by{};
    CHECK_FALSE(pool(by.size(), [&](std::size_t i) {
        by[i] = std::this_thread::get_id();
        std::this_thread::yield();
        return false;
    }));
    CHECK(std::set(by.begin(), by.end()) == std::set{std::this_thread::get_id()});
}

TEST_CASE("feed_pool: under overload each partition is called in each turn, and first in its own") {
    feed_pool pool(1, 0s);
    for (std::size_t turn = 0; turn < 32; ++turn) {
        std::vector<std::size_t> order;
        CHECK(pool(3, [&](std::size_t i) {
            order.push_back(i);
            return true;
        }));
        const std::size_t first = turn / 8;
        CHECK(order == std::vector{first % 3, (first + 1) % 3, (first + 2) % 3});
    }
}

TEST_CASE("feed_pool: what another thread throws comes out of the turn") {
    feed_pool pool(2, 10s);
    std::atomic<bool> has_thrown = false;
    const auto second_throws = [&](std::size_t i) {
        if (i == 0) return !has_thrown;
        has_thrown = true;
        throw std::runtime_error("unreadable");
    };
    CHECK_THROWS_WITH(pool(2, second_throws), "unreadable");
    CHECK_FALSE(pool(2, [](std::size_t) { return false; }));
}

TEST_CASE("feed_pool: a turn ends only when the other threads have finished their calls") {
    std::atomic<bool> has_begun = false;
    std::atomic<bool> has_finished = false;
    const auto second_is_slow = [&](std::size_t i) {
        if (i == 0) return !has_begun;
        has_begun = true;
        std::this_thread::sleep_for(100ms);
        has_finished = true;
        return false;
    };
    feed_pool pool(2, 10s);
    pool(2, second_is_slow);
    CHECK(has_finished.load());
}

} // namespace feed_pool_test
