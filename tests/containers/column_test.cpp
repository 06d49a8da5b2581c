// SPDX-License-Identifier: Apache-2.0
#include <containers/column.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <random>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace column_test {

using joinery::containers::column;

namespace {

// Counts its objects, and fails to make one more than `most`, except by a move.
struct counted {
    static inline int alive = 0, most = 0;

    counted() {
        if (alive >= most) throw std::runtime_error("no more");
        ++alive;
    }
    counted(const counted&) : counted() {}
    counted(counted&&) noexcept { ++alive; }
    ~counted() { --alive; }
};

template <class T, class Make>
void compare_with_vector(unsigned seed, Make make) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    column<T> all;
    std::vector<T> model;
    for (int step = 0; step < 500; ++step) {
        const T value = make(random() % 50);
        const auto to = static_cast<std::ptrdiff_t>(random() % (model.size() + 1));
        const auto both = [&](auto change) { change(all), change(model); };
        switch (random() % 9) {
            case 0: both([&](auto& c) { c.erase(c.begin() + to / 2, c.begin() + to); }); break;
            case 1: both([&](auto& c) { c.resize(static_cast<std::size_t>(to) + 3); }); break;
            case 2: both([&](auto& c) { c.push_back(c.empty() ? value : c.front()); }); break;
            case 3: both([&](auto& c) { c.emplace_back(c.empty() ? value : c.back()); }); break;
            case 4:
                all.erase_if([&](const T& each) { return each < value; });
                std::erase_if(model, [&](const T& each) { return each < value; });
                break;
            case 5: all = column<T>(all); break;
            default: both([&](auto& c) { c.insert(c.begin() + to, value); });
        }
        REQUIRE(std::equal(all.begin(), all.end(), model.begin(), model.end()));
    }
}

} // namespace

TEST_CASE("a column does what a vector does") {
    for (unsigned seed = 1; seed <= 20; ++seed) {
        compare_with_vector<std::size_t>(seed, [](std::size_t n) { return n; });
        compare_with_vector<std::string>(seed, [](std::size_t n) { return std::string(n, 'x'); });
    }
}

TEST_CASE("a column stays as it was if a value cannot be made, and leaks none") {
    counted::most = 9;
    {
        column<counted> few(2), more(5);
        CHECK_THROWS(few.resize(8));
        CHECK_THROWS(few = more);
        CHECK_THROWS_AS(column<int>().reserve(SIZE_MAX / 2), std::length_error);
        CHECK(few.size() == 2);
        CHECK(counted::alive == 7);
    }
    CHECK(counted::alive == 0);
}

TEST_CASE("a column aligns its values") {
    struct alignas(256) wide {};
    for (std::size_t n = 1; n < 10; ++n)
        CHECK(reinterpret_cast<std::uintptr_t>(column<wide>(n).data()) % 256 == 0);
}

} // namespace column_test
