// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdlib>
#include <stdexcept>
#include <string>

#ifndef JOINERY_CASES_DIVISOR
#define JOINERY_CASES_DIVISOR 1
#endif

namespace joinery_test {

/// A test runs 1/divisor() of its generated cases: the environment's JOINERY_CASES_DIVISOR, or else
/// the build's. Call it inside a test case.
///
/// A file that calls it, also through a helper, has the line "// Has generated cases." at its top.
/// That puts it into the stage that runs all cases. Under CTest it throws for any other file.
inline unsigned divisor() {
    if (const char* file = std::getenv("JOINERY_CASES_UNDECLARED"))
        throw std::logic_error(std::string(file) + " needs the line: // Has generated cases.");
    const char* text = std::getenv("JOINERY_CASES_DIVISOR");
    if (text == nullptr) return JOINERY_CASES_DIVISOR;
    const int number = std::atoi(text);
    if (number < 1) throw std::invalid_argument("JOINERY_CASES_DIVISOR is not a positive number");
    return static_cast<unsigned>(number);
}

/// `count` divided by divisor(), rounded down.
template <class Integer>
Integer share_of(Integer count) {
    return count / static_cast<Integer>(divisor());
}

} // namespace joinery_test
