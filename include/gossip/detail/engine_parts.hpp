// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/column.hpp"
#include "blob_exchange.hpp"
#include "delta_intake.hpp"
#include "dissemination/batching.hpp"
#include "dissemination/random_members.hpp"
#include "mailbox.hpp"
#include "merger.hpp"
#include "peer_clocks.hpp"
#include "peer_table.hpp"
#include "repair/repair.hpp"
#include "state/state_port.hpp"
#include "sweep/sweeper.hpp"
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
///     clocks          say how far the state may expire
///     repair          finds and fetches what was missed
///     sweeps          bring all that a member had at one moment, however busy both are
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
    peer_clocks clocks;
    detail::repair<> repair;
    sweeper<> sweeps;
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
    /// For a member that catches up: a member's standing, a reply from it, or that its whole
    /// state has come.
    struct overheard_message {
        member_id from = nobody;
        kind what = kind::digest;
        std::vector<std::byte> body; ///< of a reply
        standing stand;              ///< of a digest, or at the start of a transfer or a sweep
    };
    containers::column<overheard_message> overheard;
    std::uint8_t behind = 0; ///< flags of the own standing; with any, messages are overheard

    turn with(state_port& state) { return {peers, dissemination, merger, state}; }

    void tick(state_port& state, time_point now) {
        peers.members.advance(now);
        peers.members.tick();
        if (std::exchange(awakenings_, peers.members.awakenings) != peers.members.awakenings)
            peers.report(incident::interrupted);
        peers.forget_gone([&](member_id gone) { dissemination.forget(peers, gone); });
        dissemination.retry_overdue(peers);
        blob_exchange<>::fetch_overdue(peers);
        repair.tick(with(state));
        receiver.tick(with(state));
        sweeps.tick(with(state));
        peers.payload.tick(peers.now());
        peers.trim_payload();
        make_due_items(state);
        dissemination.send_due(peers);
        if (dissemination.news_is_due(peers)) dissemination.tell_news(peers);
        if (leave_in_) leave_at_ = peers.now() + missed() + *std::exchange(leave_in_, {});
        if (leave_deadline() <= peers.now()) hand_over(state, nullptr);
        if (peers.now() < next_interval_) return;
        next_interval_ = peers.now() + peers.settings.interval;
        peers.schedule.on_lag(peers.detector().lag(), peers.now());
        if (clocks.begin_interval(merger.wall_ms(), peers.settings) && peers.settings.auto_expire)
            peers.tell(event_kind::clock_ahead_of_peers, clocks.limit_ms(peers.settings, false));
        batching_.begin_interval(peers.stats.updates);
        peers.payload.begin_interval(peers.stats);
        dissemination.begin_interval(peers, merger.is_quiet(peers, dissemination));
        if (member* source = peers.find(dissemination.take_repair_source()))
            send_digest(state, *source, 0);
        if (dissemination.bypass_tree(peers)) // the reply says what has not come through
            for (const member_id each : random_members(peers, 1))
                send_digest(state, *peers.find(each), 0);
        if (key.follow(peers, state)) { // all entries have other ids now
            repair = {};
            sweeps.abort(with(state));
        }
        sweeps.begin_interval(with(state), repair);
        repair.go_on(with(state));
        if (leave_at_) peers.report(incident::waiting);
        if (peers.schedule.wants_spot_check(dissemination.is_hot(peers)))
            for (const member_id each : random_members(peers, 1)) {
                repair_schedule::on_doubt(peers.record_of(*peers.find(each)).history);
                send_digest(state, *peers.find(each), 0);
            }
        if (peers.schedule.wants_digests(peers.now(), dissemination.is_hot(peers)))
            send_digests(state);
    }
    time_point next_deadline() const {
        return peers.members.self.clock.outside(
            (std::min)({next_interval_, updates_due_, leave_deadline(),
                        dissemination.next_deadline(), peers.blobs.next_deadline(),
                        repair.next_deadline(), receiver.next_deadline(), sweeps.next_deadline(),
                        peers.payload.next_deadline(), peers.members.deadline()}));
    }
    /// The state is another one now.
    void forget_state() {
        merger.forget_state();
        sender.drop_all();
        receiver = {};
        sweeps.client.forget();
        sweeps.server.close_all();
        peers.schedule = repair_schedule(peers.settings);
        peers.pull_loss = {};
        peers.report(incident::interrupted);
    }
    /// After a failed allocation: what was interrupted may never finish.
    void recover(state_port& state) noexcept {
        ++peers.stats.out_of_memory;
        repair.drop_sessions();
        sender.drop_all();
        receiver.give_up(with(state));
        sweeps.abort(with(state));
        peers.report(incident::interrupted);
    }

    /// Makes items of the updates since the last call.
    void make_items(state_port& state) {
        updates_due_ = (time_point::max)();
        if (!state.has_updates()) return;
        dissemination.make_items(peers, state, batching_.is_stream());
        batching_.cut(peers.stats.updates, peers.now() + peers.settings.staleness,
                      peers.now() + peers.settings.interval / 2);
        if (peers.settings.staleness > duration::zero()) merger.changed(with(state));
    }
    /// The same if they are due: see batching.
    void make_due_items(state_port& state) {
        updates_due_ = (time_point::max)();
        if (!state.has_updates()) return;
        updates_due_ = batching_.due(state.unsent_bytes(), dissemination.next_departure(peers));
        if (peers.now() >= updates_due_) make_items(state);
    }

    std::optional<outgoing> poll(state_port& state, std::span<std::byte> buffer) {
        repair.send_more(with(state));
        sender.go_on(with(state));
        serve_sweeps(state);
        make_due_items(state);
        dissemination.send_due(peers);
        if (dissemination.may_tell(peers)) dissemination.tell_news(peers);
        links& net = peers.members.self.links;
        const auto bear = [&](std::vector<std::byte>& bytes) {
            if (peers.reticent) return;
            wire::writer w(std::move(bytes));
            putter{w}.part(stand(state));
            const auto units = std::min<std::size_t>(state.size() / peer_record::size_unit, 0xffff);
            const auto clock = state.can_expire() ? peer_clocks::report_of(merger.wall_ms()) : 0;
            if (units != 0 || clock != 0) w.varint(units);
            if (clock != 0) w.varint(clock);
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
    void leave(state_port& state, bool has_successor = false) {
        make_items(state);
        peers.end_silence();
        dissemination.hand_over(peers);
        if (!has_successor) dissemination.hand_over_widely(peers);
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
    static constexpr unsigned max_reuse_notices = 8;
    static constexpr int news_intervals = 25;

    // Where the states stand
    /// The flags of the own standing that say whether this member is ready, and whether it stays.
    std::uint8_t role() const {
        const bool leaves = leave_in_ || leave_at_ || peers.members.self.leaving;
        return static_cast<std::uint8_t>(behind | (leaves ? standing::leaving : 0));
    }
    standing stand(const state_port& state) const {
        // A repair would fetch the updates that are about to leave.
        const bool has_news = updates_due_ < peers.now() + news_intervals * peers.settings.interval;
        const bool quiet = !has_news && merger.is_quiet(peers, dissemination);
        const bool backlog = dissemination.pulls.promised() >= dissemination::max_replies;
        const int flags = (quiet ? standing::quiet : 0) | (backlog ? standing::backlog : 0) |
                          (receiver.is_receiving() ? standing::receiving : 0) |
                          (merger.has_stamps_ahead(peers) ? standing::ahead : 0);
        return {static_cast<std::uint8_t>(flags | role()), state.root().lo,
                receiver.hides_context(state) ? 0 : state.context_digest(0).lo};
    }
    void take_standing(state_port& state, member& from, const members::incoming& came) {
        if (peers.reticent) return;
        standing theirs;
        wire::reader r(came.message);
        getter{r}.part(theirs);
        const std::uint64_t units = r.left() == 0 ? 0 : r.varint();
        const std::uint64_t clock = r.left() == 0 ? 0 : r.varint();
        if (!r.ok()) return peers.refuse(receipt::status::malformed);
        clocks.hear(clock, peers.settings);
        peers.record_of(from).size_units =
            static_cast<std::uint16_t>(std::min<std::uint64_t>(units, 0xffff));
        tell_of_earlier_run(from);
        const bool is_reply = came.what == kind::ack;
        if (!is_reply) dissemination.on_ping(peers, from, came.roster);
        if (theirs.root != state.root().lo) dissemination.tell_fresh(peers, from, theirs, is_reply);
        compare(state, from, theirs, is_reply);
        if (!peers.settings.repair && peers.record_of(from).differs)
            send_digest(state, from, standing::reply); // with all adverts: nothing else would help
    }
    void send_digests(state_port& state) {
        const bool is_busy = !merger.is_quiet(peers, dissemination);
        for (const member_id each : random_members(peers, peers.settings.fanout)) {
            member& to = *peers.find(each);
            const repair_schedule::history& history = peers.record_of(to).history;
            if (!is_busy ||
                !peers.schedule.is_digest_useless(history, repair.compares(to), peers.now()))
                send_digest(state, to, 0);
        }
    }
    void send_digest(state_port& state, member& to, std::uint8_t flags) {
        peer_record& its = peers.record_of(to);
        digest_message message;
        message.stand = stand(state);
        message.stand.flags |= flags;
        const std::size_t most =
            (peers.room(to) - digest_message::fixed_bytes) / item_range::max_bytes;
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
        its.flags = theirs.flags;
        its.differs = own.root != theirs.root || other.schema != peers.members.self.schema;
        if (its.differs) return on_difference(state, other, own, theirs, reply);
        peers.schedule.on_equal_roots(its.history);
        if (receiver.hides_context(state)) return;
        if (own.context != theirs.context)
            return repair.entries.send_context(with(state), other, own.context, theirs.context);
        its.contexts = {};
        peers.schedule.on_equal_states(other.number, (own.flags & standing::quiet) != 0);
        if (listens) words.push_back({other.number, 0, 0, 0, true});
        if (leave_at_ && !its.is(standing::leaving)) hand_over(state, &other);
    }
    void on_difference(state_port& state, member& other, const standing& own,
                       const standing& theirs, bool reply) {
        using action = repair_schedule::action;
        peer_record& record = peers.record_of(other);
        const repair_schedule::difference found{
            .own = own,
            .theirs = theirs,
            .own_entries = state.size(),
            .their_entries = record.size(),
            .is_reply = reply,
            .same_types = other.schema == peers.members.self.schema,
            .same_index_key = index_key::is_shared(other.schema, peers.members.self.schema),
            .can_transfer = receiver.is_idle(),
            .is_held = merger.holds(with(state), other),
            .has_session = repair.compares(other),
            .peer = other.number,
            .has_dots = state.has_dots()};
        switch (peers.schedule.decide(record.history, found, peers.now())) {
            case action::wait: return;
            case action::end_sessions: return repair.end_sessions(other);
            case action::repair: return repair.begin(with(state), other, found.is_at_rest());
            case action::transfer:
                sweeps.client.give_up(with(state));
                return receiver.begin(with(state), other, theirs);
        }
    }

    // The deadline of leave() is in real time, so pauses count against it.
    duration missed() const { return peers.members.self.clock.missed(); }
    time_point leave_deadline() const {
        if (leave_in_) return peers.now();
        return leave_at_ ? *leave_at_ - missed() : (time_point::max)();
    }
    void serve_sweeps(state_port& state) {
        sweeps.send_more(with(state), role());
        const member* successor = peers.find(sweeps.server.take_successor());
        if (successor != nullptr && leave_at_) hand_over(state, successor);
    }
    // Goodbye: this member has everything, or nobody has said so in time.
    void hand_over(state_port& state, const member* to) {
        leave_at_.reset();
        if (to != nullptr)
            peers.tell(event_kind::handed_over, *to);
        else
            peers.tell(event_kind::handed_over, member{}, dissemination.unshared(peers));
        leave(state, to != nullptr);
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
        if (missing) {
            dissemination.relay.want({from.known.id, *missing});
            sweeps.on_awaited_item(with(state), from, *missing);
        }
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
    void handle(member& from, const flow_report& report) {
        peers.payload.take(from, report, peers.now(), peers.stats);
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
        if (datagram.size() > peer_table::max_received)
            return peers.refuse(receipt::status::oversized);
        members::incoming came;
        const auto opened = peers.members.receive(from, datagram, came);
        if (opened != receipt::status::ok) return peers.refuse(opened);
        peers.count_received(came);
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
            case kind::items: return give(items_, deltas_, with(state));
            case kind::bundle: return deltas_.take_bundle(with(state), from, body);
            case kind::summary: return dissemination.take_summary(peers, from, body);
            case kind::other_view: return give(other_view_message{}, dissemination.tree, peers);
            case kind::pull: return give(pull_, dissemination, peers);
            case kind::advert: return give(advert_, dissemination, peers);
            case kind::question: return give(question_message{}, repair, with(state));
            case kind::reply: return give(reply_message{}, repair, with(state));
            case kind::fields: return give(fields_message{}, repair, with(state));
            case kind::differences: return give(differences_message{}, repair.entries, with(state));
            case kind::ask: return give(ask_message{}, repair.entries, with(state));
            case kind::answer: return give(answer_message{}, deltas_, with(state), behind == 0);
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
            case kind::sweep_chunk: return give(sweep_chunk{}, sweeps, with(state), repair);
            case kind::sweep_ack: return give(sweep_ack{}, sweeps, with(state), repair);
            case kind::sweep_skip: return give(sweep_skip{}, sweeps, with(state), repair);
            case kind::compressed: return take_compressed(state, from, body);
            default: peers.refuse(receipt::status::unsupported);
        }
    }

    void take_compressed(state_port& state, member& from, bytes_view body) {
        if (!peers.settings.compression) return peers.refuse(receipt::status::unsupported);
        const auto original = peers.original_of(body);
        if (!original) return peers.refuse(receipt::status::malformed);
        dispatch(state, from, kind_of(*original), bytes_view(*original).subspan(1), false);
    }

    // After an accepted datagram, since programs read the state beside tick().
    void merge_overdue(state_port& state) {
        deltas_.merge_overdue(with(state));
        const auto swept = sweeps.advance(with(state), role());
        if (swept.from != nobody && behind != 0)
            overheard.push_back({swept.from, kind::state_chunk, {}, {swept.flags}});
        serve_sweeps(state);
        if (const auto whole = receiver.settle(with(state)); whole && behind != 0)
            overheard.push_back({whole->from, kind::state_chunk, {}, whole->stand});
        peers.verdict = {};
    }

    time_point next_interval_ = (time_point::min)();
    delta_intake<> deltas_;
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
