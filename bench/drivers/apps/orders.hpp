// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../joinery/data.hpp"

#include <cstdint>
#include <string>

// The keys and values of all workloads in this folder. A std::string allocates for both.
namespace joinery::bench::driver {

/// It has 30 bytes, of which the first 18 are the same in all keys.
inline std::string key_of(std::uint64_t number) {
    return with_hex("tenant-0042/order/", mix(number), 12);
}

/// It has 24 bytes.
inline std::string value_of(std::uint64_t number) { return with_hex("paid by ", mix(~number)); }

inline std::uint64_t stamp_of(std::uint64_t milliseconds) {
    return first_stamp + (milliseconds << 16U);
}

} // namespace joinery::bench::driver
