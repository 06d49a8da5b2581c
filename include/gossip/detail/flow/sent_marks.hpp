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
/// State      the marks that wait; a direct-mapped cache of those sent, each with its interval. A
///            mark that is evicted early costs one duplicate.
/// Cost       O(log marks) a mark that waits, O(1) one that was sent.
class sent_marks {
public:
    /// Of part `number` of an origin or a blob, on its way to a member.
    static std::uint64_t of(member_id to, std::uint64_t whole, std::uint64_t number) {
        return wire::mix(wire::mix(to, whole), number);
    }

    bool waits(std::uint64_t mark) const { return waiting_.contains(mark); }
    /// Whether it is among the last that were sent.
    bool has_left(std::uint64_t mark) const {
        return !sent_.empty() && sent_[slot(mark)].mark == mark;
    }
    /// Whether it was sent so long ago that it has arrived, if it ever does.
    bool was_sent(std::uint64_t mark) const {
        return has_left(mark) && intervals_ >= sent_[slot(mark)].interval + 3;
    }

    void begin_interval() { ++intervals_; }
    void add(std::span<const std::uint64_t> marks) {
        for (const std::uint64_t each : marks) waiting_.insert(each);
    }
    void remove(std::span<const std::uint64_t> marks, bool sent) {
        for (const std::uint64_t each : marks) {
            waiting_.erase(each);
            if (!sent || has_left(each)) continue;
            if (sent_.empty()) sent_.resize(capacity);
            sent_[slot(each)] = {each, intervals_};
        }
    }

private:
    static constexpr std::size_t capacity = 2048;

    struct sending {
        std::uint64_t mark = 0, interval = 0;
    };

    static std::size_t slot(std::uint64_t mark) { return wire::as_size(mark % capacity); }

    containers::tree_set<std::uint64_t, 128> waiting_;
    containers::column<sending> sent_;
    std::uint64_t intervals_ = 0;
};

} // namespace joinery::gossip::detail
