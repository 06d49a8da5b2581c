// SPDX-License-Identifier: Apache-2.0
#pragma once

// What most tests and examples would each compile: see joinery_precompile.

#if __has_include(<asio.hpp>)
#include <extras/host.hpp>
#endif
#include <joinery.hpp>

#include <algorithm>
#include <iostream>
#include <map>
#include <random>
#include <set>
#include <sstream>
#include <string>
