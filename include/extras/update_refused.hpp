// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <stdexcept>

namespace joinery::extras {

/// A shared_replica has not applied an update: its disk does not keep up, it has stopped, or all
/// of the update has lost to a wrong clock.
class update_refused : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

} // namespace joinery::extras
