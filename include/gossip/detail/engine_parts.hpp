// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/column.hpp"
#include "blob_exchange.hpp"
#include "dissemination/batching.hpp"
#include "early_deltas.hpp"
#include "mailbox.hpp"
#include "merger.hpp"
#include "peer_table.hpp"
#include "repair/repair.hpp"
#include "state/state_port.hpp"
#include "transfer/state_receiver.hpp"
#include "transfer/state_sender.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <new>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// The parts of an engine, and the order in which they run. Its members are its floor plan:
///
///     peers           membership, and the datagrams to and from each member
///     dissemination   brings each update to everybody once
///     merger          merges received deltas into the state
///     repair          finds and fetches what was missed
///     receiver        fetches the whole state of a member, when most of it is missing here
///     sender          serves that
///     key             the secret under which repair names entries
///     mailbox         the application's own datagrams
///     handovers       those in which replicas pass ids
///
/// A datagram goes through peers, which say who has made it, to the part that its kind belongs to.
template <class = void> // so that only a program with an engine compiles it
class basic_engine_parts {
public:
    basic_engine_parts(config settings, std::uint64_t seed)
        : peers(std::move(settings), seed), dissemination(peers.settings), key(peers.settings) {}

    peer_table peers;
    detail::dissemination dissemination;
    detail::merger merger;
    detail::repair<> repair;
    state_receiver<> receiver;
    state_sender<> sender;
    index_key key;
    detail::mailbox<> mailbox{kind::application};
    detail::mailbox<> handovers{kind::handover};

    /// What a member has said that it knows of this engine's own updates.
    struct word {
        member_id from = nobody;
        std::uint64_t nonce = 0;
        std::uint64_t number = 0;
        std::uint64_t missing = 0;
        bool equal = false; ///< its state and this one are equal
    };
    containers::column<word> words;
    /// A member's question about its items that is to be answered again; see promises.
    struct request {
        member_id from = nobody;
        item_range items;
        about_you_message answer;
    };
    containers::column<request> requests;
    bool listens = false; ///< somebody takes both
    /// For a replica that catches up: a member's standing, a reply from it, or that its whole
    /// state has come.
    struct overheard_message {
        member_id from = nobody;
        kind what = kind::digest;
        std::vector<std::byte> body; ///< of a reply
        standing stand;              ///< of a digest, or at the start of the transfer
    };
    containers::column<overheard_message> overheard;
    std::uint8_t behind = 0; ///< flags of the own standing; with any, messages are overheard

    turn with(state_port& state) { return {peers, dissemination, merger, state}; }

    void tick(state_port& state, time_point now) {
        peers.members.advance(now);
        peers.members.tick();
        if (std::exchange(awakenings_, peers.members.awakenings) != peers.members.awakenings)
            dissemination.note_shortfall(peers);
        peers.forget_gone([&](member_id gone) { dissemination.forget(peers, gone); });
        dissemination.retry_overdue(peers);
        blob_exchange<>::fetch_overdue(peers);
        repair.tick(with(state));
        receiver.tick(with(state));
        peers.payload.tick(peers.now());
        peers.trim_payload();
        make_due_items(state);
        if (dissemination.news_is_due(peers)) dissemination.tell_news(peers);
        if (leave_in_) leave_at_ = peers.now() + missed() + *std::exchange(leave_in_, {});
        if (leave_deadline() <= peers.now()) hand_over(state, nullptr);
        if (peers.now() < next_interval_) return;
        next_interval_ = peers.now() + peers.settings.interval;
        batching_.begin_interval(peers.stats.updates);
        peers.payload.begin_interval(peers.stats);
        dissemination.begin_interval(peers);
        dissemination.push(peers);
        if (key.follow(peers, state)) repair = {}; // all entries have other ids now
        repair.go_on(with(state));
        if (leave_at_) dissemination.note_shortfall(peers);
        if (dissemination.shortfall.is_check_due() && dissemination.is_hot(peers))
            for (const member_id each : dissemination.some(peers, 1)) {
                peers.record_of(*peers.find(each)).compared = false;
                send_digest(state, *peers.find(each), 0);
            }
        if (!dissemination.is_eager(peers)) return;
        for (const member_id each : dissemination.some(peers, peers.settings.fanout))
            send_digest(state, *peers.find(each), 0);
    }
    time_point next_deadline() const {
        return peers.members.self.clock.outside((std::min)(
            {next_interval_, updates_due_, leave_deadline(), dissemination.next_deadline(),
             peers.blobs.next_deadline(), repair.next_deadline(), receiver.next_deadline(),
             peers.payload.next_deadline(), peers.members.deadline()}));
    }
    /// The state is another one now.
    void forget_state() {
        merger.forget_state();
        sender.drop_all();
        receiver = {};
        peers.transfer = {};
        dissemination.note_shortfall(peers);
    }
    /// After a failed allocation: what was interrupted may never finish.
    void recover(state_port& state) noexcept {
        ++peers.stats.out_of_memory;
        repair.drop_sessions();
        sender.drop_all();
        receiver.give_up(with(state));
        dissemination.note_shortfall(peers);
    }

    /// Makes items of the updates since the last call.
    void make_items(state_port& state) {
        updates_due_ = (time_point::max)();
        if (!state.has_updates()) return;
        bool advertised = false;
        std::uint64_t bytes = 0;
        state.cut_updates([&](bytes_view part) {
            const std::size_t fields = std::max<std::size_t>(state.fields_in(part), 1);
            const bool is_small = part.size() / fields <= peers.settings.push_bytes;
            dissemination.make_item(peers, part, is_small);
            bytes += part.size();
            advertised = advertised || !is_small;
        });
        batching_.cut(peers.stats.updates, bytes, advertised,
                      peers.now() + peers.settings.staleness,
                      peers.now() + peers.settings.interval / 2);
    }
    /// The same if they are due: see batching.
    void make_due_items(state_port& state) {
        const time_point due = batching_.due(peers.stats.updates, dissemination.next_turn());
        if (peers.now() >= due) return make_items(state);
        if (state.has_updates()) updates_due_ = due;
    }

    std::optional<outgoing> poll(state_port& state, std::span<std::byte> buffer) {
        repair.send_more(with(state));
        sender.go_on(with(state));
        make_due_items(state);
        dissemination.push_at_once(peers);
        if (dissemination.may_tell(peers)) dissemination.tell_news(peers);
        links& net = peers.members.self.links;
        const auto bear = [&](std::vector<std::byte>& bytes) {
            if (peers.reticent) return;
            wire::writer w(std::move(bytes));
            putter{w}.part(stand(state));
            if (const std::size_t units = state.size() / peer_record::size_unit) w.varint(units);
            bytes = w.take();
        };
        if (auto control = net.poll(buffer, peers.stats, bear)) return control;
        return peers.payload.poll(net, buffer, peers.now(), peers.stats);
    }
    receipt receive(state_port& state, std::string_view from, bytes_view datagram,
                    time_point now) noexcept {
        peers.verdict = {};
        try {
            peers.members.advance(now);
            take(state, from, datagram);
            if (peers.reuse.is_found()) peers.leave_reused_id(state.root().lo);
            peers.trim_payload();
        } catch (const std::bad_alloc&) {
            recover(state);
            return {receipt::status::oversized};
        } catch (...) { // a user's cereal function threw
            peers.refuse(receipt::status::malformed);
        }
        return peers.verdict;
    }

    /// Gives others what nobody else has, and says goodbye.
    void leave(state_port& state) {
        make_items(state);
        peers.end_silence();
        dissemination.hand_over(peers);
        peers.payload.begin_farewell();
        peers.members.leave();
        peers.trim_payload();
    }
    /// The same once a member has all of the state, or when the time is up.
    void leave(state_port& state, duration within) {
        if (peers.members.self.leaving) return;
        make_items(state);
        dissemination.hand_over(peers);
        leave_in_ = std::clamp<duration>(within, {}, std::chrono::years(10));
    }

private:
    static constexpr std::size_t max_received = 65'536;
    static constexpr unsigned max_reuse_notices = 8;
    static constexpr int fresh_intervals = 32; ///< for which a member is just met

    // Where the states stand
    standing stand(const state_port& state) const {
        const bool quiet = merger.is_quiet(peers, dissemination);
        const bool leaves = leave_in_ || leave_at_ || peers.members.self.leaving;
        const bool backlog = dissemination.pulls.promised() >= dissemination::max_replies;
        const int flags = (quiet ? standing::quiet : 0) | (leaves ? standing::leaving : 0) |
                          (backlog ? standing::backlog : 0) |
                          (receiver.is_receiving() ? standing::receiving : 0) |
                          (merger.has_stamps_ahead(peers) ? standing::ahead : 0);
        return {static_cast<std::uint8_t>(flags | behind), state.root().lo,
                receiver.hides_context(state) ? 0 : state.context_digest(0).lo};
    }
    void take_standing(state_port& state, member& from, const members::incoming& came) {
        if (peers.reticent) return;
        standing theirs;
        wire::reader r(came.message);
        getter{r}.part(theirs);
        const std::uint64_t units = r.left() == 0 ? 0 : r.varint();
        if (!r.ok()) return peers.refuse(receipt::status::malformed);
        peers.record_of(from).size_units =
            static_cast<std::uint16_t>(std::min<std::uint64_t>(units, 0xffff));
        tell_of_earlier_run(from);
        if (theirs.root != state.root().lo) dissemination.tell_fresh(peers, from);
        compare(state, from, theirs, came.what == kind::ack);
        if (!peers.settings.repair && peers.record_of(from).differs)
            send_digest(state, from, standing::reply); // with all adverts: nothing else would help
    }
    void send_digest(state_port& state, member& to, std::uint8_t flags) {
        peer_record& its = peers.record_of(to);
        digest_message message;
        message.stand = stand(state);
        message.stand.flags |= flags;
        const std::size_t most =
            (peers.room() - digest_message::fixed_bytes) / item_range::max_bytes;
        message.adverts = dissemination.adverts_for(to, most, its.differs);
        const bool bare = message.adverts.empty();
        peers.send(to, message, bare ? traffic_class::urgent : traffic_class::bulk);
    }
    void handle(state_port& state, member& from, digest_message& message) {
        const bool reply = (message.stand.flags & standing::reply) != 0;
        dissemination.take_adverts(peers, from, std::move(message.adverts));
        if (!reply) send_digest(state, from, standing::reply);
        compare(state, from, message.stand, reply);
    }
    void compare(state_port& state, member& other, const standing& theirs, bool reply) {
        if (behind != 0) overheard.push_back({other.number, kind::digest, {}, theirs});
        const standing own = stand(state);
        peer_record& its = peers.record_of(other);
        its.differs = own.root != theirs.root || other.schema != peers.members.self.schema;
        if (its.differs) {
            receiver.consider(with(state), other, theirs);
            // At rest both sides see the need, and one session is enough.
            if (!reply || (own.flags & theirs.flags & standing::quiet) == 0)
                repair.begin(with(state), other, own, theirs);
            return;
        }
        dissemination.shortfall.note_compared(its.comparisons, true);
        its.was_equal = true;
        its.repairing = {};
        its.compared = true;
        if (receiver.hides_context(state)) return;
        if (own.context != theirs.context)
            return repair.entries.send_context(with(state), other, own.context, theirs.context);
        its.contexts = {};
        if (listens) words.push_back({other.number, 0, 0, 0, true});
        if (leave_at_ && (theirs.flags & standing::leaving) == 0) hand_over(state, &other);
    }
    // The deadline of leave() is in real time, so pauses count against it.
    duration missed() const { return peers.members.self.clock.missed(); }
    time_point leave_deadline() const {
        if (leave_in_) return peers.now();
        return leave_at_ ? *leave_at_ - missed() : (time_point::max)();
    }
    // Goodbye: this member has everything, or nobody has said so in time.
    void hand_over(state_port& state, const member* to) {
        leave_at_.reset();
        if (to != nullptr)
            peers.tell(event_kind::handed_over, *to);
        else
            peers.tell(event_kind::handed_over, member{}, dissemination.unshared(peers));
        leave(state);
    }

    // An engine cannot tell that itself if its new writes cover the old ones.
    void tell_of_earlier_run(member& to) {
        if (listens || to.earlier_id != to.known.id) return;
        if (!dissemination.relay.received({to.known.id, 1})) return;
        peers.send(to, about_you_message{id_reuse::nonce, to.known.id.value});
        if (++to.reuse_notices == max_reuse_notices) to.earlier_id = {};
    }

    // What others know of a replica
    void handle(state_port& state, member& from, const about_me_message& message) {
        const auto number = state.number_of(message.id);
        if (!number) return peers.refuse(receipt::status::unsupported);
        about_you_message known{message.nonce, *number, message.first};
        const item_range items{from.known.id, message.first, message.last};
        const auto missing = dissemination.relay.first_missing(items);
        if (message.first <= message.last) known.missing = missing.value_or(message.last + 1);
        if (missing) dissemination.relay.want({from.known.id, *missing});
        peers.send(from, known);
        if (listens && (missing || asks_for_disk(message.nonce)))
            requests.push_back({from.number, items, known});
    }
    void handle(member& from, const about_you_message& message) {
        if (message.nonce == id_reuse::nonce && message.number == peers.self.value)
            return peers.reuse.note_earlier_run();
        if (listens)
            words.push_back({from.number, message.nonce, message.number, message.missing, false});
    }

    // Transport
    void handle(member& from, const flow_probe& probe) {
        peers.send(from, flow_report{probe, from.link.came.missing()});
    }
    void handle(const member& from, const flow_report& report) {
        peers.payload.take(from.number, report, peers.now(), peers.stats);
    }
    void handle(state_port& state, member& from, const state_request& message) {
        if (message.next == 0) repair.end_sessions(from);
        sender.handle(with(state), from, message);
    }
    void handle(state_port& state, member& from, const piece_message& message) {
        const auto whole = blob_exchange<>::take(with(state), from, message);
        if (whole.empty()) return;
        dispatch(state, from, static_cast<kind>(whole.front()), bytes_view(whole).subspan(1), true);
    }

    // Dispatch
    void take(state_port& state, std::string_view from, bytes_view datagram) {
        ++peers.stats.datagrams_in;
        peers.stats.bytes_in += datagram.size();
        if (datagram.size() > max_received) return peers.refuse(receipt::status::oversized);
        members::incoming came;
        const auto opened = peers.members.receive(from, datagram, came);
        if (opened != receipt::status::ok) return peers.refuse(opened);
        if (const auto what = static_cast<std::size_t>(came.what);
            what < peers.stats.bytes_in_by_kind.size())
            peers.stats.bytes_in_by_kind[what] += came.bytes;
        if (came.from == nullptr) return;
        if (came.what == kind::application) return mailbox.take(peers, *came.from, came.message);
        if (came.what == kind::handover) return handovers.take(peers, *came.from, came.message);
        if (is_membership(came.what))
            take_standing(state, *came.from, came);
        else
            dispatch(state, *came.from, came.what, came.message, false);
        if (peers.verdict == receipt{}) merge_overdue(state);
    }

    void dispatch(state_port& state, member& from, kind what, bytes_view body, bool fetched) {
        if (peers.is_withheld(what)) return;
        if (fetched && !may_be_blob(what)) return peers.refuse(receipt::status::malformed);
        if (behind != 0 && what == kind::reply)
            overheard.push_back({from.number, what, {body.begin(), body.end()}, {}});
        if ((what == kind::differences || what == kind::ask) && !repair.demand_index(with(state)))
            return; // the next session finds these entries again
        const auto give = [&](auto&& message, auto& part, auto&&... context) {
            if (decode_body(body, peers.settings.limits, message))
                part.handle(context..., from, message);
            else
                peers.refuse(receipt::status::malformed);
            if (body.size() > peers.settings.max_datagram) message = {};
        };
        constexpr blob_exchange<> blobs;
        switch (what) {
            case kind::digest: return give(digest_, *this, state);
            case kind::items: return give(items_, *this, state);
            case kind::pull: return give(pull_, dissemination, peers);
            case kind::advert: return give(advert_, dissemination, peers);
            case kind::question: return give(question_message{}, repair, with(state));
            case kind::reply: return give(reply_message{}, repair, with(state));
            case kind::fields: return give(fields_message{}, repair, with(state));
            case kind::differences: return give(differences_message{}, repair.entries, with(state));
            case kind::ask: return give(ask_message{}, repair.entries, with(state));
            case kind::answer: return give(answer_message{}, *this, state);
            case kind::context: return give(context_message{}, repair.entries, with(state));
            case kind::offer: return give(offer_message{}, blobs, peers);
            case kind::want: return give(want_message{}, blobs, peers);
            case kind::piece: return give(piece_message{}, *this, state);
            case kind::about_me: return give(about_me_message{}, *this, state);
            case kind::about_you: return give(about_you_message{}, *this);
            case kind::flow_probe: return give(flow_probe{}, *this);
            case kind::flow_report: return give(flow_report{}, *this);
            case kind::state_request: return give(state_request{}, *this, state);
            case kind::state_chunk: return give(state_chunk{}, receiver, with(state));
            default: peers.refuse(receipt::status::unsupported);
        }
    }

    // Deltas
    void handle(state_port& state, member& from, const items_message& message) {
        merge_items(state, from, message);
        for (const item& each : message.items)
            early_.release(each.key.origin, dissemination.relay, item_merger(state));
    }
    void handle(state_port& state, member& from, const answer_message& message) {
        if (!repair.entries.accept(with(state), from, message)) return;
        // Under writes, each repair finds what is in flight. If that counted as a shortfall,
        // repairs would set each other off for ever.
        const peer_record& its = peers.record_of(from);
        const bool may_be_in_flight =
            behind == 0 && message.guard.empty() && dissemination.shortfall.gossip_works();
        const bool is_just_met =
            !its.was_equal && peers.now() < its.since + fresh_intervals * peers.settings.interval;
        if (may_be_in_flight && !is_just_met && early_.has_room(message.part))
            return early_.add_answer(peers, from, message.part);
        if (!repair.entries.merge_answer(with(state), from, message.part)) return;
        if (!may_be_in_flight)
            dissemination.note_shortfall(peers);
        else if (is_just_met)
            dissemination.shortfall.note(1, 1);
    }
    void merge_items(state_port& state, member& from, const items_message& message) {
        dissemination.handle(peers, from, message, [&](const item& each) {
            const bool may_wait =
                dissemination.relay.follows_gap(each.key) && early_.has_room(each.bytes);
            auto made = merger.take(with(state), from, each.bytes,
                                    may_wait ? delta_of::overtaking_item : delta_of::item);
            if (made.what == merger::outcome::early) early_.add_item(peers, from, each);
            return made;
        });
    }
    auto item_merger(state_port& state) {
        return [this, &state](const item_key& which, const early_deltas::delta& early) {
            dissemination.pulls.release(which);
            if (member* from = peers.members.self.find(early.from)) // also one that has left
                merge_items(state, *from, {{{which, early.bytes}}});
        };
    }
    // After an accepted datagram, since programs read the state beside tick().
    void merge_overdue(state_port& state) {
        const auto merge_answer = [&](const early_deltas::delta& early) {
            member* from = peers.members.self.find(early.from);
            if (from != nullptr && repair.entries.merge_answer(with(state), *from, early.bytes))
                dissemination.note_shortfall(peers);
        };
        early_.expire(peers, dissemination::spreading_time(peers), dissemination.relay,
                      item_merger(state), merge_answer);
        if (const auto whole = receiver.settle(with(state)); whole && behind != 0)
            overheard.push_back({whole->from, kind::state_chunk, {}, whole->stand});
        peers.verdict = {};
    }

    time_point next_interval_ = (time_point::min)();
    early_deltas early_;
    batching batching_;
    time_point updates_due_ = (time_point::max)(); ///< while updates wait
    std::optional<duration> leave_in_;             ///< until the next tick tells what time it is
    std::optional<time_point> leave_at_;
    std::uint64_t awakenings_ = 0;
    // What is being taken in: the next of its kind uses its memory again.
    advert_message advert_;
    digest_message digest_;
    pull_message pull_;
    items_message items_;
};
using engine_parts = basic_engine_parts<>;

} // namespace joinery::gossip::detail
