// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../workload.hpp"

#include <stream/message.hpp>

#include <array>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <optional>

namespace joinery::bench::keyed::warm_up {

inline constexpr std::uint32_t partition_count = 128; ///< each has a key group
inline constexpr double changes_per_second = 8;       ///< in each partition

/// With its key 1,000 bytes. Its first word counts the key's updates.
using value = std::array<std::uint64_t, 124>;

struct change {
    key_id key = 0;
    bool is_erasure = false;
};

/// A topic that each process computes from the clock. A partition's first records put its keys in
/// their order. Changes follow at a steady rate, and the last record asks for a digest of the state.
class input {
public:
    input(std::uint32_t keys_per_partition, double start_time, const std::filesystem::path& folder)
        : keys(keys_per_partition), start(start_time), end_file_(folder / "last-offset") {}

    const std::uint32_t keys; ///< of each partition
    const double start;

    value first_value(std::uint32_t partition, std::uint64_t key) const {
        return value_of<value>(partition * keys + static_cast<key_id>(key));
    }
    change change_at(std::uint32_t partition, std::uint64_t offset) const {
        const std::uint64_t random = scramble(offset * partition_count + partition);
        return {.key = static_cast<key_id>(random % keys),
                .is_erasure = scramble(random) % 16 == 0};
    }
    /// How many changes each partition has at that time.
    std::uint64_t changes_by(double time) const {
        return static_cast<std::uint64_t>((time - start) * changes_per_second);
    }

    /// Tells all processes of a last offset, which none of them has reached.
    void end_soon() const {
        const std::filesystem::path unfinished = end_file_.string() + '~';
        std::ofstream(unfinished) << keys + changes_by(replicas::now() + 3);
        std::filesystem::rename(unfinished, end_file_);
    }
    std::uint64_t last_offset() const {
        std::uint64_t offset = UINT64_MAX;
        std::ifstream(end_file_) >> offset;
        return offset;
    }

    // As a stream::live_source. The job never finishes, so its pods go on answering.

    std::uint32_t partitions() const { return partition_count; }
    bool ended(std::uint32_t) const { return false; }
    void seek(std::uint32_t partition, std::uint64_t offset) { next_[partition] = offset; }
    std::optional<stream::message> poll_message(std::uint32_t partition) {
        if (!has(next_[partition])) return std::nullopt;
        return stream::message{.offset = next_[partition]++};
    }

private:
    bool has(std::uint64_t offset) const {
        if (offset < keys) return true;
        return offset < keys + changes_by(replicas::now()) && offset <= last_offset();
    }

    std::filesystem::path end_file_;
    std::array<std::uint64_t, partition_count> next_{};
};

} // namespace joinery::bench::keyed::warm_up
