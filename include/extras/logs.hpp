// SPDX-License-Identifier: Apache-2.0
#pragma once

// The header is in the folder of the library that it needs.
#include "zlib/logs.hpp"
