// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "early_deltas.hpp"
#include "merger.hpp"
#include "repair/entry_transfer.hpp"

namespace joinery::gossip::detail {

/// Merges received items and the answers of repairs, at once or after a short wait.
///
/// State      the deltas that wait.
template <class Void = void> // so that only a program with an engine compiles it
class delta_intake {
public:
    void handle(turn with, member& from, const items_message& message,
                item_route route = item_route::direct) {
        merge_items(with, from, message, route);
        for (const item& each : message.items)
            early_.release(each.key.origin, with.dissemination.relay, item_merger(with));
    }
    void take_bundle(turn with, member& from, bytes_view body) {
        dissemination& spread = with.dissemination;
        handle(with, from, spread.tree.take_bundle(with.peers, spread.relay, from, body),
               item_route::tree);
    }
    void handle(turn with, bool is_ready, member& from, const answer_message& message) {
        if (!entry_transfer<Void>::accept(with, from, message)) return;
        // Under writes, each repair finds what is in flight. If that counted as a shortfall,
        // repairs would set each other off for ever.
        peer_table& peers = with.peers;
        const peer_record& record = peers.record_of(from);
        const bool may_be_in_flight =
            is_ready && message.guard.empty() && peers.schedule.gossip_works();
        const bool is_new = peers.schedule.is_new(record.history, peers.now() - record.since);
        if (may_be_in_flight && !is_new && early_.has_room(message.part))
            return early_.add_answer(peers, from, message.part);
        if (!entry_transfer<Void>::merge_answer(with, from, message.part)) return;
        if (!may_be_in_flight)
            peers.report(incident::repaired);
        else if (is_new)
            peers.report(incident::repaired_from_new);
    }
    void merge_overdue(turn with) {
        const auto merge_answer = [&](const early_deltas::delta& early) {
            member* from = with.peers.members.self.find(early.from);
            if (from != nullptr && entry_transfer<Void>::merge_answer(with, *from, early.bytes))
                with.peers.report(incident::repaired);
        };
        early_.expire(with.peers, with.dissemination.relay, item_merger(with), merge_answer);
    }

private:
    void merge_items(turn with, member& from, const items_message& message, item_route route) {
        with.dissemination.handle(with.peers, from, message, route, [&](const item& each) {
            const bool may_wait =
                with.dissemination.relay.follows_gap(each.key) && early_.has_room(each.bytes);
            auto result = with.merger.take(with, from, each.bytes,
                                           may_wait ? delta_of::overtaking_item : delta_of::item);
            if (result.what == merger::outcome::early)
                early_.add_item(with.peers, from, each, route);
            return result;
        });
    }
    auto item_merger(turn with) {
        return [this, with](const item_key& which, const early_deltas::delta& early) {
            with.dissemination.pulls.release(which);
            if (member* from = with.peers.members.self.find(early.from)) // also one that has left
                merge_items(with, *from, {{{which, early.bytes}}}, early.route);
        };
    }

    early_deltas early_;
};

} // namespace joinery::gossip::detail
