// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "replica_writer.hpp"
#include "withheld_runs.hpp"
#include "witnesses.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace joinery::gossip::detail {

/// Detects a rolled-back disk: a replica that starts under its old id asks what others know of it.
///
/// State      the members' answers; the withheld runs.
/// Invariant  updates are withheld until all members have answered, or one has and the others are
///            overdue. If any knows more than the disk did, the withheld updates move to a new id.
///            Overdue members are still asked. Only a datagram ends the wait, never a tick.
template <class Void = void> // so that only a program with a replica compiles it
class startup_query {
public:
    /// A replica that awaits nobody gets no answer, and would keep its first state for ever, so
    /// its log does not keep the withheld updates apart.
    void begin(replica_turn<Void> with, const shared_records& disk, std::size_t expected,
               bool awaits_peers) {
        auto& writer = with.writer;
        with.peers.reticent = true;
        id_ = writer.id;
        const std::uint64_t nonce = writer.chance.next() | 1U;
        withheld_.base = disk;
        const std::uint64_t last_mark = with.state.numbers().get(mark_id(id_));
        // Random bits tell two starts from one disk image apart, also if the clock was set back.
        const std::uint64_t mark = (std::max)(last_mark + 1, writer.run / 2) + (nonce >> 44U);
        withheld_.current = {(std::min)(mark, max_mark), writer.number};
        wants_mark_ = true;
        may_keep_apart_ = awaits_peers;
        if (awaits_peers && last_mark != 0)
            withheld_.find_earlier(writer.log.log_numbers().front());
        keeps_apart_ = !withheld_.earlier.empty();
        witnesses_.emplace(id_, withheld_.number_after(0), nonce, expected);
    }
    bool is_answered() const { return !withheld_.base; }

    // The log
    /// Whether it has withheld updates, which no snapshot may take in.
    bool keeps_apart() const { return keeps_apart_; }
    void end_keeping_apart() { may_keep_apart_ = keeps_apart_ = false; }
    void log_start(replica_writer<Void>& writer) const {
        const auto who = writer.on_disk();
        writer.log.add(log_entry::start,
                       keeps_apart_ ? withheld_.current.start_entry(who) : who.encoded());
    }
    /// What the next update carries among its numbers; a counter of 0 for nothing. While members
    /// are overdue, the mark tells the updates of this run from those that a rollback has lost.
    crdt::dot mark() const {
        if (!witnesses_ || !(wants_mark_ || is_answered())) return {};
        return {mark_id(id_), withheld_.current.mark};
    }
    /// Precedes each update's log entry.
    void prepare_log(replica_writer<Void>& writer) {
        wants_mark_ = false;
        if (!may_keep_apart_ || std::exchange(keeps_apart_, true)) return;
        if (writer.log.reads_state()) writer.log.save_anew(writer.chance.next());
        log_start(writer);
    }
    /// Writes a snapshot that is due, if it has to keep updates apart.
    void write_snapshot(replica_turn<Void> with) const {
        if (!keeps_apart_ || !with.writer.log.may_begin_pieces()) return;
        with.writer.log.add_all_pieces([&](auto add) {
            withheld_.write(with.state, with.writer.on_disk(), with.peers.settings.limits, add);
        });
    }

    // The network
    /// Once an interval.
    void ask(replica_turn<Void> with, const electorate& voters) {
        if (!witnesses_) return;
        if (witnesses_->has_any()) ++waited_;
        if (is_answered() && (with.writer.id != id_ || witnesses_->has_all(with.peers, voters)))
            return witnesses_.reset();
        witnesses_->ask(with.peers, !is_answered() && is_overdue(with.peers));
    }
    /// When the roster has changed: an overdue member has to answer before it learns the mark.
    void ask_overdue(peer_table& peers) const {
        if (witnesses_ && is_answered()) witnesses_->ask(peers, false);
    }
    /// Returns how many updates the member knows if that shows a rollback too late; otherwise 0.
    std::uint64_t hear(replica_turn<Void> with, const engine_parts::word& said,
                       const electorate& voters) {
        const auto its = witnesses_ ? witnesses_->hear(with.peers, said) : std::nullopt;
        if (!its) return 0;
        if (its->number > explained_by(its->mark, with.writer)) unexplained_ = its->number;
        if (!is_answered()) {
            most_ = {(std::max)(most_.number, its->number), (std::max)(most_.mark, its->mark)};
            const bool has_all = witnesses_->has_all(with.peers, voters);
            if (!has_all && !is_overdue(with.peers)) return 0;
            auto asked = std::exchange(witnesses_, {}); // an exception must not repeat the move
            conclude(with, most_.number, most_.mark);
            if (!has_all) witnesses_ = std::move(asked);
        }
        return with.writer.id == id_ ? unexplained_ : 0;
    }

private:
    static constexpr std::uint64_t patience = 5; ///< intervals; twice as many for a live member
    static constexpr std::uint64_t max_mark = ~std::uint64_t{0} / 2 - 1;

    bool is_overdue(peer_table& peers) const {
        return waited_ >= (witnesses_->has_all_live(peers.roster()) ? patience : 2 * patience);
    }
    /// The most updates that a member with this mark can know unless the disk was rolled back.
    std::uint64_t explained_by(std::uint64_t mark, const replica_writer<Void>& writer) const {
        if (mark == withheld_.current.mark) return writer.number;
        return withheld_.number_after(withheld_.count_sent(mark));
    }

    /// Others know so many updates, and this mark.
    void conclude(replica_turn<Void> with, std::uint64_t known, std::uint64_t known_mark) {
        auto& writer = with.writer;
        const bool was_apart = keeps_apart_;
        end_keeping_apart();
        // Updates that have left through a copy of the disk would count twice under a new id.
        const bool was_copied = known_mark == withheld_.current.mark;
        const std::size_t sent = withheld_.count_sent(known_mark);
        const std::uint64_t told = withheld_.number_after(sent);
        // The mark of a lost run shows that it came later only if the clock was never set back.
        if (!was_copied && sent != 0 && known_mark != withheld_.earlier[sent - 1].mark)
            with.peers.tell(event_kind::writes_in_doubt, known);
        if (writer.rules.heeds_news && !was_copied && known > told) {
            writer.id = writer.new_id(with.peers, with.state.root().lo);
            if (writer.rules.renames)
                rename_withheld(with, sent);
            else
                log_start(writer);
            with.peers.tell(event_kind::new_incarnation, known).names = {
                "others know " + std::to_string(known) + " updates, the disk had " +
                std::to_string(told)};
        } else if (was_apart) {
            log_start(writer);
            writer.hold_back(with.peers);
        }
        withheld_.drop_updates();
        with.peers.reticent = false;
        with.state.spread_withheld();
        with.engine.merger.changed(with.engine.with(with.state));
        with.peers.report(incident::interrupted);
    }
    /// What nobody was sent becomes the work of the new id, and the rest stays.
    void rename_withheld(replica_turn<Void> with, std::size_t sent) {
        auto& writer = with.writer;
        withheld_.load(with.state, sent, with.peers.settings.limits);
        writer.log.copy.lose(writer.log.entries() + 1);
        with.state.rename_withheld(id_, writer.id);
        writer.number = with.state.numbers().get(writer.id);
        writer.snapshots.note_moved(writer.log);
        writer.renew_log();
        writer.hold_back(with.peers);
        // A mark that no run has, so that a second rollback does not take these updates for sent.
        if (writer.number != 0)
            with.state.merge_numbers(
                crdt::version_vector::of(mark_id(id_), withheld_.current.mark + 1));
        writer.log.copy.reset(with.state.snapshot({}, true), writer.log.entries());
    }

    crdt::replica_id id_; ///< that the disk named
    withheld_runs<Void> withheld_;
    bool wants_mark_ = false;
    bool may_keep_apart_ = false;
    bool keeps_apart_ = false;

    std::optional<witnesses<Void>> witnesses_; ///< until all have answered
    testimony most_;
    std::uint64_t unexplained_ = 0; ///< a member's number that only a rollback explains
    std::uint64_t waited_ = 0;      ///< intervals since the first answer
};

} // namespace joinery::gossip::detail
