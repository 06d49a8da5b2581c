// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "aggregate_tables.hpp"
#include "aggregates_port.hpp"
#include "consumer_loop.hpp"
#include "input_notes.hpp"
#include "job_summary.hpp"
#include "window_sizes.hpp"

#include <algorithm>
#include <any>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <numeric>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace joinery::extras::detail {

/// Tumbling windows and a running total over all key groups.
///
/// A group keeps its open windows in a table. At a barrier it moves the closed ones into its
/// summary, for that epoch only. The owner of group 0 merges each committed summary into a second
/// table, and hands out the windows that end by the commit's watermark.
///
/// Invariant  a group that reports a watermark has sent all windows that end by it, and never opens
///            one again. So each window is complete when it is handed out, and comes only once.
/// Source     docs/internals/checkpointer.md
template <class Totals>
class job_aggregates final : public aggregates_port {
    static_assert(crdt::join_semilattice<crdt::checked_lattice<Totals>>);
    using tables = aggregate_tables<Totals>;

public:
    using summary = job_summary<Totals>;
    using handler = std::function<void(std::uint32_t, stream::timestamp, const Totals&)>;
    struct committed_value {
        std::shared_ptr<const Totals> total; ///< null if it is not known
        std::uint64_t epoch = 0;
    };

    job_aggregates(stream::keyed_state& state, consumer_logger log)
        : tables_(state), log_(std::move(log)) {}

    void set_windows(std::chrono::milliseconds size, handler on_window) {
        consumer_loop::require(sizes_.size == 0, "on_window comes once");
        require_size(size);
        sizes_.size = size.count();
        on_window_ = std::move(on_window);
    }
    stream::timestamp resize_windows(std::chrono::milliseconds former, stream::timestamp from) {
        consumer_loop::require(sizes_.size != 0 && sizes_.former == 0 &&
                                   former.count() != sizes_.size,
                               "resize_windows comes once, after on_window, with another size");
        require_size(former);
        consumer_loop::require(former / std::gcd(former.count(), sizes_.size) <=
                                       max_size / sizes_.size &&
                                   std::chrono::abs(from.time_since_epoch()) <= 10 * max_size,
                               "both sizes need a common multiple of at most 100 years, and the "
                               "time must be within 1,000 years of 1970");
        sizes_.set_former(former.count(), ms(from));
        return time_of(sizes_.boundary);
    }
    void request_drop(std::uint32_t number) {
        tables_.requested_drop = (std::max)(tables_.requested_drop, number);
    }
    std::uint32_t requested_drop() const { return tables_.requested_drop; }

    /// Null if the window is closed, or the time is in none.
    Totals* window(std::uint32_t group, stream::timestamp time, stream::timestamp watermark) {
        consumer_loop::require(sizes_.size != 0, "window needs on_window");
        if (time <= stream::start_of_time || ms(time) >= end_of_time - sizes_.size) return nullptr;
        if (last_.group == group && last_.start <= ms(time) && ms(time) < last_.end &&
            ms(watermark) < last_.end && !tables_.is_in_transaction())
            return last_.part;
        const auto [start, end] = sizes_.window_at(ms(time));
        group_state& state = groups_.at(group);
        if (end <= ms(watermark) || end <= state.closed) return nullptr;
        state.is_resized = state.is_resized || start >= sizes_.boundary;
        Totals* const part = &tables_.update_window(group, {start, end});
        if (!tables_.is_in_transaction()) last_ = {group, start, end, part};
        return part;
    }
    Totals& total(std::uint32_t group) { return tables_.update_total(group); }
    /// Any thread may call it.
    committed_value committed() const {
        const std::lock_guard held(committed_guard_);
        return committed_;
    }

    void on_start(bool reads_stream) override {
        consumer_loop::require(reads_stream || sizes_.size == 0,
                               "on_window needs a topic that is not a table");
        reads_stream_ = reads_stream;
    }
    void on_restore(consumer_restore& from, const std::vector<std::uint32_t>& groups,
                    summary_budget budget) override {
        auto& received = std::any_cast<summary&>(from.summary);
        last_ = {};
        tables_.forget_changes();
        budget_ = budget;
        run_ = {.watermark = from.last_watermark.value_or(start_of_time),
                .may_publish = !crdt::is_bottom(received)};
        groups_.clear();
        for (const std::uint32_t group : groups) {
            if (is_new(group, from))
                tables_.note_drop(group, (std::max)(requested_drop(), received.last_drop()));
            else if (tables_.note_drop(group, requested_drop()))
                on_drop(group);
            restore_group(group);
        }
        receive(received, from.epoch, true);
    }
    void on_commit(consumer_commit& commit, bool continues) override {
        run_.watermark = commit.watermark.value_or(run_.watermark);
        receive(std::any_cast<summary&>(commit.summary), commit.epoch, continues);
        run_.may_publish = run_.may_publish || commit.watermark.has_value();
    }
    void on_standby() override { set_committed({}); }
    bool needs_epoch() const override {
        const auto lags = [&](const auto& each) {
            return !each.second.has_stream && each.second.closed < run_.streams_closed;
        };
        if (run_.awaits_last_windows && run_.watermark >= end_of_time) return true;
        return run_.may_publish && (run_.holds_back || std::ranges::any_of(groups_, lags));
    }

    std::optional<stream::timestamp> next_complete() override {
        if (!run_.complete && std::exchange(run_.may_have_complete, false))
            run_.complete = tables::first_until(tables_.merged, 0, run_.watermark);
        if (!run_.complete) return std::nullopt;
        if (on_window_) return time_of(run_.complete->first.first);
        if (!std::exchange(has_warned_of_handler_, true))
            log_(log_level::warning, "windows_kept",
                 "the job has complete windows, which wait for a program with on_window");
        return std::nullopt;
    }
    void handle_next() override {
        const auto [key, all] = std::exchange(run_.complete, std::nullopt).value();
        run_.may_have_complete = true;
        tables_.merged.erase(0, key);
        on_window_(0, time_of(key.first), all);
    }

    void publish(std::uint64_t epoch, std::vector<group_progress>& groups,
                 consumer_snapshot& into) override {
        last_ = {};
        const Totals none{};
        const auto part = tables_.check_sizes(run_.total ? *run_.total : none, budget_.max_bytes());
        if (part.bytes > run_.largest.bytes || run_.largest.window.second <= run_.watermark ||
            (part.group == run_.largest.group && part.window == run_.largest.window))
            run_.largest = part;
        run_.holds_back = false;
        for (group_progress& each : groups) {
            const std::int64_t sent_until = publish_group(epoch, each, into);
            into.watermark = (std::min)(into.watermark.value_or(sent_until), sent_until);
        }
        tables_.forget_changes();
    }
    std::optional<stream::timestamp> progress() const override { return run_.progress; }
    std::optional<stream::timestamp> held_window_end(stream::timestamp watermark,
                                                     stream::timestamp greatest) const override {
        const std::int64_t passed = (std::max)(run_.last_end, closed_by(greatest));
        if (sizes_.size == 0 || passed <= (std::max)(ms(watermark), run_.watermark))
            return std::nullopt;
        return time_of(passed);
    }
    totals_size largest() const override {
        if (run_.largest.bytes > run_.total_bytes)
            return {run_.largest.name(), run_.largest.bytes, budget_.max_bytes()};
        return {"the running total", run_.total_bytes, budget_.max_bytes()};
    }

private:
    static constexpr std::int64_t ms(stream::timestamp time) {
        return time.time_since_epoch().count();
    }
    static constexpr std::int64_t start_of_time = stream::start_of_time.time_since_epoch().count();
    static constexpr std::int64_t end_of_time = stream::end_of_time.time_since_epoch().count();
    /// A program without windows moves its watermark in such steps, since each costs a summary.
    static constexpr std::int64_t default_step_ms = 60'000;
    static constexpr std::chrono::milliseconds max_size = std::chrono::years(100);

    struct group_state {
        std::int64_t size = 0;   ///< of the windows, as stored
        std::int64_t closed = 0; ///< it opens no window that ends by this time
        std::uint32_t drop = 0;  ///< the number of its last drop_totals
        bool is_resized = false; ///< it has had a window of this program's size
        bool has_stream = true;
        bool is_summary_stale = true; ///< it must be submitted, even if the total is the same
        std::optional<stream::timestamp> progress = {}; ///< that is yet to be sent
    };
    /// The last result of window(), until a barrier or a restore. A group has runs of records.
    struct last_window {
        std::uint32_t group = 0;
        std::int64_t start = 0, end = 0;
        Totals* part = nullptr;
    };
    /// What lasts for one generation.
    struct generation_state {
        std::int64_t watermark = start_of_time; ///< of the job
        /// A summary stops workers of a program without one. They report no watermark, so groups
        /// publish once a commit of this generation has one, or if the job has a summary already.
        bool may_publish = false;
        bool holds_back = false;          ///< the last barrier has left something to publish
        bool awaits_last_windows = false; ///< at the last barrier, as the owner of group 0
        std::int64_t streams_closed = start_of_time;
        std::int64_t last_end = start_of_time; ///< of all windows that any group has sent
        bool may_have_complete = false;
        bool has_warned_of_drop = false;
        std::optional<std::pair<window_key, Totals>> complete = {};
        std::optional<stream::timestamp> progress = {};
        std::shared_ptr<const Totals> total = {}; ///< of the last commit, even if it is not whole
        std::size_t total_bytes = 0;
        typename tables::part_size largest = {};
    };

    static stream::timestamp time_of(std::int64_t time) {
        return stream::timestamp(std::chrono::milliseconds(time));
    }
    static void require_size(std::chrono::milliseconds size) {
        consumer_loop::require(size.count() > 0 && size <= max_size,
                               "the size of a window is 1 ms to 100 years");
    }
    std::int64_t closed_by(stream::timestamp watermark) const {
        if (watermark >= stream::end_of_time) return end_of_time;
        return sizes_.size != 0 ? sizes_.window_at(ms(watermark)).first
                                : window_sizes::round_down(ms(watermark), default_step_ms);
    }
    /// Whether no checkpoint has any of its inputs yet.
    static bool is_new(std::uint32_t group, const consumer_restore& from) {
        return std::ranges::none_of(from.input_groups, [&](const auto& input) {
            return input.second == group && !from.inputs.at(input.first).position.empty();
        });
    }
    void on_drop(std::uint32_t group) {
        run_.may_publish = true; // no checkpoint may have the new tables beside the old summaries
        log_(log_level::warning, "totals_dropped",
             "key group " + std::to_string(group) +
                 " has dropped its part of the running total, and of all windows that had not "
                 "come; those that are still open will be partial");
    }
    void restore_group(std::uint32_t id) {
        auto [size, closed] =
            tables_.marks.find(id, 0).value_or(std::pair(std::int64_t{0}, start_of_time));
        closed = (std::max)(closed, run_.watermark);
        groups_[id] = {size, closed, tables_.last_drop(id), size == sizes_.size};
        if (size == 0 || sizes_.size == 0) return;

        sizes_.check(size);
        for (const auto& table : {tables_.open, tables_.merged})
            if (const auto first = tables::first_until(table, id, end_of_time))
                sizes_.check(first->first.second - first->first.first);
        if (size == sizes_.size) return;
        std::int64_t end = closed < end_of_time ? closed : run_.watermark;
        tables_.open.scan(id, {}, {}, [&](const window_key& key, const Totals&) {
            end = (std::max)(end, key.second);
        });
        sizes_.check_former_end(end);
    }
    void set_committed(committed_value value) {
        const std::lock_guard held(committed_guard_);
        committed_ = std::move(value);
    }

    void receive(summary& received, std::uint64_t epoch, bool continues) {
        committed_value value{.total = nullptr, .epoch = epoch};
        const bool is_dropped = received.last_drop() < requested_drop();
        if (is_dropped) received = {};
        run_.total_bytes = tables::size_of(received.total);
        run_.progress = from_stored(received.progress.value());
        if (run_.may_publish && !is_dropped)
            value.total = std::make_shared<Totals>(std::move(received.total));
        run_.total = value.total;
        const bool misses_drop = lacks_drop(received.last_drop());
        if (misses_drop) warn_of_drop(received.last_drop());
        if (misses_drop || !received.has_whole_total()) value.total.reset();
        set_committed(std::move(value));
        if (!continues) return;

        run_.streams_closed = received.streams_closed.value().value_or(start_of_time);
        run_.may_have_complete = groups_.contains(0);
        for (const auto& [key, part] : received.windows) {
            if (sizes_.size != 0) check_window(key);
            run_.last_end = (std::max)(run_.last_end, key.second);
            if (groups_.contains(0)) crdt::merge(tables_.merged.update(0, key), part);
        }
    }

    /// Its groups decide, and not its program, which may omit a call that has taken effect.
    bool lacks_drop(std::uint32_t number) const {
        return std::ranges::any_of(groups_,
                                   [&](const auto& each) { return each.second.drop < number; });
    }
    void warn_of_drop(std::uint32_t number) {
        if (std::exchange(run_.has_warned_of_drop, true)) return;
        log_(log_level::warning, "window_partial",
             "only some key groups have had drop_totals(" + std::to_string(number) +
                 "), so windows and the total may be partial until all workers have that call");
    }
    void check_window(const window_key& key) const {
        sizes_.check(key.second - key.first);
        if (key != sizes_.window_at(key.first) && groups_.contains(0))
            log_(log_level::warning, "window_partial",
                 window_name(key.first) + " overlaps windows of another size, since the job's "
                                          "programs have differed in resize_windows");
    }

    /// Returns the group's watermark.
    std::int64_t publish_group(std::uint64_t epoch, group_progress& progress,
                               consumer_snapshot& into) {
        const std::uint32_t id = progress.group;
        group_state& group = groups_.at(id);
        group.has_stream = progress.watermark.has_value();
        close_until(id, group.has_stream ? closed_by(*progress.watermark) : run_.streams_closed);

        summary next;
        const std::optional<std::int64_t> held = send_windows(id, epoch, next.windows);
        const bool holds_back = held || !run_.may_publish;
        run_.holds_back = run_.holds_back || holds_back;
        progress.is_unfinished = holds_back || (reads_stream_ && group.closed < end_of_time);
        if (id == 0 && on_window_) {
            // The job's last epoch must not be left with more windows than fit its timeout.
            run_.awaits_last_windows = run_.watermark < end_of_time;
            if (run_.awaits_last_windows || next_complete()) progress.is_unfinished = true;
        }

        if (progress.progress) group.progress = progress.progress;
        const bool sends = !next.windows.empty() || group.progress;
        const bool has_changed = sends || group.is_summary_stale || tables_.has_changed_total(id);
        if (run_.may_publish && (has_changed || progress.is_damaged)) {
            next.total = tables_.total(id);
            if (group.has_stream) next.streams_closed.assign({}, group.closed);
            if (const auto time = std::exchange(group.progress, {}))
                next.progress.assign({}, ms(*time));
            if (group.drop != 0) next.drops.assign({}, group.drop);
            if (tables_.has_newer_total(id)) next.note_skipped_fields();
            into.summaries[id] = std::move(next);
            group.is_summary_stale = sends; // the next one must not repeat that
        }
        return (std::max)(held.value_or(group.closed), run_.watermark);
    }
    void close_until(std::uint32_t id, std::int64_t time) {
        group_state& group = groups_.at(id);
        const std::int64_t closed = (std::max)(group.closed, time);
        // Until the group reaches the boundary, a program with the former size may take it over.
        const bool is_resized = group.is_resized || closed >= sizes_.boundary;
        const std::int64_t size = sizes_.size == 0 ? group.size
                                  : is_resized     ? sizes_.size
                                                   : sizes_.former;
        if (closed == group.closed && size == group.size) return;
        group.closed = closed;
        group.size = size;
        group.is_summary_stale = true;
        tables_.marks.put(id, 0, {group.size, group.closed});
    }
    /// Returns the start of the first closed window that has to wait.
    std::optional<std::int64_t> send_windows(std::uint32_t id, std::uint64_t epoch,
                                             typename summary::window_map& into) {
        std::size_t sent = 0;
        while (auto first = tables::first_until(tables_.open, id, groups_.at(id).closed)) {
            auto& [key, part] = *first;
            if (key.second <= run_.watermark) {
                // Only a worker without windows lets the job's watermark pass a group's window.
                log_(log_level::warning, "window_partial",
                     window_name(key.first) + " lacks the part of key group " + std::to_string(id) +
                         ", which a program without windows has owned meanwhile");
            } else {
                const std::size_t size = tables::size_of(part) + sizeof(key);
                if (!run_.may_publish || !budget_.admits(id, epoch, sent, size)) return key.first;
                sent += size;
                into.merge(summary::window_map::lift(key, std::move(part)));
            }
            tables_.open.erase(id, key);
        }
        return std::nullopt;
    }

    tables tables_;
    consumer_logger log_;
    window_sizes sizes_;
    handler on_window_;
    bool reads_stream_ = false;
    bool has_warned_of_handler_ = false;

    summary_budget budget_;
    generation_state run_;
    last_window last_;
    std::map<std::uint32_t, group_state> groups_; ///< this worker's that have inputs

    mutable std::mutex committed_guard_;
    committed_value committed_;
};

/// A job without windows and totals.
template <>
class job_aggregates<std::monostate> {
public:
    using summary = std::monostate;
    job_aggregates(stream::keyed_state&, const consumer_logger&) {}
    static std::uint32_t requested_drop() { return 0; }
};

} // namespace joinery::extras::detail
