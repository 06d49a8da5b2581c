// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <unistd.h>

namespace joinery_test {

/// What the cases of this run needed and did not find.
inline std::set<std::string> missing;

/// Returns `is_there`. If it is false, the run ends as skipped, unless a case fails.
inline bool has(bool is_there, const std::string& what) {
    if (!is_there) missing.insert(what);
    return is_there;
}

inline bool has_program(const std::string& path) {
    return has(::access(path.c_str(), X_OK) == 0, path);
}

} // namespace joinery_test
