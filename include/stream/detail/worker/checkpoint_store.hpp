// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/identity.hpp"
#include "../../../gossip/storage.hpp"
#include "../../../wire/codec.hpp"
#include "../../worker_options.hpp"
#include "archiver.hpp"
#include "backpressure.hpp"
#include "cut_shelf.hpp"
#include "event_queue.hpp"
#include "holders.hpp"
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

    /// Loads who.stored, and sets the disk and the bases of `info`.
    basic_checkpoint_store(const gossip::identity& who, const worker_options& options,
                           worker_word& info, event_queue& events)
        : backpressure_(options),
          archive_(options),
          patience_(options.patience),
          next_disk_(who.random(3)) {
        info.disk = who.random(1);
        std::set<std::string> unreadable;
        for (const gossip::stored_record& each : who.stored) {
            if (load(each, info)) continue;
            unreadable.insert(each.name);
            events.push(worker_event_kind::unreadable, 0, each.name);
        }
        for (std::string* name : {&disk_name_, &progress_name_})
            while (unreadable.contains(*name)) *name += '-';
        list_bases(info);
        for (const auto& [which, cuts] : shelf_.rows())
            if (!has_progress_ && !is_live(which.line)) // which has no names
                for (const auto& [offset, each] : cuts) in_doubt_.insert(each.cut.root());
        if (!disk_durable_) writes_.write(disk_name_);
    }

    const cut_shelf& shelf() const { return shelf_; }
    archiver<>& archive() { return archive_; }
    const archiver<>& archive() const { return archive_; }
    /// The progress as the disk has it.
    const Progress& saved() const { return saved_; }
    /// Whether the disk is full, and it is too early to try again.
    bool refuses() const { return writes_.refuses(); }
    bool is_failing() const { return writes_.full() || writes_.slow(4 * patience_); }
    /// Whether a checkpoint may belong to a savepoint in progress that could not be read: it stays.
    bool in_doubt(const wire::digest& root) const { return in_doubt_.contains(root); }

    /// Until the disk's id is durable, the worker publishes nothing.
    bool has_disk_id() const { return disk_durable_; }
    /// A worker whose folder is a copy of another's takes a new disk id: else two disks would count
    /// as one. It waits first, since a restarted process is a member twice for a moment.
    void part_from_twin(shared_progress& shared, const holders& live_workers, time_point now) {
        const bool has_twin =
            std::any_of(live_workers.all().begin(), live_workers.all().end(), [&](auto& each) {
                return each.run < shared.self() && each.info.disk == shared.info().disk;
            });
        if (!has_twin) {
            twin_since_ = (time_point::max)();
        } else if (twin_since_ == (time_point::max)()) {
            twin_since_ = now;
        } else if (next_disk_ != 0 && now >= twin_since_ + 2 * patience_) {
            shared.info().disk = std::exchange(next_disk_, 0);
            disk_durable_ = false;
            writes_.write(disk_name_);
        }
    }

    /// Takes a checkpoint from any worker. One of another history stops its partition instead.
    void keep(shared_progress& shared, cut next) {
        shared.mark_dirty();
        const wire::digest root = next.root();
        if (const cut* other = shelf_.rival(next)) return shared.contradict(*other, root);
        if (shelf_.add(std::move(next), false)) writes_.write(record_of(root));
    }
    /// The same for a partition that is counted here.
    void keep_own(shared_progress& shared, cut next) {
        backpressure_.made(next.head().track, next.offset(), now_);
        keep(shared, std::move(next));
    }
    /// See cut_shelf::forget.
    template <class Useless>
    void forget(const track& which, Useless useless) {
        shelf_.forget(which, useless,
                      [&](const wire::digest& root) { writes_.erase(record_of(root)); });
    }

    /// Whether a track is to pause for its copies.
    bool is_ahead(const track& which) const { return backpressure_.pauses(which); }
    void update_backpressure(const progress& known, const holders& live_workers, bool is_sending) {
        backpressure_.look(known, live_workers, is_sending, now_);
    }

    /// Whether a claim is of the history that is here, and has the checkpoint at `offset`.
    bool covers(const track& which, const claim& published, std::uint64_t offset) const {
        if (offset < published.from || offset > published.top.offset) return false;
        const cut* top = shelf_.find(which, published.top.offset);
        return top != nullptr && top->root() == published.top.root;
    }

    /// What the disk has of each track, without the names of savepoints.
    std::vector<std::pair<track, claim>> claims(const progress& known) const {
        std::vector<std::pair<track, claim>> all;
        const bool offers = writes_.full() || writes_.slow(patience_);
        for (const auto& [which, cuts] : shelf_.rows()) {
            auto has = shelf_.claimed(which, base_of(known, which));
            // A live job's output does not come from its cuts, so a copy may skip to an image.
            if (is_live(which.line))
                if (auto last = shelf_.claimed(which, cuts.rbegin()->first);
                    last && (!has || last->top > has->top))
                    has = std::move(last);
            if (!has && !offers) continue;
            if (!has) has.emplace();
            const stable_cut newest{cuts.rbegin()->first, cuts.rbegin()->second.cut.root()};
            if (offers && newest > has->top) has->offered = newest;
            all.emplace_back(which, std::move(*has));
        }
        return all;
    }

    /// Has the progress written if it has changed, at most once a second unless it is urgent.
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
        return writes_.poll([&](const std::string& name) { return bytes_of(shared, name); });
    }
    void stored(shared_progress& shared, event_queue& events, std::uint64_t id) {
        const bool was_full = writes_.full();
        const auto name = writes_.stored(id);
        if (was_full && !writes_.full()) events.push(worker_event_kind::store_ready);
        if (!name) return;
        if (*name == disk_name_) disk_durable_ = true;
        if (*name == progress_name_) {
            saved_ = std::move(saving_);
            list_bases(shared.info());
        }
        if (const auto root = root_in(*name)) shelf_.set_durable(*root);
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
        bool right = each.readable;
        if (each.name.starts_with("disk")) {
            right = right && wire::decode_nested(each.bytes, info.disk);
            disk_durable_ = disk_durable_ || right;
        } else if (each.name.starts_with("progress")) {
            Progress known;
            right = right && wire::decode_nested(each.bytes, known, limits_for(each.bytes));
            if (right) crdt::merge(saved_, known);
            lacks_progress_ = lacks_progress_ || !right;
            has_progress_ = !lacks_progress_;
        } else if (const auto root = root_in(each.name)) {
            auto found = cut::read(each.bytes);
            right = right && found && found->root() == *root;
            if (right && shelf_.rival(*found) != nullptr)
                writes_.erase(each.name);
            else if (right)
                shelf_.add(std::move(*found), true);
        } else {
            return true;
        }
        return right;
    }

    std::optional<std::vector<std::byte>> bytes_of(const shared_progress& shared,
                                                   const std::string& name) {
        if (name == disk_name_) return wire::encode_nested(shared.info().disk);
        if (name == progress_name_) {
            saving_ = shared.state();
            saving_.runs = {}; // these go with their runs
            saving_.claims = {};
            saving_.reports = {};
            saving_.confirmed = {}; // and the sink has these
            saving_.shards = {};
            return wire::encode_nested(saving_);
        }
        const auto root = root_in(name);
        const cut* found = root ? shelf_.find(*root) : nullptr;
        return found == nullptr ? std::nullopt : std::optional(found->all());
    }

    void list_bases(worker_word& info) const {
        info.bases = {holders::deals_evenly};
        for (const auto& [name, chosen] : saved_.bases.entries())
            info.bases.push_back(chosen.value()->next.id);
    }

    cut_shelf shelf_;
    write_queue writes_;
    backpressure<> backpressure_;
    archiver<> archive_;
    std::set<wire::digest> in_doubt_;
    gossip::duration patience_;
    time_point now_{};

    std::string progress_name_ = "progress"; ///< of its record
    Progress saving_;                        ///< on its way to the disk
    Progress saved_;
    time_point saved_at_{};
    bool lacks_progress_ = false; ///< a record of it could not be read
    bool has_progress_ = false;

    std::string disk_name_ = "disk"; ///< of the record with the disk's id
    std::uint64_t next_disk_;        ///< a spare id, in case the disk is a copy
    time_point twin_since_ = (time_point::max)();
    bool disk_durable_ = false;
};
using checkpoint_store = basic_checkpoint_store<>;

} // namespace joinery::stream::detail
