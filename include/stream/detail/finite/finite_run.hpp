// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../partition_status.hpp"
#include "../../worker_options.hpp"
#include "../worker/bases.hpp"
#include "../worker/checkpoint_store.hpp"
#include "../worker/event_queue.hpp"
#include "../worker/holders.hpp"
#include "../worker/shared_progress.hpp"
#include "../worker/wait_list.hpp"
#include "beginnings.hpp"
#include "finite_port.hpp"
#include "terms.hpp"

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

/// A worker's part in a job that is not live: the input alone decides its cuts, and a step leaves
/// once its cut is stable. See stream::worker and worker_core for the functions.
template <class = void> // so that only a program with a worker compiles it
class basic_finite_run {
public:
    explicit basic_finite_run(const worker_options& options) : options_(options), terms_(options) {}

    detail::terms& terms() { return terms_; }
    const detail::terms& terms() const { return terms_; }
    std::set<std::uint32_t> owned() const {
        std::set<std::uint32_t> all;
        for (const auto& [p, each] : owned_) all.insert(p);
        return all;
    }

    void set_owned(checkpoint_store& store, shared_progress& shared, event_queue& events,
                   finite_port& job, const std::set<std::uint32_t>& now) {
        for (auto at = owned_.begin(); at != owned_.end();) {
            const bool stays = now.contains(at->first);
            if (!stays && at->second.counts) {
                if (!by_hand_) collect(store, shared, events, job, at->first);
                job.erase(at->first);
            }
            at = stays ? std::next(at) : owned_.erase(at);
        }
        for (const std::uint32_t p : now)
            if (owned_.try_emplace(p).second) shared.mark_dirty();
        std::erase_if(starts_,
                      [&](const partition_start& each) { return !now.contains(each.partition); });
    }

    /// poll_start names each partition again.
    void start_again() {
        starts_.clear();
        for (const auto& [p, each] : owned_)
            if (each.counts) starts_.push_back({p, each.last.begin});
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
        if (by_hand_) return;
        for (auto& [p, each] : owned_)
            if (each.counts) collect(store, shared, events, job, p);
    }
    /// The partitions that have started.
    std::vector<std::uint32_t> counted() const {
        std::vector<std::uint32_t> all;
        for (const auto& [p, each] : owned_)
            if (each.counts) all.push_back(p);
        return all;
    }

    /// Starts the partitions that it owns and has a state for.
    void begin(checkpoint_store& store, shared_progress& shared, event_queue& events,
               finite_port& job, const holders& live_workers, const bases& named) {
        if (terms_.differs()) return;
        for (auto& [p, each] : owned_) {
            const track which{shared.info().line, p};
            const bool is_coming =
                store.archive().is_on() && archive(store, shared, which, each.emitted);
            if (each.counts || shared.state().stopped.contains(which)) continue;
            if (is_coming && shared.state().stable(which).offset == 0) continue;
            const beginnings<> from{store.shelf(), shared.state(), which,
                                    named.start_of(shared, p)};
            const partition_settings with = settings(shared.state(), which);
            if (start(job, with, from.stable()) || is_coming) continue;
            if (each.waits_since == gossip::time_point{}) each.waits_since = now_;
            // A reachable worker has it, or one that has may still join.
            const bool held = !live_workers.of(which).empty();
            if (now_ < each.waits_since + (held ? 10 : 1) * options_.patience) continue;
            if (start(job, with, from.newest(shared.base_of(which))) ||
                start(job, with, from.line_start()))
                events.push(worker_event_kind::counting_again, p);
        }
    }

    bool full(const checkpoint_store& store, const shared_progress& shared, std::uint32_t p) const {
        if (store.is_ahead({shared.info().line, p})) return true;
        const track which{shared.info().line, p};
        const auto row = store.shelf().rows().find(which);
        if (row == store.shelf().rows().end()) return false;
        // Not those further on, which are there if it is counted again.
        const auto mine = owned_.find(p);
        const std::uint64_t stable =
            store.archive().is_on() ? shared.base_of(which) : shared.state().stable(which).offset;
        if (mine == owned_.end() || mine->second.last.begin <= stable) return false;
        const auto waiting = row->second.upper_bound(stable);
        return static_cast<std::size_t>(
                   std::distance(waiting, row->second.upper_bound(mine->second.last.begin))) >
               options_.max_waiting;
    }

    void note_waits(const checkpoint_store& store, const shared_progress& shared,
                    wait_list& waits) const {
        for (const auto& [p, each] : owned_) {
            if (shared.state().stopped.contains({shared.info().line, p}))
                waits.note(wait_reason::stopped, p, wait_list::soon);
            else if (!each.counts)
                waits.note(wait_reason::takeover, p, wait_list::if_long,
                           "its checkpoint is not here");
            else if (full(store, shared, p))
                waits.note(wait_reason::checkpoint, p, wait_list::if_long);
        }
    }

    /// Returns why the partition is to stop, if it is.
    std::optional<contradiction> collect(checkpoint_store& store, shared_progress& shared,
                                         event_queue& events, partition_news news) {
        const track& which = news.track;
        const auto* end = shared.state().ends.find(which);
        for (cut& each : news.cuts)
            if (end == nullptr || each.offset() <= *end->value())
                store.keep_own(shared, std::move(each));
        for (worker_event& each : news.events)
            events.push(each.kind, each.partition, std::move(each.text));
        if (const auto at = owned_.find(which.partition); at != owned_.end()) {
            const std::uint64_t skipped = news.figures.skipped;
            if (std::bit_width(at->second.last.skipped) < std::bit_width(skipped))
                events.push(worker_event_kind::skipped, which.partition, std::to_string(skipped));
            if (news.origin) shared.set_origin(which, *news.origin);
            at->second.last = news.figures;
        }
        std::optional<contradiction> why = news.stopped;
        if (const auto* known = shared.state().stopped.find(which); known && !why)
            why = known->value();
        const std::uint64_t next = news.at.offset;
        const bool ended = news.figures.ended;
        if (!why && end != nullptr && (ended ? next != *end->value() : next > *end->value()))
            why = contradiction{stop_reason::input_changed, news.at, {}, {}};
        if (why) shared.stop(which, *why);
        if (ended && end == nullptr) shared.assign(&progress::ends, which, next);
        return why;
    }
    void collect_by_hand() { by_hand_ = true; }

    void poll_stable(const checkpoint_store& store, shared_progress& shared, const bases& named,
                     const std::function<bool(const cut&)>& take) {
        for (auto& [p, each] : owned_) {
            const track which{shared.info().line, p};
            each.emitted = each.given;
            if (!store.archive().is_on() && each.given > shared.state().put(which))
                shared.assign(&progress::put_out, which, each.given);
            const std::uint64_t from = (std::max)(
                {each.given, shared.state().put(which), named.start_of(shared, p).at.offset});
            for (const cut* next :
                 store.shelf().between(which, from, shared.state().stable(which))) {
                if (!take(*next)) break;
                each.given = next->offset();
            }
        }
    }

    std::vector<restore_point> stable_states(const checkpoint_store& store,
                                             const shared_progress& shared,
                                             const bases& named) const {
        std::set<std::uint32_t> here;
        for (const auto& [p, from] : named.begins()) here.insert(p);
        for (const auto& [which, cuts] : store.shelf().rows())
            if (which.line == shared.info().line) here.insert(which.partition);
        std::vector<restore_point> all;
        for (const std::uint32_t p : here) {
            // The newest one may still be on its way.
            const track which{shared.info().line, p};
            const beginnings<> from{store.shelf(), shared.state(), which,
                                    named.start_of(shared, p)};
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
                     const bases& named, std::uint32_t partitions) const {
        for (std::uint32_t p = 0; p < partitions; ++p)
            if (!has_completed(store, shared, named, p)) return false;
        return true;
    }

    void show(const shared_progress& shared, const finite_port& job, const holders& live_workers,
              const bases& named, partition_status& made) const {
        const track which{shared.info().line, made.partition};
        const std::uint64_t begin = named.start_of(shared, made.partition).at.offset;
        made.put_out = (std::max)(shared.state().put(which), begin);
        made.stable = (std::max)(shared.state().stable(which).offset, begin);
        made.counted = made.stable;
        for (const auto& each : live_workers.of(which))
            made.counted = (std::max)(made.counted, each.claim.newest().offset);
        if (const auto* end = shared.state().ends.find(which)) made.end = *end->value();
        const auto mine = owned_.find(made.partition);
        if (mine == owned_.end()) return;
        made.skipped = mine->second.last.skipped;
        made.lost = mine->second.last.lost;
        made.lag = mine->second.last.lag;
        // With by_hand_, another thread may be counting.
        if (mine->second.counts && !by_hand_)
            made.counted = (std::max)(made.counted, job.next(made.partition));
    }

private:
    struct owned_partition {
        bool counts = false;              ///< it has started
        std::uint64_t given = 0;          ///< up to where poll_stable has handed out
        std::uint64_t emitted = 0;        ///< and up to where the sink has that
        gossip::time_point waits_since{}; ///< for a cut that is stable and not here
        partition_figures last;           ///< when it was collected: another thread may use it now
    };

    partition_settings settings(const progress& known, const track& which) const {
        partition_settings made{
            which, terms_.cut_every(), options_.skip_bad, options_.accept_loss, {}};
        if (const auto* origin = known.origins.find(which))
            made.origin = origin->value().value_or(0);
        else if (known.stable(which).offset != 0) // begun by release 0.2
            made.origin = 0;
        return made;
    }

    bool start(finite_port& job, const partition_settings& with,
               const std::optional<restore_point>& from) {
        const std::optional<std::uint64_t> offset = from ? job.start(with, *from) : std::nullopt;
        if (!offset) return false;
        owned_partition& its = owned_.at(with.track.partition);
        its.counts = true;
        its.last.begin = *offset;
        starts_.push_back({with.track.partition, *offset});
        return true;
    }

    void collect(checkpoint_store& store, shared_progress& shared, event_queue& events,
                 finite_port& job, std::uint32_t p) {
        if (const auto why = collect(store, shared, events, job.take_news(p))) job.stop(p, *why);
    }

    // What the sink has becomes the base once it is uploaded. Returns whether the archive may still
    // bring a state to begin from.
    static bool archive(checkpoint_store& store, shared_progress& shared, const track& which,
                        std::uint64_t emitted) {
        auto& to = store.archive();
        const std::uint64_t base = shared.state().put(which);
        const bool is_coming =
            to.keep(store.shelf(), {which.partition, which.line, {base, {}}}).is_coming;
        if (const std::uint64_t stored = to.upload(store.shelf(), which, emitted); stored > base)
            shared.assign(&progress::put_out, which, stored);
        return is_coming || !to.is_known();
    }

    // Counted to its end, or to where it was stopped, and emitted.
    bool has_completed(const checkpoint_store& store, const shared_progress& shared,
                       const bases& named, std::uint32_t p) const {
        const track which{shared.info().line, p};
        if (const auto* why = shared.state().stopped.find(which)) {
            // What was cut before is still emitted, unless there are two results.
            const auto row = store.shelf().rows().find(which);
            return why->value()->why == stop_reason::two_results ||
                   row == store.shelf().rows().end() ||
                   row->second.rbegin()->first <= shared.state().put(which);
        }
        const auto* end = shared.state().ends.find(which);
        if (end == nullptr) return false;
        const stable_cut stable = shared.state().stable(which);
        const std::uint64_t reached =
            (std::max)((std::min)(stable.offset, shared.state().put(which)),
                       named.start_of(shared, p).at.offset);
        if (*end->value() > reached || !is_checked(store, shared, p, stable)) return false;
        return !options_.gather || stable.offset == 0 ||
               !store.shelf().chain(which, stable.offset).empty();
    }

    // What was counted in an earlier life is compared with the input, where it can be restored.
    bool is_checked(const checkpoint_store& store, const shared_progress& shared, std::uint32_t p,
                    const stable_cut& stable) const {
        const auto mine = owned_.find(p);
        if (mine == owned_.end() || mine->second.last.ended || shared.info().done) return true;
        return !mine->second.counts &&
               store.shelf().chain(track{shared.info().line, p}, stable.offset).empty();
    }

    worker_options options_;
    detail::terms terms_;
    std::map<std::uint32_t, owned_partition> owned_;
    std::deque<partition_start> starts_;
    gossip::time_point now_{};
    bool by_hand_ = false;
};
using finite_run = basic_finite_run<>;

} // namespace joinery::stream::detail
