// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "switch.hpp"

#include <cstdlib>

namespace joinery_mutate {

/// Reads JOINERY_MUTATE for a program that has its own main().
inline const int switched_on = []() noexcept {
    const char* named = std::getenv("JOINERY_MUTATE");
    return active = named == nullptr ? 0 : std::atoi(named);
}();

} // namespace joinery_mutate
