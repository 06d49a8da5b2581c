// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "memory_cells.hpp"

namespace joinery::testing {

/// Stores locks, elections and barriers in memory, for tests. See memory_cells for the members.
using memory_lock_store = memory_cells;

} // namespace joinery::testing
