// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "consumer_context.hpp"
#include "input_notes.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

namespace joinery::extras::detail {

/// The latest event time of one input. Its records move it, and so does the option `idle`.
///
/// Unless it follows the clock, the progress of other inputs becomes a candidate, which this input
/// takes over if it stays quiet for another `idle`. So after an outage of all inputs, each has that
/// long to resume.
///
/// Invariant  the time never falls. Waits count only while a worker reads the input, and they go on
///            in the next generation.
class input_time {
    using clock = consumer_context::clock;
    using milliseconds = std::chrono::milliseconds;

public:
    /// A record may move the time by so much, and so far past the clock, without a check.
    static constexpr std::chrono::seconds tolerance{1};

    input_time(const consumer_context& context, bool follows_inputs)
        : context_(context), follows_inputs_(follows_inputs) {}

    void restore(stream::timestamp latest, const input_notes& stored) {
        latest_ = latest;
        lag_ = stored.lag();
        last_record_ = context_.now - milliseconds(stored.quiet_ms);
        if (!follows_inputs_) return;
        idle_barriers_ = is_idle() ? 2 : 0;
        candidate_ = from_stored(stored.candidate);
        candidate_since_ = context_.now - milliseconds(stored.candidate_ms);
        last_progress_ = from_stored(stored.last_progress);
    }

    stream::timestamp latest() const { return latest_; }
    clock::time_point last_record() const { return last_record_; }

    /// A record has come that is no dead letter, and no tombstone of a topic with time_of.
    void on_record() {
        last_record_ = context_.now;
        if (!unmoved_since_) unmoved_since_ = context_.now;
        idle_barriers_ = 0;
        candidate_.reset();
    }
    /// From now on a record's age is the lag of its producer, and not that of this reader.
    void on_backlog_read() { is_live_ = true; }
    /// The time that a record may move it to. One that is ahead of the clock stands for the
    /// present, less the producer's lag. After several in a row the producer no longer lags.
    stream::timestamp limited_by_clock(stream::timestamp time) {
        if (time <= context_.present + tolerance) [[likely]] {
            if (is_live_) lag_ = context_.wall - time;
            records_ahead_ = 0;
            return time;
        }
        if (records_ahead_ < max_outliers)
            ++records_ahead_;
        else
            lag_ = {};
        return context_.present - (std::max)(lag_, milliseconds(0));
    }
    /// The input's records have reached this time.
    void raise(stream::timestamp time) {
        if (time <= latest_) return;
        latest_ = time;
        has_progressed_ = true;
        unmoved_since_.reset();
    }
    /// At each barrier: the latest time, if records have moved it in this epoch.
    std::optional<stream::timestamp> take_progress() {
        if (is_idle() && idle_barriers_ < 2) ++idle_barriers_;
        return std::exchange(has_progressed_, false) ? std::optional(latest_) : std::nullopt;
    }

    /// `time` is the least progress of the inputs that have made any in the last epoch. It counts
    /// if this input was idle when that began, since otherwise all may have stopped together.
    void on_progress_elsewhere(stream::timestamp time) {
        const bool has_no_time = latest_ == stream::start_of_time && !unmoved_since_;
        if (idle_barriers_ < 2 && !has_no_time) return;
        last_progress_ = time;
        if (!candidate_) candidate_since_ = context_.now;
        candidate_ = (std::min)(candidate_.value_or(time), time);
    }
    /// Call it a few times a second, while the option `idle` is set and the input is caught up.
    void on_caught_up() {
        last_caught_up_ = context_.now;
        if (!is_idle()) return;
        const stream::timestamp before = latest_;
        if (!follows_inputs_)
            latest_ = (std::max)(latest_, context_.wall - options().idle);
        else if (candidate_ && context_.now >= candidate_since_ + options().idle)
            take_candidate();
        if (latest_ != before) reached_by_idle_ = latest_;
    }
    bool was_last_moved_by_idle() const { return reached_by_idle_ == latest_; }
    /// Whether `idle` moves it, or will once its waits are over. That includes the wait for another
    /// input to advance, since quiet inputs are no fault.
    bool is_moved_by_idle() const {
        return options().idle.count() != 0 && context_.now <= last_caught_up_ + context_.timeout;
    }

    /// Whether records keep coming, and for the timeout none has moved it.
    bool has_stopped() const {
        if (!unmoved_since_ || latest_ == stream::start_of_time) return false;
        return last_record_ > *unmoved_since_ + context_.timeout &&
               context_.now <= last_record_ + context_.timeout;
    }

    void save(input_notes& into) const {
        if (lag_ > tolerance) into.set_lag(lag_);
        into.quiet_ms = waited_since(last_record_);
        if (!candidate_) return;
        into.candidate = to_stored(candidate_);
        into.candidate_ms = waited_since(candidate_since_);
        into.last_progress = to_stored(last_progress_);
    }

private:
    static constexpr int max_outliers = 8;

    const consumer_options& options() const { return context_.options; }
    bool is_idle() const { return context_.now >= last_record_ + options().idle; }
    /// No wait is longer than `idle`, so the notes of an idle input do not change.
    std::int64_t waited_since(clock::time_point then) const {
        const auto waited = std::chrono::floor<milliseconds>(context_.now - then);
        return (std::min)(waited, options().idle).count();
    }
    void take_candidate() {
        latest_ = (std::max)(latest_, candidate_.value_or(latest_));
        candidate_ = last_progress_ > latest_ ? last_progress_ : std::nullopt;
        candidate_since_ = context_.now;
    }

    const consumer_context& context_;
    bool follows_inputs_;
    stream::timestamp latest_ = stream::start_of_time; ///< also of the record that is read ahead
    bool is_live_ = false;
    milliseconds lag_{0};   ///< of the last record that was not ahead of the clock
    int records_ahead_ = 0; ///< in a row
    std::optional<stream::timestamp> reached_by_idle_;
    bool has_progressed_ = false;
    clock::time_point last_record_;
    std::optional<clock::time_point> unmoved_since_; ///< the first record after the last raise
    clock::time_point last_caught_up_ = context_.now;

    int idle_barriers_ = 0; ///< since the last record, up to two
    std::optional<stream::timestamp> candidate_;
    std::optional<stream::timestamp> last_progress_; ///< of other inputs: the next candidate
    clock::time_point candidate_since_;
};

} // namespace joinery::extras::detail
