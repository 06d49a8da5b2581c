// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <stdexcept>

namespace joinery::extras {

/// A sink refuses what the program asks for, and would refuse it again: a missing table, a wrong
/// number of values, a violated constraint. Nothing of the step was written. Unlike a
/// stream::store_failure it ends the run.
class sink_error : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

} // namespace joinery::extras
