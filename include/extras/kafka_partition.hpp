// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <string_view>

namespace joinery::extras {

/// The partition that Kafka's Java client and kafka_sink choose for a key. With librdkafka that is
/// `partitioner=murmur2_random`, and not its default. Needs no library. Throws
/// std::invalid_argument for 0 partitions.
///
/// Source     Austin Appleby's MurmurHash2, with Kafka's seed.
constexpr std::uint32_t kafka_partition(std::string_view key, std::uint32_t partitions) {
    if (partitions == 0) throw std::invalid_argument("kafka_partition: there is no partition");
    constexpr std::uint32_t seed = 0x9747b28c, multiplier = 0x5bd1e995;
    const auto little_endian = [](std::string_view bytes) {
        std::uint32_t word = 0;
        for (std::size_t i = 0; i < bytes.size(); ++i)
            word |= std::uint32_t{static_cast<unsigned char>(bytes[i])} << (8 * i);
        return word;
    };

    std::uint32_t hash = seed ^ static_cast<std::uint32_t>(key.size());
    for (; key.size() >= 4; key.remove_prefix(4)) {
        const std::uint32_t word = little_endian(key.substr(0, 4)) * multiplier;
        hash = (hash * multiplier) ^ ((word ^ (word >> 24U)) * multiplier);
    }
    if (!key.empty()) hash = (hash ^ little_endian(key)) * multiplier;
    hash = (hash ^ (hash >> 13U)) * multiplier;
    return ((hash ^ (hash >> 15U)) & 0x7fffffffU) % partitions;
}

} // namespace joinery::extras
