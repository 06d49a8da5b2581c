// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "live_partition.hpp"
#include "window_digest.hpp"

#include <algorithm>
#include <bit>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

template <class Lazy>
basic_live_partition<Lazy>::basic_live_partition(std::uint32_t p, partition_state from,
                                                 live_key key, sink_key confirmed,
                                                 std::optional<missing_range> lost,
                                                 const context& in, const newer_checkpoint* newer)
    : partition_(p),
      state_(std::move(from)),
      key_(std::move(key)),
      replay_(key_, state_.at().offset),
      steps_(std::move(confirmed)),
      base_offset_(newer != nullptr ? newer->base_offset : state_.at().offset),
      last_activity_(in.now) {
    if (newer != nullptr) {
        replay_.begin_at(newer->checkpoint, key_);
        awaits_base_ = std::ranges::count(key_.marks, replay::after_loss, &mark::input) != 0 &&
                       newer->checkpoint.offset() == key_.number;
    }
    if (lost) add_loss(*lost);
    if (key_.marks.empty())
        end_batch(in, key_.watermark, key_.base.offset != 0 || lost.has_value());
    else
        replay_until(state_.at().offset, in);
}

template <class Lazy>
std::vector<bookmark> basic_live_partition<Lazy>::files_to_replay() const {
    return replay_.files(key_);
}

template <class Lazy>
void basic_live_partition<Lazy>::generation(std::uint64_t number) {
    const std::uint64_t known = std::exchange(key_.at.generation, number);
    if (number == 0) key_.at.generation = known;
    if (known != 0 && known != key_.at.generation) input_changed({});
}

template <class Lazy>
bool basic_live_partition<Lazy>::enter_log(std::uint64_t offset, std::uint64_t log,
                                           const context& in) {
    if (!state_.windows().has_windows()) return false;
    is_unordered_ = log == log_run::unordered;
    if (rules() == job_rules::v0_3) return batch_.read.empty();
    if (is_unordered_ && batch_.read.empty()) limit_open_panes(in);
    if (log != state_.clocks().selected()) {
        record_activity(in);
        state_.clocks().select(log);
        batch_.logs.push_back({offset, log});
    }
    return !is_unordered_ && (batch_.read.empty() || logs_.find(log) == nullptr);
}

template <class Lazy>
void basic_live_partition<Lazy>::limit_open_panes(const context& in) {
    constexpr std::uint64_t default_bytes = std::uint64_t{256} << 20U;
    const std::uint64_t limit = in.options.max_open_bytes.value_or(default_bytes);
    if (needs_preview_ || state_.size() <= limit) return;
    if (!unread_) {
        needs_preview_ = true;
        return;
    }
    // Sealed panes make room by themselves, and sorted input keeps no more open than it must.
    if (state_.sealed_after(in.emitted, state_.watermark()) || state_.has_droppable(in.emitted))
        return;
    const window_options& windows = state_.windows();
    const std::chrono::hours repeated(windows.has_zone() ? 1 : 0);
    if (unread_->least() > clock().previous - windows.delay - 2 * windows.pane() - repeated) return;
    const std::string why = "the open windows of partition " + std::to_string(partition_) +
                            " exceed max_open_bytes, and records further on belong to the oldest; "
                            "raise that option, or set `in_order` if each log is sorted by time";
    if (in.options.max_open_bytes) throw source_failure(why);
    if (!std::exchange(has_warned_of_size_, true))
        push_event(worker_event_kind::source_warning, "memory keeps growing: " + why);
}

template <class Lazy>
void basic_live_partition<Lazy>::begin_preview(const context& in) {
    if (batch_.since) end_batch(in);
    unread_.emplace();
    push_event(worker_event_kind::source_warning,
               "the open windows exceed max_open_bytes, so the rest of the input is read twice to "
               "find those that are complete; set `in_order` if each log is sorted by time");
}

template <class Lazy>
void basic_live_partition<Lazy>::preview(const message& record, const context& in) {
    const std::optional<timestamp> time = state_.least_time(in.job, record, in.clock);
    if (!time) return;
    // Processing time will have moved on, and no floor passes the clock.
    const timestamp later = in.clock + std::chrono::milliseconds(1);
    if (time == in.clock && state_.least_time(in.job, record, later) == later) return;
    unread_->add(record.bookmark,
                 state_.windows().floor(std::clamp(*time, start_of_time, end_of_time)));
}

template <class Lazy>
void basic_live_partition<Lazy>::end_preview(const context& in) {
    needs_preview_ = false;
    end_batch(in);
}

template <class Lazy>
std::uint64_t basic_live_partition<Lazy>::update_logs(std::vector<log_status> all, bool is_fresh,
                                                      const context& in) {
    const window_options& windows = state_.windows();
    if (!windows.has_windows() || !replay_.is_done()) return 0;
    record_activity(in);
    const timestamp idle_before = windows.idle.count() != 0 ? in.clock - windows.idle : end_of_time;
    logs_.update(std::move(all), is_fresh, state_.clocks(), in.now,
                 in.ends_soon ? idle_before : start_of_time);
    if (rules() == job_rules::v0_3 || is_unordered_) return 0;
    const bool seals = windows.floor(logs_.floor(state_.clocks())) > state_.watermark();
    if (seals && !batch_.since && batch_.logs.empty() && accepts_records(in)) end_batch(in);
    const log_status* next = logs_.slowest(state_.clocks(), true);
    return next != nullptr ? next->id : 0;
}

template <class Lazy>
std::string basic_live_partition<Lazy>::slowest_log() const {
    const log_status* found = logs_.slowest(state_.clocks());
    return found != nullptr && logs_.size() > 1 && rules() != job_rules::v0_3 ? found->name : "";
}

template <class Lazy>
bool basic_live_partition<Lazy>::cannot_replay(std::string why, const context& in) {
    if (replay_.is_done() || stopped_ || !in.options.accept_loss) {
        if (!replay_.is_done()) why += "; restore the file, or set accept_loss to go on without it";
        input_changed(std::move(why));
        return false;
    }
    push_event(worker_event_kind::source_warning, std::move(why));
    const std::uint64_t end = replay_.batch_end(key_);
    replay_.accept_loss(end);
    replay_until(end, in);
    return true;
}

template <class Lazy>
bool basic_live_partition<Lazy>::lost(std::uint64_t first, std::uint64_t end, const context& in) {
    const missing_range gone{(std::max)(first, state_.at().offset), end};
    if (gone.first >= gone.end) return true;
    if (!replay_.is_done()) {
        if (in.options.accept_loss) replay_.accept_loss(end);
        replay_until(end, in);
        if (stopped_ && stopped_->why == stop_reason::input_changed)
            stopped_ = partition_failure::loss(stopped_->at, gone);
        return !replay_.is_done() || (accepts_records(in) && lost(first, end, in));
    }
    if (gone.first == 0) {
        push_event(worker_event_kind::starts_later, std::to_string(end));
    } else if (in.options.accept_loss) {
        add_loss(gone);
    } else {
        stop_at_checkpoint(partition_failure::loss(state_.at(), gone), {}, in);
        return true;
    }
    open_batch(in);
    state_.skip_to(end);
    return true;
}

template <class Lazy>
void basic_live_partition<Lazy>::end(const context& in) {
    if (!replay_.is_done()) replay_until(~std::uint64_t{0}, in);
    if (!accepts_records(in)) return;
    if (key_.watermark != end_of_time) end_batch(in, end_of_time);
    has_ended_ = true;
}

template <class Lazy>
void basic_live_partition<Lazy>::mark_if_due(const context& in, bool is_caught_up) {
    record_activity(in);
    if (stopped_ || !replay_.is_done() || !can_mark()) return;
    if (in.is_handing_over) {
        if (!is_at_checkpoint()) end_batch(in, start_of_time, true);
        return;
    }
    const window_options& windows = state_.windows();
    timestamp floor = start_of_time;
    if (is_caught_up && windows.has_windows() && windows.idle.count() != 0 &&
        in.now >= last_activity_ + windows.idle) {
        floor = in.clock - windows.idle - windows.delay;
        if (windows.floor(floor) <= state_.watermark()) floor = start_of_time;
    }
    // Dropping panes can wait for the open batch. A backlog cannot, since only a mark releases
    // windows. Nor can a new base, since a takeover replays from the one in the key.
    const bool is_due =
        next_base_.has_value() || is_checkpoint_due(in) ||
        (batch_.since ? in.now >= *batch_.since + in.options.emit_every || has_backlog(in)
                      : state_.has_droppable(in.emitted));
    if (is_due || floor != start_of_time) end_batch(in, floor);
}

template <class Lazy>
std::vector<job_checkpoint> basic_live_partition<Lazy>::take_checkpoints() {
    std::vector<job_checkpoint> all;
    for (pending_checkpoint& each : steps_.take_checkpoints()) {
        unstable_.push_back({{each.bytes.offset(), each.bytes.root()}, each.offset});
        all.push_back(std::move(each.bytes));
    }
    return all;
}

template <class Lazy>
void basic_live_partition<Lazy>::set_stable(std::uint64_t number) {
    std::erase_if(unstable_, [&](const base& each) {
        if (each.checkpoint.offset <= number) next_base_ = each;
        return each.checkpoint.offset <= number;
    });
}

template <class Lazy>
bool basic_live_partition<Lazy>::has_backlog(const context& in) const {
    const std::tuple asked(in.emitted, state_.watermark(), in.options.max_waiting);
    if (backlog_at_ == asked) return true;
    std::optional<timestamp> pane = state_.sealed_after(in.emitted, state_.watermark());
    if (!pane) return false;
    const auto room = (state_.watermark() - *pane) / state_.windows().pane(); // for further ones
    if (static_cast<std::uint64_t>(room) < in.options.max_waiting) return false;
    for (std::size_t i = 1; pane && i <= in.options.max_waiting; ++i)
        pane = state_.sealed_after(*pane, state_.watermark());
    if (pane) backlog_at_ = asked;
    return pane.has_value();
}

template <class Lazy>
void basic_live_partition<Lazy>::end_batch_if_full(const context& in) {
    // A step costs the sink a sync, in which time an aggregate counts some 10,000 records.
    const std::uint64_t limit = in.options.cut_every;
    const std::uint64_t size = limit < small_batch
                                   ? batch_.records
                                   : (std::min)(batch_.records, state_.batch_rows(batch_.records) +
                                                                    batch_.dead_letters.size());
    if (size >= limit || batch_.bytes >= max_batch_bytes || batch_.read.size() >= 64)
        end_batch(in);
    else
        batch_.next_size_check = batch_.records + (limit - size);
}

template <class Lazy>
void basic_live_partition<Lazy>::reject(const message& record, partition_state::rejection why,
                                        std::string place, const context& in) {
    if (state_.at().offset <= record.offset) {
        const position at{record.offset + 1, record.offset, digest_of(record.bytes), 0};
        return stop_at_checkpoint({stop_reason::bad_record, at, {}, {}},
                                  why.detail + (place.empty() ? "" : ", " + place), in);
    }
    batch_.dead_letters.push_back({why.reason, partition_, record.offset, std::move(place),
                                   std::move(why.detail), std::string(record.bytes)});
    report_dead_letter(batch_.dead_letters.back());
}

template <class Lazy>
void basic_live_partition<Lazy>::report_dead_letter(const dead_letter& last) {
    const std::uint64_t count = ++rejected_[static_cast<std::size_t>(last.reason)];
    if (!std::has_single_bit(count)) return;
    push_event(worker_event_kind::dead_letters,
               std::string(name_of(last.reason)) + " dead letters: " + std::to_string(count) +
                   ", the last at " +
                   (last.place.empty() ? "offset " + std::to_string(last.offset) : last.place) +
                   (last.detail.empty() ? "" : ": " + last.detail) +
                   (last.reason == dead_reason::late ? why_late() : ""));
}

template <class Lazy>
std::string basic_live_partition<Lazy>::why_late() const {
    if (rules() == job_rules::v0_3 && (is_unordered_ || logs_.size() > 1))
        return "; this job began with release 0.3, so all files of a pattern share one watermark, "
               "also with `complete`. A new sink and new folders get today's rules";
    if (is_unordered_ && state_.watermark() != start_of_time)
        return "; its window was sealed before, so the `complete` input may have changed";
    const log_status* own = logs_.find(state_.clocks().selected());
    if (own == nullptr) return {};
    if (logs_.size() > 1 && state_.clocks().watermark_of(own->id) == state_.watermark())
        return "; the log " + own->name +
               " is behind the watermark of its partition, as after it "
               "has appeared late or been idle";
    return "; the log " + own->name + " is out of order by more than `delay`, or was idle";
}

template <class Lazy>
void basic_live_partition<Lazy>::record_activity(const context& in) {
    if (!state_.take_activity()) return;
    last_activity_ = in.now;
    logs_.record_activity(state_.clocks(), in.now);
}

template <class Lazy>
void basic_live_partition<Lazy>::add_loss(const missing_range& gone) {
    add_loss(gone.first, gone.first < gone.end ? gone.text() : "no offsets");
}

template <class Lazy>
void basic_live_partition<Lazy>::add_loss(std::uint64_t offset, const std::string& what) {
    batch_.dead_letters.push_back({dead_reason::lost, partition_, offset, {}, what, {}});
    push_event(worker_event_kind::records_lost, what);
}

template <class Lazy>
void basic_live_partition<Lazy>::continue_after_loss(const missing_range& gone, const context& in) {
    if (key_.marks.size() + 2 > live_key::max_marks)
        return input_changed("its key is full, so accept_loss needs a higher job_version");
    state_.adopt(key_);
    if (gone.first < gone.end) add_loss(gone.first, "records among " + gone.text());
    const mark next{
        key_.at.offset, replay::after_loss, in.clock, start_of_time, in.emitted, false, {}, {}};
    add_mark(next, std::exchange(batch_, {}), in);
    end_batch(in, start_of_time, true);
    awaits_base_ = true;
}

template <class Lazy>
void basic_live_partition<Lazy>::replay_until(std::uint64_t offset, const context& in) {
    if (stopped_ || replay_.is_done()) return;
    stop_on_throw([&] {
        if (const auto differs = replay_.replay_until(offset, in.job, key_, state_))
            stop(*differs, differs->why == stop_reason::two_results ? version_advice : "");
    });
    if (!replay_.is_done()) return;
    steps_.replayed(make_report(), replay_.take_checkpoints());
    if (!key_.marks.back().is_checkpoint && has_records_since_checkpoint()) dirty_since_ = in.now;
    if (const auto& gone = replay_.loss()) continue_after_loss(*gone, in);
    // The replay shows that the rules agree so far, so a new version does not need the old tzdata.
    if (has_other_zones())
        stop_at_checkpoint({stop_reason::two_results, key_.at, key_.root, {}}, other_zone_rules,
                           in);
}

template <class Lazy>
bool basic_live_partition<Lazy>::has_other_zones() const {
    return !is_digest_of(key_.windows, state_.windows(), rules());
}

template <class Lazy>
bool basic_live_partition<Lazy>::has_records_since_checkpoint() const {
    const auto last = std::find_if(key_.marks.rbegin(), key_.marks.rend(),
                                   [](const mark& each) { return each.is_checkpoint; });
    return key_.marks.back().end != (last == key_.marks.rend() ? base_offset_ : last->end);
}

template <class Lazy>
void basic_live_partition<Lazy>::end_batch(const context& in, timestamp floor, bool is_checkpoint) {
    if (stopped_) return;
    if (!dirty_since_ && (batch_.since || state_.has_droppable(in.emitted)))
        dirty_since_ = batch_.since.value_or(in.now);
    record_activity(in);
    if (rules() != job_rules::v0_3 && !is_unordered_)
        floor = (std::max)(floor, logs_.floor(state_.clocks()));
    if (unread_ && !needs_preview_) {
        for (const bookmark& each : batch_.read) unread_->pass(each);
        floor = (std::max)(floor, (std::min)(unread_->least(), in.clock - state_.windows().delay));
    }
    advance_base();
    const auto last = std::find_if(key_.marks.rbegin(), key_.marks.rend(),
                                   [](const mark& each) { return each.is_checkpoint; });
    const auto since = static_cast<std::size_t>(last - key_.marks.rbegin());
    // The last mark before a pause is a checkpoint, so that a new version can take over.
    is_checkpoint = is_checkpoint || is_checkpoint_due(in) ||
                    since + 1 >= marks_between_checkpoints ||
                    key_.marks.size() + 1 >= live_key::max_marks;
    // So is the last one of all. Panes that only wait for their windows are not worth one.
    if ((std::max)(floor, state_.watermark()) == end_of_time)
        is_checkpoint = is_checkpoint || !state_.has_undroppable(in.emitted);
    if (is_checkpoint) dirty_since_.reset();
    batch done = std::exchange(batch_, {});
    const mark next{state_.at().offset,
                    state_.input(),
                    done.since ? state_.clock() : in.clock,
                    floor,
                    in.emitted,
                    is_checkpoint,
                    std::move(done.read),
                    std::move(done.gone),
                    std::move(done.logs)};
    add_mark(next, std::move(done), in);
}

template <class Lazy>
void basic_live_partition<Lazy>::add_mark(const mark& next, batch done, const context& in) {
    stop_on_throw([&] { add_step(next, state_.end_batch(in.job, next), std::move(done)); });
    if (auto text = state_.take_warning())
        push_event(worker_event_kind::source_warning, std::move(*text));
    if (!stopped_ || !state_.drop_batch(key_.at)) return;
    if (!key_.marks.empty() && key_.marks.back().is_checkpoint) return;
    const mark last{key_.at.offset, 0, in.clock, start_of_time, in.emitted, true, {}, {}};
    stop_on_throw([&] { add_step(last, state_.end_batch(in.job, last), {}); });
}

template <class Lazy>
void basic_live_partition<Lazy>::advance_base() {
    if (!next_base_) return;
    key_.marks.erase(key_.marks.begin(),
                     key_.marks.end() - static_cast<std::ptrdiff_t>(marks_after_base()));
    key_.base_line = key_.line;
    key_.base = next_base_->checkpoint;
    key_.after_loss.reset();
    awaits_base_ = false;
    base_offset_ = std::exchange(next_base_, std::nullopt)->offset;
}

template <class Lazy>
void basic_live_partition<Lazy>::add_step(const mark& next, partition_state::result made,
                                          batch done) {
    key_.marks.push_back(next);
    key_.number = state_.number();
    key_.at = {next.end, state_.at().last, state_.at().digest, key_.at.generation};
    key_.watermark = state_.watermark();
    key_.root = state_.root();
    key_.files = state_.files();
    key_.files.resize((std::min)(key_.files.size(), live_key::max_files));
    key_.counted += done.records;
    for (const dead_letter& each : done.dead_letters) {
        ++key_.dead_letters[static_cast<std::size_t>(each.reason)];
        if (each.reason != dead_reason::lost) --key_.counted;
    }
    *made.step = {step_kind::commit,
                  sink_slot::partition(partition_),
                  {},
                  key_.bytes(),
                  std::move(done.dead_letters)};
    std::optional<pending_checkpoint> checkpoint;
    if (made.checkpoint) checkpoint = {std::move(*made.checkpoint), next.end};
    steps_.push(std::move(made.step), make_report(), std::move(checkpoint));
}

template <class Lazy>
partition_report basic_live_partition<Lazy>::make_report() {
    while (const auto next = state_.sealed_after(last_pane_, key_.watermark)) last_pane_ = *next;
    return {key_.number,    key_.at.offset, base_offset_,
            key_.watermark, last_pane_,     key_.dead_letters};
}

template <class Lazy>
void basic_live_partition<Lazy>::stop(const partition_failure& why, std::string problem) {
    if (stopped_) return;
    stopped_ = why;
    problem_ = std::move(problem);
    if (why.why == stop_reason::two_results && !replay_.is_done() && has_other_zones())
        problem_ = "this worker's time zone rules are not the job's; run it with the earlier ones "
                   "and end it by SIGTERM, before you raise job_version";
}

template <class Lazy>
void basic_live_partition<Lazy>::stop_at_checkpoint(const partition_failure& why,
                                                    std::string problem, const context& in) {
    if (state_.at().offset != key_.at.offset || !key_.marks.back().is_checkpoint)
        end_batch(in, start_of_time, true);
    stop(why, std::move(problem));
}

template <class Lazy>
void basic_live_partition<Lazy>::push_event(worker_event_kind kind, std::string text) {
    events_.push_back({kind, partition_, std::move(text), {}, {}});
}

} // namespace joinery::stream::detail
