// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../error.hpp"
#include "../../random.hpp"
#include "../engine_core.ipp"
#include "catch_up.hpp"
#include "journal.hpp"
#include "promises.hpp"
#include "quorums.hpp"
#include "received_log.hpp"
#include "recovery.hpp"
#include "replica_core.hpp"
#include "snapshot_writer.hpp"
#include "spares.hpp"
#include "withheld_runs.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// Keeps the invariant that gossip::replica states.
template <class Void = void>
class replica_core_impl final : public replica_core {
public:
    replica_core_impl(const identity& who, config settings, const rules& its, replica_port& state,
                      disk_scan<Void> found)
        : rules_(its),
          chance_(wire::mix(wire::mix(who.random(0), who.random(1)), who.started_ms)),
          run_((std::max)(who.started_ms << 22U | (chance_.next() & 0x3fffffU), found.run + 1)),
          engine_(for_run(std::move(settings), run_), seed_of(who), state),
          journal_(found.take_disk()),
          snapshots_(its.least_log, std::move(found.moved_logs), !found.found),
          quorums_(who.expect, std::move(found.members)),
          may_store_members_(found.may_store_members),
          catch_up_(engine_.parts, who.expect, state.stored().is_blank()) {
        engine_.parts.listens = true;
        state.start(engine_, seed_of(who));
        if (found.doubt.empty()) {
            id = start_id_ = found.id;
            number = state.numbers().get(id);
            if (rules_.asks_first) begin_asking(who, state);
            if (journal_.needs_renewal())
                journal_.renew(draw());
            else
                add_start();
        } else {
            id = new_id(state.root().lo);
            journal_.renew(draw());
            if (found.found) peers().tell(event_kind::new_incarnation).names = {found.doubt};
            if (who.hand_on_ids) home_id_ = std::exchange(id, new_id(0));
        }
        was_caught_up_ = caught_up();
        if (who.hand_on_ids) spares_.emplace(peers(), draw(), home_id_ && !was_caught_up_);
        for (const std::string& each : found.damaged_logs)
            peers().tell(event_kind::store_damaged).names = {each};
        hold_back();
    }

    engine_core& engine() override { return engine_; }
    const engine_core& engine() const override { return engine_; }
    std::uint64_t draw() override { return chance_.next(); }

    crdt::replica_id draw_id() override { return new_id(peers().stats.bytes_in); }
    void log_new_id() override { take_up_id(0, "others claim all numbers of the former id"); }
    bool log_update(bytes_view delta) override {
        if (std::exchange(wants_mark, false) && !std::exchange(keeps_apart_, true)) {
            if (journal_.reads_state()) journal_.save_anew(draw());
            add_start();
        }
        journal_.add(log_entry::update, delta);
        hold_back();
        engine_.count_update(false);
        latest = {journal_.entries(), engine_.next_sequence()};
        return is_answered();
    }
    crdt::version_vector mark() const override {
        return crdt::version_vector::of(withheld_.mark_id(start_id_), withheld_.current.mark);
    }
    void report_oversized(std::size_t bytes) override {
        latest.item = no_item;
        peers().too_large(bytes);
        if (!is_own_majority()) throw value_too_large(bytes);
    }
    bool is_own_majority() const override { return quorums_.others_for_majority() == 0; }
    void abandon_update(bool has_changed) override {
        if (has_changed) {
            journal_.lose();
            end_keeping_apart(); // only the state has that change
        }
        hold_back();
    }
    bool acknowledged(ticket of, by whom) override {
        if (of.update == 0) return true;
        if (of.update > journal_.stored()) return false;
        if (whom == by::here) return true;
        if (whom != by::another && is_own_majority()) return true;
        if (of.item == no_item) return false;
        if (whom == by::another) return quorums_.another.reached(of.update, of.item);
        return (whom == by::majority ? quorums_.majority : quorums_.disks)
            .reached(of.update, of.item);
    }

    receipt receive(replica_port& state, std::string_view from, bytes_view datagram,
                    time_point now) noexcept override {
        const receipt made = engine_.receive(state, from, datagram, now);
        if (is_message(datagram)) return made;
        received_.count(datagram.size());
        attend(state);
        return made;
    }
    void tick(replica_port& state, time_point now) noexcept override {
        engine_.tick(state, now);
        attend(state, true);
    }
    time_point next_deadline(const replica_port& state) const noexcept override {
        const auto& clock = engine_.parts.peers.members.self.clock;
        time_point own = received_.next_deadline(state, journal_);
        if (quorums_.is_due() && is_answered()) own = clock.now();
        if (may_hand_on()) own = (std::min)(own, spares_->next_deadline());
        return (std::min)(engine_.next_deadline(), clock.outside((std::max)(own, clock.now())));
    }
    std::optional<outgoing> poll_outgoing(replica_port& state,
                                          std::span<std::byte> buffer) override {
        if (auto next = engine_.poll_outgoing(state, buffer)) return next;
        return may_hand_on() ? spares_->poll_outgoing(engine_.parts, buffer) : std::nullopt;
    }
    std::optional<store_request> poll_store(replica_port& state) override {
        if (keeps_apart_ && journal_.may_begin_pieces())
            journal_.add_all_pieces(
                [&](auto add) { withheld_.write(state, on_disk(), peers().settings.limits, add); });
        // A piece can hold half of a received delta, so all of that is logged before it.
        if (snapshots_.is_piece_due(journal_, received_.pending()) ||
            (journal_.may_begin_pieces() && snapshots_.is_large(journal_)))
            received_.flush(state, journal_, peers().now());
        return snapshots_.poll(journal_, name(), on_disk(), state);
    }
    void stored(replica_port& state, std::uint64_t write, std::uint64_t born) override {
        journal_.done(write, born);
        release();
        attend(state);
        if (std::exchange(full_, false)) peers().tell(event_kind::store_ready);
    }
    void failed(std::uint64_t write) override {
        journal_.failed(write);
        ++failures_;
        if (!std::exchange(full_, true)) peers().tell(event_kind::store_full);
    }

    void quiesce(replica_port& state, function_ref<std::vector<std::byte>()> estate) override {
        if (!spares_) return;
        if (home_id_) {
            if (number != 0) spares_->keep(parcel{id, number, estate()}.encoded());
            packed_entry_ = own_entry_;
            id = *home_id_;
            number = 0;
            home_id_.reset();
        }
        spares_->quiesce();
        attend(state);
    }
    bool is_quiet() const override {
        return !spares_ || spares_->is_quiet(engine_.parts.peers.roster());
    }
    /// The log of a large state is completed, which is quicker than a snapshot.
    void leave(replica_port& state) override {
        if (spares_) spares_->drop_all();
        if (snapshots_.is_large(journal_))
            received_.flush(state, journal_, peers().now());
        else if (!journal_.saves() && !keeps_apart_)
            journal_.save(draw());
    }

    std::vector<std::string> absent_voters() const override {
        if (!quorums_.follows_members() || turns_ < meeting_turns) return {};
        return quorums_.members.absent(engine_.parts.peers.roster());
    }
    bool remove(replica_port& state, const std::string& voter) override {
        const auto absent = absent_voters();
        if (std::find(absent.begin(), absent.end(), voter) == absent.end()) return false;
        state.merge_numbers(electorate::removal(state.numbers(), voter));
        engine_.changed(state);
        follow_members(state);
        return true;
    }

    bool caught_up() const override {
        return engine_.parts.behind == 0 && !(spares_ && spares_->seeks());
    }
    replica_statistics statistics(const replica_port& state) const override {
        id_statistics ids;
        if (spares_)
            ids = {.spare_ids = spares_->size(),
                   .ids_inherited = spares_->inherited,
                   .ids_dropped = spares_->dropped};
        ids.absent_voters = absent_voters().size();
        state.numbers().for_each([&](crdt::replica_id, std::uint64_t count) {
            if (count < least_mark) ++ids.replica_ids;
        });
        return {.snapshots = journal_.snapshots(),
                .store_failures = failures_,
                .caught_up = caught_up(),
                .store_failing = full_,
                .majority_overdue = quorums_.is_overdue(),
                .unstored_entries = journal_.entries() - journal_.stored(),
                .log_bytes = journal_.log_bytes(),
                .snapshot_bytes = journal_.snapshot_bytes(),
                .stamps_ahead = engine_.parts.merger.has_stamps_ahead(engine_.parts.peers),
                .ids = ids};
    }

private:
    static constexpr std::size_t asked_at_once = 8;
    static constexpr std::uint64_t no_item = ~std::uint64_t{0}; ///< of an update that is not sent
    static constexpr std::uint64_t max_mark = ~std::uint64_t{0} / 2;
    static constexpr std::uint64_t meeting_turns = 25; ///< before a stored voter counts as absent

    static config for_run(config settings, std::uint64_t run) {
        settings.incarnation = run;
        return settings;
    }
    static std::uint64_t seed_of(const identity& who) {
        return wire::mix(who.random(2), who.random(3));
    }

    peer_table& peers() { return engine_.parts.peers; }
    const std::string& name() const { return engine_.settings().name; }

    /// Where a machine was copied with its memory, what has happened since tells the two apart.
    crdt::replica_id new_id(std::uint64_t happened) {
        const auto told = static_cast<std::uint64_t>(peers().now().time_since_epoch().count());
        return crdt::replica_id::of(name(), wire::mix(wire::mix(draw(), happened), told));
    }

    /// What is sent from now on waits for the entries so far. Received ones are no reason for that.
    void hold_back() {
        own_entry_ = journal_.entries();
        release();
    }
    void release() {
        if (rules_.tells_what_is_stored) peers().queue().hold_back(own_entry_, journal_.stored());
    }
    log_start on_disk() const { return {home_id_.value_or(id), run_}; }
    void add_start() {
        const log_start who = on_disk();
        journal_.add(log_entry::start,
                     keeps_apart_ ? withheld_.current.start_entry(who) : who.encoded());
    }

    /// Takes in what others have said of this replica, and answers what they have asked.
    void attend(replica_port& state, bool ticks = false) noexcept {
        auto& parts = engine_.parts;
        try {
            for (const auto& said : std::exchange(parts.words, {})) {
                if (question_ != 0) hear_answer(state, said);
                const member* from = peers().find(said.from);
                if (from == nullptr || from->known.name == name()) continue;
                quorums_.hear(said, from->known.name);
            }
            // A new id is logged before the news that it is due to, or a restart would miss that.
            const std::uint64_t known = state.numbers().get(id);
            if (rules_.heeds_news && is_answered() && known > number) begin_new_life(state, known);
            const bool is_turn = ticks && peers().now() >= next_turn_;
            if (is_turn) take_turn();
            if (is_turn || roster_seen_ != peers().roster().changes()) follow_members(state);
            catch_up_.attend(parts, state, is_turn);
            if (spares_) attend_spares(*spares_, state, ticks);
            if (caught_up() && !std::exchange(was_caught_up_, true))
                peers().tell(event_kind::caught_up);
            quorums_.settle(peers(), is_turn);
            if (is_answered()) // withheld updates are no items yet
                quorums_.ask(parts, state, id, journal_.entries(), chance_, is_turn);
            for (const auto& each : std::exchange(parts.requests, {})) promises_.add(each);
            const auto log = [&] { return received_.write(state, journal_, peers().now()); };
            promises_.keep(parts, journal_.stored(), log);
            if (peers().now() >= received_.next_deadline(state, journal_)) log();
        } catch (...) {
            ++peers().stats.out_of_memory;
            parts.repair.drop_sessions();
        }
    }

    bool is_answered() const { return withheld_.base.empty(); }
    /// Until a member has said what it knows of the id, updates are withheld.
    void begin_asking(const identity& who, const replica_port& state) {
        peers().reticent = true;
        question_ = draw() | 1U;
        withheld_.base = who.stored;
        const std::uint64_t last_mark = state.numbers().get(withheld_.mark_id(id));
        // Random bits tell two starts from one disk image apart, also if the clock was set back.
        const std::uint64_t next_mark = (std::max)(last_mark + 1, run_ / 2) + (question_ >> 44U);
        withheld_.current = {(std::min)(next_mark, max_mark), number};
        // A replica that awaits nobody gets no answer, and would keep its first state for ever.
        wants_mark = !caught_up() || quorums_.members.size() != 0;
        if (wants_mark && last_mark != 0) withheld_.find_earlier(journal_.log_numbers().front());
        keeps_apart_ = !withheld_.earlier.empty();
    }
    /// The disk need not tell withheld updates from others any more.
    void end_keeping_apart() { wants_mark = keeps_apart_ = false; }

    /// An answer to this start. If the member knows updates that may be those of earlier runs, it
    /// is asked for their marks too.
    void hear_answer(replica_port& state, const engine_parts::word& said) {
        const std::uint64_t mark_question = question_ ^ 2U;
        if (said.nonce == mark_question && said.from == witness_.from)
            return take_answer(state, witness_.number, said.number);
        if (said.nonce != question_) return;
        if (said.from != witness_.from && peers().find(witness_.from) != nullptr) return;
        if (withheld_.earlier.empty() || said.number <= withheld_.number_after(0))
            return take_answer(state, said.number, 0);
        witness_ = said;
        if (const member* to = peers().find(said.from))
            peers().send(*to, about_me_message{mark_question, withheld_.mark_id(start_id_), 1, 0});
    }
    /// Others know so many updates, and this mark.
    void take_answer(replica_port& state, std::uint64_t known, std::uint64_t known_mark) {
        const std::size_t sent = withheld_.count_sent(known_mark);
        question_ = 0;
        const bool was_apart = keeps_apart_;
        end_keeping_apart();
        const std::uint64_t told = withheld_.number_after(sent);
        // The mark of a lost run shows that it came later only if the clock was never set back.
        if (sent != 0 && (known < told || known_mark != withheld_.earlier[sent - 1].mark))
            peers().tell(event_kind::writes_in_doubt, known);
        if (rules_.heeds_news && known > told) {
            id = new_id(state.root().lo);
            if (rules_.renames)
                rename_withheld(state, sent);
            else
                add_start();
            peers().tell(event_kind::new_incarnation, known).names = {
                "others know " + std::to_string(known) + " updates, the disk had " +
                std::to_string(told)};
        } else if (was_apart) {
            add_start();
            hold_back();
        }
        withheld_ = {};
        peers().reticent = false;
        state.spread_withheld();
        engine_.changed(state);
        engine_.parts.dissemination.hurry(peers());
    }
    /// What nobody was sent becomes the work of the new id, and the rest stays.
    void rename_withheld(replica_port& state, std::size_t sent) {
        withheld_.load(state, sent, peers().settings.limits);
        state.rename_withheld(start_id_, id);
        number = state.numbers().get(id);
        snapshots_.note_moved(journal_);
        journal_.renew(draw());
        hold_back();
    }
    /// Others know of another life of this replica, and this one has already sent updates.
    void begin_new_life(const replica_port& state, std::uint64_t known) {
        peers().tell(event_kind::writes_in_doubt, known);
        id = new_id(state.root().lo);
        take_up_id(known, "another life of this replica was met");
    }
    /// The id is new.
    void take_up_id(std::uint64_t known, std::string why) {
        number = 0;
        end_keeping_apart();
        add_start();
        hold_back();
        peers().note_new_id(std::move(why), known);
    }

    /// A parcel holds updates, so it waits for the disk as they do.
    bool may_hand_on() const { return spares_ && journal_.stored() >= packed_entry_; }
    void attend_spares(spares<Void>& all, replica_port& state, bool ticks) {
        all.attend(engine_.parts, ticks);
        if (!all.seeks() || engine_.parts.behind != 0) return;
        if (const auto found = all.seek(peers()))
            ++(inherit(state, *found) ? all.inherited : all.dropped);
    }
    /// Tickets stay valid: they name log entries and the engine's items, not the id.
    bool inherit(replica_port& state, bytes_view encoded) {
        const auto found = parcel::decoded(encoded);
        if (!found || found->number >= least_mark || found->id == home_id_) return false;
        member source; // the one that packed it has left
        source.known.name = name();
        auto& parts = engine_.parts;
        const auto merged = parts.merger.take(parts.with(state), source, found->estate, false);
        if (merged.what != merger::outcome::joined || merged.partial) return false;
        if (state.numbers().get(found->id) != found->number) return false;
        // The estate is logged before any update that builds on it, such as one that spends rights.
        received_.flush(state, journal_, peers().now());
        id = found->id;
        number = found->number;
        return true;
    }

    void follow_members(replica_port& state) {
        roster_seen_ = peers().roster().changes();
        if (!quorums_.follows_members()) return;
        crdt::version_vector gone = electorate::goodbyes(peers().roster(), state.numbers());
        if (is_answered() && gone != crdt::version_vector{}) state.merge_numbers(std::move(gone));
        const std::size_t most = peers().settings.max_peers;
        if (quorums_.members.follow(peers().roster(), state.numbers(), name(), most) &&
            may_store_members_)
            journal_.put_aside(electorate::record_name, quorums_.members.encoded());
    }

    void take_turn() {
        next_turn_ = peers().now() + peers().settings.interval;
        ++turns_;
        journal_.tick();
        if (journal_.needs_renewal()) journal_.renew(draw());
        if (question_ != 0)
            for (const auto to : engine_.parts.dissemination.some(peers(), asked_at_once))
                peers().send(*peers().find(to), about_me_message{question_, start_id_, 1, 0});
        if (journal_.is_save_due(snapshots_.log_limit(journal_))) journal_.save(draw());
    }

    rules rules_;
    random chance_;
    std::uint64_t run_; ///< the engine's incarnation, greater at each start
    engine_core_impl<Void> engine_;
    journal journal_;
    snapshot_writer<Void> snapshots_;

    // Until the first answer
    std::uint64_t question_ = 0;
    crdt::replica_id start_id_;
    withheld_runs<Void> withheld_;
    bool keeps_apart_ = false;   ///< the log has withheld updates, which no snapshot may take in
    engine_parts::word witness_; ///< the answer of the member that is asked for the marks

    // With identity::hand_on_ids
    std::optional<spares<Void>> spares_;
    std::optional<crdt::replica_id> home_id_; ///< what the disk names while `id` can be handed on
    std::uint64_t packed_entry_ = 0; ///< the latest of the journal that its own parcel holds

    quorums<Void> quorums_;
    promises<Void> promises_;
    bool may_store_members_;
    std::uint64_t roster_seen_ = 0; ///< its changes
    catch_up<Void> catch_up_;
    bool was_caught_up_ = false;
    std::uint64_t failures_ = 0;
    bool full_ = false;
    std::uint64_t turns_ = 0;
    time_point next_turn_ = (time_point::min)();
    std::uint64_t own_entry_ = 0; ///< the latest of the journal that is its own
    received_log received_;
};

template <class Void>
std::unique_ptr<replica_core> replica_core::make(const identity& who, config settings,
                                                 const rules& its, replica_port& state) {
    disk_scan<Void> found(settings.name, who.stored, settings.limits, state.stored());
    return std::unique_ptr<replica_core>(
        new replica_core_impl<Void>(who, std::move(settings), its, state, std::move(found)));
}

template <class Void>
std::unique_ptr<replica_core> replica_core::clone() const {
    return std::unique_ptr<replica_core>(
        new auto(static_cast<const replica_core_impl<Void>&>(*this)));
}

} // namespace joinery::gossip::detail
