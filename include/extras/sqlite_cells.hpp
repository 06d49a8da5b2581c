// SPDX-License-Identifier: Apache-2.0
#pragma once

// The path of this header in releases up to 0.2.
#include "sqlite/sqlite_cells.hpp"
