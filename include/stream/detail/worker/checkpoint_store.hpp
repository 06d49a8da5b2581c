// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/identity.hpp"
#include "../../../gossip/storage.hpp"
#include "../../../wire/codec.hpp"
#include "../../worker_options.hpp"
#include "archiver.hpp"
#include "backpressure.hpp"
#include "checkpoint_index.hpp"
#include "cluster_view.hpp"
#include "event_queue.hpp"
#include "shared_progress.hpp"
#include "write_queue.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// A worker's checkpoints in memory, on its disk and in the archive. The disk also has its own id
/// and a copy of the progress.
///
/// State      the checkpoints; the pending writes; the progress as it was last saved.
/// Invariant  a checkpoint is claimed only once it is durable. A record that cannot be read stays.
template <class Progress = progress> // so that only a program with a worker compiles it
class basic_checkpoint_store {
public:
    using time_point = gossip::time_point;

    /// Loads who.stored, and sets the disk id and the savepoints of `info`.
    basic_checkpoint_store(const gossip::identity& who, const worker_options& options,
                           worker_word& info, event_queue& events)
        : backpressure_(options),
          archive_(options),
          patience_(options.patience),
          spare_disk_id_(who.random(3)) {
        info.disk = who.random(1);
        std::set<std::string> unreadable;
        for (const gossip::stored_record& each : who.stored) {
            if (load(each, info)) continue;
            unreadable.insert(each.name);
            events.push(worker_event_kind::unreadable, 0, each.name);
        }
        for (std::string* name : {&disk_name_, &progress_name_})
            while (unreadable.contains(*name)) *name += '-';
        list_savepoints(info);
        for (const auto& [which, checkpoints] : index_.tracks())
            if (!has_progress_ && !is_live(which.line)) // a live job has no savepoints
                for (const auto& [offset, each] : checkpoints)
                    in_doubt_.insert(each.checkpoint.root());
        if (!has_disk_id_) writes_.write(disk_name_);
    }

    const checkpoint_index& index() const { return index_; }
    archiver<>& archive() { return archive_; }
    const archiver<>& archive() const { return archive_; }
    /// The progress as last written to disk.
    const Progress& saved() const { return saved_; }
    /// Whether a write has failed and its retry is not due yet.
    bool is_backing_off() const { return writes_.is_backing_off(); }
    bool is_failing() const { return writes_.full() || writes_.slow(4 * patience_); }
    /// Whether a checkpoint must stay because the unreadable progress may have a savepoint on it.
    bool in_doubt(const wire::digest& root) const { return in_doubt_.contains(root); }

    /// Until the disk's id is durable, the worker publishes nothing.
    bool has_disk_id() const { return has_disk_id_; }
    /// A worker whose folder is a copy of another's takes a new disk id: else two disks would count
    /// as one. It waits first, since a restarted process is a member twice for a moment.
    void resolve_duplicate_disk(shared_progress& shared, const cluster_view& cluster,
                                time_point now) {
        const bool has_duplicate = std::ranges::any_of(cluster.all(), [&](auto& each) {
            return each.run < shared.self() && each.info.disk == shared.info().disk;
        });
        if (!has_duplicate) {
            duplicate_since_ = (time_point::max)();
        } else if (duplicate_since_ == (time_point::max)()) {
            duplicate_since_ = now;
        } else if (spare_disk_id_ != 0 && now >= duplicate_since_ + 2 * patience_) {
            shared.info().disk = std::exchange(spare_disk_id_, 0);
            has_disk_id_ = false;
            writes_.write(disk_name_);
        }
    }

    /// Stores a checkpoint from any worker. A conflicting one stops its partition instead.
    void add(shared_progress& shared, job_checkpoint next) {
        shared.mark_dirty();
        const wire::digest root = next.root();
        if (const job_checkpoint* other = index_.find_conflict(next))
            return shared.stop_on_conflict(*other, root);
        if (index_.add(std::move(next), false)) writes_.write(record_of(root));
    }
    /// Stores a checkpoint that this worker has made, and tracks it for backpressure.
    void add_own(shared_progress& shared, job_checkpoint next) {
        backpressure_.add(next.head().track, next.offset(), now_);
        add(shared, std::move(next));
    }
    /// See checkpoint_index::prune.
    template <class IsObsolete>
    void prune(const track& which, IsObsolete is_obsolete) {
        index_.prune(which, is_obsolete,
                     [&](const wire::digest& root) { writes_.erase(record_of(root)); });
    }

    /// Whether a track must pause until replication catches up.
    bool is_backpressured(const track& which) const { return backpressure_.is_paused(which); }
    void update_backpressure(const progress& known, const cluster_view& cluster, bool is_sending) {
        backpressure_.update(known, cluster, is_sending, now_);
    }

    /// Whether a claim matches the local history and includes the checkpoint at `offset`.
    bool covers(const track& which, const claim& published, std::uint64_t offset) const {
        if (offset < published.from || offset > published.top.offset) return false;
        const job_checkpoint* top = index_.find(which, published.top.offset);
        return top != nullptr && top->root() == published.top.root;
    }

    /// The durable range of each track, without savepoint pins.
    std::vector<std::pair<track, claim>> claims(const progress& known) const {
        std::vector<std::pair<track, claim>> all;
        const bool offers = writes_.full() || writes_.slow(patience_);
        for (const auto& [which, checkpoints] : index_.tracks()) {
            auto range = index_.durable_range(which, base_of(known, which));
            // A live job does not emit from checkpoints, so a replica may skip to an image.
            if (is_live(which.line))
                if (auto last = index_.durable_range(which, checkpoints.rbegin()->first);
                    last && (!range || last->top > range->top))
                    range = std::move(last);
            if (!range && !offers) continue;
            if (!range) range.emplace();
            const stable_cut newest{checkpoints.rbegin()->first,
                                    checkpoints.rbegin()->second.checkpoint.root()};
            if (offers && newest > range->top) range->offered = newest;
            all.emplace_back(which, std::move(*range));
        }
        return all;
    }

    /// Queues a write of the progress if it has changed, at most once a second unless urgent.
    void save(const Progress& known, bool is_urgent) {
        if (!is_urgent && now_ < saved_at_ + std::chrono::seconds(1)) return;
        saved_at_ = now_;
        const auto same = [&](auto part) { return known.*part == saved_.*part; };
        if (!same(&progress::certificate) || !same(&progress::put_out) || !same(&progress::ends) ||
            !same(&progress::names) || !same(&progress::places) || !same(&progress::bases) ||
            !same(&progress::stopped) || !same(&progress::inputs) || !same(&progress::cut_every) ||
            !same(&progress::origins))
            writes_.write(progress_name_);
    }

    void tick(time_point now) {
        now_ = now;
        writes_.tick(now);
    }
    std::optional<gossip::store_request> poll_store(const shared_progress& shared) {
        return writes_.poll([&](const std::string& name) { return encode_record(shared, name); });
    }
    void stored(shared_progress& shared, event_queue& events, std::uint64_t id) {
        const bool was_full = writes_.full();
        const auto name = writes_.stored(id);
        if (was_full && !writes_.full()) events.push(worker_event_kind::store_ready);
        if (!name) return;
        if (*name == disk_name_) has_disk_id_ = true;
        if (*name == progress_name_) {
            saved_ = std::move(saving_);
            list_savepoints(shared.info());
        }
        if (const auto root = root_in(*name)) index_.set_durable(*root);
        shared.mark_dirty();
    }
    void failed(event_queue& events, std::uint64_t id) {
        const bool was_full = writes_.full();
        writes_.failed(id);
        if (!was_full && writes_.full()) events.push(worker_event_kind::store_full);
    }

private:
    // False if the record cannot be read.
    bool load(const gossip::stored_record& each, worker_word& info) {
        bool is_valid = each.readable;
        if (each.name.starts_with("disk")) {
            is_valid = is_valid && wire::decode_nested(each.bytes, info.disk);
            has_disk_id_ = has_disk_id_ || is_valid;
        } else if (each.name.starts_with("progress")) {
            Progress known;
            is_valid = is_valid && wire::detail::decode_stored_nested(each.bytes, known,
                                                                      limits_for(each.bytes));
            if (is_valid) crdt::merge(saved_, known);
            is_progress_damaged_ = is_progress_damaged_ || !is_valid;
            has_progress_ = !is_progress_damaged_;
        } else if (const auto root = root_in(each.name)) {
            auto found = job_checkpoint::read(each.bytes);
            is_valid = is_valid && found && found->root() == *root;
            if (is_valid && index_.find_conflict(*found) != nullptr)
                writes_.erase(each.name);
            else if (is_valid)
                index_.add(std::move(*found), true);
        } else {
            return true;
        }
        return is_valid;
    }

    std::optional<std::vector<std::byte>> encode_record(const shared_progress& shared,
                                                        const std::string& name) {
        if (name == disk_name_) return wire::encode_nested(shared.info().disk);
        if (name == progress_name_) {
            saving_ = shared.state();
            saving_.runs = {}; // valid only while their workers run
            saving_.claims = {};
            saving_.reports = {};
            saving_.confirmed = {}; // recovered from the sink
            saving_.shards = {};
            return wire::encode_nested(saving_);
        }
        const auto root = root_in(name);
        const job_checkpoint* found = root ? index_.find(*root) : nullptr;
        return found == nullptr ? std::nullopt : std::optional(found->all());
    }

    void list_savepoints(worker_word& info) const {
        info.bases = {cluster_view::supports_rebalance};
        for (const auto& [name, chosen] : saved_.bases.entries())
            info.bases.push_back(chosen.value()->next.id);
    }

    checkpoint_index index_;
    write_queue writes_;
    backpressure<> backpressure_;
    archiver<> archive_;
    std::set<wire::digest> in_doubt_;
    gossip::duration patience_;
    time_point now_{};

    std::string progress_name_ = "progress"; ///< of its record
    Progress saving_;                        ///< the write in flight
    Progress saved_;
    time_point saved_at_{};
    bool is_progress_damaged_ = false; ///< a progress record was unreadable
    bool has_progress_ = false;

    std::string disk_name_ = "disk"; ///< of the record with the disk's id
    std::uint64_t spare_disk_id_;    ///< a spare id, in case the disk is a copy
    time_point duplicate_since_ = (time_point::max)();
    bool has_disk_id_ = false;
};
using checkpoint_store = basic_checkpoint_store<>;

} // namespace joinery::stream::detail
