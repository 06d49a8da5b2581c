// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../storage/folders.hpp"
#include "file_system.hpp"
#include "open_file.hpp"

namespace joinery::stream {

// Defined in storage/.
using storage::is_unsupported;
using storage::make_folder;
using storage::make_folders;
using storage::sync_folder;

} // namespace joinery::stream
