// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/identity.hpp"
#include "../../live_status.hpp"
#include "../../partition_status.hpp"
#include "../worker/checkpoint_store.hpp"
#include "../worker/event_queue.hpp"
#include "../worker/holders.hpp"
#include "../worker/shared_progress.hpp"
#include "key_survey.hpp"
#include "live_partition.hpp"
#include "owned_shards.hpp"
#include "partition_owner.hpp"
#include "run_watch.hpp"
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

/// A worker's part in a live job: its partitions and shards, and their steps.
///
/// Invariant  the sink decides. Checkpoints, reports and panes leave this process only once it has
///            confirmed their step.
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
          watch_(windows_.has_windows() ? windows_.idle : std::chrono::milliseconds(0)),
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

    /// See marked_state::detach.
    void detach(rows_port::copy_function copy) {
        for (auto& [p, each] : owned_)
            if (each.counts) each.counts->detach(copy);
    }

    void observe_wall(std::uint64_t ms) { wall_ms_ = ms; }
    void drain() { is_draining_ = true; }
    bool is_drained() const {
        return std::ranges::all_of(owned_, [](const auto& each) {
            const owner& its = each.second;
            return !its.counts || (its.counts->is_drained() &&
                                   its.confirmed <= (std::min)(its.copied, its.uploaded));
        });
    }
    void quiesce() {
        is_quiescing_ = true;
        for (std::uint32_t p = 0; p < partitions_; ++p)
            if (!owned_.contains(p) || !owned_.at(p).key) keys_.refresh(p);
    }
    bool is_quiet() const { return keys_.wanted().empty(); }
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
            if (each.counts) next = (std::min)(next, each.counts->next_deadline(options_));
        return next;
    }

    /// What follows from the progress, also before the others are heard.
    void watch(shared_progress& shared, const holders& live_workers) {
        const std::size_t stops = watch_.stopped().size();
        std::map<std::uint32_t, contradiction> here;
        for (const auto& [p, each] : owned_)
            if (const auto why = each.counts ? each.counts->stopped() : std::nullopt)
                here.emplace(p, *why);
        watch_.look(shared, live_workers, std::move(here), clock_, now_);
        if (watch_.stopped().size() != stops) moved_ = now_;
        shared.info().idle = watch_.clock_differs() || lacks_source_;
        is_superseded_ = std::ranges::any_of(live_workers.all(), [&](const auto& each) {
            return shared.info().line < each.info.line;
        });
    }
    /// Continues the partitions that it owns and can.
    void begin(checkpoint_store& store, const shared_progress& shared, const job_port& job,
               const holders& live_workers) {
        const bool takes_part = !watch_.clock_differs();
        const auto for_good = shared.stopped();
        const auto is_mine = [&](std::uint32_t p) {
            return takes_part && p < partitions_ && assigned_.contains(p) && !for_good.contains(p);
        };
        std::erase_if(owned_, [&](const auto& each) {
            if (!is_mine(each.first)) schedule_.release(sink_slot::partition(each.first));
            return !is_mine(each.first);
        });
        for (const std::uint32_t p : assigned_)
            if (is_mine(p)) owned_.try_emplace(p, p);
        shards_.deal(shared, live_workers, partitions_,
                     takes_part && !is_superseded_ && !is_draining_, schedule_);
        const bool can_copy =
            live_workers.disks() >= options_.copies && now_ < copying_ + options_.patience;
        for (auto& [p, each] : owned_) {
            each.copied =
                !can_copy ? owner::any : shared.state().stable({shared.info().line, p}).offset;
            if (store.archive().is_on()) archive(store, shared, p, each);
            if (!each.counts && each.key && !each.is_hopeless)
                take_over(store, shared, job, live_workers, p, each);
        }
    }

    void note_waits(const checkpoint_store& store, const shared_progress& shared,
                    const job_port& job, wait_list& waits) {
        if (lacks_source_) waits.note(wait_reason::source, {}, wait_list::at_once);
        if (schedule_.is_failing(now_, 4 * options_.patience))
            waits.note(wait_reason::sink, {}, wait_list::soon);
        if (watch_.keeps_differing(now_)) waits.note(wait_reason::clock, {}, wait_list::at_once);
        const live_context in = context(shared, job);
        for (const auto& [p, each] : owned_)
            each.note_waits(p, in, store.is_ahead({shared.info().line, p}), waits);
        if (windows_.has_windows()) note_waiting_windows(shared, waits);
    }

    bool feed(checkpoint_store& store, shared_progress& shared, event_queue& events,
              const job_port& job, source_port& from, std::uint32_t partitions) {
        partitions_ = partitions;
        lacks_source_ = partitions == 0;
        if (auto text = lacks_source_ ? from.poll_warning(0) : std::nullopt)
            events.push(worker_event_kind::source_warning, 0, std::move(*text));
        // The clock may have been set since the last look, and one mark can seal panes for good.
        if (watch_.most_differ(clock_, now_)) {
            if (!watch_.clock_differs()) shared.mark_dirty();
            return false;
        }
        const live_context in = context(shared, job);
        std::vector<open_partition> active;
        for (auto& [p, each] : owned_) {
            while (auto text = from.poll_warning(p))
                events.push(worker_event_kind::source_warning, p, std::move(*text));
            each.is_unreachable = from.is_unreachable(p);
            if (!each.counts) continue;
            // Copies may have skipped the cuts before a stable one that is not confirmed here.
            const std::uint64_t safe =
                (std::min)(shared.state().stable({shared.info().line, p}).offset, each.archived);
            if (safe <= each.counts->report().number) each.counts->set_safe(safe);
            if (store.is_ahead({shared.info().line, p}) && !in.hands_over)
                each.counts->mark_if_due(in, false);
            else
                active.push_back({&each.reader, &*each.counts});
        }
        const bool has_more = from.feed(active, in);
        for (auto& [p, each] : owned_) {
            if (!each.counts) continue;
            publish(store, shared, events, p, each);
            each.move_goal(now_);
        }
        return has_more;
    }

    std::shared_ptr<const step_head> poll_step(const job_port& job) {
        if (auto next = shards_.poll_step(job, schedule_, now_)) return next;
        for (auto& [p, each] : owned_) {
            auto next = schedule_.poll(job, sink_slot::partition(p),
                                       each.counts ? each.counts->next_step() : nullptr, now_);
            if (!next) continue;
            each.asked = now_;
            return next;
        }
        for (const std::uint32_t p : keys_.wanted())
            if (auto next = schedule_.peek(job, sink_slot::partition(p), now_)) return next;
        return nullptr;
    }
    void sink_has(checkpoint_store& store, shared_progress& shared, event_queue& events,
                  sink_slot slot, const sink_key& key) {
        bool is_waiting = false;
        if (slot.is_shard()) {
            shards_.sink_has(shared, slot.index(), key);
        } else if (const auto at = owned_.find(slot.index());
                   at != owned_.end() && at->second.asked) {
            partition_has(store, shared, events, at->first, at->second, key);
            is_waiting = !at->second.counts;
        } else {
            keys_.saw(slot.index(), live_key::read(key));
            shared.mark_dirty();
        }
        schedule_.answered(slot, is_waiting, now_);
    }
    void sink_failed(sink_slot slot) {
        schedule_.failed(slot, now_);
        if (!slot.is_shard()) keys_.failed(slot.index());
    }

    /// Fetches panes and joins windows. To be called after tick and sink_has.
    void gather(const shared_progress& shared, event_queue& events, peer_transfers& peers,
                const job_port& job) {
        if (!is_draining_ || peers.is_sending()) copying_ = now_;
        shards_.tick(shared, events, peers, job, partitions_, keys_.emitted(),
                     [&](const pane_request& asked) { return pane_for(asked); });
    }

    /// For the owner of a shard; empty if the pane is not here.
    std::vector<std::byte> answer(const pane_request& asked) const {
        const auto found = pane_for(asked);
        return found ? pane_request::answer(*found) : std::vector<std::byte>{};
    }

    std::map<std::uint32_t, contradiction> stopped() const { return watch_.stopped(); }
    std::string problem(std::uint32_t p) const {
        const auto at = owned_.find(p);
        return at != owned_.end() && at->second.counts ? at->second.counts->problem() : "";
    }
    /// Whether all inputs have ended or stopped, and no further window can come.
    bool is_complete(const shared_progress& shared, std::uint32_t partitions) const {
        if (until_caught_up_ && has_caught_up(shared)) return true;
        for (std::uint32_t p = 0; p < partitions; ++p) {
            if (watch_.stopped().contains(p)) continue;
            if (report_of(shared.state(), p).watermark != end_of_time) return false;
            // What was counted in an earlier life is compared with the input.
            const auto mine = owned_.find(p);
            if (mine != owned_.end() && !shared.info().done &&
                !(mine->second.counts && mine->second.counts->has_ended()))
                return false;
        }
        if (!windows_.has_windows()) return true;
        // Behind a stop, the windows that are sealed get a moment.
        if (!watch_.stopped().empty()) return now_ >= moved_ + options_.patience;
        return emitted_by_all(shared.state(), windows_) == end_of_time;
    }

    void show(const shared_progress& shared, partition_status& made) const {
        const partition_report report = report_of(shared.state(), made.partition);
        made.counted = made.put_out = report.offset;
        made.stable = report.base_offset;
        made.skipped = report.dead_letters[static_cast<std::size_t>(dead_reason::bad)];
        if (report.watermark == end_of_time) made.end = report.offset;
        const auto mine = owned_.find(made.partition);
        if (mine == owned_.end() || !mine->second.counts) return;
        made.put_out = (std::max)(made.put_out, mine->second.counts->report().offset);
        made.counted = (std::max)(made.put_out, mine->second.counts->state().at().offset);
        if (!mine->second.is_unreachable) made.lag = mine->second.reader.lag();
    }
    live_status status(const shared_progress& shared) const {
        live_status made = status_of(shared.state(), windows_, partitions_);
        if (is_quiescing_) keys_.add_numbers(made);
        return made;
    }
    std::size_t bytes() const { return shards_.bytes(); }

private:
    using owner = partition_owner<Lazy>;

    // The other workers say the same of their parts, as `done`.
    bool has_caught_up(const shared_progress& shared) const {
        for (std::uint32_t p = 0; p < partitions_; ++p) {
            if (watch_.stopped().contains(p)) continue;
            if (report_of(shared.state(), p).number == 0) return false;
            if (owned_.contains(p) && !owned_.at(p).has_reached_goal()) return false;
        }
        return !is_draining_ && shards_.is_idle();
    }

    live_context context(const shared_progress& shared, const job_port& job) const {
        return {job,
                options_,
                now_,
                clock_,
                emitted_by_all(shared.state(), windows_),
                is_superseded_ || is_draining_,
                until_caught_up_};
    }

    void archive(checkpoint_store& store, const shared_progress& shared, std::uint32_t p,
                 owner& its) const {
        // If the others know of a newer base, this one may be erased already.
        if (its.base.at.offset >= shared.base_of({its.base.line, p}))
            store.archive().keep(store.shelf(), {p, its.base.line, its.base.at});
        const track own{shared.info().line, p};
        its.archived =
            store.archive().upload(store.shelf(), own, shared.state().stable(own).offset);
        // The last checkpoint may never become stable: the other workers may have ended already.
        its.uploaded =
            is_draining_ ? store.archive().upload(store.shelf(), own, owner::any) : its.archived;
    }

    void take_over(checkpoint_store& store, const shared_progress& shared, const job_port& job,
                   const holders& live_workers, std::uint32_t p, owner& its) {
        const std::optional<job_rules> rules = keys_.rules(options_.rules);
        if (!rules) return keys_.want(0);
        // An old key may only seem to have a problem: it counts for as long as the sink repeats it.
        const auto waited = its.key_asked - its.problem_since.value_or(its.key_asked);
        const live_context in = context(shared, job);
        auto found = takeover{in,
                              shared.state(),
                              store.shelf(),
                              store.archive(),
                              live_workers,
                              {shared.info().line, p},
                              {p, options_.skip_bad, hash_seed_, *rules},
                              options_.accept_loss && waited >= loss_delay(options_),
                              now_ < its.key_since + loss_delay(options_)}
                         .from(*its.key);
        const bool is_new = std::exchange(its.problem, found.problem) != found.problem;
        if (found.problem.empty())
            its.problem_since.reset();
        else if (is_new || !its.problem_since)
            its.problem_since = now_;
        if (found.owner) its.begin(p, std::move(*found.owner));
        // A checkpoint that a worker has is still on its way.
        const bool is_held = std::ranges::any_of(
            live_workers.claims(), [&](const auto& each) { return each.first.partition == p; });
        its.is_hopeless = found.is_final;
        const bool is_due =
            found.is_final || (!is_new && waited >= (is_held ? 5 : 1) * options_.patience);
        its.is_lost = !found.problem.empty() && (is_due || (its.is_lost && !is_new));
    }

    void partition_has(checkpoint_store& store, shared_progress& shared, event_queue& events,
                       std::uint32_t p, owner& its, const sink_key& bytes) {
        if (its.counts && !its.counts->sink_has(bytes)) its.counts.reset();
        if (its.counts) {
            publish(store, shared, events, p, its);
        } else {
            if (std::exchange(its.key, bytes) != bytes) {
                its.is_hopeless = false;
                its.key_since = now_;
                its.problem_since.reset();
            }
            its.key_asked = *its.asked;
            shared.mark_dirty();
        }
        const std::optional<live_key> key = live_key::read(bytes);
        keys_.saw(p, key);
        // What is before the base is no longer needed.
        if (!key || !is_live(key->line)) return;
        its.base = {p, key->base_line, key->base};
        if (key->base_line != key->line) return;
        const track which{key->line, p};
        if (shared.state().stable(which) < key->base)
            shared.assign(&progress::certificate, which, key->base);
        if (shared.state().put(which) < key->base.offset)
            shared.assign(&progress::put_out, which, key->base.offset);
    }

    // What the sink has confirmed. A report that seals nothing goes out once a second.
    void publish(checkpoint_store& store, shared_progress& shared, event_queue& events,
                 std::uint32_t p, owner& its) {
        for (cut& each : its.counts->take_checkpoints()) {
            its.confirmed = each.offset();
            store.keep_own(shared, std::move(each));
        }
        for (worker_event& each : its.counts->take_events())
            events.push(each.kind, p, std::move(each.text));
        const partition_report& next = its.counts->report();
        const partition_report known = report_of(shared.state(), p);
        if (next.number <= known.number) return;
        const bool seals =
            windows_.has_windows() && windows_.floor(next.watermark) > known.watermark;
        if (!seals && next.watermark != end_of_time && !is_draining_ && now_ < its.next_report)
            return;
        its.next_report = now_ + std::chrono::seconds(1);
        shared.assign(&progress::confirmed, p, next);
    }

    std::optional<pane_request::pane> pane_for(const pane_request& asked) const {
        const auto at = owned_.find(asked.partition);
        if (at == owned_.end() || !at->second.counts || asked.shard >= windows_.shards)
            return std::nullopt;
        return at->second.counts->pane_after(asked.after, asked.shard);
    }

    void note_waiting_windows(const shared_progress& shared, wait_list& waits) {
        // Shards also wait for partitions that the input no longer has.
        const std::uint32_t count = (std::max)(partitions_, key_of(shared.state(), 0).partitions);
        const live_status shown = status_of(shared.state(), windows_, count);
        if (std::exchange(emitted_, shown.emitted) != shown.emitted || moved_ == time_point{})
            moved_ = now_;
        const bool is_stuck = now_ >= moved_ + options_.patience;
        shards_.note_waits(waits, is_stuck);
        options_.max_waiting = max_waiting_;
        for (std::uint32_t p = 0; p < count && moved_ != now_; ++p) {
            if (!shown.partitions[p].holds_window) continue;
            const bool is_here = owned_.contains(p) && owned_.at(p).counts;
            waits.note(wait_reason::window, p, wait_list::soon,
                       is_here ? owned_.at(p).counts->slowest_log() : "");
            // It may have no more input in this run, and the others have to reach their ends.
            if (until_caught_up_ && is_stuck) options_.max_waiting = ~std::size_t{0};
        }
    }

    worker_options options_;
    std::size_t max_waiting_ = options_.max_waiting; ///< as it was given
    window_options windows_;
    std::map<std::uint32_t, owner> owned_;
    owned_shards shards_;
    sink_schedule schedule_;
    run_watch watch_;
    key_survey keys_;
    std::set<std::uint32_t> assigned_;
    std::uint32_t partitions_ = 0;
    std::uint64_t hash_seed_;
    std::optional<std::uint64_t> wall_ms_; ///< observed since the last tick
    timestamp origin_;                     ///< the wall clock when the steady one was 0
    timestamp clock_;
    time_point now_{};
    time_point copying_{}; ///< when the drain began, or a worker last fetched from here
    std::optional<timestamp> emitted_;
    time_point moved_{};        ///< when emitted_ changed, or a partition stopped
    bool lacks_source_ = false; ///< it has no partitions yet, so the others take its share
    bool until_caught_up_ = false;
    bool is_superseded_ = false;
    bool is_draining_ = false;
    bool is_quiescing_ = false;
};
using live_run = basic_live_run<>;

} // namespace joinery::stream::detail
