// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../error.hpp"
#include "../engine_core.ipp"
#include "../readiness/catch_up.hpp"
#include "handover.hpp"
#include "id_claim.hpp"
#include "lone_start.hpp"
#include "promises.hpp"
#include "quorums.hpp"
#include "recovery.hpp"
#include "replica_core.hpp"
#include "replica_writer.hpp"

#include <algorithm>
#include <cstddef>
#include <memory>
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
        : writer_(who, its, found),
          engine_(for_run(std::move(settings), writer_.run), seed_of(who), state),
          quorums_(who.expect, std::move(found.members)),
          had_members_(found.has_members),
          may_store_members_(found.may_store_members),
          catch_up_(engine_.parts, who.expect, found.is_joining || state.stored().is_blank(),
                    state.has_presence_field(), /*is_replica=*/true) {
        // A disk with a record that cannot be read may be complete at the next start.
        const bool has_read_all = writer_.log.snapshot_name == journal::usual_name;
        if (has_read_all && (engine_.parts.behind & standing::blank) != 0)
            writer_.log.joining.set();
        engine_.parts.listens = true;
        state.start(engine_, seed_of(who));
        const auto records = std::make_shared<const std::vector<stored_record>>(who.stored);
        was_caught_up_ = caught_up();
        if (found.doubt.empty()) {
            writer_.id = found.id;
            writer_.number = state.numbers().get(found.id);
            if (its.asks_first) question_id(state, records);
            if (writer_.log.needs_renewal())
                writer_.renew_log();
            else
                writer_.log_id();
        } else {
            writer_.id = new_id(state.root().lo);
            writer_.renew_log();
            if (found.found) peers().tell(event_kind::new_incarnation).names = {found.doubt};
            if (who.hand_on_ids) writer_.home_id = std::exchange(writer_.id, new_id(0));
        }
        if (!engine_.settings().check_updates) // or no update needs replay()
            writer_.log.copy.begin(records, writer_.log.entries());
        if (who.hand_on_ids) handover_.emplace(peers(), draw(), writer_.home_id && !was_caught_up_);
        for (const std::string& each : found.damaged_logs)
            peers().tell(event_kind::store_damaged).names = {each};
        writer_.hold_back(peers());
    }

    crdt::replica_id self() const override { return writer_.id; }
    crdt::replica_id stored_id() const override { return writer_.on_disk().id; }
    ticket latest() const override { return latest_; }
    engine_core& engine() override { return engine_; }
    const engine_core& engine() const override { return engine_; }
    std::uint64_t draw() override { return writer_.chance.next(); }

    crdt::replica_id draw_id() override { return new_id(peers().stats.bytes_in); }
    update_numbers begin_update(const replica_port& state, crdt::replica_id id) override {
        if (id != writer_.id) take_up_id(id, 0, "others claim all numbers of the former id");
        return {writer_.number + 1, lone_.mark(state)};
    }
    ticket commit_update(replica_port& state, const numbered_update& made,
                         function_ref<void()> spread, function_ref<void()> withhold) override {
        writer_.number = (std::max)(writer_.number, made.number);
        writer_.log.add(log_entry::update, made.delta);
        writer_.hold_back(peers());
        engine_.count_update(false);
        latest_ = {writer_.log.entries(), made.oversized == 0 ? engine_.next_sequence() : no_item};
        if (lone_.withholds()) {
            withhold();
        } else {
            // Repair brings the other parts of an oversized update, so no later one waits for it.
            if (made.oversized == 0) spread();
            engine_.changed(state);
        }
        if (made.oversized != 0) {
            peers().too_large(made.oversized);
            peers().report(incident::unsent_change);
            throw value_too_large(made.oversized);
        }
        return latest_;
    }
    bool replay(replica_port& state, stored_port& into) noexcept override try {
        with(state).log_received();
        return detail::replay<Void>(writer_.log.copy, peers().settings.limits, into);
    } catch (...) {
        return false;
    }
    void set_record_reader(record_reader reader) override {
        // A snapshot has a spare name while some record cannot be read.
        if (reader && writer_.log.snapshot_name == journal::usual_name)
            writer_.log.copy.set_reader(std::move(reader));
    }
    void abandon_update(bool has_changed) override {
        if (has_changed) writer_.log.lose();
        writer_.hold_back(peers());
    }
    void add_numbers(replica_port& state, crdt::version_vector more) override {
        state.merge_numbers(std::move(more));
        engine_.changed(state);
        peers().report(incident::unsent_change);
    }
    bool acknowledged(ticket of, by whom) override {
        if (of.update == 0) return true;
        if (whom != by::here)
            engine_.parts.dissemination.expect_delivery(peers(), whom != by::another);
        if (of.update > writer_.log.stored()) return false;
        if (whom == by::here) return true;
        if (whom != by::another && !knows_cluster_size()) return false;
        if (whom != by::another && quorums_.others_for_majority() == 0) return true;
        if (of.item == no_item) return false;
        if (whom == by::another) return quorums_.another.reached(of.update, of.item);
        return (whom == by::majority ? quorums_.majority : quorums_.disks)
            .reached(of.update, of.item);
    }

    receipt receive(replica_port& state, std::string_view from, bytes_view datagram,
                    time_point now) noexcept override {
        const receipt made = engine_.receive(state, from, datagram, now);
        if (is_message(datagram)) return made;
        writer_.received.count(datagram.size());
        attend(state);
        return made;
    }
    void tick(replica_port& state, time_point now) noexcept override {
        engine_.tick(state, now);
        attend(state, true);
    }
    time_point next_deadline(const replica_port& state) const noexcept override {
        const auto& clock = engine_.parts.peers.members.self.clock;
        time_point own = writer_.received.next_deadline(state, writer_.log);
        if (quorums_.is_due() && !lone_.withholds()) own = clock.now();
        if (handover_) own = (std::min)(own, handover_->next_deadline(writer_.log));
        return (std::min)(engine_.next_deadline(), clock.outside((std::max)(own, clock.now())));
    }
    std::optional<outgoing> poll_outgoing(replica_port& state,
                                          std::span<std::byte> buffer) override {
        if (auto next = engine_.poll_outgoing(state, buffer)) return next;
        return handover_ ? handover_->poll_outgoing(with(state), buffer) : std::nullopt;
    }
    std::optional<store_request> poll_store(replica_port& state) override {
        // A piece can hold half of a received delta, so all of that is logged before it.
        if (writer_.snapshots.is_piece_due(writer_.log, writer_.received.pending()) ||
            (writer_.log.may_begin_pieces() && writer_.snapshots.is_large(writer_.log)))
            with(state).log_received();
        return writer_.snapshots.poll(writer_.log, name(), writer_.on_disk(), state);
    }
    void stored(replica_port& state, std::uint64_t write, std::uint64_t born) override {
        writer_.log.done(write, born);
        // An empty log would look like one that has lost its entries.
        if (!writer_.log.saves() && std::exchange(is_last_snapshot_, false)) writer_.log_id();
        writer_.release(peers());
        attend(state);
        if (std::exchange(full_, false)) peers().tell(event_kind::store_ready);
    }
    void failed(std::uint64_t write) override {
        writer_.log.failed(write);
        ++failures_;
        if (!std::exchange(full_, true)) peers().tell(event_kind::store_full);
    }

    void quiesce(replica_port& state, function_ref<std::vector<std::byte>()> estate) override {
        if (!handover_) return;
        handover_->quiesce(writer_, state, estate);
        attend(state);
    }
    bool is_quiet() const override {
        return !handover_ || handover_->is_quiet(engine_.parts.peers.roster());
    }
    /// The log of a large state is completed, which is quicker than a snapshot.
    void leave(replica_port& state) override {
        if (handover_) handover_->leave();
        if (writer_.snapshots.is_large(writer_.log))
            with(state).log_received();
        else if (!writer_.log.saves())
            writer_.log.save(draw());
        is_last_snapshot_ = writer_.log.saves();
    }

    std::vector<std::string> absent_voters() const override {
        if (!quorums_.follows_members() || turns_ < meeting_turns) return {};
        return quorums_.members.absent(engine_.parts.peers.roster());
    }
    bool remove(replica_port& state, const std::string& voter) override {
        const auto absent = absent_voters();
        if (std::find(absent.begin(), absent.end(), voter) == absent.end()) return false;
        add_numbers(state, electorate::removal(state.numbers(), voter));
        follow_members(state);
        return true;
    }

    bool caught_up() const override {
        if (!was_caught_up_ && claim_.is_awaited()) return false;
        return catch_up_.is_done(engine_.parts) && !(handover_ && handover_->seeks());
    }
    replica_statistics statistics(const replica_port& state) const override {
        id_statistics ids = handover_ ? handover_->statistics() : id_statistics{};
        ids.absent_voters = absent_voters().size();
        state.numbers().for_each([&](crdt::replica_id, std::uint64_t count) {
            if (count < least_mark) ++ids.replica_ids;
        });
        return {.snapshots = writer_.log.snapshots(),
                .store_failures = failures_,
                .caught_up = caught_up(),
                .store_failing = full_,
                .majority_overdue = quorums_.is_overdue(),
                .unstored_entries = writer_.log.entries() - writer_.log.stored(),
                .log_bytes = writer_.log.log_bytes(),
                .snapshot_bytes = writer_.log.snapshot_bytes(),
                .stamps_ahead = engine_.parts.merger.has_stamps_ahead(engine_.parts.peers),
                .ids = ids};
    }

private:
    static constexpr std::uint64_t no_item = ~std::uint64_t{0}; ///< of an update that is not sent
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
    replica_turn<Void> with(replica_port& state) {
        return {engine_.parts, peers(), writer_, state};
    }
    crdt::replica_id new_id(std::uint64_t happened) { return writer_.new_id(peers(), happened); }
    /// The disk may have been rolled back, so its id may have updates that it lacks.
    void question_id(replica_port& state, const shared_records& records) {
        if (!was_caught_up_ || quorums_.members.size() != 0) {
            claim_.begin(with(state), quorums_.expected(), quorums_.members);
            was_caught_up_ = false;
        } else if (!had_members_ && writer_.number == 0) {
            writer_.id = new_id(0); // the state does not know the old one, so this costs nothing
        } else {
            lone_.begin(with(state), records, quorums_.expected());
        }
    }
    /// Without identity::expect, a new member learns it by catching up.
    bool knows_cluster_size() const {
        const auto behind = engine_.parts.behind;
        if (!quorums_.follows_members() || behind == 0) return true;
        return had_members_ && (behind & standing::blank) == 0;
    }

    /// Runs each part after a datagram, a tick or a completed write.
    void attend(replica_port& state, bool ticks = false) noexcept {
        auto& parts = engine_.parts;
        try {
            for (const auto& said : std::exchange(parts.words, {})) {
                claim_.hear(with(state), said, quorums_.members);
                lone_.hear(with(state), said, quorums_.members);
                const member* from = peers().find(said.from);
                if (from == nullptr || from->known.name == name()) continue;
                quorums_.hear(said, from->known.name);
            }
            claim_.check_state(with(state));
            // If peers have updates of this id that the log lacks, switch to a new id. Log the
            // switch before those updates, or a restart would continue under the old id.
            const std::uint64_t known = state.numbers().get(writer_.id);
            if (writer_.rules.heeds_news && !lone_.withholds() && known > writer_.number)
                begin_new_life(state, known);
            const bool is_turn = ticks && peers().now() >= next_turn_;
            if (is_turn) take_turn();
            const bool has_met = roster_seen_ != peers().roster().changes();
            if (has_met || (is_turn && quorums_.follows_members())) follow_members(state);
            catch_up_.attend(parts, state, is_turn);
            if (parts.behind == 0) {
                finish_joining(state);
                claim_.resume_if_confirmed(with(state), quorums_.members);
                if (is_turn && claim_.abandon_if_replaced(with(state))) follow_members(state);
            }
            if (handover_) handover_->attend(with(state), ticks);
            if (caught_up() && !std::exchange(was_caught_up_, true))
                peers().tell(event_kind::caught_up);
            quorums_.settle(peers(), is_turn);
            if (!lone_.withholds()) // withheld updates are no items yet
                quorums_.ask(parts, state, writer_.id, writer_.log.entries(), writer_.chance,
                             is_turn);
            for (const auto& each : std::exchange(parts.requests, {})) promises_.add(each);
            const auto log = [&] {
                return writer_.received.write(state, writer_.log, peers().now());
            };
            promises_.keep(parts, writer_.log.stored(), log);
            if (peers().now() >= writer_.received.next_deadline(state, writer_.log)) log();
        } catch (...) {
            parts.recover(state);
        }
    }

    /// Precondition: the state has caught up.
    void finish_joining(replica_port& state) {
        if (!writer_.log.joining.is_set()) return;
        with(state).log_received();
        writer_.log.joining.clear_after(writer_.log.entries());
    }

    /// Others know of another life of this replica, and this one has already sent updates.
    void begin_new_life(const replica_port& state, std::uint64_t known) {
        peers().tell(event_kind::writes_in_doubt, known);
        take_up_id(new_id(state.root().lo), known, "another life of this replica was met");
    }
    void take_up_id(crdt::replica_id id, std::uint64_t known, std::string why) {
        writer_.id = id;
        writer_.number = 0;
        writer_.log_id();
        writer_.hold_back(peers());
        peers().note_new_id(std::move(why), known);
    }

    void follow_members(replica_port& state) {
        roster_seen_ = peers().roster().changes();
        const bool has_changed = quorums_.follows_members() ? follow_voters(state) : follow_live();
        if (has_changed && may_store_members_)
            writer_.log.put_aside(electorate::record_name, quorums_.members.encoded());
    }
    /// True if the electorate has changed, here and below.
    bool follow_live() {
        return quorums_.members.follow_live(peers().roster(), name(), peers().settings.max_peers,
                                            quorums_.expected(), !claim_.is_open());
    }
    bool follow_voters(replica_port& state) {
        crdt::version_vector gone = electorate::goodbyes(peers().roster(), state.numbers());
        if (!lone_.withholds() && gone != crdt::version_vector{}) {
            state.merge_numbers(std::move(gone));
            peers().report(incident::unsent_change);
        }
        return quorums_.members.follow(peers().roster(), state.numbers(), name(),
                                       peers().settings.max_peers);
    }

    void take_turn() {
        next_turn_ = peers().now() + peers().settings.interval;
        ++turns_;
        writer_.log.tick();
        if (writer_.log.needs_renewal()) writer_.renew_log();
        claim_.ask(peers(), quorums_.members, engine_.parts.behind == 0);
        lone_.ask(peers());
        if (writer_.log.is_save_due(writer_.snapshots.log_limit(writer_.log)))
            writer_.log.save(draw());
    }

    replica_writer<Void> writer_;
    engine_core_impl<Void> engine_;
    id_claim<Void> claim_; ///< after a restart, either this begins or the next
    lone_start<Void> lone_;
    std::optional<handover<Void>> handover_; ///< with identity::hand_on_ids

    ticket latest_;
    quorums<Void> quorums_;
    promises<Void> promises_;
    bool had_members_; ///< on the disk, at the start
    bool may_store_members_;
    std::uint64_t roster_seen_ = 0; ///< its changes
    catch_up<Void> catch_up_;
    bool was_caught_up_ = false;
    std::uint64_t failures_ = 0;
    bool full_ = false;
    bool is_last_snapshot_ = false; ///< leave() waits for the one under way
    std::uint64_t turns_ = 0;
    time_point next_turn_ = (time_point::min)();
};

template <class Void>
std::unique_ptr<replica_core> replica_core::make(const identity& who, config settings,
                                                 const rules& its, replica_port& state) {
    disk_scan<Void> found(settings.name, who.stored, settings.limits, state.stored());
    return with_entropy(who, std::move(settings), [&](const identity& drawn, config chosen) {
        return std::unique_ptr<replica_core>(
            new replica_core_impl<Void>(drawn, std::move(chosen), its, state, std::move(found)));
    });
}

template <class Void>
std::unique_ptr<replica_core> replica_core::clone() const {
    return std::unique_ptr<replica_core>(
        new auto(static_cast<const replica_core_impl<Void>&>(*this)));
}

} // namespace joinery::gossip::detail
