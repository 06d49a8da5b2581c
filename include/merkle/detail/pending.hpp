// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/search_tree.hpp"
#include "block.hpp"
#include "exchange.hpp"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <iterator>

namespace joinery::merkle::detail {

/// The positions of which a session does not know yet what differs, and how to ask for them.
///
/// State      disjoint intervals, by their first position.
/// Cost       O(log intervals) and the intervals that a change covers.
class pending {
public:
    struct request {
        unsigned level = 0; ///< of the groups to ask for; 0 is not yet known
        mode as = mode::cells;
        std::uint64_t turn = 0; ///< the last turn that asked
    };

    bool empty() const { return all_.empty(); }
    std::size_t size() const { return all_.size(); }
    void clear() { *this = {}; }
    /// The share of all positions that are not pending.
    double settled() const { return empty() ? 1 : static_cast<double>(0 - width_) * 0x1p-64; }

    /// Whether all of [first, last] is pending.
    bool covers(std::uint64_t first, std::uint64_t last) const {
        auto at = all_.upper_bound(first);
        if (at == all_.begin()) return false;
        --at;
        for (;;) {
            if (at->second.last >= last) return at->first <= last;
            const std::uint64_t next = at->second.last + 1;
            if (next <= first) return false;
            if (++at == all_.end() || at->first != next) return false;
        }
    }

    /// The turn that asked last for a position; 0 if it is not pending.
    std::uint64_t asked(std::uint64_t position) const {
        const auto at = all_.upper_bound(position);
        if (at == all_.begin()) return 0;
        const auto& part = std::prev(at)->second;
        return part.last >= position ? part.ask.turn : 0;
    }

    void remove(std::uint64_t first, std::uint64_t last) {
        auto at = all_.upper_bound(first);
        if (at != all_.begin()) --at;
        while (at != all_.end() && at->first <= last) {
            const auto [from, part] = *at;
            if (part.last < first) {
                ++at;
                continue;
            }
            at = all_.erase(at);
            width_ -= (std::min)(last, part.last) - (std::max)(first, from) + 1;
            if (from < first) all_.try_emplace(from, interval{first - 1, part.ask});
            if (part.last > last) {
                all_.try_emplace(last + 1, part);
                break;
            }
        }
    }

    void put(std::uint64_t first, std::uint64_t last, const request& ask) {
        remove(first, last);
        all_.try_emplace(first, interval{last, ask});
        width_ += last - first + 1;
    }

    /// Calls f(level, run of groups, request) for the intervals last asked for up to a turn, in
    /// groups that cut no interval, and notes that they are asked for at `now`.
    template <class F>
    void ask(std::uint64_t up_to, std::uint64_t now, F&& f) {
        for (auto& [from, part] : all_) {
            if (part.ask.turn > up_to) continue;
            const request ask = part.ask;
            part.ask.turn = now;
            std::uint64_t first = from;
            for (bool more = true; more;) {
                const unsigned level = widest(first, part.last);
                const group block{level, level == 0 ? 0 : first >> (64 - level)};
                f(block, ask);
                more = block.last() < part.last;
                first = block.last() + 1;
            }
        }
    }

private:
    struct interval {
        std::uint64_t last = 0;
        request ask;
    };

    // The level of the largest group that begins at `first` and does not pass `last`.
    static unsigned widest(std::uint64_t first, std::uint64_t last) {
        const auto zeros = static_cast<unsigned>(first == 0 ? 64 : std::countr_zero(first));
        unsigned level = 64 - zeros;
        while (level < 64 && (first | (~std::uint64_t{0} >> level)) > last) ++level;
        return level;
    }

    containers::tree_map<std::uint64_t, interval> all_;
    std::uint64_t width_ = 0; ///< of all intervals, modulo 2^64
};

} // namespace joinery::merkle::detail
