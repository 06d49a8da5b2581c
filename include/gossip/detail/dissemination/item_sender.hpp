// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../peer_table.hpp"
#include "relay.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace joinery::gossip::detail {

/// Cuts pulls, and the items that answer them, into datagrams.
///
/// Invariant  one message is answered with at most max_replies datagrams.
class item_sender {
public:
    static constexpr std::size_t max_replies = 64;
    static constexpr std::size_t message_overhead = 1 + 3;

    /// No message names more items than it is answered with datagrams.
    void send_pulls(peer_table& peers, const member& to, const std::vector<item_range>& ranges,
                    std::uint8_t tries = 0) {
        const std::size_t fit = (peers.room(to) - message_overhead - 1) / item_range::max_bytes;
        pull_.tries = tries;
        pull_.ranges.clear();
        std::uint64_t named = 0;
        const auto flush = [&] {
            if (pull_.ranges.empty()) return;
            ++peers.stats.pulls;
            peers.send(to, pull_);
            pull_.ranges.clear();
            named = 0;
        };
        for (item_range left : ranges) {
            for (bool more = true; more;) {
                const std::uint64_t last = (std::min)(left.hi, left.lo + (max_replies - 1 - named));
                more = last != left.hi;
                pull_.ranges.push_back({left.origin, left.lo, last});
                named += last - left.lo + 1;
                left.lo = last + 1;
                if (named == max_replies || pull_.ranges.size() == fit) flush();
            }
        }
        flush();
    }
    /// Sends the items of the ranges, several to a datagram, but those that wait to be sent
    /// already, and if `once` those that were sent. True if a large datagram was repeated.
    bool send_items(peer_table& peers, const relay& held, const member& to,
                    const std::vector<item_range>& ranges, std::uint64_t& counter, bool once) {
        const sent_marks& queue = peers.payload.marks;
        items_message& message = items_;
        message.items.clear();
        marks_.clear();
        std::size_t datagrams = 0, used = 0;
        std::size_t looked = 0; // ranges may name an item again and again
        bool again = false;
        const auto flush = [&] {
            if (message.items.empty()) return;
            counter += message.items.size();
            peers.send(to, message, traffic_class::bulk, marks_);
            message.items.clear();
            marks_.clear();
            used = 0;
            ++datagrams;
        };
        for (const item_range& range : ranges) {
            held.for_each(range, [&](const item& each) {
                if (++looked > max_looked) return false;
                const std::uint64_t mark =
                    sent_marks::of(to.number, each.key.origin.value, each.key.sequence);
                if (queue.waits(mark) || (once && queue.has_left(mark))) return true;
                const std::size_t bytes = item::overhead + each.bytes.size();
                if (message_overhead + used + bytes > peers.room(to)) flush();
                if (datagrams >= max_replies) return false;
                // What is larger than a datagram is fetched in pieces, which takes its time.
                const bool is_large =
                    message_overhead + used + bytes > peers.members.self.sure_room() &&
                    message_overhead + bytes <= peers.room(to);
                again = again || (is_large && queue.has_left(mark));
                marks_.push_back(mark);
                message.items.push_back(each);
                used += bytes;
                return true;
            });
        }
        if (datagrams < max_replies) flush();
        return again;
    }
    /// Tells one that asked for items which of them are held no more, so that it does not wait.
    static void send_gone(peer_table& peers, const relay& held, const member& to,
                          const std::vector<item_range>& ranges) {
        items_message message;
        std::size_t left =
            (std::min)((peers.room(to) - message_overhead) / item::overhead, max_gone);
        std::size_t looked = 0;
        for (const item_range& range : ranges) {
            if (left == 0 || looked > max_looked) break;
            const auto lacking = held.lacking(range, left);
            looked += std::min<std::uint64_t>(range.hi - range.lo, left - 1) + 1;
            for (const item_key& key : lacking) message.items.push_back({key, {}});
            left -= lacking.size();
        }
        if (!message.items.empty()) peers.send(to, message, traffic_class::bulk);
    }

private:
    static constexpr std::size_t max_gone = 256;
    static constexpr std::size_t max_looked = 8192; ///< items, for one message

    // The next message of a kind uses the memory of the last.
    std::vector<std::uint64_t> marks_;
    pull_message pull_;
    items_message items_;
};

} // namespace joinery::gossip::detail
