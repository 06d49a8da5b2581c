// SPDX-License-Identifier: Apache-2.0
// Copies of some CRDTs share memory. Threads may still use them as if they did not.
#include "../../crdt/support/rich_buffer.hpp"

#include <crdt/hyperloglog.hpp>
#include <crdt/quantiles.hpp>
#include <crdt/rich_text.hpp>
#include <crdt/text.hpp>
#include <crdt/top.hpp>

#include <doctest/doctest.h>

#include <array>
#include <cstddef>
#include <latch>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace shared_copies_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;

namespace {

const crdt::replica_id writer{1};
constexpr std::size_t thread_count = 4;

// Each thread gets a copy and reads it. Odd ones then drop it, and even ones change it, so the last
// owner may change what the others have just read.
template <class State, class Change, class Read>
void check_copies(Change change, Read read) {
    for (int round = 0; round < 20; ++round) {
        State original;
        for (int n = 0; n < 50; ++n) change(original, n);
        const auto bytes = wire::encode(original);
        auto expected = wire::decode<State>(bytes);
        const auto before = read(expected);
        change(expected, round);

        std::vector<State> copies(thread_count, original);
        original = {};
        std::array<bool, thread_count> is_right{};
        const auto work = [&](std::size_t i) {
            State copy = std::move(copies[i]);
            is_right[i] = read(copy) == before && wire::encode(copy) == bytes;
            if (i % 2 != 0) return;
            change(copy, round);
            is_right[i] = is_right[i] && read(copy) == read(expected);
        };
        std::vector<std::thread> threads;
        for (std::size_t i = 0; i < thread_count; ++i) threads.emplace_back(work, i);
        for (std::thread& each : threads) each.join();
        for (const bool each : is_right) REQUIRE(each);
    }
}

void type_and_mark(crdt::rich_text& text, int n) {
    const auto at = static_cast<std::size_t>(n) / 2;
    text.insert(writer, at, "ab");
    text.mark(writer, at, 2, n % 3 == 0 ? "bold" : "color", std::to_string(n));
}

} // namespace

TEST_CASE("threads read, change and drop their copies of one sketch") {
    check_copies<crdt::quantiles>([](auto& all, int n) { all.add(writer, n * 1.5); },
                                  [](const auto& all) { return all.total().entries(); });
    check_copies<crdt::top<3>>([](auto& all, int n) { all.insert(writer, std::to_string(n)); },
                               [](const auto& all) { return all.json(); });
    check_copies<crdt::hyperloglog<int>>([](auto& all, int n) { all.insert(n); },
                                         [](const auto& all) { return all.value(); });
}

TEST_CASE("threads read, change and drop their copies of one text") {
    const auto type = [](crdt::text& text, int n) {
        text.insert(writer, static_cast<std::size_t>(n) / 2, std::to_string(n));
    };
    check_copies<crdt::text>(type, [](const crdt::text& text) { return text.value(); });
}

TEST_CASE("threads read, change and drop their copies of one rich text") {
    check_copies<crdt::rich_text>(type_and_mark, joinery::testing::marked_up<crdt::rich_text>);
}

TEST_CASE("threads read and copy one rich text at once, although the first read builds its index") {
    using joinery::testing::marked_up;
    crdt::rich_text original;
    for (int n = 0; n < 50; ++n) type_and_mark(original, n);
    for (int round = 0; round < 20; ++round) {
        const auto text = wire::decode<crdt::rich_text>(wire::encode(original));
        std::array<std::string, thread_count> shown;
        std::latch start(thread_count);
        std::vector<std::thread> threads;
        for (std::size_t i = 0; i < thread_count; ++i)
            threads.emplace_back([&, i] {
                start.arrive_and_wait();
                shown[i] = i % 2 == 0 ? marked_up(text) : marked_up(crdt::rich_text(text));
            });
        for (std::thread& each : threads) each.join();
        for (const std::string& each : shown) REQUIRE(each == marked_up(original));
    }
}

} // namespace shared_copies_test
