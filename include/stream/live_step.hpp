// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "dead_letter.hpp"

#include <compare>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace joinery::stream {

/// What a sink keeps one key for: a partition of the input, or a shard of the windows.
struct sink_slot {
    std::int64_t number = 0; ///< partition p is p, shard s is -1 - s

    static constexpr sink_slot partition(std::uint32_t p) { return {p}; }
    static constexpr sink_slot shard(std::uint32_t s) { return {-1 - std::int64_t{s}}; }
    constexpr bool is_shard() const { return number < 0; }
    constexpr std::uint32_t index() const {
        return static_cast<std::uint32_t>(is_shard() ? -1 - number : number);
    }

    friend auto operator<=>(const sink_slot&, const sink_slot&) = default;
};

/// The last key of a slot as the sink stores it; empty if it has none. The sink only compares it.
/// It has a few dozen bytes, and more while checkpoints lag or files are many. The first one is 2;
/// that of a job that is not live is 1.
using sink_key = std::vector<std::byte>;

enum class step_kind : std::uint8_t {
    read,    ///< report the key
    acquire, ///< the same, by a new owner: a sink that fences writers does it now
    commit   ///< if the key equals `from`, store the output and `to` atomically
};

/// What any step of a live job says, whatever its output is.
struct step_head {
    step_kind kind = step_kind::read;
    sink_slot slot;
    sink_key from;
    sink_key to;
    std::vector<dead_letter> dead_letters;
};

/// What a live job asks of its sink. The answer is always the key that the sink has afterwards, so
/// a commit whose outcome is unknown can be made again.
template <class Output>
struct live_step : step_head {
    std::vector<Output> outputs; ///< of a partition at most one; of a shard its windows, in order
};

} // namespace joinery::stream
