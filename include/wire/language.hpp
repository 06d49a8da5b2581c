// SPDX-License-Identifier: Apache-2.0
#pragma once

// One error instead of pages of them. Including a file that does not exist ends the compilation.

#if !defined(__cpp_concepts) || __cpp_concepts < 201907L
#error "Joinery needs C++20: compile with -std=c++20, and with g++ 12, clang 16 or newer"
#include <joinery_needs_cxx20>
#endif
