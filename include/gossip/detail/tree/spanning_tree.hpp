// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/ring.hpp"
#include "../../../containers/search_tree.hpp"
#include "../dissemination/relay.hpp"
#include "../peer_table.hpp"
#include "bundle.hpp"
#include "tree_edge.hpp"
#include "tree_policy.hpp"
#include "tree_view.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// While small items are frequent, all writers share one spanning tree, so that a datagram, a
/// bundle, carries the items of many and nobody has to ask for them.
///
/// State      the view and its edges; when the next bundles leave, upwards and downwards; the
///            summaries that are not due yet.
/// Invariant  it is only a short cut. Each member advertises what it holds in a late summary, so
///            whatever the tree drops, for any reason, is pulled.
/// Cost       O(edges) an item; O(members log members) an interval while it is in use.
class spanning_tree {
public:
    time_point next_deadline() const { return (std::min)(up_.due, down_.due); }
    /// Whether it has carried items that adverts would only make others pull too early.
    bool is_active() const { return last_carried_ > summarized_from_[0]; }

    /// The zones that the items of this member may not reach through the tree.
    std::vector<std::string> blocked_zones(const peer_table& peers) const {
        if (!is_active()) return {};
        const bool has_just_carried = peers.now() <= carried_at_ + 2 * peers.settings.interval;
        if (has_just_carried && !is_agreed(peers)) return {peers.settings.zone};
        std::vector<std::string> zones;
        for (const tree_edge& edge : edges_) {
            const member* other = peers.roster().find(edge.to);
            if (other != nullptr && leads_out(edge) && edge.is_failing(peers))
                zones.push_back(other->known.zone);
        }
        return zones;
    }

    void begin_interval(peer_table& peers, const relay& held) {
        if (policy_.begin_interval(is_route_poor(peers))) ++peers.stats.tree_overloads;
        announce_part(peers);
        count_zones(peers);
        view_age_ = (std::min)(view_age_ + 1, 2U);
        if (is_active() && summaries_.size() < max_summaries)
            summaries_.push({peers.now() + crossing_time(peers), held.since(summarized_from_[0])});
        // So an item is in the summaries for all neighbours, who get them in turn.
        if (++intervals_ % (std::max)(peers.settings.fanout, 1U) == 0)
            summarized_from_ = {summarized_from_[1], held.arrivals()};
    }

    // Items
    /// Each new item counts toward the load.
    void note(const peer_table& peers, const item& one) {
        if (fits(peers, one))
            policy_.on_item(one.bytes.size(), peers.members.live_count(), saves_crossings(peers));
    }
    void note_stream() { policy_.on_stream(); }
    void note_overtaken() { policy_.on_overtaken(); }
    bool is_crowded() const { return policy_.is_crowded(); }
    /// Whether an own item should take the tree. It need not be small if it is a stream's join of
    /// updates, or if pulls would take it across zones many times.
    bool accepts(const peer_table& peers, const item& own, bool is_join) {
        if (!policy_.pays()) return false;
        refresh(peers);
        if (!is_agreed(peers)) return false;
        return own.bytes.size() <= tree_policy::max_small ||
               ((is_join || saves_crossings(peers)) && takes_large());
    }
    /// Until when own updates can wait to be joined.
    time_point next_departure(const peer_table& peers) const {
        if (!takes_large()) return peers.now();
        return view_.parent == nobody ? (std::min)(down_.due, down_time(peers))
                                      : (std::min)(up_.due, up_time(peers));
    }
    /// Queues a held item on all edges but that of `from`. False if it has to be advertised too.
    bool forward(const peer_table& peers, const relay& held, const item& one, member_id from) {
        if (view_.hash == 0 || !fits(peers, one)) return false;
        if (from != nobody && edge_to(from) == nullptr) return false;
        last_carried_ = held.arrivals();
        carried_at_ = peers.now();
        const bool has_crossed = view_.is_other_root(from);
        bool is_queued = true;
        for (tree_edge& edge : edges_) {
            if (edge.to == from || (has_crossed && view_.is_other_root(edge.to))) continue;
            is_queued = edge.add(one) && is_queued;
            const bool is_up = edge.to == view_.parent;
            if (is_up && edge.is_failing(peers)) is_queued = false;
            if (is_up)
                up_.plan(peers.now(), up_time(peers));
            else
                down_.plan(peers.now(), down_time(peers));
        }
        // What comes from above has waited already.
        if (from == view_.parent && from != nobody && !view_.children.empty())
            down_.due = peers.now();
        return is_queued;
    }
    void send_due(peer_table& peers, const relay& held) {
        for (direction* each : {&up_, &down_}) {
            if (peers.now() < each->due) continue;
            *each = {.due = (time_point::max)(), .sent = peers.now()};
            for (tree_edge& edge : edges_)
                if ((edge.to == view_.parent) == (each == &up_) && edge.has_work())
                    edge.send(peers, held, view_, scratch_);
        }
    }
    /// Before this process ends: sends all that waits, and adds to `own` what may not arrive.
    void hand_over(peer_table& peers, const relay& held, std::vector<item_range>& own) {
        up_.due = down_.due = peers.now();
        send_due(peers, held);
        if (edges_.empty()) return;
        edges_[0].for_each_unacked([&](const item_key& key) {
            if (key.origin == peers.self) add_to(own, key);
        });
    }
    /// The items of a bundle, until the next call. None if it is refused.
    const items_message& take_bundle(peer_table& peers, const relay& held, const member& from,
                                     bytes_view body) {
        if (deltas_.capacity() > max_kept) {
            bundled_ = {};
            deltas_ = std::vector<std::byte>();
        }
        bundled_.items.clear();
        wire::reader r(body, peers.settings.limits);
        if (!shares_view(peers, from, r)) return bundled_;
        bundle_header header;
        getter{r}.part(header);
        bundled_item::read_all(r, view_, bundled_, deltas_);
        if (!r.ok()) {
            peers.refuse(receipt::status::malformed);
            bundled_.items.clear();
        } else if (tree_edge* edge = edge_to(from.number)) {
            acknowledge(peers, held, *edge, header);
        }
        return bundled_;
    }

    // Summaries
    /// The latest summary that is due; empty if there is none.
    std::vector<item_range> take_due_summary(const peer_table& peers) {
        std::vector<item_range> ranges;
        for (; !summaries_.empty() && summaries_.front().due <= peers.now(); summaries_.pop())
            ranges = std::move(summaries_.front().ranges);
        return ranges;
    }
    /// Whether views have agreed for long, so that even a rare summary is understood.
    bool is_stable(const peer_table& peers) const {
        return peers.now() >= paused_until_ + stable_intervals * peers.settings.interval;
    }
    /// False if the member may have another view, and needs an advert instead.
    bool send_summary(peer_table& peers, const member& to, const std::vector<item_range>& ranges) {
        refresh(peers);
        if (!is_agreed(peers)) return false;
        for (auto next = ranges.begin(); next != ranges.end();) {
            rewrite(scratch_, [&](wire::writer& w) {
                putter{w}.fixed(kind::summary, view_.hash);
                do summarized_range::write(w, view_, *next++);
                while (next != ranges.end() && w.size() + item_range::max_bytes < peers.room(to));
            });
            peers.send_bytes(to, scratch_, traffic_class::bulk);
        }
        return true;
    }
    /// Those of its ranges that name a missing item, or own ones.
    advert_message take_summary(peer_table& peers, const relay& held, const member& from,
                                bytes_view body) {
        advert_message found;
        wire::reader r(body, peers.settings.limits);
        if (!shares_view(peers, from, r)) return found;
        while (r.ok() && r.left() != 0) {
            const item_range each = summarized_range::read(r, view_);
            if (r.ok() && (each.origin == peers.self || held.first_missing(each)))
                found.adverts.push_back(each);
        }
        if (r.ok()) return found;
        peers.refuse(receipt::status::malformed);
        return {};
    }

    void handle(const peer_table& peers, const member&, other_view_message) { pause(peers); }

private:
    static constexpr std::size_t max_kept = 16'384; ///< bytes of memory, for the next bundle
    static constexpr std::size_t max_summaries = 8;
    static constexpr int pause_intervals = 5, stable_intervals = 50;

    struct direction {
        time_point due = (time_point::max)();
        time_point sent = (time_point::min)();

        void plan(time_point now, time_point wanted) {
            due = (std::min)(due, (std::max)(wanted, now));
        }
    };
    struct summary {
        time_point due;
        std::vector<item_range> ranges;
    };

    static bool fits(const peer_table& peers, const item& one) {
        return one.bytes.size() + tree_edge::overhead <= peers.room();
    }
    /// An item enters a zone of one member once in any case.
    bool saves_crossings(const peer_table& peers) const {
        return zones_ > 1 && peers.members.live_count() + 1 >= 2 * zones_;
    }
    bool takes_large() const { return view_.hash != 0 && policy_.has_room_for_large(); }
    /// Whether it leaves the subtree of this member.
    bool leads_out(const tree_edge& edge) const {
        return edge.to == view_.parent || view_.is_other_root(edge.to);
    }
    /// One member that does not take part turns the tree off for all.
    void announce_part(peer_table& peers) const {
        if (!peer_table::uses_tree(peers.settings)) return;
        std::uint64_t& capabilities = peers.members.self.capabilities;
        if (((capabilities & capability::spanning_tree) == 0) == policy_.is_suspended()) return;
        capabilities ^= capability::spanning_tree;
        peers.members.announce();
    }
    /// Too many are reported only once the tree would pay.
    void count_zones(peer_table& peers) {
        const roster& all = peers.roster();
        if (std::exchange(zones_of_, all.changes()) != all.changes()) {
            containers::tree_set<std::string> names;
            names.insert(peers.settings.zone);
            for (const member_id each : all.live()) names.insert(all.find(each)->known.zone);
            zones_ = names.size();
        }
        if (zones_ <= tree_view::max_zones)
            has_reported_zones_ = false;
        else if (policy_.pays() && peer_table::uses_tree(peers.settings) &&
                 !std::exchange(has_reported_zones_, true))
            ++peers.stats.too_many_zones;
    }
    /// The parent or another zone's root gets no bundles, or the parent is much further away than
    /// another member.
    bool is_route_poor(const peer_table& peers) const {
        for (const tree_edge& edge : edges_)
            if (leads_out(edge) && edge.is_failing(peers)) return true;
        const member* parent = peers.roster().find(view_.parent);
        return parent != nullptr &&
               parent->known.round_trip > view_.nearest + peers.settings.interval / 2;
    }
    /// There is a tree, and no sign lately that views differ.
    bool is_agreed(const peer_table& peers) const {
        return view_.hash != 0 && peers.now() >= paused_until_;
    }
    /// Own items keep off the tree while views may differ.
    void pause(const peer_table& peers) {
        paused_until_ = peers.now() + pause_intervals * peers.settings.interval;
    }
    /// At most once an interval.
    void refresh(const peer_table& peers) {
        const unsigned age = std::exchange(view_age_, 0);
        if (age == 0) return;
        tree_view latest(peers);
        view_.nearest = latest.nearest;
        if (latest.hash == view_.hash && latest.parent == view_.parent &&
            latest.children == view_.children && latest.other_roots == view_.other_roots)
            return;
        if (age == 1) pause(peers); // the others may not have seen the change yet
        view_ = std::move(latest);
        edges_.clear();
        if (view_.parent != nobody) edges_.emplace_back(view_.parent);
        for (const member_id each : view_.children) edges_.emplace_back(each);
        for (const member_id each : view_.other_roots) edges_.emplace_back(each);
    }
    /// Reads the sender's view. One that differs is answered.
    bool shares_view(peer_table& peers, const member& from, wire::reader& r) {
        const std::uint64_t hash = r.fixed64();
        if (!r.ok()) {
            peers.refuse(receipt::status::malformed);
            return false;
        }
        refresh(peers);
        if (hash != 0 && hash == view_.hash) return true;
        peers.send(from, other_view_message{});
        return false;
    }
    tree_edge* edge_to(member_id other) {
        for (tree_edge& edge : edges_)
            if (edge.to == other) return &edge;
        return nullptr;
    }

    void acknowledge(peer_table& peers, const relay& held, tree_edge& edge,
                     const bundle_header& header) {
        const tree_edge::feedback found = edge.take(peers, header);
        if (view_.parent == nobody || !view_.children.empty())
            policy_.on_bundles(found.in_time, found.late);
        if (edge.to == view_.parent) heard_parent_ = peers.now();
        if (const member* other = peers.find(edge.to); other != nullptr && found.may_be_narrow)
            peers.search_path(*other);
        if (found.is_urgent) policy_.on_loss();
        if (found.is_urgent) return edge.send(peers, held, view_, scratch_);
        if (bundled_.items.empty()) return;
        edge.owes_ack = true;
        if (edge.to != view_.parent) return down_.plan(peers.now(), down_time(peers));
        up_.plan(peers.now(), peers.now() + peers.settings.interval); // or with own items
    }
    /// The root sends at this pace. A loss shows only with the next bundle, so then it hurries.
    /// It also does if an item waits at the roots of two zones.
    duration period(const peer_table& peers) const {
        return peers.settings.interval * 5 / (policy_.has_losses() || view_.has_zones ? 24 : 12);
    }
    /// An inner member waits a little longer than the root, so that its parent sets the pace.
    time_point down_time(const peer_table& peers) const {
        const duration gap = view_.parent == nobody ? period(peers) : period(peers) * 5 / 4;
        return down_.sent + gap;
    }
    /// Items would wait at the root anyway, so they gather here until just before it sends again.
    time_point up_time(const peer_table& peers) const {
        const duration interval = peers.settings.interval;
        const duration lead = view_.depth * (edges_[0].least_trip(peers) + interval / 40);
        const time_point in_time = heard_parent_ + (std::max)(period(peers) - lead, duration{});
        return (std::max)(in_time, up_.sent + interval / 8);
    }
    /// Within this time an item crosses the tree.
    static duration crossing_time(const peer_table& peers) {
        int hops = 2;
        for (std::size_t left = peers.members.live_count(); left > tree_view::max_children;
             left /= tree_view::max_children)
            hops += 2;
        const duration interval = peers.settings.interval;
        const duration hop = (std::min)(peers.detector().trips.patience() / 2, interval);
        return interval / 2 + hops * hop;
    }

    tree_policy policy_;
    tree_view view_;
    unsigned view_age_ = 2;               ///< intervals, at most 2
    containers::column<tree_edge> edges_; ///< that to the parent first
    direction up_, down_;
    time_point heard_parent_ = (time_point::min)();
    time_point carried_at_ = (time_point::min)();
    time_point paused_until_ = (time_point::min)();

    std::size_t zones_ = 1;
    std::uint64_t zones_of_ = 0; ///< changes of the roster
    bool has_reported_zones_ = false;

    // These count the relay's arrivals.
    std::uint64_t last_carried_ = 0;
    std::array<std::uint64_t, 2> summarized_from_{}; ///< now, and after the next round
    std::uint64_t intervals_ = 0;
    containers::ring<summary> summaries_;

    items_message bundled_;
    std::vector<std::byte> deltas_, scratch_;
};

} // namespace joinery::gossip::detail
