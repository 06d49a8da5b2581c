// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>

namespace joinery_test {

/// Defined by the one object of a CMake build that differs between checkouts; see scripts/cached.
const char* linked_checkout();

/// The root of the source tree.
inline std::filesystem::path checkout() {
#ifdef JOINERY_LINKED_CHECKOUT
    return linked_checkout();
#else
    return std::filesystem::canonical(__FILE__).parent_path().parent_path();
#endif
}

} // namespace joinery_test
