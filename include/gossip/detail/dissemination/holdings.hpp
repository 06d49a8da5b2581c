// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/search_tree.hpp"
#include "../datagram/member.hpp"
#include "../datagram/message.hpp"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace joinery::gossip::detail {

/// What the peers of late are known to have, so that they are neither told of it nor pushed it.
///
/// State      member -> origin -> a run of sequence numbers without gaps, the latest.
/// Invariant  at most max_peers members, the one not heard of for longest goes first; at most
///            max_origins of each.
/// Cost       O(log peers + log origins) a range.
class holdings {
public:
    static constexpr std::size_t max_peers = 64;
    static constexpr std::size_t max_origins = 1024;

    std::size_t size() const { return all_.size(); }

    /// The peer has these.
    void note(member_id whom, const std::vector<item_range>& ranges) {
        if (ranges.empty()) return;
        if (!all_.contains(whom) && all_.size() >= max_peers) drop_oldest();
        peer_runs& at = all_[whom];
        at.used = ++uses_;
        for (const item_range& each : ranges) note(at, each);
    }

    /// Leaves in `left` those of the ranges that the peer is not known to have.
    void lacking(member_id whom, const std::vector<item_range>& ranges,
                 std::vector<item_range>& left) const {
        left.clear();
        const auto at = all_.find(whom);
        if (at == all_.end()) left = ranges;
        if (at == all_.end()) return;
        for (const item_range& each : ranges) {
            const auto known = at->second.runs.find(each.origin);
            const bool some = known != at->second.runs.end() && known->second.lo <= each.lo &&
                              known->second.hi >= each.lo;
            if (!some)
                left.push_back(each);
            else if (known->second.hi < each.hi)
                left.push_back({each.origin, known->second.hi + 1, each.hi});
        }
    }

    std::vector<item_range> lacking(member_id whom, const std::vector<item_range>& ranges) const {
        std::vector<item_range> left;
        lacking(whom, ranges, left);
        return left;
    }

    /// The last item of an origin that a peer other than `except` has; 0 if none is known.
    std::uint64_t last_of(crdt::replica_id origin, member_id except) const {
        std::uint64_t last = 0;
        for (const auto& [peer, known] : all_)
            if (const auto found = known.runs.find(origin);
                peer != except && found != known.runs.end())
                last = (std::max)(last, found->second.hi);
        return last;
    }

    /// It is another process now, or gone.
    void forget(member_id whom) { all_.erase(whom); }

private:
    struct run {
        std::uint64_t lo = 1;
        std::uint64_t hi = 0;
    };
    struct peer_runs {
        std::uint64_t used = 0;
        containers::tree_map<crdt::replica_id, run> runs;
    };

    static void note(peer_runs& at, const item_range& range) {
        if (at.runs.size() >= max_origins && !at.runs.contains(range.origin)) at.runs.clear();
        const auto [slot, fresh] = at.runs.try_emplace(range.origin, run{range.lo, range.hi});
        if (fresh) return;
        run& known = slot->second;
        if (range.hi <= known.hi) {
            if (range.lo < known.lo && range.hi + 1 >= known.lo) known.lo = range.lo;
        } else if (range.lo <= known.hi + 1) {
            known.hi = range.hi;
            if (range.lo < known.lo) known.lo = range.lo;
        } else {
            known = {range.lo, range.hi};
        }
    }

    void drop_oldest() {
        auto oldest = all_.begin();
        for (auto at = all_.begin(); at != all_.end(); ++at)
            if (at->second.used < oldest->second.used) oldest = at;
        all_.erase(oldest);
    }

    std::uint64_t uses_ = 0;
    containers::tree_map<member_id, peer_runs> all_;
};

} // namespace joinery::gossip::detail
