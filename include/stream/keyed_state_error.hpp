// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <stdexcept>

namespace joinery::stream {

/// A keyed state cannot go on: its local store has failed, or the program cannot read what the
/// checkpoint has. Nothing that was committed is lost. Exit, and other workers take over.
class keyed_state_error : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

} // namespace joinery::stream
