// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../peer_table.hpp"
#include "../state/state_port.hpp"
#include "../tree/spanning_tree.hpp"
#include "advert_list.hpp"
#include "holdings.hpp"
#include "item_sender.hpp"
#include "neighbourhood.hpp"
#include "pulls.hpp"
#include "random_members.hpp"
#include "relay.hpp"
#include "reminders.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// How an item has come.
enum class item_route : std::uint8_t { direct, tree };

/// Brings each update to everybody once: it pushes small ones and announces the others, and members
/// ask for what they lack. In a busy cluster small ones take the spanning tree instead.
///
/// State      the items that others may ask for; those asked for; what members are known to have;
///            those to push and to announce.
/// Invariant  an item is joined and passed on once; what is lost on the way is left to repair.
/// Cost       O(log items) an item; an interval O(members asked).
/// Source     pull dissemination: Karp et al. 2000.
class dissemination {
public:
    explicit dissemination(const config& of)
        : relay(of.relay_bytes, 4 * of.max_peers), pulls(of.max_pulls) {}

    detail::relay relay;
    detail::pulls pulls;
    detail::holdings holdings;
    spanning_tree tree;
    std::uint64_t next_sequence = 1; ///< of the own items

    // When
    /// Something has happened that the others should hear of within the next intervals.
    void stir(const peer_table& peers) {
        hot_until_ = peers.now() + peers.settings.interval * (8 + 2 * peers.hops());
    }
    bool is_hot(const peer_table& peers) const { return peers.now() < hot_until_; }
    /// Within this time, nearly every item reaches every member.
    static duration spreading_time(const peer_table& peers) {
        const duration interval = peers.settings.interval;
        const duration hop = (std::min)(peers.detector().trips.patience(), 4 * interval);
        return (std::max)(2 * interval, peers.hops() * (hop + interval / turns));
    }
    time_point next_deadline() const {
        const time_point push = pushes_.empty() ? (time_point::max)() : next_push_;
        return (std::min)({push, next_news_, pulls.next_deadline(), tree.next_deadline()});
    }
    /// When an answer of the member is late.
    time_point retry_deadline(const peer_table& peers, const member& of) const {
        // Its own round trip may have been measured long ago.
        duration patience = (std::max)(2 * of.known.round_trip, peers.detector().trips.patience());
        if (patience == duration::zero()) patience = 2 * peers.settings.interval;
        return peers.now() +
               std::clamp(patience, peers.settings.interval / 4, 8 * peers.settings.interval);
    }
    void begin_interval(peer_table& peers, bool is_at_rest) {
        relay.begin_interval();
        if (++intervals_ % recent_intervals == 0) recent_from_ = {recent_from_[1], next_sequence};
        const statistics& so_far = peers.stats;
        if (peers.schedule.on_interval(so_far.items_made + so_far.items_received,
                                       so_far.pulls_given_up, pulls.unattended_gaps(relay)))
            peers.report(incident::item_lost);
        tree.begin_interval(peers, relay);
        send_summary(peers, tree.take_due_summary(peers));
        if (const member* grafted = neighbourhood_.grafted(peers))
            advertise_briefly(peers, *grafted, neighbourhood_.late_adverts(relay));
        if (peers.settings.membership)
            send_reminder(peers, reminders_.begin_interval(relay, is_at_rest));
    }
    /// A member to compare with, because only its state still has an item that is missing here.
    member_id take_repair_source() { return std::exchange(repair_source_, nobody); }
    /// Whatever blocks the tree may have hit the neighbours too, so random members get adverts.
    /// Returns whether it is blocked.
    bool bypass_tree(peer_table& peers) {
        const std::vector<std::string> zones = tree.blocked_zones(peers);
        for (const std::string& zone : zones)
            for (const member_id each : random_members(peers, peers.settings.fanout, zone))
                advertise(peers, *peers.find(each), relay.adverts(max_fresh));
        return !zones.empty();
    }

    // Own updates
    /// Makes items of the updates that wait.
    void make_items(peer_table& peers, state_port& state, bool is_stream) {
        if (is_stream) tree.note_stream();
        const bool is_join = is_stream && state.unsent_bytes() <= tree_policy::max_bytes;
        state.cut_updates([&](bytes_view part) {
            const std::size_t fields = std::max<std::size_t>(state.fields_in(part), 1);
            make_item(peers, part, part.size() / fields <= peers.settings.push_bytes, is_join);
        });
    }
    /// Until when an item like the last would wait. A push does not wait for a join, which
    /// would be too large for it.
    time_point next_departure(const peer_table& peers) const {
        if (last_way_ == way::bundle) return tree.next_departure(peers);
        return last_way_ == way::advert ? next_turn_ : peers.now();
    }
    static state_port::sizes item_sizes(const peer_table& peers) {
        constexpr std::size_t overhead =
            (std::max)(item_sender::message_overhead + item::overhead, tree_edge::overhead);
        const std::size_t blob = peers.settings.max_blob;
        return {(std::min)(peers.room() - overhead, blob), blob};
    }
    /// Sends bundles and pushes. Pushes keep an even pace; beyond it they wait and travel together.
    void send_due(peer_table& peers) {
        tree.send_due(peers, relay);
        if (pushes_.empty() || peers.now() < next_push_) return;
        const duration gap = peers.settings.interval / push_turns;
        next_push_ = (std::max)(next_push_, peers.now() - (push_turns - 1) * gap) + gap;
        push(peers);
    }
    /// Own items may soon be delivered. So that they do not arrive twice, they keep off the tree.
    /// In a large cluster it reaches many members sooner, but a push is still faster to one.
    void expect_delivery(const peer_table& peers, bool to_many) {
        if (!to_many || is_small_cluster(peers))
            awaited_until_ = peers.now() + awaited_intervals * peers.settings.interval;
    }
    /// Somebody waits until the member has these own items: they are pushed whatever their size,
    /// or advertised if they were pushed before. In a large cluster relaying is faster.
    void deliver(peer_table& peers, const member& to, std::uint64_t first, std::uint64_t last,
                 bool again) {
        if (first > last || !is_small_cluster(peers)) return;
        ranges_.assign(1, {peers.self, first, last});
        if (again) return advertise(peers, to, ranges_);
        push_to(peers, to, ranges_);
    }
    /// What nobody else is known to have is given to some before this process ends.
    void hand_over(peer_table& peers) {
        tree.hand_over(peers, relay, pushes_);
        push(peers);
        std::vector<item_range> own;
        for (const item_range& each : relay.fresh(max_fresh))
            if (each.origin == peers.self) own.push_back(each);
        for (const member_id each : neighbours(peers)) {
            holdings.lacking(each, own, lacking_);
            send_items(peers, *peers.find(each), lacking_, peers.stats.pushes);
        }
    }
    /// The whole zone may be leaving, so the latest own items go to more members.
    void hand_over_widely(peer_table& peers) {
        if (recent_from_[0] >= next_sequence) return;
        const std::uint64_t count = (std::min)(next_sequence - recent_from_[0], max_farewell);
        ranges_.assign(1, {peers.self, next_sequence - count, next_sequence - 1});
        for (const member_id each : members_across_zones(peers, max_direct))
            push_to(peers, *peers.find(each), ranges_);
    }
    /// How many of the latest own items no member is known to have.
    std::uint64_t unshared(const peer_table& peers) {
        if (!peers.settings.dissemination) return next_sequence - 1;
        std::vector<item_range> left, rest;
        for (const item_range& each : relay.adverts(max_fresh))
            if (each.origin == peers.self) left.push_back(each);
        for (const member_id each : peers.roster().live()) {
            holdings.lacking(each, left, rest);
            left.swap(rest);
        }
        std::uint64_t count = 0;
        for (const item_range& each : left) count += each.hi - each.lo + 1;
        return count;
    }

    // News
    /// Tells the neighbours what has come since the last turn. They tell theirs.
    void tell_news(peer_table& peers) {
        next_news_ = (time_point::max)();
        untold_ = 0;
        // Under loss a range also names the item before it, whose advert may not have arrived.
        if (peers.by_chance() > 1)
            for (item_range& each : news_)
                if (each.lo > 1 && relay.find({each.origin, each.lo - 1}) != nullptr) --each.lo;
        const std::size_t fresh = news_.size();
        news_.insert(news_.end(), repeated_.begin(), repeated_.end());
        if (news_.empty()) return;
        next_turn_ = peers.now() + peers.settings.interval / turns;
        if (peers.settings.membership) // without it the digests do it
            for (const member_id each : neighbours(peers))
                advertise(peers, *peers.find(each), news_);
        news_.resize(peers.by_chance() < lossy ? 0 : fresh);
        repeated_.swap(news_);
        news_.clear();
        if (!repeated_.empty()) next_news_ = next_turn_;
    }
    bool news_is_due(const peer_table& peers) const { return peers.now() >= next_news_; }
    bool may_tell(const peer_table& peers) const { return peers.now() >= next_turn_; }
    void on_ping(peer_table& peers, const member& from, std::uint32_t its_roster) {
        if (peers.settings.membership) neighbourhood_.on_ping(peers, from, its_roster);
    }
    /// The member lacks something, or this one does: the latest items may be that.
    /// Under the tree they are mostly in flight, unless the member's state has stopped changing.
    void tell_fresh(peer_table& peers, const member& to, const standing& theirs, bool is_reply) {
        if (!is_hot(peers)) return;
        // The pings of a hub's other leaves would soon use up what is fresh.
        if (peers.is_leaf(to.number)) return advertise(peers, to, relay.adverts(max_fresh));
        if (!tree.is_active()) return advertise(peers, to, relay.fresh(max_fresh));
        if ((theirs.flags & standing::quiet) != 0)
            return advertise(peers, to, relay.adverts(max_fresh));
        if (!is_reply) advertise_briefly(peers, to, last_summary_);
    }
    void handle(peer_table& peers, member& from, advert_message& message) {
        peer_record& its = peers.record_of(from);
        advert_list::shorten(message.adverts);
        advert_list::add(its.adverts, message.adverts);
        holdings.note(from.number, message.adverts);
        pull_from(peers, from, its);
    }
    void take_summary(peer_table& peers, member& from, bytes_view body) {
        advert_message found = tree.take_summary(peers, relay, from, body);
        if (!found.adverts.empty()) handle(peers, from, found);
    }
    /// Adverts that go along with a digest.
    std::vector<item_range> adverts_for(const member& to, std::size_t most, bool lacks) {
        if (lacks) return relay.adverts(most); // everything only to one that is known to lack some
        std::vector<item_range> made;
        holdings.lacking(to.number, relay.fresh(most), made);
        return made;
    }
    void take_adverts(peer_table& peers, member& from, std::vector<item_range> adverts) {
        peer_record& its = peers.record_of(from);
        advert_list::shorten(adverts);
        its.adverts = std::move(adverts);
        holdings.note(from.number, its.adverts);
        pull_from(peers, from, its);
    }

    // Items
    void handle(peer_table& peers, member& from, const pull_message& message) {
        const bool again = send_items(peers, from, message.ranges, peers.stats.items_relayed);
        if (again && message.tries != 0) peers.search_path(from);
        holdings.note(from.number, message.ranges);
        if (peers.settings.membership) neighbourhood_.on_pull(peers, relay, from);
        item_sender::send_gone(peers, relay, from, message.ranges);
    }
    /// Takes items in; join(item) says what became of each.
    template <class Join>
    void handle(peer_table& peers, member& from, const items_message& message, item_route route,
                Join join) {
        using outcome = state_port::taken::outcome;
        peer_record& its = peers.record_of(from);
        for (const item& each : message.items) {
            if (each.bytes.empty()) { // what the sender has dropped, others or repair will bring
                advert_list::drop_upto(its.adverts, each.key);
                if (pulls.gone(each.key, from.number)) on_evicted(peers, from, each.key);
                continue;
            }
            arrived(peers, from, each.key);
            if (relay.received(each.key)) {
                ++peers.stats.items_duplicate;
                if (route == item_route::tree) tree.note_overtaken();
                continue;
            }
            note_own(peers, {each.key.origin, each.key.sequence, each.key.sequence});
            const state_port::taken made = join(each);
            switch (made.what) {
                case outcome::joined:
                    peers.stats.dropped_relay_items += relay.add(each.key, each.bytes);
                    if (made.partial) relay.note_partial(each.key);
                    if (made.grew) relay.brought_news(each.key);
                    ++peers.stats.items_received;
                    pass_on(peers, from, each, route);
                    break;
                case outcome::malformed:
                    // Pulled again it would be no better; if it was ours to have, repair brings it.
                    relay.note(each.key);
                    peers.report(incident::item_lost);
                    break;
                case outcome::ahead: pulls.hold_off(each.key, made.needed_ms); break;
                case outcome::early: pulls.hold_off(each.key, ~std::uint64_t{0}); break;
            }
        }
        if (route == item_route::direct) note_holdings(from, message);
        plan_news(peers);
        if (pulls.wants_more(from.number)) pull_from(peers, from, its);
    }
    void retry_overdue(peer_table& peers) {
        auto again = pulls.overdue(peers.now(), peers.by_chance());
        peers.stats.pull_retries += again.items;
        peers.stats.pulls_given_up += again.given_up;
        if (again.given_up > 0) peers.report(incident::item_lost);
        for (auto& [to, ranges] : again.asked) {
            if (to.second == 1) peers.pull_loss.note(true);
            member* whom = peers.find(to.first);
            if (whom != nullptr) sender_.send_pulls(peers, *whom, ranges, to.second);
        }
    }
    void forget(peer_table& peers, member_id gone) {
        peers.stats.pulls_given_up += pulls.gone(gone); // others are asked
        holdings.forget(gone);
    }
    /// Another incarnation has made and received nothing.
    void begin_anew(const peer_table& peers) { *this = dissemination(peers.settings); }

    static constexpr std::size_t max_replies = item_sender::max_replies;
    static constexpr std::uint64_t max_sequence = std::uint64_t{1} << 62U;

private:
    enum class way : std::uint8_t { push, bundle, advert };

    static constexpr std::size_t max_pushes = 1024;
    static constexpr int push_turns = 16;              ///< an interval
    static constexpr std::size_t max_direct = 16;      ///< members that a writer pushes to
    static constexpr std::uint64_t max_farewell = 128; ///< items for each member
    static constexpr int turns = 2;                    ///< of news an interval
    static constexpr unsigned lossy = 3;               ///< answers in a row missing by chance
    static constexpr std::size_t max_fresh = 32;       ///< ranges told on one difference
    static constexpr int awaited_intervals = 25;
    static constexpr unsigned recent_intervals = 2; ///< after them, an item has reached many

    static bool is_small_cluster(const peer_table& peers) {
        return peers.members.live_count() <= max_direct;
    }
    /// Whether small items go straight to every member.
    bool pushes_to_all(const peer_table& peers) const {
        if (!peers.settings.membership || !is_small_cluster(peers)) return false;
        return !tree.is_crowded() || peers.members.live_count() + 1 < tree_view::least_members;
    }
    void make_item(peer_table& peers, bytes_view bytes, bool is_small, bool is_join) {
        // A part that stays here uses a number too, so that nobody confirms that it has come.
        const item_key key{peers.self, next_sequence++};
        if (bytes.size() > peers.settings.max_blob) return peers.too_large(bytes.size());
        if (bytes.empty()) return peers.report(incident::unsent_change);
        if (!peers.settings.dissemination) return peers.report(incident::unsent_update);
        peers.stats.dropped_relay_items += relay.add(key, bytes);
        ++peers.stats.items_made;
        const item own{key, bytes};
        tree.note(peers, own);
        const bool is_direct = (is_small && pushes_to_all(peers)) || peers.now() < awaited_until_;
        last_way_ = way::bundle;
        if (!is_direct && tree.accepts(peers, own, is_join) && !neighbourhood_.has_leaves(peers) &&
            tree.forward(peers, relay, own, nobody))
            return;
        last_way_ = is_small ? way::push : way::advert;
        auto& told = is_small ? pushes_ : news_;
        if (told.size() < max_pushes) add_to(told, key);
        plan_news(peers);
    }
    void push(peer_table& peers) {
        if (pushes_.empty()) return;
        const config& settings = peers.settings;
        for (const member_id each :
             settings.membership ? neighbours(peers) : random_members(peers, settings.fanout))
            push_to(peers, *peers.find(each), pushes_);
        if (pushes_to_all(peers))
            for (const member_id each : peers.roster().live())
                push_to(peers, *peers.find(each), pushes_);
        pushes_.clear();
    }
    /// An item is pushed to a member only once.
    void push_to(peer_table& peers, const member& to, const std::vector<item_range>& ranges) {
        holdings.lacking(to.number, ranges, lacking_);
        send_items(peers, to, lacking_, peers.stats.pushes, true);
    }

    const std::vector<member_id>& neighbours(const peer_table& peers) {
        return neighbourhood_.neighbours(peers);
    }

    void plan_news(const peer_table& peers) {
        if (!peers.settings.membership || news_.empty()) return;
        // Much news is not kept waiting: whole datagrams of it travel as cheaply now as later.
        if (++untold_ >= max_replies) next_turn_ = peers.now();
        next_news_ = (std::max)(next_turn_, peers.now());
    }
    void advertise(peer_table& peers, const member& to, const std::vector<item_range>& ranges) {
        holdings.lacking(to.number, ranges, lacking_);
        const std::size_t fit = (peers.room(to) - advert_message::overhead) / item_range::max_bytes;
        for (std::size_t from = 0; from < lacking_.size(); from += fit) {
            const auto first = lacking_.begin() + static_cast<std::ptrdiff_t>(from);
            const std::size_t count = (std::min)(fit, lacking_.size() - from);
            told_.adverts.assign(first, first + static_cast<std::ptrdiff_t>(count));
            peers.send(to, told_, traffic_class::bulk);
        }
    }
    /// Asks for what the member has advertised and never came.
    void pull_from(peer_table& peers, const member& source, peer_record& its) {
        for (const item_range& each : its.adverts) note_own(peers, each);
        std::erase_if(its.adverts, [&](const auto& each) { return !relay.first_missing(each); });
        pulls.plan(its.adverts, relay, source.number, peers.now(), retry_deadline(peers, source),
                   ranges_);
        sender_.send_pulls(peers, source, ranges_);
    }
    bool send_items(peer_table& peers, const member& to, const std::vector<item_range>& ranges,
                    std::uint64_t& counter, bool once = false) {
        return sender_.send_items(peers, relay, to, ranges, counter, once);
    }
    void pass_on(peer_table& peers, const member& from, const item& fresh, item_route route) {
        tree.note(peers, fresh);
        if (route == item_route::tree) {
            ++peers.stats.items_by_tree;
            const bool is_forwarded = tree.forward(peers, relay, fresh, from.number);
            if (is_forwarded && !neighbourhood_.has_leaves(peers)) return;
        }
        if (news_.size() < max_pushes) add_to(news_, fresh.key);
    }
    /// The neighbours get one in turn.
    void send_summary(peer_table& peers, std::vector<item_range> ranges) {
        if (ranges.empty() || neighbours(peers).empty()) return;
        last_summary_ = std::move(ranges);
        const std::vector<member_id>& all = neighbours(peers);
        const member& to = *peers.find(all[++summaries_ % all.size()]);
        if (!tree.send_summary(peers, to, last_summary_)) advertise(peers, to, last_summary_);
    }
    /// The neighbours get one in turn, and then a random member, since they may be cut off.
    void send_reminder(peer_table& peers, const std::vector<item_range>& ranges) {
        if (ranges.empty() || neighbours(peers).empty()) return;
        const std::vector<member_id>& all = neighbours(peers);
        const std::size_t turn = reminders_sent_++ % (all.size() + 1);
        const member& to = *peers.find(turn < all.size() ? all[turn] : random_members(peers, 1)[0]);
        advertise_briefly(peers, to, ranges);
    }
    /// A summary is shorter than an advert, but a member with another view cannot read it.
    void advertise_briefly(peer_table& peers, const member& to,
                           const std::vector<item_range>& ranges) {
        if (!tree.is_stable(peers) || !tree.send_summary(peers, to, ranges))
            advertise(peers, to, ranges);
    }
    /// Reminders keep naming an evicted item after its repair, so it counts as lost only once.
    void on_evicted(peer_table& peers, const member& source, const item_key& key) {
        repair_schedule::history& history = peers.record_of(source).history;
        if (relay.note_lost(key)) {
            ++peers.stats.pulls_given_up;
            peers.report(incident::item_lost);
            repair_schedule::on_doubt(history);
        }
        if (!history.compared) repair_source_ = source.number;
    }
    void arrived(peer_table& peers, const member& from, const item_key& key) {
        const auto took = pulls.done(key, from.number, peers.now());
        if (!took) return;
        peers.pull_loss.note(false);
        peers.members.detector.trips.note(*took);
    }
    void note_holdings(const member& from, const items_message& message) {
        lacking_.clear();
        for (const item& each : message.items)
            if (!each.bytes.empty()) add_to(lacking_, each.key);
        holdings.note(from.number, lacking_);
        if (lacking_.capacity() > max_pushes) lacking_ = std::vector<item_range>();
    }
    // Others' knowledge of a future of this very incarnation means that its past was lost: what
    // follows must not use those numbers again.
    void note_own(peer_table& peers, const item_range& range) {
        if (range.origin != peers.self || range.hi < next_sequence || range.hi > max_sequence)
            return;
        next_sequence = range.hi + 1;
        peers.reuse.note_earlier_run();
        if (!std::exchange(self_ahead_told_, true)) peers.tell(event_kind::self_ahead, range.hi);
    }

    std::vector<item_range> pushes_;
    std::vector<item_range> news_;     ///< of items to be told
    std::vector<item_range> repeated_; ///< told once, over a path that loses much
    neighbourhood neighbourhood_;
    std::vector<item_range> last_summary_;
    time_point hot_until_ = (time_point::min)();
    time_point next_news_ = (time_point::max)(); ///< when news is to be told
    time_point next_turn_ = (time_point::min)();
    std::size_t untold_ = 0; ///< datagrams that have brought news since the last turn
    time_point next_push_ = (time_point::min)();
    way last_way_ = way::push;                       ///< of an own item
    std::array<std::uint64_t, 2> recent_from_{1, 1}; ///< sequences: now, and after the next round
    std::uint64_t intervals_ = 0;
    bool self_ahead_told_ = false;
    time_point awaited_until_ = (time_point::min)();
    std::size_t summaries_ = 0;
    reminders reminders_;
    std::size_t reminders_sent_ = 0;
    member_id repair_source_ = nobody;
    // What is being said: the next of its kind uses its memory again.
    std::vector<item_range> ranges_, lacking_;
    item_sender sender_;
    advert_message told_;
};

} // namespace joinery::gossip::detail
