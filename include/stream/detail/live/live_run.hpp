// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/identity.hpp"
#include "../../live_status.hpp"
#include "../shared/partition_status.hpp"
#include "../worker/checkpoint_store.hpp"
#include "../worker/cluster_view.hpp"
#include "../worker/event_queue.hpp"
#include "../worker/shared_progress.hpp"
#include "health_monitor.hpp"
#include "key_summary.hpp"
#include "live_partition.hpp"
#include "owned_shards.hpp"
#include "partition_owner.hpp"
#include "sink_schedule.hpp"
#include "source_port.hpp"
#include "takeover.hpp"
#include "window_progress.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// Runs a worker's partitions and window shards of a live job. start_partitions() takes partitions
/// over, feed() processes records, assemble_windows() joins sealed panes, and poll_step() hands the
/// resulting steps to the sink, which responds through sink_has() or sink_failed().
///
/// Invariant  the sink is the commit point. Checkpoints, reports and panes leave this process only
///            once it has confirmed their step.
template <class Lazy = void> // so that only a program with a worker compiles it
class basic_live_run {
public:
    using time_point = gossip::time_point;

    /// Throws std::invalid_argument.
    basic_live_run(const gossip::identity& who, const worker_options& options,
                   const window_options& windows)
        : options_(options),
          windows_(windows.checked()),
          shards_(options, windows_),
          health_(windows_.has_windows() ? windows_.idle : std::chrono::milliseconds(0)),
          hash_seed_(who.random(4)),
          wall_ms_(who.started_ms) {
        if (options_.emit_every <= gossip::duration(0))
            options_.emit_every = std::chrono::seconds(1);
        for (gossip::duration* each : {&options_.emit_every, &options_.checkpoint_every})
            *each = std::min<gossip::duration>(*each, window_options::max_duration);
        if (!options_.from.empty())
            throw std::invalid_argument("a live job continues from its sink: raise job_version "
                                        "in place of `from`");
    }

    /// See partition_state::detach.
    void detach(rows_port::copy_function copy) {
        for (auto& [p, each] : owned_)
            if (each.running) each.running->detach(copy);
    }

    void observe_wall(std::uint64_t ms) { wall_ms_ = ms; }
    void drain() { is_draining_ = true; }
    bool is_drained() const {
        return std::ranges::all_of(owned_, [](const auto& each) {
            const owner& entry = each.second;
            return !entry.running ||
                   (entry.running->is_drained() &&
                    entry.confirmed <= (std::min)(entry.replicated, entry.uploaded));
        });
    }
    void quiesce() {
        is_quiescing_ = true;
        for (std::uint32_t p = 0; p < partitions_; ++p)
            if (!owned_.contains(p) || !owned_.at(p).key) keys_.refresh(p);
    }
    bool is_quiet() const { return keys_.requested().empty(); }
    void finish_when_caught_up() {
        until_caught_up_ = true;
        options_.emit_every =
            std::min<gossip::duration>(options_.emit_every, std::chrono::seconds(1));
    }

    void set_owned(shared_progress& shared, const std::set<std::uint32_t>& now) {
        if (std::exchange(assigned_, now) != now) shared.mark_dirty();
    }
    std::set<std::uint32_t> owned() const {
        std::set<std::uint32_t> all;
        for (const auto& [p, each] : owned_) all.insert(p);
        return all;
    }

    void tick(time_point now) {
        now_ = now;
        const auto steady = std::chrono::floor<std::chrono::milliseconds>(now.time_since_epoch());
        if (const auto wall = std::exchange(wall_ms_, std::nullopt))
            origin_ = timestamp(std::chrono::milliseconds(*wall)) - steady;
        clock_ = origin_ + steady;
    }
    time_point next_deadline() const {
        time_point next = (time_point::max)();
        for (const auto& [p, each] : owned_)
            if (each.running) next = (std::min)(next, each.running->next_deadline(options_));
        return next;
    }

    /// Tracks failures, clock skew and newer versions. It runs during discovery too.
    void observe(shared_progress& shared, const cluster_view& cluster) {
        const std::size_t stops = health_.stopped().size();
        std::map<std::uint32_t, partition_failure> stopped_here;
        for (const auto& [p, each] : owned_)
            if (const auto why = each.running ? each.running->stopped() : std::nullopt)
                stopped_here.emplace(p, *why);
        health_.update(shared, cluster, std::move(stopped_here), clock_, now_);
        if (health_.stopped().size() != stops) last_progress_ = now_;
        shared.info().idle = health_.clock_differs() || lacks_source_;
        is_superseded_ = std::ranges::any_of(
            cluster.all(), [&](const auto& each) { return shared.info().line < each.info.line; });
    }
    /// Applies the assignment, and attempts a takeover of each owned partition that is not running.
    void start_partitions(checkpoint_store& store, const shared_progress& shared,
                          const job_port& job, const cluster_view& cluster) {
        const bool is_eligible = !health_.clock_differs();
        const auto failed = shared.stopped();
        const auto is_mine = [&](std::uint32_t p) {
            return is_eligible && p < partitions_ && assigned_.contains(p) && !failed.contains(p);
        };
        std::erase_if(owned_, [&](const auto& each) {
            if (!is_mine(each.first)) schedule_.release(sink_slot::partition(each.first));
            return !is_mine(each.first);
        });
        for (const std::uint32_t p : assigned_)
            if (is_mine(p)) owned_.try_emplace(p, p);
        shards_.assign(shared, cluster, partitions_,
                       is_eligible && !is_superseded_ && !is_draining_, schedule_);
        const bool can_copy =
            cluster.disks() >= options_.copies && now_ < last_copied_ + options_.patience;
        for (auto& [p, each] : owned_) {
            each.replicated =
                !can_copy ? owner::any : shared.state().stable({shared.info().line, p}).offset;
            if (store.archive().is_enabled()) sync_archive(store, shared, p, each);
            if (!each.running && each.key && !each.is_unrecoverable)
                take_over(store, shared, job, cluster, p, each);
        }
    }

    void note_waits(const checkpoint_store& store, const shared_progress& shared,
                    const job_port& job, wait_list& waits) {
        if (lacks_source_) waits.note(wait_reason::source, {}, wait_list::at_once);
        if (schedule_.is_failing(now_, 4 * options_.patience))
            waits.note(wait_reason::sink, {}, wait_list::soon);
        if (health_.has_lasting_skew(now_)) waits.note(wait_reason::clock, {}, wait_list::at_once);
        const live_context in = context(shared, job);
        for (const auto& [p, each] : owned_)
            each.note_waits(p, in, store.is_backpressured({shared.info().line, p}), waits);
        if (windows_.has_windows()) note_waiting_windows(shared, waits);
    }

    bool feed(checkpoint_store& store, shared_progress& shared, event_queue& events,
              const job_port& job, source_port& from, std::uint32_t partitions) {
        partitions_ = partitions;
        lacks_source_ = partitions == 0;
        if (auto text = lacks_source_ ? from.poll_warning(0) : std::nullopt)
            events.push(worker_event_kind::source_warning, 0, std::move(*text));
        // The clock may have jumped since observe(), and a mark seals panes irreversibly.
        if (health_.is_skewed_at(clock_, now_)) {
            if (!health_.clock_differs()) shared.mark_dirty();
            return false;
        }
        const live_context in = context(shared, job);
        const bool has_keys = !from.has_bookmarks() || gather_bookmarks();
        std::vector<open_partition> active;
        for (auto& [p, each] : owned_) {
            while (auto text = from.poll_warning(p))
                events.push(worker_event_kind::source_warning, p, std::move(*text));
            each.is_unreachable = from.is_unreachable(p);
            if (!each.running) continue;
            // Replicas may have skipped the checkpoints before a stable one not confirmed here.
            const std::uint64_t safe =
                (std::min)(shared.state().stable({shared.info().line, p}).offset, each.archived);
            if (safe <= each.running->report().number) each.running->set_stable(safe);
            if (store.is_backpressured({shared.info().line, p}) && !in.is_handing_over)
                each.running->mark_if_due(in, false);
            else if (has_keys || !each.needs_all_keys(now_))
                active.push_back({&each.reader, &*each.running});
        }
        const bool has_more = from.feed(active, in);
        for (auto& [p, each] : owned_) {
            if (!each.running) continue;
            publish(store, shared, events, p, each);
            each.update_goal(now_);
        }
        return has_more;
    }

    std::shared_ptr<const step_head> poll_step(const job_port& job) {
        if (auto next = shards_.poll_step(job, schedule_, now_)) return next;
        for (auto& [p, each] : owned_) {
            auto next = schedule_.poll(job, sink_slot::partition(p),
                                       each.running ? each.running->next_step() : nullptr, now_);
            if (!next) continue;
            each.step_sent_at = now_;
            return next;
        }
        for (const std::uint32_t p : keys_.requested())
            if (auto next = schedule_.peek(job, sink_slot::partition(p), now_)) return next;
        return nullptr;
    }
    void sink_has(checkpoint_store& store, shared_progress& shared, event_queue& events,
                  sink_slot slot, const sink_key& key) {
        bool is_waiting = false;
        if (slot.is_shard()) {
            shards_.sink_has(shared, slot.index(), key, keys_);
            // The digest of a zone depends on the job's rules.
            is_waiting = windows_.has_zone() && !keys_.rules(options_.rules);
            if (is_waiting) keys_.request(0);
        } else if (const auto at = owned_.find(slot.index());
                   at != owned_.end() && at->second.step_sent_at) {
            on_partition_key(store, shared, events, at->first, at->second, key);
            is_waiting = !at->second.running;
        } else {
            keys_.record(slot.index(), live_key::read(key));
            shared.mark_dirty();
        }
        schedule_.succeeded(slot, is_waiting, now_);
    }
    void sink_failed(sink_slot slot) {
        schedule_.failed(slot, now_);
        if (!slot.is_shard()) keys_.failed(slot.index());
    }

    /// Fetches panes and joins windows. To be called after tick and sink_has.
    void assemble_windows(const shared_progress& shared, event_queue& events, peer_transfers& peers,
                          const job_port& job) {
        if (!is_draining_ || peers.is_sending()) last_copied_ = now_;
        shards_.tick(shared, events, peers, job, partitions_, keys_.emitted(),
                     [&](const pane_request& request) { return pane_for(request, true); });
    }

    /// The response to a shard's owner; empty if this worker lacks the pane.
    std::vector<std::byte> serve_pane(const pane_request& request) const {
        const auto found = pane_for(request, false);
        return found ? pane_request::encode_response(*found) : std::vector<std::byte>{};
    }

    std::map<std::uint32_t, partition_failure> stopped() const { return health_.stopped(); }
    std::string problem(std::uint32_t p) const {
        const auto at = owned_.find(p);
        return at != owned_.end() && at->second.running ? at->second.running->problem() : "";
    }
    /// Whether all inputs have ended or stopped, and no further window can come.
    bool is_complete(const shared_progress& shared, std::uint32_t partitions) const {
        if (until_caught_up_ && has_caught_up(shared)) return true;
        for (std::uint32_t p = 0; p < partitions; ++p) {
            if (health_.stopped().contains(p)) continue;
            if (report_of(shared.state(), p).watermark != end_of_time) return false;
            // After a restart, the partition is first verified against its input.
            const auto mine = owned_.find(p);
            if (mine != owned_.end() && !shared.info().done &&
                !(mine->second.running && mine->second.running->has_ended()))
                return false;
        }
        if (!windows_.has_windows()) return true;
        // After a failure, allow some time to emit the windows that are already sealed.
        if (!health_.stopped().empty()) return now_ >= last_progress_ + options_.patience;
        return emitted_by_all(shared.state(), windows_) == end_of_time;
    }

    void fill_status(const shared_progress& shared, partition_status& made) const {
        const partition_report report = report_of(shared.state(), made.partition);
        made.counted = made.put_out = report.offset;
        made.stable = report.base_offset;
        made.skipped = report.dead_letters[static_cast<std::size_t>(dead_reason::bad)];
        if (report.watermark == end_of_time) made.end = report.offset;
        const auto mine = owned_.find(made.partition);
        if (mine == owned_.end() || !mine->second.running) return;
        made.put_out = (std::max)(made.put_out, mine->second.running->report().offset);
        made.counted = (std::max)(made.put_out, mine->second.running->state().at().offset);
        if (!mine->second.is_unreachable) made.lag = mine->second.reader.lag();
    }
    live_status status(const shared_progress& shared) const {
        live_status made = status_of(shared.state(), windows_, partitions_);
        if (is_quiescing_) keys_.add_counters(made);
        return made;
    }
    std::size_t bytes() const { return shards_.bytes(); }

private:
    using owner = partition_owner<Lazy>;

    // Covers this worker's share. The others report theirs through `done`.
    bool has_caught_up(const shared_progress& shared) const {
        for (std::uint32_t p = 0; p < partitions_; ++p) {
            if (health_.stopped().contains(p)) continue;
            if (report_of(shared.state(), p).number == 0) return false;
            if (owned_.contains(p) && !owned_.at(p).has_reached_goal()) return false;
        }
        return !is_draining_ && shards_.is_idle();
    }

    // They are kept only while a partition starts, so that a later takeover gets fresh ones.
    // Returns whether those of all partitions are there.
    bool gather_bookmarks() {
        if (std::ranges::any_of(owned_, [](const auto& each) { return each.second.is_starting(); }))
            return keys_.request_all(partitions_);
        keys_.forget_bookmarks();
        return false;
    }

    live_context context(const shared_progress& shared, const job_port& job) const {
        return {job,
                options_,
                now_,
                clock_,
                emitted_by_all(shared.state(), windows_),
                is_superseded_ || is_draining_,
                until_caught_up_,
                &keys_.bookmarks()};
    }

    void sync_archive(checkpoint_store& store, const shared_progress& shared, std::uint32_t p,
                      owner& entry) const {
        // If the others know of a newer base, this one may be erased already.
        if (entry.base.at.offset >= shared.base_of({entry.base.line, p}))
            store.archive().retain(store.index(), {p, entry.base.line, entry.base.at});
        const track own{shared.info().line, p};
        entry.archived =
            store.archive().upload(store.index(), own, shared.state().stable(own).offset);
        // The last checkpoint may never become stable: the other workers may have ended already.
        entry.uploaded =
            is_draining_ ? store.archive().upload(store.index(), own, owner::any) : entry.archived;
    }

    void take_over(checkpoint_store& store, const shared_progress& shared, const job_port& job,
                   const cluster_view& cluster, std::uint32_t p, owner& entry) {
        const std::optional<job_rules> rules =
            keys_.rules(rules_of_new_job(key_of(shared.state(), 0), windows_, options_.rules));
        if (!rules) return keys_.request(0);
        // A stale key can fake a problem, so count only the time for which the sink returned it.
        const auto waited = entry.key_read_at - entry.problem_since.value_or(entry.key_read_at);
        const live_context in = context(shared, job);
        auto found = takeover{in,
                              shared.state(),
                              store.index(),
                              store.archive(),
                              cluster,
                              {shared.info().line, p},
                              {p, options_.skip_bad, hash_seed_, *rules},
                              options_.accept_loss && waited >= loss_delay(options_),
                              now_ < entry.key_since + loss_delay(options_)}
                         .attempt(*entry.key);
        const bool is_new = std::exchange(entry.problem, found.problem) != found.problem;
        if (found.problem.empty())
            entry.problem_since.reset();
        else if (is_new || !entry.problem_since)
            entry.problem_since = now_;
        if (found.owner) {
            const bool has_changed = health_.has_input_changed(p, found.owner->state().at().offset);
            entry.start(p, std::move(*found.owner), has_changed, now_);
        }
        // Wait longer for a checkpoint that a live worker claims.
        const bool is_claimed = std::ranges::any_of(
            cluster.claims(), [&](const auto& each) { return each.first.partition == p; });
        entry.is_unrecoverable = found.is_final;
        const bool is_due =
            found.is_final || (!is_new && waited >= (is_claimed ? 5 : 1) * options_.patience);
        entry.is_lost = !found.problem.empty() && (is_due || (entry.is_lost && !is_new));
    }

    void on_partition_key(checkpoint_store& store, shared_progress& shared, event_queue& events,
                          std::uint32_t p, owner& entry, const sink_key& bytes) {
        if (entry.running && !entry.running->sink_has(bytes)) entry.running.reset();
        if (entry.running) {
            publish(store, shared, events, p, entry);
        } else {
            if (std::exchange(entry.key, bytes) != bytes) {
                entry.is_unrecoverable = false;
                entry.key_since = now_;
                entry.problem_since.reset();
            }
            entry.key_read_at = *entry.step_sent_at;
            shared.mark_dirty();
        }
        const std::optional<live_key> key = live_key::read(bytes);
        keys_.record(p, key);
        // Publish the key's base, so that older checkpoints can be pruned.
        if (!key || !is_live(key->line)) return;
        entry.base = {p, key->base_line, key->base};
        if (key->base_line != key->line) return;
        const track which{key->line, p};
        if (shared.state().stable(which) < key->base)
            shared.assign(&progress::certificate, which, key->base);
        if (shared.state().put(which) < key->base.offset)
            shared.assign(&progress::put_out, which, key->base.offset);
    }

    // Stores confirmed checkpoints and gossips the report: once a second, unless it seals a pane.
    void publish(checkpoint_store& store, shared_progress& shared, event_queue& events,
                 std::uint32_t p, owner& entry) {
        for (job_checkpoint& each : entry.running->take_checkpoints()) {
            entry.confirmed = each.offset();
            store.add_own(shared, std::move(each));
        }
        for (worker_event& each : entry.running->take_events())
            events.push(each.kind, p, std::move(each.text));
        const partition_report& next = entry.running->report();
        const partition_report known = report_of(shared.state(), p);
        if (next.number <= known.number) return;
        const bool seals =
            windows_.has_windows() && windows_.floor(next.watermark) > known.watermark;
        if (!seals && next.watermark != end_of_time && !is_draining_ && now_ < entry.next_report)
            return;
        entry.next_report = now_ + std::chrono::seconds(1);
        shared.assign(&progress::confirmed, p, next);
    }

    std::optional<pane_request::pane> pane_for(const pane_request& request, bool is_local) const {
        const auto at = owned_.find(request.partition);
        if (at == owned_.end() || !at->second.running || request.shard >= windows_.shards)
            return std::nullopt;
        return at->second.running->pane_after(request.after, request.shard, is_local);
    }

    void note_waiting_windows(const shared_progress& shared, wait_list& waits) {
        // Shards also wait for partitions that the input no longer has.
        const std::uint32_t count = (std::max)(partitions_, key_of(shared.state(), 0).partitions);
        const live_status summary = status_of(shared.state(), windows_, count);
        if (std::exchange(emitted_, summary.emitted) != summary.emitted ||
            last_progress_ == time_point{})
            last_progress_ = now_;
        const bool is_stuck = now_ >= last_progress_ + options_.patience;
        shards_.note_waits(waits, is_stuck);
        options_.max_waiting = max_waiting_;
        for (std::uint32_t p = 0; p < count && last_progress_ != now_; ++p) {
            if (!summary.partitions[p].holds_window) continue;
            const bool is_here = owned_.contains(p) && owned_.at(p).running;
            waits.note(wait_reason::window, p, wait_list::soon,
                       is_here ? owned_.at(p).running->slowest_log() : "");
            // It may have no more input in this run, and the others have to reach their ends.
            if (until_caught_up_ && is_stuck) options_.max_waiting = ~std::size_t{0};
        }
    }

    worker_options options_;
    std::size_t max_waiting_ = options_.max_waiting; ///< as configured
    window_options windows_;
    std::map<std::uint32_t, owner> owned_;
    owned_shards shards_;
    sink_schedule schedule_;
    health_monitor health_;
    key_summary keys_;
    std::set<std::uint32_t> assigned_;
    std::uint32_t partitions_ = 0;
    std::uint64_t hash_seed_;
    std::optional<std::uint64_t> wall_ms_; ///< observed since the last tick
    timestamp origin_;                     ///< the wall clock when the steady one was 0
    timestamp clock_;
    time_point now_{};
    time_point last_copied_{}; ///< when the drain began, or a worker last fetched from here
    std::optional<timestamp> emitted_;
    time_point last_progress_{}; ///< when emitted_ changed, or a partition stopped
    bool lacks_source_ = false;  ///< the source has no partitions yet, so this worker idles
    bool until_caught_up_ = false;
    bool is_superseded_ = false;
    bool is_draining_ = false;
    bool is_quiescing_ = false;
};
using live_run = basic_live_run<>;

} // namespace joinery::stream::detail
