// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "word_counts.hpp"

#include <cereal/archives/portable_binary.hpp>
#include <cereal/types/map.hpp>
#include <cereal/types/string.hpp>
#include <cereal/types/tuple.hpp>
#include <cereal/types/vector.hpp>

#include <sstream>

namespace processor {

/// Puts a key group that release 0.5 of this program has stored whole into the tables.
inline void adopt(const word_counts& into, std::uint32_t group,
                  const std::vector<std::byte>& stored) {
    std::map<std::string, std::tuple<std::uint64_t, std::uint64_t>> counters;
    std::int64_t timer_ms = 0;
    std::vector<std::tuple<std::uint32_t, std::uint64_t, std::uint64_t>> prepared;
    std::istringstream in(std::string(reinterpret_cast<const char*>(stored.data()), stored.size()));
    cereal::PortableBinaryInputArchive{in}(counters, timer_ms, prepared);

    for (const auto& [word, numbers] : counters) {
        const auto [total, emitted] = numbers;
        into.counters.put(group, word, {total, emitted});
        if (emitted != total)
            into.timers.set(group, stream::timestamp(std::chrono::milliseconds(timer_ms)), word);
    }
    for (const auto& [same_group, generation, epoch] : prepared)
        into.prepared.put(group, {epoch, generation});
}

} // namespace processor
