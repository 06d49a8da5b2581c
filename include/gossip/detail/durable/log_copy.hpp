// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../storage.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <functional>
#include <memory>
#include <span>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

using shared_records = std::shared_ptr<const std::vector<stored_record>>;
using record_reader = std::function<std::vector<stored_record>()>;

/// The bytes from which a replica rebuilds its state to undo an update. A mutator destroys the
/// value that it replaces, and no peer may have that value.
///
/// State      a base: the records at the start, a snapshot, its pieces, or the disk itself; the
///            deltas since.
/// Invariant  if is_complete(), their join is all that the journal was given.
/// Cost       the memory of the snapshot and the log; with a reader, only of what is not stored.
class log_copy {
public:
    using bytes = std::vector<std::byte>;

    /// Until this call it keeps nothing. Each `entry` is the journal's latest.
    void begin(shared_records records, std::uint64_t entry) {
        is_on_ = true;
        base_ = {.records = std::move(records), .entry = entry};
    }
    void set_reader(record_reader reader) { reader_ = std::move(reader); }

    void add(std::span<const std::byte> delta, std::uint64_t entry) {
        if (!is_on_) return;
        if (blocks_.size() == before_pieces_ || blocks_.back().deltas.size() > block_bytes) {
            if (!blocks_.empty() && !reader_) blocks_.back().deltas.shrink_to_fit();
            blocks_.emplace_back();
        }
        bytes& to = blocks_.back().deltas;
        const std::size_t at = to.size(), size = delta.size();
        to.resize(at + sizeof size + size);
        std::memcpy(&to[at], &size, sizeof size);
        std::copy(delta.begin(), delta.end(), to.data() + at + sizeof size);
        blocks_.back().entry = entry;
    }
    /// The state has changed without a delta. The next snapshot has that.
    void lose(std::uint64_t entry) { lost_ = entry; }
    /// The journal's entries up to this one are on the disk.
    void stored(std::uint64_t entry) {
        if (!reader_ || entry < base_.entry || entry < lost_) return;
        const auto is_stored = [&](const block& each) { return each.entry <= entry; };
        rebase({.is_disk = true}, std::partition_point(blocks_.begin(), blocks_.end(), is_stored));
    }

    // Snapshots
    bool wants_snapshots() const { return is_on_ && !reader_; }
    void reset(bytes snapshot, std::uint64_t entry) {
        if (is_on_) rebase({.snapshot = std::move(snapshot), .entry = entry}, blocks_.end());
    }
    void begin_pieces() {
        pieces_.clear();
        before_pieces_ = blocks_.size();
    }
    void add_piece(std::span<const std::byte> delta) {
        if (wants_snapshots()) pieces_.emplace_back(delta.begin(), delta.end());
    }
    void end_pieces(std::uint64_t entry) {
        if (!wants_snapshots()) return;
        rebase({.pieces = std::move(pieces_), .entry = entry},
               blocks_.begin() + static_cast<std::ptrdiff_t>(before_pieces_));
    }

    // Reading
    bool is_complete() const { return is_on_ && lost_ == 0; }
    bool needs_disk() const { return base_.is_disk; }
    std::vector<stored_record> read_disk() const { return reader_(); }
    /// Null or empty if the base is something else.
    const shared_records& records() const { return base_.records; }
    const bytes& snapshot() const { return base_.snapshot; }
    template <class F>
    void for_each_delta(F f) const {
        for (const bytes& each : base_.pieces) f(each);
        for (const block& each : blocks_)
            for (std::size_t at = 0, size = 0; at < each.deltas.size(); at += sizeof size + size) {
                std::memcpy(&size, &each.deltas[at], sizeof size);
                f(std::span(each.deltas).subspan(at + sizeof size, size));
            }
    }

private:
    static constexpr std::size_t block_bytes = std::size_t{16} << 10U;

    struct base {
        shared_records records = {};
        bytes snapshot = {};
        std::vector<bytes> pieces = {};
        bool is_disk = false;
        std::uint64_t entry = 0; ///< the disk can stand in for it once this is stored
    };
    struct block {
        bytes deltas;            ///< each behind its length
        std::uint64_t entry = 0; ///< of the last
    };

    void rebase(base next, std::vector<block>::iterator first_needed) {
        base_ = std::move(next);
        blocks_.erase(blocks_.begin(), first_needed);
        pieces_.clear();
        before_pieces_ = 0;
        lost_ = 0;
    }

    bool is_on_ = false;
    record_reader reader_;
    base base_;
    std::vector<block> blocks_;
    std::vector<bytes> pieces_;     ///< of the snapshot under way
    std::size_t before_pieces_ = 0; ///< the blocks that it will replace
    std::uint64_t lost_ = 0;        ///< an entry that is missing here
};

} // namespace joinery::gossip::detail
