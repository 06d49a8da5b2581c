// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

namespace extras_test {

// What a suite has found, so that a failed check shows it.
inline std::string joined(const std::vector<std::string>& lines) {
    std::string all;
    for (const std::string& each : lines) all += each + '\n';
    return all;
}

} // namespace extras_test
