// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../replica/workload.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

// What a write does to its key depends on the type. "set": removes it if it is there, and adds it
// otherwise. "map": gives it a new value. "counters": adds 1. Node.java does the same.
namespace joinery::bench::pekko {

using replicas::workload;

inline constexpr workload load{1000};
inline constexpr std::uint64_t in_flight = 256;

/// FNV-1a of a key followed by its value. A node's checksum is the sum over its entries.
inline std::uint64_t hash(std::string_view entry) {
    std::uint64_t sum = 0xcbf29ce484222325U;
    for (const char each : entry) sum = (sum ^ static_cast<unsigned char>(each)) * 0x100000001b3U;
    return sum;
}

/// Precondition: at least as many writes as keys.
inline std::uint64_t checksum_after(std::string_view type, std::uint64_t writes) {
    std::vector<std::uint64_t> count(load.keys), last(load.keys);
    for (std::uint64_t write = 0; write < writes; ++write) {
        ++count[load.key_of(write)];
        last[load.key_of(write)] = write;
    }
    std::uint64_t sum = 0;
    for (std::uint64_t each = 0; each < load.keys; ++each) {
        const std::string key = workload::key(each);
        if (type == "set" && count[each] % 2 == 1) sum += hash(key);
        if (type == "map") sum += hash(key + workload::value(last[each]));
        if (type == "counters") sum += hash(key + std::to_string(count[each]));
    }
    return sum;
}

} // namespace joinery::bench::pekko
