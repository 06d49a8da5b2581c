// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../storage.hpp"
#include "../shared/log_file.hpp"
#include "joining_marker.hpp"
#include "log_copy.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// A snapshot and the log that follows it, on a disk that is asked for writes.
///
/// State      the logs of which the snapshot on the disk may name any; the next one, until a
///            snapshot is written that names it; how many entries there are.
/// Invariant  an entry counts as stored once it is found whichever of these snapshots the disk has.
///            A log is there, and empty, before a snapshot names it; that replaces the old one in
///            one step. After that the old log is erased. For a snapshot in pieces the new log is
///            not empty: it has stored the pieces, and all entries that the old one may have.
/// Cost       an entry is written once, twice while a snapshot is under way.
class journal {
public:
    static constexpr const char* usual_name = "replica";
    std::string snapshot_name = usual_name;
    log_copy copy;
    joining_marker joining;

    /// The number of entries so far; the last of them are stored later.
    std::uint64_t entries() const { return entries_; }
    std::uint64_t stored() const { return stored_; }
    std::uint64_t snapshots() const { return snapshots_; }
    /// The bytes of all entries so far.
    std::uint64_t logged() const { return logged_; }

    /// Goes on with a log that the snapshot on the disk names; one with a damaged end is closed.
    void resume(log_file log) {
        log.there = true;
        live_ = {std::move(log)};
        exists_ = true;
    }
    /// The disk has so many bytes in all, and so many of them are the snapshot.
    void found(std::uint64_t bytes, std::uint64_t of_snapshot) {
        weight_ = bytes;
        snapshot_bytes_ = of_snapshot;
    }
    /// These are logs that no snapshot names.
    void erase(std::vector<std::string> names) { obsolete_ = std::move(names); }
    /// The same, but they may be needed until the next snapshot is there.
    void erase_later(std::vector<std::string> names) { replaced_ = std::move(names); }

    void add(log_entry what, std::span<const std::byte> body) {
        ++entries_;
        for (log_file& each : live_)
            if (!each.closed) each.add(what, body, entries_);
        if (what == log_entry::update) copy.add(body, entries_);
        weight_ += body.size();
        logged_ += body.size();
        // The first start in it says that the pieces are complete.
        if (pieces_ && !next_->closed && (what == log_entry::update || next_->base != 0))
            next_->add(what, body, entries_);
    }

    /// A small record beside the others is to have these bytes; always the same record.
    void put_aside(std::string name, std::vector<std::byte> bytes) {
        aside_ = {0, store_request::kind::replace, std::move(name), std::move(bytes)};
        aside_due_ = true;
    }

    /// A snapshot is to be written, and a new log begun, for which this is a random number.
    void save(std::uint64_t number) {
        wanted_ = true;
        if (next_ && next_->closed) drop_next();
        if (!next_) next_.emplace(number);
        abandoned_ = false;
    }
    /// The same where what the logs have does not lead to the state of now. Counts as an entry.
    void renew(std::uint64_t number) {
        close_logs();
        save(number);
        is_lost_ = false;
    }
    bool needs_renewal() const {
        return is_lost_ || (!wanted_ && !live_.empty() && live_.back().closed);
    }
    /// There is an entry that the logs do not have: renew() has to follow. Asks for no memory.
    void lose() {
        close_logs();
        copy.lose(entries_);
    }
    bool saves() const { return wanted_; }
    /// Whether save() is to be called: the log is longer than the snapshot and than `least`, or the
    /// pieces were given up.
    bool is_save_due(std::uint64_t least) const {
        return wanted_ ? abandoned_ : log_bytes() > (std::max)(least, snapshot_bytes_);
    }
    /// Those that have entries.
    std::vector<std::uint64_t> log_numbers() const {
        std::vector<std::uint64_t> all;
        for (const log_file& each : live_) all.push_back(each.number);
        if (pieces_) all.push_back(next_->number);
        return all;
    }
    /// Entries of the log behind the snapshot, in bytes.
    std::uint64_t log_bytes() const {
        return live_.empty() ? 0 : live_.back().size - live_.back().base;
    }
    std::uint64_t snapshot_bytes() const { return snapshot_bytes_; }
    /// The bytes of the last snapshot and of all entries since: the state has hardly more.
    std::uint64_t weight() const { return weight_; }

    // A snapshot in pieces: begin, add one whenever it is wanted, end; then wants_snapshot().
    bool may_begin_pieces() const { return next_ && !pieces_ && wants_snapshot(); }
    /// What the old log may lack comes first: a piece can hold the half of it that cancels a dot.
    void begin_pieces() {
        if (!live_.empty())
            live_.back().for_each_unwritten([&](log_entry what, std::span<const std::byte> body) {
                if (what == log_entry::update) next_->add(what, body, entries_);
            });
        pieces_ = piecework{};
        copy.begin_pieces();
    }
    bool takes_pieces() const { return pieces_ && !paused_ && !next_->closed && next_->base == 0; }
    /// Whether the disk has all pieces so far.
    bool wants_piece() const { return takes_pieces() && next_->size >= pieces_->end; }
    /// The bytes of the entries since the last piece, if there is one.
    std::uint64_t since_piece() const {
        return pieces_->end == 0 ? 0 : next_->end() - pieces_->end;
    }
    void add_piece(std::span<const std::byte> delta) {
        copy.add_piece(delta);
        next_->add(log_entry::update, delta, entries_);
        pieces_->end = next_->end();
        pieces_->bytes += delta.size();
    }
    void end_pieces(std::span<const std::byte> start) {
        next_->add(log_entry::start, start, entries_);
        next_->base = next_->end();
        copy.end_pieces(entries_);
    }

    /// Whether snapshot() is to be called with the state, or with none if log() has a base.
    bool wants_snapshot() const {
        if (!wanted_ || paused_ || snapshot_ != 0 || joining.blocks_state()) return false;
        if (pieces_)
            return has_pieces() && std::all_of(live_.begin(), live_.end(), [&](const auto& each) {
                       return each.handed_out() <= next_->stored;
                   });
        return next_ ? next_->there : !abandoned_ && !live_.empty() && !live_.back().closed;
    }
    /// The log that it has to name. Precondition: wants_snapshot().
    const log_file& log() const { return next_ ? *next_ : live_.back(); }
    store_request snapshot(std::vector<std::byte> bytes) {
        if (log().base == 0 && copy.wants_snapshots()) copy.reset(bytes, entries_);
        if (next_) {
            if (!pieces_) next_->stored = entries_;
            live_.push_back(std::move(*next_));
            next_.reset();
            snapshot_bytes_ = bytes.size() + (pieces_ ? pieces_->bytes : 0);
            weight_ = bytes.size() + live_.back().end();
            pieces_.reset();
        }
        covered_ = live_.back().base == 0 ? entries_ : 0;
        snapshot_ = ++ids_;
        return {snapshot_, store_request::kind::replace, snapshot_name, std::move(bytes)};
    }

    /// The next write, if there is any but a snapshot.
    std::optional<store_request> poll() {
        if (paused_) return std::nullopt;
        using act = store_request::kind;
        if (next_ && !next_->there && next_->request == 0) {
            next_->request = ++ids_;
            return store_request{ids_, act::replace, next_->name(), {}};
        }
        if (joining.has_write(stored_)) return joining.write(++ids_);
        if (joining.blocks_state()) return std::nullopt;
        // Once the pieces are there, the old log waits until the new one has caught up with it.
        // Entries that overtake the first snapshot would, after a crash, look as if it was lost.
        for (log_file& each : live_)
            if (exists_ && each.has_write() && !has_pieces()) return append(each);
        if (pieces_ && !next_->closed && next_->has_write()) return append(*next_);
        if (aside_due_ && aside_request_ == 0 && exists_) {
            store_request made = aside_;
            made.id = aside_request_ = ++ids_;
            aside_due_ = false;
            return made;
        }
        if (obsolete_.empty()) return std::nullopt;
        store_request made{++ids_, act::erase, std::move(obsolete_.back()), {}};
        obsolete_.pop_back();
        return made;
    }

    void done(std::uint64_t id, std::uint64_t born) {
        joining.on_result(id, true);
        if (id == snapshot_) {
            named(born);
        } else if (id == aside_request_) {
            aside_request_ = 0;
        } else if (pieces_ && next_->request == id) {
            next_->written();
            pieces_->failures = 0;
        } else if (next_ && next_->request == id) {
            next_->request = 0;
            next_->there = true;
            next_->born = born;
        } else {
            for (log_file& each : live_)
                if (each.request == id) each.written();
        }
        count();
    }
    /// What failed is asked for again after resume().
    void failed(std::uint64_t id) {
        joining.on_result(id, false);
        if (id == snapshot_) snapshot_ = 0;
        if (id == aside_request_) {
            aside_request_ = 0;
            aside_due_ = true;
        }
        if (next_ && next_->request == id) {
            next_->request = 0;
            // On a full disk the pieces take the room that the log needs.
            if (pieces_ && ++pieces_->failures == max_failures) drop_next();
        }
        for (log_file& each : live_)
            if (each.request == id) each.request = 0;
        paused_ = true;
    }
    bool paused() const { return paused_; }

    /// To be called now and then, some milliseconds apart.
    void tick() {
        paused_ = false;
        if (std::exchange(too_early_, false)) wanted_ = true;
    }

private:
    static constexpr unsigned max_failures = 3; ///< in a row

    struct piecework {
        std::uint64_t end = 0; ///< of the last piece in the log
        std::uint64_t bytes = 0;
        unsigned failures = 0;
    };
    bool has_pieces() const {
        return pieces_ && !next_->closed && next_->base != 0 && next_->size >= next_->base;
    }
    void close_logs() {
        ++entries_;
        for (log_file& each : live_) each.closed = true;
        if (pieces_) next_->closed = true;
        is_lost_ = true;
    }
    void drop_next() {
        obsolete_.push_back(next_->name());
        next_.reset();
        pieces_.reset();
        abandoned_ = true;
    }
    store_request append(log_file& to) {
        const auto& bytes = to.write(++ids_);
        return {ids_, store_request::kind::append, to.name(), bytes};
    }

    void named(std::uint64_t born) {
        snapshot_ = 0;
        ++snapshots_;
        exists_ = true;
        log_file log = std::move(live_.back());
        live_.pop_back();
        for (const log_file& each : live_) obsolete_.push_back(each.name());
        obsolete_.insert(obsolete_.end(), replaced_.begin(), replaced_.end());
        replaced_.clear();
        log.stored = (std::max)(log.stored, covered_);
        // A copy made from now on is younger than the log only if the snapshot is.
        too_early_ = born != 0 && log.born != 0 && born <= log.born;
        wanted_ = next_.has_value();
        live_.clear();
        live_.push_back(std::move(log));
    }

    void count() {
        if (!exists_ || live_.empty()) return;
        std::uint64_t least = live_.front().stored;
        for (const log_file& each : live_) least = (std::min)(least, each.stored);
        stored_ = (std::max)(stored_, least);
        copy.stored(stored_);
    }

    std::vector<log_file> live_; ///< the last is the one that the next snapshot names, or did
    std::optional<log_file> next_;
    std::optional<piecework> pieces_; ///< next_ gets them, and the entries
    std::vector<std::string> obsolete_;
    std::vector<std::string> replaced_; ///< obsolete with the next snapshot
    std::uint64_t entries_ = 0;
    std::uint64_t stored_ = 0;
    std::uint64_t covered_ = 0;  ///< by the snapshot under way
    std::uint64_t snapshot_ = 0; ///< the id of its write, 0 without one
    std::uint64_t snapshots_ = 0;
    std::uint64_t snapshot_bytes_ = 0;
    std::uint64_t weight_ = 0;
    std::uint64_t logged_ = 0;
    std::uint64_t ids_ = 0;
    store_request aside_;
    std::uint64_t aside_request_ = 0; ///< the id of its write, 0 without one
    bool aside_due_ = false;
    bool exists_ = false; ///< a snapshot that counts
    bool wanted_ = false;
    bool abandoned_ = false; ///< a snapshot is wanted, and has lost its log
    bool is_lost_ = false;
    bool paused_ = false;
    bool too_early_ = false;
};

} // namespace joinery::gossip::detail
