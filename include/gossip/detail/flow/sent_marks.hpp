// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/search_tree.hpp"
#include "../../../wire/hash.hpp"
#include "../datagram/member.hpp"

#include <cstddef>
#include <cstdint>
#include <span>

namespace joinery::gossip::detail {

/// Which items and pieces wait to be sent, so that a repeated request does not queue them twice.
///
/// State      the marks that wait; a direct-mapped cache of those sent. A mark that is evicted
///            early costs one duplicate.
/// Cost       O(log marks) a mark that waits, O(1) one that was sent.
class sent_marks {
public:
    /// Of part `number` of an origin or a blob, on its way to a member.
    static std::uint64_t of(member_id to, std::uint64_t whole, std::uint64_t number) {
        return wire::mix(wire::mix(to, whole), number);
    }

    bool waits(std::uint64_t mark) const { return waiting_.contains(mark); }
    /// Whether it is among the last that were sent.
    bool has_left(std::uint64_t mark) const { return !sent_.empty() && sent_[slot(mark)] == mark; }

    void add(std::span<const std::uint64_t> marks) {
        for (const std::uint64_t each : marks) waiting_.insert(each);
    }
    void remove(std::span<const std::uint64_t> marks, bool sent) {
        for (const std::uint64_t each : marks) {
            waiting_.erase(each);
            if (!sent) continue;
            if (sent_.empty()) sent_.resize(capacity);
            sent_[slot(each)] = each;
        }
    }

private:
    static constexpr std::size_t capacity = 2048;

    static std::size_t slot(std::uint64_t mark) { return wire::as_size(mark % capacity); }

    containers::tree_set<std::uint64_t, 128> waiting_;
    containers::column<std::uint64_t> sent_;
};

} // namespace joinery::gossip::detail
