// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <map>
#include <string>
#include <vector>

namespace joinery::bench::driver {

/// What a driver prints: one line of names, each followed by the median of its values.
class figures {
public:
    void add(const std::string& name, double value) { values_[name].push_back(value); }

    void add_mean(const std::string& name, double total, std::uint64_t count) {
        add(name, total / static_cast<double>(count));
    }

    /// Keeps as many bits as a double holds exactly.
    void add_digest(const std::string& name, std::uint64_t digest) {
        add(name, static_cast<double>(digest >> 16U));
    }

    void print() {
        for (auto& [name, values] : values_) {
            std::sort(values.begin(), values.end());
            std::printf("%s %.3f ", name.c_str(), values[values.size() / 2]);
        }
        std::printf("\n");
    }

private:
    std::map<std::string, std::vector<double>> values_;
};

} // namespace joinery::bench::driver
