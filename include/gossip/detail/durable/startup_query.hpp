// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "replica_writer.hpp"
#include "withheld_runs.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// Detects a rolled-back disk: a replica that starts under its old id asks what others know of it.
///
/// State      the open question; the withheld runs.
/// Invariant  until the answer, updates are withheld. If others know more than the disk did, the
///            withheld updates move to a new id.
template <class Void = void> // so that only a program with a replica compiles it
class startup_query {
public:
    /// A replica that awaits nobody gets no answer, and would keep its first state for ever, so
    /// its log does not keep the withheld updates apart.
    void begin(replica_turn<Void> with, const std::vector<stored_record>& disk, bool awaits_peers) {
        auto& writer = with.writer;
        with.peers.reticent = true;
        id_ = writer.id;
        question_ = writer.chance.next() | 1U;
        withheld_.base = disk;
        const std::uint64_t last_mark = with.state.numbers().get(withheld_.mark_id(id_));
        // Random bits tell two starts from one disk image apart, also if the clock was set back.
        const std::uint64_t mark = (std::max)(last_mark + 1, writer.run / 2) + (question_ >> 44U);
        withheld_.current = {(std::min)(mark, max_mark), writer.number};
        wants_mark_ = awaits_peers;
        if (awaits_peers && last_mark != 0)
            withheld_.find_earlier(writer.log.log_numbers().front());
        keeps_apart_ = !withheld_.earlier.empty();
    }
    bool is_answered() const { return withheld_.base.empty(); }

    // The log
    /// Whether it has withheld updates, which no snapshot may take in.
    bool keeps_apart() const { return keeps_apart_; }
    void end_keeping_apart() { wants_mark_ = keeps_apart_ = false; }
    void log_start(replica_writer<Void>& writer) const {
        const auto who = writer.on_disk();
        writer.log.add(log_entry::start,
                       keeps_apart_ ? withheld_.current.start_entry(who) : who.encoded());
    }
    /// What the next update carries among its numbers; a counter of 0 for nothing.
    crdt::dot mark() const {
        if (!wants_mark_) return {};
        return {withheld_.mark_id(id_), withheld_.current.mark};
    }
    /// Precedes each update's log entry.
    void prepare_log(replica_writer<Void>& writer) {
        if (!std::exchange(wants_mark_, false) || std::exchange(keeps_apart_, true)) return;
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
    void ask(replica_turn<Void> with) const {
        if (question_ == 0) return;
        for (const auto to : with.engine.dissemination.some(with.peers, asked_at_once))
            with.peers.send(*with.peers.find(to), about_me_message{question_, id_, 1, 0});
    }
    /// If the member knows updates that may be those of earlier runs, it is asked for their marks.
    void hear(replica_turn<Void> with, const engine_parts::word& said) {
        if (question_ == 0) return;
        const std::uint64_t mark_question = question_ ^ 2U;
        if (said.nonce == mark_question && said.from == witness_.from)
            return take_answer(with, witness_.number, said.number);
        if (said.nonce != question_) return;
        if (said.from != witness_.from && with.peers.find(witness_.from) != nullptr) return;
        if (withheld_.earlier.empty() || said.number <= withheld_.number_after(0))
            return take_answer(with, said.number, 0);
        witness_ = said;
        if (const member* to = with.peers.find(said.from))
            with.peers.send(*to, about_me_message{mark_question, withheld_.mark_id(id_), 1, 0});
    }

private:
    static constexpr std::size_t asked_at_once = 8;
    static constexpr std::uint64_t max_mark = ~std::uint64_t{0} / 2;

    /// Others know so many updates, and this mark.
    void take_answer(replica_turn<Void> with, std::uint64_t known, std::uint64_t known_mark) {
        auto& writer = with.writer;
        const std::size_t sent = withheld_.count_sent(known_mark);
        question_ = 0;
        const bool was_apart = keeps_apart_;
        end_keeping_apart();
        const std::uint64_t told = withheld_.number_after(sent);
        // The mark of a lost run shows that it came later only if the clock was never set back.
        if (sent != 0 && (known < told || known_mark != withheld_.earlier[sent - 1].mark))
            with.peers.tell(event_kind::writes_in_doubt, known);
        if (writer.rules.heeds_news && known > told) {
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
        withheld_ = {};
        with.peers.reticent = false;
        with.state.spread_withheld();
        with.engine.merger.changed(with.engine.with(with.state));
        with.engine.dissemination.hurry(with.peers);
    }
    /// What nobody was sent becomes the work of the new id, and the rest stays.
    void rename_withheld(replica_turn<Void> with, std::size_t sent) {
        auto& writer = with.writer;
        withheld_.load(with.state, sent, with.peers.settings.limits);
        with.state.rename_withheld(id_, writer.id);
        writer.number = with.state.numbers().get(writer.id);
        writer.snapshots.note_moved(writer.log);
        writer.renew_log();
        writer.hold_back(with.peers);
    }

    crdt::replica_id id_;        ///< that the disk named
    std::uint64_t question_ = 0; ///< its nonce; 0 after the answer
    withheld_runs<Void> withheld_;
    bool wants_mark_ = false;
    bool keeps_apart_ = false;
    engine_parts::word witness_; ///< the answer of the member that is asked for the marks
};

} // namespace joinery::gossip::detail
