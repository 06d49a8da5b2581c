// SPDX-License-Identifier: Apache-2.0
#include <merkle/detail/position_set.hpp>
#include <wire/hash.hpp>

#include <doctest/doctest.h>

#include <cstdint>

namespace position_set_test {

TEST_CASE("a position is new exactly once, and many share a block in any order") {
    constexpr std::uint64_t count = 5000;
    std::uint64_t (*position)(std::uint64_t) = [](std::uint64_t n) { return n; };
    SUBCASE("ascending") {}
    SUBCASE("descending") {
        position = [](std::uint64_t n) { return ~n; };
    }
    SUBCASE("scattered") { position = joinery::wire::mix; }

    joinery::merkle::detail::position_set reported;
    for (std::uint64_t n = 0; n < count; ++n) REQUIRE(reported.insert(position(n)));
    for (std::uint64_t n = 0; n < count; ++n) REQUIRE(!reported.insert(position(n)));
    CHECK(reported.block_count() >= count / 256);
    CHECK(reported.block_count() <= count / 128);
    reported.clear();
    CHECK(reported.insert(position(0)));
}

} // namespace position_set_test
