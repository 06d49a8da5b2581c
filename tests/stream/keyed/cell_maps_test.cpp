// SPDX-License-Identifier: Apache-2.0
#include <stream/detail/keyed/cell_maps.hpp>

#include <doctest/doctest.h>

#include <map>
#include <random>
#include <string>

namespace cell_maps_test {

TEST_CASE("hashed cells equal a plain map, and stay in their places") {
    joinery::stream::detail::keyed::hashed_cells<unsigned> cells;
    std::mt19937 random;
    for (const unsigned keys : {3U, 2000U, 8U, 100U}) {
        std::map<std::string, const unsigned*> places;
        for (unsigned step = 0; step < 10 * keys; ++step) {
            const std::size_t number = random() % keys;
            const std::string key = std::to_string(number) + std::string(number % 40, 'k');
            const auto known = places.find(key);
            REQUIRE(cells.find(key) == (known == places.end() ? nullptr : known->second));
            if (known == places.end()) {
                places[key] = &cells.add(key, step);
                REQUIRE(*places[key] == step);
            } else if (random() % 2 == 0) {
                cells.erase(key);
                places.erase(known);
            }
            REQUIRE(cells.empty() == places.empty());
        }
        std::map<std::string, const unsigned*> visited;
        cells.for_each([&](auto key, const unsigned& cell) { visited[std::string(key)] = &cell; });
        CHECK(visited == places);
        cells.clear();
        CHECK(cells.empty());
    }
}

} // namespace cell_maps_test
