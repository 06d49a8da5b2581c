// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/entries.hpp"
#include "../../../wire/codec.hpp"
#include "../../storage.hpp"
#include "journal.hpp"
#include "replica_image.hpp"
#include "replica_port.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace joinery::gossip::detail {

/// Makes the snapshots that a journal wants: of a small state one record; of a large one pieces at
/// the beginning of the new log, between the updates that come meanwhile, and a record without any
/// state that names that log.
///
/// State      how far the state has been cut; what every snapshot holds beside it.
/// Invariant  the pieces and the updates since the first one join to the state. The id follows the
///            last piece, so a log that has lost any of them does not give it.
/// Cost       a call: a least log, and twice what was logged since the last piece, so that the
///            pieces overtake a growing state. While updates come, pieces do not wait for a slow
///            disk, or one call would have to make up for all that time.
template <class = void> // so that only a program with a replica compiles it
class snapshot_writer {
public:
    /// The first snapshot on a new disk is whole: pieces without one would look like damage.
    snapshot_writer(std::uint64_t least_log, std::set<std::uint64_t> moved_logs, bool is_new)
        : least_log_(least_log), moved_logs_(std::move(moved_logs)), must_be_whole_(is_new) {}

    /// Whether the state may be too large for one turn.
    bool is_large(const journal& of) const { return of.weight() > 4 * least_log_; }
    /// The updates in these logs have moved to a new id. They would count twice beside pieces that
    /// no snapshot names yet, so the next one is written whole.
    void note_moved(const journal& of) {
        for (const std::uint64_t each : of.log_numbers()) moved_logs_.insert(each);
        must_be_whole_ = true;
    }

    /// The log that is worth a snapshot; to be called once a turn of the replica. A snapshot costs
    /// several syncs, so a log that grows by a least log in each turn may become longer.
    std::uint64_t log_limit(const journal& of) {
        const std::uint64_t before = std::exchange(logged_, of.logged());
        return logged_ - before > least_log_ ? 64 * least_log_ : least_log_;
    }
    /// Whether poll() will cut a piece once so many more bytes are logged.
    bool is_piece_due(const journal& of, std::uint64_t more = 0) const {
        return of.wants_piece() || (of.takes_pieces() && of.since_piece() + more > least_log_ / 4);
    }

    /// The next write of the journal.
    std::optional<store_request> poll(journal& to, const std::string& name, const log_start& who,
                                      const replica_port& state) {
        if (to.may_begin_pieces() && is_large(to) && !must_be_whole_) {
            at_ = {};
            to.begin_pieces();
        }
        if (is_piece_due(to)) add_pieces(to, who, state, least_log_ + 2 * to.since_piece());
        if (!to.wants_snapshot()) return to.poll();
        const log_file& log = to.log();
        const bool whole = log.base == 0;
        const crdt::replica_id id = whole ? who.id : provisional_id(name, log.number);
        auto bytes = state.snapshot({name, id, who.run, log.number, log.born, moved_logs_}, whole);
        store_request write = to.snapshot(std::move(bytes));
        must_be_whole_ = false;
        return write;
    }

private:
    static constexpr std::size_t bytes_an_entry = 64; ///< at most, as next_piece counts

    void add_pieces(journal& to, const log_start& who, const replica_port& state,
                    std::uint64_t bytes) {
        auto next = at_; // if anything throws, the piece is cut again
        if (!next.done()) {
            const auto entries = wire::as_size(bytes / bytes_an_entry);
            to.add_piece(state.next_piece(next, entries));
            at_ = std::move(next);
        }
        if (at_.done()) to.end_pieces(who.encoded());
    }

    std::uint64_t least_log_;            ///< see replica_rules
    std::set<std::uint64_t> moved_logs_; ///< see snapshot_head
    std::uint64_t logged_ = 0;           ///< of the journal, at the last turn
    crdt::detail::piece_cursor at_;
    bool must_be_whole_;
};

} // namespace joinery::gossip::detail
