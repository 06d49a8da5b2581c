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
/// Invariant  the disk names the claimed id until a member knows more of it. No update ever moves
///            to another id, so it may be sent, backed up or rolled back at any time.
/// Cost       O(members log members) an interval and an answer.
template <class Void = void> // so that only a program with a replica compiles it
class id_claim {
public:
    /// `expected` is identity::expect.
    void begin(replica_turn<Void> with, std::size_t expected, const electorate& voters) {
        auto& writer = with.writer;
        writer.claimed_id = std::exchange(writer.id, writer.new_id(with.peers, 0));
        number_ = std::exchange(writer.number, 0);
        witnesses_.emplace(*writer.claimed_id, writer.chance.next() | 1U, expected);
        knows_size_ = expected != 0;
        had_voters_ = voters.size() != 0;
    }
    bool is_open() const { return witnesses_.has_value(); }
    /// Whether an update had better wait, since the missing answers may be on their way.
    bool is_awaited() const { return witnesses_ && !witnesses_->is_overdue(); }

    /// Once an interval.
    void ask(peer_table& peers, const electorate& voters, bool has_caught_up) {
        if (!witnesses_) return;
        has_all_ = witnesses_->has_all(peers, voters);
        intervals_ += has_caught_up ? 1 : 0;
        const bool may_be_unnoticed = voters.size() != 0 && intervals_ < finding_intervals;
        if (witnesses_->has_any() || (has_caught_up && !may_be_unnoticed))
            witnesses_->count_interval(peers.roster());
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
    /// With identity::expect, no operator removes a voter. One that has been replaced while this
    /// replica was down never answers, so the new id becomes permanent. True if it does.
    bool abandon_if_replaced(replica_turn<Void> with) {
        if (!witnesses_ || has_all_ || !knows_size_ || intervals_ < return_intervals) return false;
        if (!witnesses_->has_expected(with.peers.roster())) return false;
        end(with);
        with.peers.tell(event_kind::new_incarnation).names = {
            "a member that may know more of the former id has been replaced"};
        return true;
    }
    /// Precondition: the replica has caught up, so it has had time to meet the members.
    void resume_if_confirmed(replica_turn<Void> with, const electorate& voters) {
        if (!witnesses_ || !has_all_) return;
        // A disk without voters may be an image from before there were any, so it needs an answer.
        if (!had_voters_ && !witnesses_->has_any()) return;
        has_all_ = witnesses_->has_all(with.peers, voters); // it may have met another since
        if (!has_all_) return;
        witnesses_.reset();
        with.writer.id = *std::exchange(with.writer.claimed_id, {});
        with.writer.number = number_;
    }

private:
    /// A replica without seeds waits for its peers to find it, and they retry every 50 intervals.
    static constexpr std::uint64_t finding_intervals = 60;
    static constexpr std::uint64_t return_intervals = 300; ///< for a voter that was replaced

    void end(replica_turn<Void> with) {
        witnesses_.reset();
        with.writer.claimed_id.reset();
        with.writer.log_id();
    }
    void give_up(replica_turn<Void> with, std::uint64_t known) {
        end(with);
        with.report_rollback(known, number_);
    }

    std::optional<witnesses<Void>> witnesses_; ///< while the claim is open
    std::uint64_t number_ = 0;
    std::uint64_t intervals_ = 0; ///< since the replica has caught up
    bool knows_size_ = false;
    bool had_voters_ = false; ///< on the disk
    bool has_all_ = false;    ///< at the last answer or interval
};

} // namespace joinery::gossip::detail
