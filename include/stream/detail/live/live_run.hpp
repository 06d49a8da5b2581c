// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/identity.hpp"
#include "../../live_source.hpp"
#include "../../live_status.hpp"
#include "../../partition_status.hpp"
#include "../job/bases.hpp"
#include "../job/holders.hpp"
#include "live_partition.hpp"
#include "owned_shards.hpp"
#include "partition_reader.hpp"
#include "run_watch.hpp"
#include "sink_schedule.hpp"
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
template <stateful_job Job>
class live_run {
public:
    using step = live_step<typename Job::output>;
    using time_point = gossip::time_point;

    /// Throws std::invalid_argument.
    live_run(const gossip::identity& who, const worker_options& options, Job what)
        : job_(std::move(what)),
          options_(options),
          windows_(window_options(job_.windows()).checked()),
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

    void observe_wall(std::uint64_t ms) { wall_ms_ = ms; }
    void drain() { is_draining_ = true; }
    bool is_drained() const {
        return std::ranges::all_of(owned_, [](const auto& each) {
            const owner& its = each.second;
            return !its.counts || (its.counts->is_drained() && its.confirmed <= its.uploaded);
        });
    }

    void set_owned(auto& book, const std::set<std::uint32_t>& now) {
        if (std::exchange(assigned_, now) != now) book.change();
    }
    const auto& owned() const { return owned_; }
    bool owns(std::uint32_t p) const { return owned_.contains(p); }

    void tick(auto& book, time_point now) {
        now_ = now;
        const auto steady = std::chrono::floor<std::chrono::milliseconds>(now.time_since_epoch());
        if (const auto wall = std::exchange(wall_ms_, std::nullopt))
            origin_ = timestamp(std::chrono::milliseconds(*wall)) - steady;
        clock_ = origin_ + steady;
        gather(book);
    }
    time_point next_deadline() const {
        time_point next = (time_point::max)();
        for (const auto& [p, each] : owned_)
            if (each.counts) next = (std::min)(next, each.counts->next_deadline(options_));
        return next;
    }

    /// What follows from the progress, also before the others are heard.
    void watch(auto& book, const holders& there, const bases&) {
        const std::size_t stops = watch_.stopped().size();
        std::map<std::uint32_t, contradiction> here;
        for (const auto& [p, each] : owned_)
            if (const auto why = each.counts ? each.counts->stopped() : std::nullopt)
                here.emplace(p, *why);
        watch_.look(book, there, std::move(here), clock_, now_);
        if (watch_.stopped().size() != stops) moved_ = now_;
        book.set_idle(watch_.clock_differs());
        is_superseded_ = std::ranges::any_of(
            there.all(), [&](const auto& each) { return book.word().line < each.word.line; });
    }
    /// Each key says which input it is of, and batches may have any size.
    static void compare_terms(const auto&) {}
    /// Continues the partitions that it owns and can.
    void begin(auto& book, const holders& there, const bases&) {
        const bool takes_part = !watch_.clock_differs();
        const auto for_good = book.stopped();
        const auto is_mine = [&](std::uint32_t p) {
            return takes_part && p < partitions_ && assigned_.contains(p) && !for_good.contains(p);
        };
        std::erase_if(owned_, [&](const auto& each) {
            if (!is_mine(each.first)) schedule_.release(sink_slot::partition(each.first));
            return !is_mine(each.first);
        });
        for (const std::uint32_t p : assigned_)
            if (is_mine(p)) owned_.try_emplace(p, p);
        shards_.deal(book, there, partitions_, takes_part && !is_superseded_ && !is_draining_,
                     schedule_);
        for (auto& [p, each] : owned_) {
            if (book.archive().is_on()) archive(book, p, each);
            if (!each.counts && each.key && !each.is_hopeless) take_over(book, there, p, each);
        }
        note_waiting_windows(book);
    }

    template <live_source Source>
    bool feed(auto& book, Source& from, std::uint32_t partitions, auto&& schedule) {
        partitions_ = partitions;
        // The clock may have been set since the last look, and one mark can seal panes for good.
        if (watch_.most_differ(clock_, now_)) {
            if (!watch_.clock_differs()) book.change();
            return false;
        }
        const live_context<Job> in = context(book);
        std::vector<owner*> active;
        for (auto& [p, each] : owned_) {
            if constexpr (requires { from.poll_warning(p); })
                while (auto text = from.poll_warning(p))
                    book.tell(worker_event_kind::source_warning, p, std::move(*text));
            if (!each.counts) continue;
            // Copies may have skipped the cuts before a stable one that is not confirmed here.
            const std::uint64_t safe =
                (std::min)(book.state().stable({book.word().line, p}).offset, each.archived);
            if (safe <= each.counts->report().number) each.counts->set_safe(safe);
            if (book.is_ahead(p) && !in.hands_over)
                each.counts->mark_if_due(in, false);
            else
                active.push_back(&each);
        }
        const bool has_more = schedule(active.size(), [&](std::size_t i) {
            return active[i]->reader.feed(from, *active[i]->counts, in);
        });
        for (auto& [p, each] : owned_)
            if (each.counts) publish(book, p, each);
        return has_more;
    }

    std::shared_ptr<const step> poll_step() {
        if (auto next = shards_.poll_step(schedule_, now_)) return next;
        for (auto& [p, each] : owned_) {
            auto next = schedule_.poll<step>(
                sink_slot::partition(p), each.counts ? each.counts->next_step() : nullptr, now_);
            if (!next) continue;
            each.asked = now_;
            return next;
        }
        return nullptr;
    }
    void sink_has(auto& book, sink_slot slot, const sink_key& key) {
        bool is_waiting = false;
        if (slot.is_shard()) {
            shards_.sink_has(book, slot.index(), key);
        } else if (const auto at = owned_.find(slot.index()); at != owned_.end()) {
            partition_has(book, at->first, at->second, key);
            is_waiting = !at->second.counts;
        }
        schedule_.answered(slot, is_waiting, now_);
        gather(book);
    }
    void sink_failed(sink_slot slot) { schedule_.failed(slot, now_); }

    /// For the owner of a shard; empty if the pane is not here.
    std::vector<std::byte> answer(const pane_request& asked) const {
        const auto found = pane_for(asked);
        return found ? pane_request::answer(*found) : std::vector<std::byte>{};
    }

    std::map<std::uint32_t, contradiction> stopped(const auto&) const { return watch_.stopped(); }
    std::string problem(std::uint32_t p) const {
        const auto at = owned_.find(p);
        return at != owned_.end() && at->second.counts ? at->second.counts->problem() : "";
    }
    /// Whether all inputs have ended or stopped, and no further window can come.
    bool is_complete(const auto& book, const bases&, std::uint32_t partitions) const {
        for (std::uint32_t p = 0; p < partitions; ++p) {
            if (watch_.stopped().contains(p)) continue;
            if (report_of(book.state(), p).watermark != end_of_time) return false;
            // What was counted in an earlier life is compared with the input.
            const auto mine = owned_.find(p);
            if (mine != owned_.end() && !book.word().done &&
                !(mine->second.counts && mine->second.counts->has_ended()))
                return false;
        }
        if (!windows_.has_windows()) return true;
        // Behind a stop, the windows that are sealed get a moment.
        if (!watch_.stopped().empty()) return now_ >= moved_ + options_.patience;
        return emitted_by_all(book.state(), windows_) == end_of_time;
    }

    void show(const auto& book, const holders&, const bases&, partition_status& made) const {
        const partition_report report = report_of(book.state(), made.partition);
        made.counted = made.put_out = report.offset;
        made.stable = report.base_offset;
        made.skipped = report.dead_letters[static_cast<std::size_t>(dead_reason::bad)];
        if (report.watermark == end_of_time) made.end = report.offset;
        const auto mine = owned_.find(made.partition);
        if (mine == owned_.end() || !mine->second.counts) return;
        made.put_out = (std::max)(made.put_out, mine->second.counts->report().offset);
        made.counted = (std::max)(made.put_out, mine->second.counts->state().at().offset);
        made.lag = mine->second.reader.lag();
    }
    live_status status(const auto& book) const {
        return status_of(book.state(), windows_, partitions_);
    }
    std::size_t bytes() const { return shards_.bytes(); }

private:
    static constexpr std::uint64_t any = ~std::uint64_t{0};

    struct owner {
        explicit owner(std::uint32_t p) : reader(p) {}

        std::optional<live_partition<Job>> counts;
        partition_reader reader;
        time_point next_report{};
        time_point asked{};  ///< when its last step went to the sink
        archive_object base; ///< of the sink's key
        // The newest checkpoint that
        std::uint64_t confirmed = 0;  ///< this owner has made and the sink has confirmed
        std::uint64_t uploaded = any; ///< an archive has
        std::uint64_t archived = any; ///< is stable as well
        // Until it counts:
        std::optional<sink_key> key;
        time_point key_asked{}; ///< the sink had the key at that time or later
        std::optional<time_point> problem_since;
        std::string cause;   ///< the problem since then
        std::string problem; ///< the last one that was an event
        bool is_hopeless = false;
    };

    live_context<Job> context(const auto& book) const {
        return {job_,
                options_,
                now_,
                clock_,
                emitted_by_all(book.state(), windows_),
                is_superseded_ || is_draining_};
    }

    void archive(auto& book, std::uint32_t p, owner& its) const {
        // If the others know of a newer base, this one may be erased already.
        if (its.base.at.offset >= book.base_of({its.base.line, p}))
            book.archive().keep(book.shelf(), {p, its.base.line, its.base.at});
        const track own{book.word().line, p};
        its.archived = book.archive().upload(book.shelf(), own, book.state().stable(own).offset);
        // The last checkpoint may never become stable: the other workers may have ended already.
        its.uploaded = is_draining_ ? book.archive().upload(book.shelf(), own, any) : its.archived;
    }

    void take_over(auto& book, const holders& there, std::uint32_t p, owner& its) {
        // An old key may only seem to have a problem: it counts for as long as the sink repeats it.
        const auto waited = its.key_asked - its.problem_since.value_or(its.key_asked);
        const live_context<Job> in = context(book);
        auto found = takeover<Job>{in,
                                   book.state(),
                                   book.shelf(),
                                   book.archive(),
                                   there,
                                   {book.word().line, p},
                                   {p, options_.skip_bad, hash_seed_},
                                   options_.accept_loss && waited >= loss_delay(options_)}
                         .from(*its.key);
        const bool is_new = std::exchange(its.cause, found.problem) != found.problem;
        if (found.problem.empty())
            its.problem_since.reset();
        else if (is_new || !its.problem_since)
            its.problem_since = now_;
        if (found.owner) {
            its.counts.emplace(std::move(*found.owner));
            its.reader = partition_reader(p);
            its.problem.clear();
            return;
        }
        // A checkpoint that a worker has is still on its way.
        const bool is_held = std::ranges::any_of(
            there.claims(), [&](const auto& each) { return each.first.partition == p; });
        its.is_hopeless = found.is_final;
        const bool is_due =
            found.is_final || (!is_new && waited >= (is_held ? 5 : 1) * options_.patience);
        if (is_due && !found.problem.empty() && found.problem != its.problem)
            book.tell(worker_event_kind::state_lost, p, its.problem = found.problem);
    }

    void partition_has(auto& book, std::uint32_t p, owner& its, const sink_key& bytes) {
        if (its.counts && !its.counts->sink_has(bytes)) its.counts.reset();
        if (its.counts) {
            publish(book, p, its);
        } else {
            if (std::exchange(its.key, bytes) != bytes) {
                its.is_hopeless = false;
                its.problem_since.reset();
            }
            its.key_asked = its.asked;
            book.change();
        }
        // What is before the base is no longer needed.
        const std::optional<live_key> key = live_key::read(bytes);
        if (!key || !is_live(key->line)) return;
        its.base = {p, key->base_line, key->base};
        if (key->base_line != key->line) return;
        const track which{key->line, p};
        if (book.state().stable(which) < key->base)
            book.assign(&progress::certificate, which, key->base);
        if (book.state().put(which) < key->base.offset)
            book.assign(&progress::put_out, which, key->base.offset);
    }

    // What the sink has confirmed. A report that seals nothing goes out once a second.
    void publish(auto& book, std::uint32_t p, owner& its) {
        for (cut& each : its.counts->take_checkpoints()) {
            its.confirmed = each.offset();
            book.keep_own(std::move(each));
        }
        for (worker_event& each : its.counts->take_events())
            book.tell(each.kind, p, std::move(each.text));
        const partition_report& next = its.counts->report();
        const partition_report known = report_of(book.state(), p);
        if (next.number <= known.number) return;
        const bool seals =
            windows_.has_windows() && windows_.floor(next.watermark) > known.watermark;
        if (!seals && next.watermark != end_of_time && !is_draining_ && now_ < its.next_report)
            return;
        its.next_report = now_ + std::chrono::seconds(1);
        book.assign(&progress::confirmed, p, next);
    }

    std::optional<pane_request::pane> pane_for(const pane_request& asked) const {
        const auto at = owned_.find(asked.partition);
        if (at == owned_.end() || !at->second.counts || asked.shard >= windows_.shards)
            return std::nullopt;
        return at->second.counts->pane_after(asked.after, asked.shard);
    }
    void gather(auto& book) {
        shards_.tick(book, job_, partitions_,
                     [&](const pane_request& asked) { return pane_for(asked); });
    }

    // Each partition that holds a window up for longer than `patience` is an event.
    void note_waiting_windows(auto& book) {
        if (!windows_.has_windows()) return;
        // Shards also wait for partitions that the input no longer has.
        const std::uint32_t count = (std::max)(partitions_, key_of(book.state(), 0).partitions);
        const live_status shown = status_of(book.state(), windows_, count);
        const bool waits =
            std::ranges::any_of(shown.partitions, &live_status::partition::holds_window);
        if (std::exchange(emitted_, shown.emitted) != shown.emitted || moved_ == time_point{}) {
            moved_ = now_;
            holding_.clear();
        }
        if (!waits) waits_since_ = now_;
        if (now_ < (std::max)(waits_since_, moved_) + options_.patience) return;
        for (std::uint32_t p = 0; p < count; ++p)
            if (shown.partitions[p].holds_window && holding_.insert(p).second)
                book.tell(worker_event_kind::window_waits, p);
    }

    Job job_;
    worker_options options_;
    window_options windows_;
    std::map<std::uint32_t, owner> owned_;
    owned_shards<Job> shards_;
    sink_schedule schedule_;
    run_watch watch_;
    std::set<std::uint32_t> assigned_;
    std::uint32_t partitions_ = 0;
    std::uint64_t hash_seed_;
    std::optional<std::uint64_t> wall_ms_; ///< observed since the last tick
    timestamp origin_;                     ///< the wall clock when the steady one was 0
    timestamp clock_;
    time_point now_{};
    std::optional<timestamp> emitted_;
    time_point moved_{}; ///< when emitted_ changed, or a partition stopped
    time_point waits_since_{};
    std::set<std::uint32_t> holding_; ///< partitions that were named since then
    bool is_superseded_ = false;
    bool is_draining_ = false;
};

} // namespace joinery::stream::detail
