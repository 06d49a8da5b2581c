// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "electorate.hpp"
#include "replica_writer.hpp"
#include "witnesses.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

namespace joinery::gossip::detail {

/// A restarted replica writes under a new id, and resumes the one on its disk once all members have
/// said that they know no more of that. An id that is never written under costs nothing.
///
/// State      how many updates of the claimed id the disk had; who has answered.
/// Invariant  the disk names the claimed id until somebody knows more of it. No update ever moves
///            to another id, so it may be sent, backed up or rolled back at any time.
/// Cost       O(members log members) an interval and an answer.
template <class Void = void> // so that only a program with a replica compiles it
class id_claim {
public:
    /// `expected` is identity::expect.
    void begin(replica_turn<Void> with, std::size_t expected) {
        auto& writer = with.writer;
        writer.claimed_id = std::exchange(writer.id, writer.new_id(with.peers, 0));
        number_ = std::exchange(writer.number, 0);
        witnesses_.emplace(*writer.claimed_id, writer.chance.next() | 1U, expected);
    }
    /// Whether an update had better wait, since the missing answers may be on their way.
    bool is_awaited() const { return witnesses_ && !witnesses_->is_overdue(); }

    /// Once an interval.
    void ask(peer_table& peers, const electorate& voters, bool has_caught_up) {
        if (!witnesses_) return;
        has_all_ = witnesses_->has_all(peers, voters);
        if (has_caught_up || witnesses_->has_any()) witnesses_->count_interval(peers.roster());
        witnesses_->ask(peers, false);
    }
    void hear(replica_turn<Void> with, const engine_parts::word& said, const electorate& voters) {
        const auto its = witnesses_ ? witnesses_->hear(with.peers, said) : std::nullopt;
        if (!its) return;
        if (with.writer.rules.heeds_news && its->number > number_)
            return give_up(with, its->number);
        has_all_ = witnesses_->has_all(with.peers, voters);
    }
    /// Precedes the logging of what was received. A restart would otherwise take some of the lost
    /// updates for all of them.
    void check_state(replica_turn<Void> with) {
        if (!witnesses_ || !with.writer.rules.heeds_news) return;
        const std::uint64_t known = with.state.numbers().get(*with.writer.claimed_id);
        if (known > number_) give_up(with, known);
    }
    /// Precondition: the replica has caught up, so it has had time to meet the members.
    void resume_if_confirmed(replica_turn<Void> with, const electorate& voters) {
        if (!witnesses_ || !has_all_) return;
        has_all_ = witnesses_->has_all(with.peers, voters); // it may have met another since
        if (!has_all_) return;
        witnesses_.reset();
        with.writer.id = *std::exchange(with.writer.claimed_id, {});
        with.writer.number = number_;
    }

private:
    void give_up(replica_turn<Void> with, std::uint64_t known) {
        witnesses_.reset();
        with.writer.claimed_id.reset();
        with.writer.log_id();
        with.report_rollback(known, number_);
    }

    std::optional<witnesses<Void>> witnesses_; ///< while the claim is open
    std::uint64_t number_ = 0;
    bool has_all_ = false; ///< at the last answer or interval
};

} // namespace joinery::gossip::detail
