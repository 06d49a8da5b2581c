// SPDX-License-Identifier: Apache-2.0
#pragma once

// The keys, values and changes of all rows. flink/Changes.java has the same.

#include "../replica/process.hpp"

#include <stream/checkpointer.hpp>
#include <stream/keyed_state.hpp>

#include <array>
#include <chrono>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <fstream>
#include <string>
#include <vector>

namespace joinery::bench::keyed {

using namespace std::chrono_literals;
using replicas::require;
using checkpointer = stream::checkpointer<>;
using key_id = std::uint32_t;
using key_ids = std::vector<key_id>;

inline constexpr std::size_t key_bytes = 16;
/// Its first word counts the key's changes.
using small_value = std::array<std::uint64_t, 6>;
inline constexpr double entry_bytes = key_bytes + sizeof(small_value);

/// The step of SplitMix64.
inline std::uint64_t scramble(std::uint64_t x) {
    x += 0x9e3779b97f4a7c15;
    x = (x ^ x >> 30U) * 0xbf58476d1ce4e5b9;
    x = (x ^ x >> 27U) * 0x94d049bb133111eb;
    return x ^ x >> 31U;
}

/// No store can compress it.
template <class Value = small_value>
Value value_of(key_id id, std::uint64_t changes = 0) {
    Value made;
    std::uint64_t word = scramble(id);
    for (std::uint64_t& each : made) each = word = scramble(word);
    made[0] += changes;
    return made;
}

enum class pattern : std::uint8_t {
    uniform,
    zipf,    ///< with the exponent 1
    in_order ///< gives the journals the same sizes for less CPU time, so it serves to warm up
};

/// What an epoch changes.
struct change_mix {
    std::uint32_t per_mille = 10; ///< of the keys, each counted once
    pattern how = pattern::uniform;

    std::string share() const { return per_mille == 1 ? "0.1 %" : "1 %"; }
    std::string name() const { return share() + (how == pattern::zipf ? " Zipf" : " uniform"); }
};

/// The keys are spread evenly over all strings of 16 bytes, and sort as their ids do.
struct key_space {
    std::uint32_t keys = 10'000'000;
    std::uint32_t groups = 128;

    std::uint32_t group_of(key_id id) const {
        return static_cast<std::uint32_t>(scramble(id) % groups);
    }
    /// It holds until the next call.
    const std::string& key_of(key_id id) const {
        static std::string key(key_bytes, '\0');
        const std::uint64_t gap = UINT64_MAX / keys, low = scramble(id),
                            high = id * gap + scramble(~low) % gap;
        for (std::size_t i = 0; i < 8; ++i) {
            key[7 - i] = static_cast<char>(high >> (8 * i));
            key[15 - i] = static_cast<char>(low >> (8 * i));
        }
        return key;
    }
    /// A permutation of the ids that parts neighbours.
    key_id scattered(std::uint64_t rank) const {
        constexpr std::uint64_t prime = 2'654'435'761;
        return static_cast<key_id>(rank * prime % keys);
    }

    std::uint32_t changed_keys(const change_mix& mix) const { return keys / 1000 * mix.per_mille; }
    /// A key may come several times.
    key_ids changes(const change_mix& mix, std::uint64_t epoch) const {
        key_ids all;
        std::vector<bool> is_drawn(keys);
        for (std::uint32_t distinct = 0; distinct < changed_keys(mix);) {
            const key_id id = draw(mix, epoch, all.size());
            all.push_back(id);
            if (!is_drawn[id]) ++distinct;
            is_drawn[id] = true;
        }
        return all;
    }

private:
    key_id draw(const change_mix& mix, std::uint64_t epoch, std::uint64_t index) const {
        if (mix.how == pattern::in_order)
            return static_cast<key_id>((epoch * changed_keys(mix) + index) % keys);
        const std::uint64_t random = scramble(epoch << 32U | index);
        if (mix.how == pattern::uniform) return static_cast<key_id>(random % keys);
        const double rank = std::pow(keys + 1.0, static_cast<double>(random >> 11U) * 0x1p-53);
        return scattered(static_cast<std::uint64_t>(rank) - 1);
    }
};

/// A field of /proc/self/status, as "VmHWM:".
inline std::uint64_t memory_bytes(const std::string& field) {
    std::ifstream status("/proc/self/status");
    std::uint64_t kibibytes = 0;
    for (std::string word; status >> word;)
        if (word == field) status >> kibibytes;
    return kibibytes * 1024;
}

} // namespace joinery::bench::keyed
