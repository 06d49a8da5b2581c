// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <crdt/lww_map.hpp>
#include <gossip/config.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string>
#include <vector>

namespace joinery::bench::gossiping {

using namespace std::chrono_literals;

using dictionary = crdt::lww_map<std::string, std::string>;

inline std::string name_of(std::size_t node) { return 'n' + std::to_string(node); }

inline gossip::config config_of(std::size_t node, std::size_t nodes) {
    gossip::config settings{.incarnation = 1};
    settings.name = name_of(node);
    settings.address = name_of(node);
    settings.max_peers = 4 * nodes;
    for (std::size_t other = 0; other < 3; ++other) settings.seeds.push_back(name_of(other));
    return settings;
}

inline gossip::config with_compression(gossip::config settings) {
    settings.compression = true;
    return settings;
}

inline double mean(const std::vector<double>& all) {
    double sum = 0;
    for (const double each : all) sum += each;
    return all.empty() ? 0 : sum / static_cast<double>(all.size());
}

/// With fewer, a p99 is little more than the maximum.
inline constexpr std::size_t samples_for_p99 = 1000;

inline double p99(std::vector<double> all) {
    std::sort(all.begin(), all.end());
    return all.empty() ? 0 : all[all.size() * 99 / 100];
}

inline double seconds(std::chrono::nanoseconds length) {
    return std::chrono::duration<double>(length).count();
}

} // namespace joinery::bench::gossiping
