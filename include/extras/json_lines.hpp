// SPDX-License-Identifier: Apache-2.0
#pragma once

// A short path beside csv.hpp and access_log.hpp.
#include "simdjson/json_lines.hpp"
