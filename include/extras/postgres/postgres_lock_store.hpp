// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "postgres_cells.hpp"

namespace joinery::extras {

/// Stores locks, elections and barriers in PostgreSQL. See postgres_cells for the members.
using postgres_lock_store = postgres_cells;

} // namespace joinery::extras
