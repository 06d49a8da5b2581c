// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/ring.hpp"
#include "../../../containers/search_tree.hpp"
#include "../../../wire/hash.hpp"
#include "../datagram/member.hpp"

#include <cstddef>
#include <cstdint>
#include <span>

namespace joinery::gossip::detail {

/// Which items and pieces wait to be sent, so that a repeated request does not queue them twice.
///
/// State      the marks that wait; the last that were sent, each with its interval.
/// Cost       O(log marks) a mark.
class sent_marks {
public:
    /// Of part `number` of an origin or a blob, on its way to a member.
    static std::uint64_t of(member_id to, std::uint64_t whole, std::uint64_t number) {
        return wire::mix(wire::mix(to, whole), number);
    }

    bool waits(std::uint64_t mark) const { return waiting_.contains(mark); }
    /// Whether it is among the last that were sent.
    bool has_left(std::uint64_t mark) const { return sent_.contains(mark); }
    /// Whether it was sent so long ago that it has arrived, if it ever does.
    bool was_sent(std::uint64_t mark) const {
        const auto at = sent_.find(mark);
        return at != sent_.end() && intervals_ >= at->second + 3;
    }

    void begin_interval() { ++intervals_; }
    void add(std::span<const std::uint64_t> marks) {
        for (const std::uint64_t each : marks) waiting_.insert(each);
    }
    void remove(std::span<const std::uint64_t> marks, bool sent) {
        for (const std::uint64_t each : marks) {
            waiting_.erase(each);
            if (!sent || !sent_.try_emplace(each, intervals_).second) continue;
            order_.push(each);
            if (order_.size() <= max_sent) continue;
            sent_.erase(order_.front());
            order_.pop();
        }
    }

private:
    static constexpr std::size_t max_sent = 1024;

    containers::tree_set<std::uint64_t, 128> waiting_;
    containers::tree_map<std::uint64_t, std::uint64_t, 128> sent_;
    containers::ring<std::uint64_t> order_; ///< of those sent, the oldest first
    std::uint64_t intervals_ = 0;
};

} // namespace joinery::gossip::detail
