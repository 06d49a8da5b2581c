// SPDX-License-Identifier: Apache-2.0
#include <wire/detail/shared/name_of.hpp>

#include <doctest/doctest.h>

#include <cstdint>

namespace name_of_test {

enum class colour : std::uint8_t { red, green = 2 };

TEST_CASE("an enumerator has its name, and another value has none") {
    CHECK(joinery::wire::name_of(colour::green) == "green");
    CHECK(joinery::wire::name_of(colour{1}).empty());
}

} // namespace name_of_test
