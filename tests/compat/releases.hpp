// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <vector>

namespace compat {

/// The folders of all releases, and what today's writers made, if the build says where.
inline std::vector<std::filesystem::path> releases() {
    std::vector<std::filesystem::path> all;
    for (const auto& each : std::filesystem::directory_iterator(JOINERY_STORED_FOLDER))
        all.push_back(each.path());
    if (const char* today = std::getenv("JOINERY_STORED_TODAY")) all.emplace_back(today);
    std::sort(all.begin(), all.end());
    return all;
}

} // namespace compat
