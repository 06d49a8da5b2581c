// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "replica_writer.hpp"
#include "witnesses.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

namespace joinery::gossip::detail {

/// A restarted replica that awaits no peer keeps its id at once: an id_claim might never end. But
/// its disk may be an image from before it had peers, so it asks those that turn up.
///
/// State      the records at the start; the mark of this run; the members' answers.
/// Invariant  updates are withheld until the live members have answered, or one has and the others
///            are overdue. If any knows more than the disk did, the updates move to a new id. The
///            first one carries the mark, so a member that knows the mark has them through a copy
///            of the disk. Only a datagram ends the wait, never a tick.
template <class Void = void> // so that only a program with a replica compiles it
class lone_start {
public:
    /// `expected` is identity::expect.
    void begin(replica_turn<Void> with, shared_records disk, std::size_t expected) {
        auto& writer = with.writer;
        with.peers.reticent = true;
        disk_ = std::move(disk);
        id_ = writer.id;
        number_ = writer.number;
        const std::uint64_t nonce = writer.chance.next() | 1U;
        const std::uint64_t last_mark = with.state.numbers().get(mark_id(id_));
        // Random bits tell two starts from one disk image apart, also if the clock was set back.
        const std::uint64_t mark = (std::max)(last_mark + 1, writer.run / 2) + (nonce >> 44U);
        mark_ = (std::min)(mark, max_mark);
        witnesses_.emplace(id_, nonce, expected, number_);
    }
    bool withholds() const { return disk_ != nullptr; }

    /// What the next update carries among its numbers; a counter of 0 for nothing.
    crdt::dot mark(const replica_port& state) const {
        if (!withholds() || state.numbers().get(mark_id(id_)) == mark_) return {};
        return {mark_id(id_), mark_};
    }

    /// Once an interval.
    void ask(peer_table& peers) {
        if (!witnesses_) return;
        if (witnesses_->has_any()) witnesses_->count_interval(peers.roster());
        witnesses_->ask(peers, witnesses_->is_overdue());
    }
    void hear(replica_turn<Void> with, const engine_parts::word& said, const electorate& voters) {
        const auto its = witnesses_ ? witnesses_->hear(with.peers, said) : std::nullopt;
        if (!its) return;
        most_ = {(std::max)(most_.number, its->number), (std::max)(most_.mark, its->mark)};
        if (!witnesses_->has_all(with.peers, voters) && !witnesses_->is_overdue()) return;
        witnesses_.reset(); // an exception must not repeat the move
        // Updates that have left through a copy of the disk would count twice under a new id.
        if (most_.number > number_ && most_.mark != mark_) move_to_new_id(with);
        disk_.reset();
        with.peers.reticent = false;
        with.state.spread_withheld();
        with.engine.merger.changed(with.engine.with(with.state));
        with.peers.report(incident::interrupted);
    }

private:
    static constexpr std::uint64_t max_mark = ~std::uint64_t{0} / 2 - 1;

    void move_to_new_id(replica_turn<Void> with) const {
        auto& writer = with.writer;
        writer.id = writer.new_id(with.peers, with.state.root().lo);
        const disk_scan<Void> again({}, *disk_, with.peers.settings.limits, with.state.stored());
        writer.log.copy.lose(writer.log.entries() + 1);
        with.state.rename_withheld(id_, writer.id);
        writer.number = with.state.numbers().get(writer.id);
        writer.snapshots.note_moved(writer.log);
        writer.renew_log();
        writer.hold_back(with.peers);
        writer.log.copy.reset(with.state.snapshot({}, true), writer.log.entries());
        with.report_rollback(most_.number, number_);
    }

    shared_records disk_;      ///< null once it has concluded
    crdt::replica_id id_;      ///< that the disk named
    std::uint64_t number_ = 0; ///< of its updates on the disk
    std::uint64_t mark_ = 0;   ///< greater for each run
    std::optional<witnesses<Void>> witnesses_;
    testimony most_;
};

} // namespace joinery::gossip::detail
