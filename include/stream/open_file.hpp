// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../storage/open_file.hpp"
#include "file_system.hpp"
#include "store.hpp"

namespace joinery::stream {

// Defined in storage/.
using storage::open_file;
using storage::succeed;

} // namespace joinery::stream
