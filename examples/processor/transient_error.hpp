// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <stdexcept>

namespace processor {

/// A failure that a restore may cure, such as a broken connection. Any other ends the process.
struct transient_error : std::runtime_error {
    using std::runtime_error::runtime_error;
};

} // namespace processor
