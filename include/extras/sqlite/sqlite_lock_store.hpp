// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "sqlite_cells.hpp"

namespace joinery::extras {

/// Stores locks, elections and barriers in an SQLite file. See sqlite_cells for the members.
using sqlite_lock_store = sqlite_cells;

} // namespace joinery::extras
