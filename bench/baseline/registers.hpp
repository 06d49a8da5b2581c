// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

// A register as one would write it. No tuning touches this.
namespace joinery::bench::baseline {

struct lww_register {
    std::uint64_t stamp = 0;
    std::string replica;
    std::string value;

    void merge(const lww_register& other) {
        if (other.stamp > stamp || (other.stamp == stamp && other.replica > replica)) *this = other;
    }
};

} // namespace joinery::bench::baseline
