// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/column.hpp"
#include "../../containers/ring.hpp"
#include "../../containers/search_tree.hpp"
#include "dissemination/dissemination.hpp"
#include "peer_table.hpp"
#include "state/state_port.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// Deltas that have overtaken items in flight, and wait briefly for them.
///
/// Even on a network that keeps order, a push overtakes a pull, a datagram overtakes a blob, and
/// repair overtakes gossip. Merging at once is safe, but an early overwrite leaves the value before
/// the last beside it, and an early answer of a repair can hold half of an update.
///
/// State      items by key; answers in the order of arrival.
/// Invariant  count, bytes and delay are capped. A delta beyond a cap is merged, never dropped.
/// Cost       O(log items) a delta; O(items) for a timeout.
class early_deltas {
public:
    struct delta {
        member_id from = nobody;
        time_point arrival;
        std::vector<std::byte> bytes;
        item_route route = item_route::direct;
    };
    using merge_item = function_ref<void(const item_key&, const delta&)>;

    /// How long an answer waits.
    static duration answer_delay(const peer_table& peers) {
        return (std::max)(item_delay(peers), dissemination::spreading_time(peers));
    }

    bool has_room(bytes_view bytes) const {
        return items_.size() + answers_.size() < max_count && bytes_ + bytes.size() <= max_bytes;
    }
    void add_item(const peer_table& peers, const member& from, const item& early,
                  item_route route) {
        if (items_.contains(early.key)) return;
        delta& place = items_[early.key];
        keep(place, peers, from, early.bytes);
        place.route = route;
    }
    void add_answer(const peer_table& peers, const member& from, bytes_view part) {
        keep(answers_.next(), peers, from, part);
        answers_.push();
    }

    /// Merges the items of an origin that no longer follow a gap.
    void release(crdt::replica_id origin, const relay& received, merge_item merge) {
        for (;;) {
            const auto first = items_.lower_bound(item_key{origin, 0});
            if (first == items_.end()) return;
            const item_key key = first->first;
            if (key.origin != origin || received.follows_gap(key)) return;
            const delta next = take(first->second);
            items_.erase(first);
            merge(key, next);
        }
    }

    /// Merges what has waited long enough.
    void expire(const peer_table& peers, relay& received, merge_item merge,
                function_ref<void(const delta&)> merge_answer) {
        if (peers.now() < next_check_) return;
        const duration interval = peers.settings.interval;
        next_check_ = peers.now() + interval / 2;
        const time_point expired = peers.now() - item_delay(peers);
        containers::column<item_key> overdue;
        for (const auto& [key, each] : items_)
            if (each.arrival <= expired) overdue.push_back(key);
        for (const item_key& key : overdue) {
            received.ignore_gaps_before(key);
            release(key.origin, received, merge);
        }
        while (!answers_.empty() && answers_.front().arrival <= peers.now() - answer_delay(peers)) {
            const delta next = take(answers_[0]);
            answers_.pop();
            merge_answer(next);
        }
        if (items_.empty() && answers_.empty()) next_check_ = (time_point::max)();
    }

private:
    static constexpr int patience = 2, blob_patience = 10; ///< intervals
    static constexpr std::size_t max_count = 512, max_bytes = std::size_t{1} << 20U;

    static duration item_delay(const peer_table& peers) {
        return peers.settings.interval * (peers.blobs.is_receiving() ? blob_patience : patience);
    }
    void keep(delta& place, const peer_table& peers, const member& from, bytes_view bytes) {
        next_check_ = (std::min)(next_check_, peers.now() + patience * peers.settings.interval);
        place = {from.number, peers.now(), {bytes.begin(), bytes.end()}};
        bytes_ += bytes.size();
    }
    delta take(delta& kept) {
        bytes_ -= kept.bytes.size();
        return std::exchange(kept, {});
    }

    containers::tree_map<item_key, delta> items_;
    containers::ring<delta> answers_;
    std::size_t bytes_ = 0;
    time_point next_check_ = (time_point::max)();
};

} // namespace joinery::gossip::detail
