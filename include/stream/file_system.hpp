// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../storage/file_system.hpp"

namespace joinery::stream {

// Defined in storage/.
using storage::file_system;

} // namespace joinery::stream
