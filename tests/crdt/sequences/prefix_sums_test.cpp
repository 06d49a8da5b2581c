// SPDX-License-Identifier: Apache-2.0
#include <crdt/detail/sequence/prefix_sums.hpp>
#include <crdt/detail/sequence/sequence_items.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <random>
#include <vector>

namespace prefix_sums_test {

using joinery::crdt::detail::sequence_size;

TEST_CASE("prefix sums follow parts that come, go and change, also before they settle") {
    std::mt19937 random(1);
    joinery::crdt::detail::prefix_sums<sequence_size> sums;
    std::vector<std::size_t> plain;
    for (int step = 0; step < 2000; ++step) {
        const std::size_t at = random() % (plain.size() + 1), size = 1 + random() % 9;
        const auto position = plain.begin() + static_cast<std::ptrdiff_t>(at);
        const auto what = at == plain.size() ? 0 : random() % 6;
        if (what < 3) {
            sums.reserve(plain.size() + 1);
            sums.insert(at, {.count = size});
            plain.insert(position, size);
        } else if (what == 3) {
            const std::size_t n = std::min<std::size_t>(size % 4, plain.size() - at);
            sums.erase(at, at + n);
            plain.erase(position, position + static_cast<std::ptrdiff_t>(n));
        } else if (what == 4) {
            sums.set(at, {.count = size});
            plain[at] = size;
        } else {
            sums.add(at, {.count = size});
            plain[at] += size;
        }
        if (step % 5 != 0) continue;
        sums.settle();
        bool is_right = true;
        for (std::size_t part = 0, sum = 0; part != plain.size(); sum += plain[part++]) {
            std::size_t offset = sum + 1;
            is_right = is_right && sums.before(part).count == sum &&
                       sums.find(&sequence_size::count, offset) == part && offset == 1;
        }
        REQUIRE(is_right);
    }
}

} // namespace prefix_sums_test
