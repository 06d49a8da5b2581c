// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <stdexcept>

namespace joinery::stream::detail {

/// A job's function is wrong, and not the record. It stops the partition in spite of skip_bad.
class program_fault : public std::invalid_argument {
public:
    using std::invalid_argument::invalid_argument;
};

} // namespace joinery::stream::detail
