// SPDX-License-Identifier: Apache-2.0
#include "../support/repair_lag.hpp"

#include <doctest/doctest.h>

TEST_CASE("what a restarted node alone has arrives as soon while others write") {
    CHECK(joinery::repair_lag::busy_over_still(6) < 3);
}
