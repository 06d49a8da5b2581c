// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "client.hpp"
#include "workload.hpp"

#include <crdt/lww_map.hpp>
#include <gossip/replica.hpp>

#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <sstream>
#include <string>

// What both kinds of node share.
namespace joinery::bench::replicas {

using table = crdt::lww_map<std::string, std::string>;

struct command {
    std::string verb;
    batches writes;

    /// Waits for the next one. The process ends with its input.
    static command read() {
        std::string line;
        if (!std::getline(std::cin, line)) std::_Exit(0);
        command made;
        unsigned whom = 0;
        std::istringstream(line) >> made.verb >> made.writes.first >> made.writes.count >>
            made.writes.flight >> whom;
        made.writes.whom = static_cast<level>(whom);
        return made;
    }
};

inline void answer(std::uint64_t number) { std::cout << number << '\n' << std::flush; }

inline gossip::by by_of(level whom) {
    if (whom == level::here) return gossip::by::here;
    return whom == level::majority ? gossip::by::majority : gossip::by::majority_stored;
}

inline std::uint64_t wall_ms() { return ns_of(CLOCK_REALTIME) / 1'000'000; }

inline std::uint64_t checksum(const auto& all) {
    std::uint64_t sum = 0;
    for (const auto& [key, value] : all) sum += workload::checksum(key, value);
    return sum;
}

} // namespace joinery::bench::replicas
