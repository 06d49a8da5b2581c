// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/intervals.hpp"
#include "../../../containers/search_tree.hpp"
#include "transfer_message.hpp"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace joinery::gossip::detail {

/// Puts the records of a state transfer together. Each is complete on its own, so a lost chunk
/// holds up no other record.
///
/// State      the numbers that have come; the chunks of incomplete records.
/// Invariant  memory is taken only for bytes that have arrived, and has a cap.
/// Cost       O(log chunks) a chunk.
class reassembly {
public:
    enum class outcome : std::uint8_t { more, complete, invalid };

    /// All chunks before it have come.
    std::uint64_t next() const { return came_.contains(0) ? came_.spans().begin()->second + 1 : 0; }
    bool has(std::uint64_t number) const { return came_.contains(number); }
    /// The first gaps, counted from next(). The last one has no end.
    containers::column<byte_range> missing(std::size_t most) const {
        containers::column<byte_range> all;
        std::uint64_t from = next();
        for (const auto& [first, last] : came_.spans()) {
            if (all.size() == most) return all;
            if (first > from) all.push_back({from - next(), first - from});
            from = last + 1;
        }
        if (all.size() < most) all.push_back({from - next(), state_request::max_ahead});
        return all;
    }

    /// On `complete`, `record` has its bytes, of which there is at least one.
    outcome take(const state_chunk& chunk, std::size_t max_record, std::vector<std::byte>& record) {
        if (chunk.index >= chunk.count || chunk.index > chunk.number || chunk.bytes.empty())
            return outcome::invalid;
        if (has(chunk.number) || chunk.number >= next() + state_request::max_ahead)
            return outcome::more;
        const std::uint64_t first = chunk.number - chunk.index;
        partial& its = partial_[first];
        if (its.chunks.empty()) its.count = chunk.count;
        its.bytes += chunk.bytes.size();
        bytes_ += chunk.bytes.size() + chunk_cost;
        if (its.count != chunk.count || its.bytes - 1 > max_record ||
            bytes_ - its.bytes > max_waiting + max_record)
            return outcome::invalid;
        its.chunks[chunk.index].assign(chunk.bytes.begin(), chunk.bytes.end());
        came_.insert(chunk.number);
        if (its.chunks.size() < its.count) return outcome::more;
        record.clear();
        for (const auto& [index, bytes] : its.chunks)
            record.insert(record.end(), bytes.begin(), bytes.end());
        bytes_ -= its.bytes + its.chunks.size() * chunk_cost;
        partial_.erase(first);
        return outcome::complete;
    }

private:
    static constexpr std::size_t max_waiting = std::size_t{12} << 20U;
    static constexpr std::size_t chunk_cost = 192; ///< of the trees' nodes

    struct partial {
        containers::tree_map<std::uint64_t, std::vector<std::byte>> chunks; ///< by index
        std::uint64_t count = 0;
        std::size_t bytes = 0;
    };

    containers::intervals came_;
    containers::tree_map<std::uint64_t, partial> partial_; ///< by the number of its first chunk
    std::size_t bytes_ = 0;
};

} // namespace joinery::gossip::detail
