// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../storage/posix_files.hpp"
#include "file_system.hpp"

namespace joinery::stream {

// Defined in storage/.
using storage::posix_files;

} // namespace joinery::stream
