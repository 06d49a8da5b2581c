// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../worker_options.hpp"
#include "../shared/partition_status.hpp"
#include "../worker/checkpoint_store.hpp"
#include "../worker/cluster_view.hpp"
#include "../worker/event_queue.hpp"
#include "../worker/savepoint_tracker.hpp"
#include "../worker/shared_progress.hpp"
#include "../worker/wait_list.hpp"
#include "finite_port.hpp"
#include "restore_points.hpp"
#include "shared_config.hpp"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// Runs a worker's partitions of a finite job. The input alone decides where checkpoints fall, and
/// a step is emitted once its checkpoint is stable. stream::worker documents the functions.
template <class = void> // so that only a program with a worker compiles it
class basic_finite_run {
public:
    explicit basic_finite_run(const worker_options& options)
        : options_(options), config_(options) {}

    shared_config& config() { return config_; }
    const shared_config& config() const { return config_; }
    std::set<std::uint32_t> owned() const {
        std::set<std::uint32_t> all;
        for (const auto& [p, each] : owned_) all.insert(p);
        return all;
    }

    void set_owned(checkpoint_store& store, shared_progress& shared, event_queue& events,
                   finite_port& job, const std::set<std::uint32_t>& now) {
        for (auto at = owned_.begin(); at != owned_.end();) {
            const bool stays = now.contains(at->first);
            if (!stays && at->second.is_started) {
                if (!is_manual_) collect(store, shared, events, job, at->first);
                job.erase(at->first);
            }
            at = stays ? std::next(at) : owned_.erase(at);
        }
        for (const std::uint32_t p : now)
            if (owned_.try_emplace(p).second) shared.mark_dirty();
        std::erase_if(starts_,
                      [&](const partition_start& each) { return !now.contains(each.partition); });
    }

    /// Makes poll_start return each started partition again.
    void requeue_starts() {
        starts_.clear();
        for (const auto& [p, each] : owned_)
            if (each.is_started) starts_.push_back({p, each.last.begin});
    }
    std::optional<partition_start> poll_start() {
        if (starts_.empty()) return std::nullopt;
        const partition_start next = starts_.front();
        starts_.pop_front();
        return next;
    }

    void tick(checkpoint_store& store, shared_progress& shared, event_queue& events,
              finite_port& job, gossip::time_point now) {
        now_ = now;
        if (is_manual_) return;
        for (auto& [p, each] : owned_)
            if (each.is_started) collect(store, shared, events, job, p);
    }
    /// The partitions that have started.
    std::vector<std::uint32_t> started() const {
        std::vector<std::uint32_t> all;
        for (const auto& [p, each] : owned_)
            if (each.is_started) all.push_back(p);
        return all;
    }

    /// Takeover: starts each owned partition from its stable checkpoint. If that does not arrive in
    /// time, reprocesses the input from an older checkpoint or from the start of the line.
    void start_partitions(checkpoint_store& store, shared_progress& shared, event_queue& events,
                          finite_port& job, const cluster_view& cluster,
                          const savepoint_tracker& savepoints) {
        if (config_.input_differs()) return;
        for (auto& [p, each] : owned_) {
            const track which{shared.info().line, p};
            const bool is_pending =
                store.archive().is_enabled() && sync_archive(store, shared, which, each.emitted);
            if (each.is_started || shared.state().stopped.contains(which)) continue;
            if (is_pending && shared.state().stable(which).offset == 0) continue;
            const restore_points<> from{store.index(), shared.state(), which,
                                        savepoints.start_of(shared, p)};
            const partition_settings setup = settings(shared.state(), which);
            if (start(job, setup, from.stable()) || is_pending) continue;
            if (each.waits_since == gossip::time_point{}) each.waits_since = now_;
            // Wait longer if a live worker claims the track; otherwise only for one to join.
            const bool is_claimed = !cluster.claims_on(which).empty();
            if (now_ < each.waits_since + (is_claimed ? 10 : 1) * options_.patience) continue;
            if (start(job, setup, from.newest(shared.base_of(which))) ||
                start(job, setup, from.line_start()))
                events.push(worker_event_kind::counting_again, p);
        }
    }

    bool full(const checkpoint_store& store, const shared_progress& shared, std::uint32_t p) const {
        const track which{shared.info().line, p};
        if (store.is_backpressured(which)) return true;
        const auto& local = store.index().of(which);
        // During reprocessing, ignore the checkpoints ahead of the partition's position.
        const auto mine = owned_.find(p);
        const std::uint64_t stable = store.archive().is_enabled()
                                         ? shared.base_of(which)
                                         : shared.state().stable(which).offset;
        if (mine == owned_.end() || mine->second.last.begin <= stable) return false;
        const auto waiting =
            std::distance(local.upper_bound(stable), local.upper_bound(mine->second.last.begin));
        return static_cast<std::size_t>(waiting) > options_.max_waiting;
    }

    void note_waits(const checkpoint_store& store, const shared_progress& shared,
                    wait_list& waits) const {
        for (const auto& [p, each] : owned_) {
            if (shared.state().stopped.contains({shared.info().line, p}))
                waits.note(wait_reason::stopped, p, wait_list::soon);
            else if (!each.is_started)
                waits.note(wait_reason::takeover, p, wait_list::if_long,
                           "its checkpoint is not here");
            else if (full(store, shared, p))
                waits.note(wait_reason::checkpoint, p, wait_list::if_long);
        }
    }

    /// Stores a partition's new checkpoints. Returns the failure that must stop it, if any.
    std::optional<partition_failure> collect(checkpoint_store& store, shared_progress& shared,
                                             event_queue& events, partition_update update) {
        const track& which = update.track;
        const auto* end = shared.state().ends.find(which);
        for (job_checkpoint& each : update.checkpoints)
            if (end == nullptr || each.offset() <= *end->value())
                store.add_own(shared, std::move(each));
        for (worker_event& each : update.events)
            events.push(each.kind, each.partition, std::move(each.text));
        if (const auto at = owned_.find(which.partition); at != owned_.end()) {
            const std::uint64_t skipped = update.figures.skipped;
            if (std::bit_width(at->second.last.skipped) < std::bit_width(skipped))
                events.push(worker_event_kind::skipped, which.partition, std::to_string(skipped));
            if (update.origin) shared.set_origin(which, *update.origin);
            at->second.last = update.figures;
        }
        std::optional<partition_failure> why = update.stopped;
        if (const auto* known = shared.state().stopped.find(which); known && !why)
            why = known->value();
        const std::uint64_t next = update.at.offset;
        const bool ended = update.figures.ended;
        if (!why && end != nullptr && (ended ? next != *end->value() : next > *end->value()))
            why = partition_failure{stop_reason::input_changed, update.at, {}, {}};
        if (why) shared.stop(which, *why);
        if (ended && end == nullptr) shared.assign(&progress::ends, which, next);
        return why;
    }
    void collect_by_hand() { is_manual_ = true; }

    void poll_stable(const checkpoint_store& store, shared_progress& shared,
                     const savepoint_tracker& savepoints,
                     const std::function<bool(const job_checkpoint&)>& take) {
        for (auto& [p, each] : owned_) {
            const track which{shared.info().line, p};
            each.emitted = each.polled;
            if (!store.archive().is_enabled() && each.polled > shared.state().put(which))
                shared.assign(&progress::put_out, which, each.polled);
            const std::uint64_t from = (std::max)({each.polled, shared.state().put(which),
                                                   savepoints.start_of(shared, p).at.offset});
            for (const job_checkpoint* next :
                 store.index().between(which, from, shared.state().stable(which))) {
                if (!take(*next)) break;
                each.polled = next->offset();
            }
        }
    }

    std::vector<restore_point> stable_states(const checkpoint_store& store,
                                             const shared_progress& shared,
                                             const savepoint_tracker& savepoints) const {
        std::set<std::uint32_t> local;
        for (const auto& [p, from] : savepoints.starts()) local.insert(p);
        for (const auto& [which, checkpoints] : store.index().tracks())
            if (which.line == shared.info().line) local.insert(which.partition);
        std::vector<restore_point> all;
        for (const std::uint32_t p : local) {
            // The newest stable checkpoint may not have arrived yet.
            const track which{shared.info().line, p};
            const restore_points<> from{store.index(), shared.state(), which,
                                        savepoints.start_of(shared, p)};
            auto found = from.newest(shared.state().stable(which).offset);
            if (!found) found = from.line_start();
            if (found) all.push_back(std::move(*found));
        }
        return all;
    }

    std::string problem(std::uint32_t p) const {
        const auto mine = owned_.find(p);
        return mine == owned_.end() ? std::string() : mine->second.last.problem;
    }
    bool is_complete(const checkpoint_store& store, const shared_progress& shared,
                     const savepoint_tracker& savepoints, std::uint32_t partitions) const {
        for (std::uint32_t p = 0; p < partitions; ++p)
            if (!has_completed(store, shared, savepoints, p)) return false;
        return true;
    }

    void fill_status(const shared_progress& shared, const finite_port& job,
                     const cluster_view& cluster, const savepoint_tracker& savepoints,
                     partition_status& result) const {
        const track which{shared.info().line, result.partition};
        const std::uint64_t begin = savepoints.start_of(shared, result.partition).at.offset;
        result.put_out = (std::max)(shared.state().put(which), begin);
        result.stable = (std::max)(shared.state().stable(which).offset, begin);
        result.counted = result.stable;
        for (const auto& each : cluster.claims_on(which))
            result.counted = (std::max)(result.counted, each.claim.newest().offset);
        if (const auto* end = shared.state().ends.find(which)) result.end = *end->value();
        const auto mine = owned_.find(result.partition);
        if (mine == owned_.end()) return;
        result.skipped = mine->second.last.skipped;
        result.lost = mine->second.last.lost;
        result.lag = mine->second.last.lag;
        // With manual collection, another thread may be using the partition.
        if (mine->second.is_started && !is_manual_)
            result.counted = (std::max)(result.counted, job.next(result.partition));
    }

private:
    struct owned_partition {
        bool is_started = false;          ///< restored, and processing records
        std::uint64_t polled = 0;         ///< the offset up to which poll_stable has returned steps
        std::uint64_t emitted = 0;        ///< the offset up to which the sink has them
        gossip::time_point waits_since{}; ///< for the stable checkpoint to arrive
        partition_metrics last;           ///< as of the last collect(), so safe to read here
    };

    partition_settings settings(const progress& known, const track& which) const {
        partition_settings result{
            which, config_.cut_every(), options_.skip_bad, options_.accept_loss, {}};
        if (const auto* origin = known.origins.find(which))
            result.origin = origin->value().value_or(0);
        else if (known.stable(which).offset != 0) // a job of 0.2 has no origins
            result.origin = 0;
        return result;
    }

    bool start(finite_port& job, const partition_settings& setup,
               const std::optional<restore_point>& from) {
        const std::optional<std::uint64_t> offset = from ? job.start(setup, *from) : std::nullopt;
        if (!offset) return false;
        owned_partition& entry = owned_.at(setup.track.partition);
        entry.is_started = true;
        entry.last.begin = *offset;
        starts_.push_back({setup.track.partition, *offset});
        return true;
    }

    void collect(checkpoint_store& store, shared_progress& shared, event_queue& events,
                 finite_port& job, std::uint32_t p) {
        if (const auto why = collect(store, shared, events, job.take_update(p))) job.stop(p, *why);
    }

    // An emitted checkpoint becomes the base once it is uploaded. Returns whether the archive may
    // still supply a restore point.
    static bool sync_archive(checkpoint_store& store, shared_progress& shared, const track& which,
                             std::uint64_t emitted) {
        auto& to = store.archive();
        const std::uint64_t base = shared.state().put(which);
        const bool is_pending =
            to.retain(store.index(), {which.partition, which.line, {base, {}}}).is_pending;
        if (const std::uint64_t stored = to.upload(store.index(), which, emitted); stored > base)
            shared.assign(&progress::put_out, which, stored);
        return is_pending || !to.is_listed();
    }

    // Whether the partition is processed and emitted up to its end, or up to its failure.
    bool has_completed(const checkpoint_store& store, const shared_progress& shared,
                       const savepoint_tracker& savepoints, std::uint32_t p) const {
        const track which{shared.info().line, p};
        if (const auto* why = shared.state().stopped.find(which)) {
            // Checkpoints before the failure are still emitted, unless they conflict.
            return why->value()->why == stop_reason::two_results ||
                   store.index().newest_offset(which) <= shared.state().put(which);
        }
        const auto* end = shared.state().ends.find(which);
        if (end == nullptr) return false;
        const stable_cut stable = shared.state().stable(which);
        const std::uint64_t reached =
            (std::max)((std::min)(stable.offset, shared.state().put(which)),
                       savepoints.start_of(shared, p).at.offset);
        if (*end->value() > reached || !is_input_verified(store, shared, p, stable)) return false;
        return !options_.gather || stable.offset == 0 ||
               !store.index().chain(which, stable.offset).empty();
    }

    // After a restart, a restorable partition is verified against its input before the job ends.
    bool is_input_verified(const checkpoint_store& store, const shared_progress& shared,
                           std::uint32_t p, const stable_cut& stable) const {
        const auto mine = owned_.find(p);
        if (mine == owned_.end() || mine->second.last.ended || shared.info().done) return true;
        return !mine->second.is_started &&
               store.index().chain(track{shared.info().line, p}, stable.offset).empty();
    }

    worker_options options_;
    shared_config config_;
    std::map<std::uint32_t, owned_partition> owned_;
    std::deque<partition_start> starts_;
    gossip::time_point now_{};
    bool is_manual_ = false;
};
using finite_run = basic_finite_run<>;

} // namespace joinery::stream::detail
