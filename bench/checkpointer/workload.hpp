// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../replica/process.hpp"

#include <stream/checkpointer.hpp>
#include <wire/hash.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::bench::checkpoints {

using namespace std::chrono_literals;
using replicas::require;
using checkpointer = stream::checkpointer<>;

/// The state of a synthetic processor. It is a function of the epoch, so any restore can be checked.
struct workload {
    std::string_view name;
    std::uint32_t groups = 128;
    std::size_t group_bytes = 128; ///< a multiple of 8
    std::uint64_t percent = 100;   ///< of the groups change in an epoch, at random
    std::uint64_t epochs = 1;      ///< nothing changes after these
    std::chrono::milliseconds interval = 1ms;
    std::uint64_t crash_every = 0; ///< so many epochs, the first member exits

    bool changes(std::uint32_t group, std::uint64_t epoch) const {
        return epoch == 1 || (epoch <= epochs && wire::mix(group, epoch) % 100 < percent);
    }
    double changed_bytes(std::uint64_t epoch) const {
        std::size_t sum = 0;
        for (std::uint32_t group = 0; group < groups; ++group)
            if (changes(group, epoch)) sum += group_bytes;
        return static_cast<double>(sum);
    }
    double state_bytes() const { return changed_bytes(1); }

    /// No store can compress it.
    std::vector<std::byte> content(std::uint32_t group, std::uint64_t epoch) const {
        if (epoch == 0) return {};
        while (!changes(group, epoch)) --epoch;
        const std::uint64_t seed = wire::mix(group, epoch);
        std::vector<std::byte> made(group_bytes);
        for (std::size_t at = 0; at < group_bytes; at += sizeof seed) {
            const std::uint64_t word = wire::mix(seed, at);
            std::memcpy(&made[at], &word, sizeof word);
        }
        return made;
    }
    checkpointer::snapshot snapshot(const checkpointer::restore& part, std::uint64_t epoch) const {
        checkpointer::snapshot made{.watermark = static_cast<std::int64_t>(epoch)};
        for (const auto& each : part.groups)
            if (changes(each.first, epoch)) made.groups[each.first] = content(each.first, epoch);
        return made;
    }
    void verify(const checkpointer::restore& part) const {
        for (std::uint32_t group = 0; group < groups; ++group)
            if (part.owners.at(group) == part.self)
                require(part.groups.at(group) == content(group, part.epoch), "a restore is wrong");
    }
};

inline constexpr workload each_second{.name = "each_second", .epochs = 1000, .interval = 1s};
inline constexpr workload frequent{.name = "frequent", .epochs = 500, .interval = 20ms};
inline constexpr workload many_groups{.name = "many_groups", .groups = 32'768, .epochs = 5};
inline constexpr workload gigabyte{.name = "gigabyte", .groups = 1000, .group_bytes = 1'000'000};
inline constexpr workload sparse{
    .name = "sparse", .groups = 1024, .group_bytes = 65'536, .percent = 1, .epochs = 400};
inline constexpr workload crashing{
    .name = "crashing", .group_bytes = 4096, .percent = 5, .epochs = 10'000, .crash_every = 190};

inline workload workload_named(const std::string& name) {
    for (const workload& each : {each_second, frequent, many_groups, gigabyte, sparse, crashing})
        if (each.name == name) return each;
    throw std::invalid_argument("no such workload: " + name);
}

} // namespace joinery::bench::checkpoints
