// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../storage/records.hpp"
#include "environment.hpp"
#include "segment.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::shards::detail {

/// The one log of a member, in numbered segments.
///
/// State      the entries that wait; the block that is being written; the segments on the disk.
/// Invariant  one block is written at a time, and again until it is stored. Each start begins a new
///            segment. A segment is erased only after a compaction of this run has replaced it.
/// Cost       all entries that arrive during one sync share the next.
class log {
public:
    explicit log(environment& env) : env_(env) {}

    /// Goes on behind the segments that were found. Only those in `erasable` are ever erased.
    void resume(std::uint64_t last, std::uint64_t its_size, std::uint64_t first_needed,
                std::map<std::uint64_t, std::uint64_t> erasable) {
        file_ = segment(last);
        file_.size = its_size;
        first_needed_ = first_needed;
        sizes_ = std::move(erasable);
    }

    void add(entry what, bytes_view body) { add_parts(what, body); }
    template <class Entry>
    void add_parts(entry what, const Entry& parts) {
        put(waiting_, what, parts);
        ++entries_;
    }

    /// The number of the block that completes all entries so far, and of the last stored one.
    std::uint64_t end() const { return written_ + (waiting_.size() != 0 ? 1 : 0); }
    std::uint64_t stored() const { return stored_; }

    std::uint64_t unsynced_bytes() const { return waiting_.size() + file_.end() - file_.size; }
    duration last_sync() const { return last_sync_; }
    bool is_failing() const { return is_failing_; }
    bool is_stalled() const {
        return is_failing_ || (stored_ != written_ && env_.now - written_at_ > seconds(2));
    }
    bool is_behind() const { return is_stalled() || unsynced_bytes() > 16 * mebibyte; }
    std::uint64_t bytes() const {
        std::uint64_t sum = 0;
        for (const auto& [number, size] : sizes_) sum += size;
        return sum;
    }

    /// Whether the segments that no compaction has replaced are more, or larger, than that.
    bool exceeds(std::uint64_t most_segments, std::uint64_t most_bytes) const {
        std::uint64_t count = 0, sum = 0;
        for (auto at = sizes_.lower_bound(replaced_below_); at != sizes_.end(); ++at, ++count)
            sum += at->second;
        return count > most_segments || sum > most_bytes;
    }

    /// Whether the next poll begins a block.
    bool is_idle() const { return stored_ == written_; }
    /// Whether the next block should wait for more entries, since a sync costs as much CPU time as
    /// dozens of them. Only a busy log waits, and at most for twice the entries of recent blocks.
    bool lingers() const {
        return is_idle() && peak_entries_ >= busy_entries && entries_ != 0 &&
               entries_ < (std::min)(2 * peak_entries_, full_entries) && env_.now < linger_until_;
    }
    /// The entries from now on replace all earlier segments. Precondition: is_idle().
    void begin_compaction() {
        rolls_ = true;
        compacted_from_ = file_.number + 1;
    }
    /// Precondition: is_idle(), and all entries of the compaction are stored.
    void end_compaction() {
        rolls_ = is_header_due_ = true;
        first_needed_ = replaced_below_ = compacted_from_;
    }

    std::optional<storage::store_request> poll() {
        using act = storage::store_request::kind;
        if (env_.now < paused_until_) return std::nullopt;
        paused_until_ = origin;
        if (is_idle() && (waiting_.size() != 0 || is_header_due_)) seal_block();
        if (!is_idle() && file_.request == 0) {
            const auto& block = file_.write(++requests_);
            return {{requests_, act::append, file_.name(), block}};
        }
        if (erasing_ != 0 || sizes_.empty() || sizes_.begin()->first >= obsolete_below_)
            return std::nullopt;
        erasing_ = ++requests_;
        return {{erasing_, act::erase, segment(sizes_.begin()->first).name(), {}}};
    }
    void done(std::uint64_t id) {
        if (id == erasing_) {
            erasing_ = 0;
            sizes_.erase(sizes_.begin());
        } else if (id == file_.request) {
            file_.written();
            sizes_[file_.number] = file_.size;
            stored_ = written_;
            note_sync(env_.now - written_at_);
            obsolete_below_ = replaced_below_;
            if (std::exchange(is_failing_, false)) env_.tell(gossip::event_kind::store_ready);
        }
    }
    void failed(std::uint64_t id) {
        if (id == erasing_) {
            erasing_ = obsolete_below_ = 0; // again after the next block
        } else if (id == file_.request) {
            file_.request = 0;
            paused_until_ = env_.now + milliseconds(200);
            if (!std::exchange(is_failing_, true)) env_.tell(gossip::event_kind::store_full);
        }
    }
    time_point deadline() const {
        if (lingers()) return linger_until_;
        return paused_until_ > env_.now ? paused_until_ : never;
    }

private:
    static constexpr std::uint64_t segment_bytes = 64 * mebibyte;
    static constexpr std::size_t busy_entries = 16;
    static constexpr std::size_t full_entries = 128;
    static constexpr duration max_linger = milliseconds(20);

    /// What a sync takes beyond twice the fastest is queueing, for the CPU or the disk. Waiting
    /// shortens those queues; without them it would only add latency.
    void note_sync(duration taken) {
        last_sync_ = taken;
        fastest_sync_ = (std::min)(taken, fastest_sync_ + fastest_sync_ / 256 + duration(1000));
        // One slow sync must not delay many blocks.
        const duration most = (std::min)(2 * queueing_ + fastest_sync_, max_linger);
        queueing_ += (std::clamp(taken - 2 * fastest_sync_, {}, most) - queueing_) / 8;
        linger_until_ = env_.now + (std::min)(8 * queueing_, max_linger);
    }
    void seal_block() {
        wire::writer head;
        if (std::exchange(rolls_, false) || file_.size > segment_bytes) {
            put(head, entry::header,
                segment_header{format_version, env_.layout, first_needed_, file_.size});
            file_ = segment(file_.number + 1);
            file_.there = true;
        }
        block_.fixed32(length_check(head.size() + waiting_.size()));
        block_.raw(head.bytes());
        block_.raw(waiting_.bytes());
        file_.add(gossip::log_entry::update, block_.bytes(), ++written_);
        written_at_ = env_.now;
        is_header_due_ = false;
        peak_entries_ =
            std::clamp(std::exchange(entries_, 0), peak_entries_ * 15 / 16, full_entries);
        for (wire::writer* each : {&waiting_, &block_})
            if (each->size() > 4 * mebibyte)
                each->take();
            else
                each->clear();
    }

    environment& env_;
    gossip::log_file file_ = segment(0);
    std::map<std::uint64_t, std::uint64_t> sizes_; ///< of the segments that may be erased
    wire::writer waiting_;
    wire::writer block_;
    std::size_t entries_ = 0;      ///< in waiting_
    std::size_t peak_entries_ = 0; ///< of recent blocks; it decays with each
    std::uint64_t written_ = 0;    ///< blocks
    std::uint64_t stored_ = 0;
    std::uint64_t requests_ = 0;
    std::uint64_t erasing_ = 0; ///< the id of that request
    std::uint64_t first_needed_ = 1;
    std::uint64_t compacted_from_ = 1;
    std::uint64_t replaced_below_ = 0;
    std::uint64_t obsolete_below_ = 0; ///< the same, once a stored header says so
    duration last_sync_{0};
    duration fastest_sync_ = seconds(1); ///< it rises slowly, in case the disk has become slower
    duration queueing_{0};               ///< a moving average
    time_point written_at_ = origin;
    time_point paused_until_ = origin;
    time_point linger_until_ = origin;
    bool rolls_ = true; ///< the next block begins a segment
    bool is_header_due_ = false;
    bool is_failing_ = false;
};

} // namespace joinery::shards::detail
