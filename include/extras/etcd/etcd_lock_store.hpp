// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "etcd_cells.hpp"

namespace joinery::extras {

/// Stores locks, elections and barriers in etcd. See etcd_cells for the members.
using etcd_lock_store = etcd_cells;

} // namespace joinery::extras
