// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../wire/language.hpp"

// Maps and causal types name structured bindings in lambdas. Apple counts its versions differently.
#if defined(__clang__) && !defined(__apple_build_version__) && __clang_major__ < 16
#error "Joinery needs clang 16 or newer: this one is older; take clang++-16 or g++ 12"
#include <joinery_needs_clang_16>
#endif
