// SPDX-License-Identifier: Apache-2.0
#define DOCTEST_CONFIG_IMPLEMENT
#include <doctest/doctest.h>

#include "skip.hpp"

#include <iostream>

int main(int argc, char** argv) {
    constexpr int skipped = 77; // CTest's SKIP_RETURN_CODE
    const int status = doctest::Context(argc, argv).run();
    for (const auto& each : joinery_test::missing)
        std::cout << "SKIPPED: it needs " << each << ", see scripts/setup\n";
    return status == 0 && !joinery_test::missing.empty() ? skipped : status;
}
