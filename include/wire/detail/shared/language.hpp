// SPDX-License-Identifier: Apache-2.0
#pragma once

// One error instead of pages of them. Including a file that does not exist ends the compilation.

#if __cplusplus < 202302L
#error "Joinery needs C++23: compile with -std=c++23, and with g++ 16, clang 22 or newer"
#include <joinery_needs_cxx23>
#endif
