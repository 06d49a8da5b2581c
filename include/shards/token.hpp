// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../crdt/dot.hpp"
#include "../crdt/replica_id.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace joinery::shards {

/// Stands for all that a call has seen of its space, or written to it. A call with `.after = token`
/// is served only by a copy that has all of that. It is valid through any member, and wire::encode
/// gives its bytes. The default waits for nothing.
struct token {
    static constexpr std::string_view schema_name = "shard_token";
    static constexpr std::size_t max_dots = 8;

    std::uint32_t shard = 0;
    crdt::replica_id writer = {};
    std::uint64_t number = 0;
    /// A write's token is that one dot. A read's can have more.
    std::uint8_t more_count = 0;
    std::array<crdt::dot, max_dots - 1> more = {};

    /// more_count takes the top three bits of the shard, so tokens of 0.3 read as one dot.
    template <class Archive>
    void serialize(Archive& archive) {
        constexpr unsigned shard_bits = 29;
        const std::uint32_t own = shard | std::uint32_t{more_count} << shard_bits;
        std::uint32_t head = own;
        archive(head, writer, number);
        if (head != own) { // only when loading
            shard = head % (1U << shard_bits);
            more_count = static_cast<std::uint8_t>(head >> shard_bits);
            more = {};
        }
        for (std::size_t i = 0; i < head >> shard_bits; ++i)
            archive(more[i].replica, more[i].counter);
    }
    friend bool operator==(const token&, const token&) = default;
};

} // namespace joinery::shards
