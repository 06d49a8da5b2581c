// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "consumer_input.hpp"
#include "merge_wait.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// The inputs and timers of one key group, in one generation.
///
/// Invariant  records are handled by their event times, as far as the inputs are sorted. Before
///            each record, all timers up to the watermark have fired. The watermark never falls.
class input_group {
public:
    input_group(consumer_context& shared, std::uint32_t id)
        : context_(shared),
          id_(id),
          saved_(std::chrono::milliseconds(shared.watermarks.find(id, 0).value_or(
              stream::start_of_time.time_since_epoch().count()))),
          watermark_(saved_) {}

    std::deque<consumer_input> inputs; ///< of equal times, the first one's record comes first

    stream::timestamp watermark() const { return watermark_; }
    /// The watermark, or while a timer fires, that timer's time.
    stream::timestamp handler_watermark() const { return firing_.value_or(watermark_); }
    /// The watermark, or the time of a timer that is still to fire. Nothing without a stream.
    std::optional<stream::timestamp> settled_watermark() const {
        const auto is_table = [](const consumer_input& it) { return it.topic().options.is_table; };
        if (std::ranges::all_of(inputs, is_table)) return std::nullopt;
        return earliest_timer(context_.timers, watermark_).time;
    }
    /// All its inputs have ended, and all its timers have fired.
    bool has_ended() const {
        return has_ended_ ||
               (!inputs.empty() && std::ranges::all_of(inputs, &consumer_input::had_ended));
    }
    /// The input whose record is being handled.
    const consumer_input* current() const { return current_; }

    /// Whether that call will not be made again.
    bool has_passed(const handler_call& call) const {
        const auto is_due = [&](const consumer_timers& each) {
            return each.next_due(id_, call.time).has_value();
        };
        const auto is_before = [&](const consumer_input& each) {
            return each.name() == call.input && each.position().offset <= call.offset;
        };
        if (!call.input.empty()) return std::ranges::none_of(inputs, is_before);
        if (call.is_by_clock) return std::ranges::none_of(context_.clock_timers, is_due);
        return watermark_ >= call.time && std::ranges::none_of(context_.timers, is_due);
    }

    /// Handles so many records and timers at most, and returns their number.
    std::size_t advance(std::size_t most) {
        std::size_t done = 0;
        for (; done < most && !inputs.empty() && !context_.is_full(); ++done) {
            const survey found = peek_all();
            const bool is_blocked = must_wait(found);
            advance_watermark(found, is_blocked);
            if (fire_timer()) continue;
            has_ended_ = found.earliest == nullptr && !found.lacks_record;
            if (found.earliest == nullptr || is_blocked) break;
            if (context_.confirms_broadcasts && !found.earliest->is_confirmed()) {
                context_.needs_confirmation = true;
                break;
            }
            current_ = found.earliest;
            found.earliest->handle(watermark_);
            current_ = nullptr;
        }
        return done;
    }
    /// Fires so many timers by the clock at most, and returns their number.
    std::size_t fire_clock_timers(std::size_t most) {
        std::size_t done = 0;
        for (; done < most && !context_.is_full(); ++done) {
            const due_timer next = earliest_timer(context_.clock_timers, context_.wall);
            if (next.table == nullptr) break;
            try {
                next.table->fire_next(id_, next.time);
            } catch (...) {
                context_.failed_call = {.group = id_, .time = next.time, .is_by_clock = true};
                throw;
            }
        }
        return done;
    }
    /// If idle inputs follow others: the least time of the streams that records have moved in the
    /// epoch of the last barrier.
    std::optional<stream::timestamp> progress() const { return progress_; }
    /// Lets the idle inputs follow the progress of others.
    void follow(std::optional<stream::timestamp> progress) {
        if (!progress || !follows_inputs()) return;
        for (consumer_input& input : inputs) input.time().on_progress_elsewhere(*progress);
    }
    /// At a barrier.
    void save() {
        if (follows_inputs()) take_progress();
        if (std::exchange(saved_, watermark_) != watermark_)
            context_.watermarks.put(id_, 0, watermark_.time_since_epoch().count());
    }

private:
    /// What the inputs have at one moment.
    struct survey {
        consumer_input* earliest = nullptr; ///< whose next record comes first
        /// The least of the streams. A table counts only with the time of its next record.
        stream::timestamp watermark = stream::end_of_time;
        bool has_stream = false;
        bool has_stopped_input = false;
        bool lacks_record = false;       ///< an input that has not ended has no next record
        bool table_lacks_record = false; ///< such an input is a table
    };

    struct due_timer {
        const consumer_timers* table = nullptr; ///< null if none is due
        stream::timestamp time;
    };

    bool follows_inputs() const { return id_ < context_.following_groups; }
    void take_progress() {
        progress_.reset();
        for (consumer_input& input : inputs) {
            const std::optional<stream::timestamp> time = input.time().take_progress();
            if (time && !input.topic().options.is_table)
                progress_ = (std::min)(progress_.value_or(*time), *time);
        }
    }
    survey peek_all() {
        survey found;
        stream::timestamp earliest_time = stream::end_of_time;
        for (consumer_input& input : inputs) {
            const consumer_record* next = input.peek();
            const bool is_table = input.topic().options.is_table;
            if (next == nullptr && !input.has_ended()) {
                found.lacks_record = true;
                found.table_lacks_record = found.table_lacks_record || is_table;
            } else if (next != nullptr &&
                       (found.earliest == nullptr || input.merge_time() < earliest_time)) {
                found.earliest = &input;
                earliest_time = input.merge_time();
            }
            found.has_stopped_input = found.has_stopped_input || !input.problem().empty();
            found.has_stream = found.has_stream || !is_table;
            if (!is_table)
                found.watermark = (std::min)(found.watermark, input.watermark());
            else if (next != nullptr)
                found.watermark =
                    (std::min)(found.watermark, input.merge_time() - context_.options.delay);
        }
        return found;
    }
    bool must_wait(const survey& found) {
        if (found.earliest == nullptr) return false;
        return found.has_stopped_input || found.earliest->awaits_following() ||
               (found.lacks_record && !context_.must_drain &&
                merge_wait_.must_wait(inputs, *found.earliest, context_.now));
    }
    void advance_watermark(const survey& found, bool is_blocked) {
        // Without a stream it would reach end_of_time for good, though a stream may yet be added.
        if (!found.has_stream || found.watermark <= watermark_) return;
        // A table that is behind may have records that come before the next timer.
        if (found.table_lacks_record && found.earliest == nullptr)
            watermark_ =
                (std::max)(watermark_, merge_wait_.confirmed_watermark(inputs, found.watermark));
        else if (!found.table_lacks_record || !is_blocked)
            watermark_ = found.watermark;
    }
    /// Without a timer that is due, its time is `now`.
    due_timer earliest_timer(const std::vector<consumer_timers>& tables,
                             stream::timestamp now) const {
        due_timer earliest{nullptr, now};
        for (const consumer_timers& each : tables) {
            const std::optional<stream::timestamp> due = each.next_due(id_, earliest.time);
            if (due && (earliest.table == nullptr || *due != earliest.time))
                earliest = {&each, *due};
        }
        return earliest;
    }
    bool fire_timer() {
        const due_timer next = earliest_timer(context_.timers, watermark_);
        if (next.table == nullptr) return false;
        firing_ = next.time;
        try {
            next.table->fire_next(id_, next.time);
        } catch (...) {
            context_.failed_call = {.group = id_, .time = next.time};
            throw;
        }
        firing_.reset();
        return true;
    }

    consumer_context& context_;
    std::uint32_t id_;
    stream::timestamp saved_, watermark_;
    merge_wait merge_wait_;
    const consumer_input* current_ = nullptr;
    std::optional<stream::timestamp> firing_, progress_;
    bool has_ended_ = false;
};

} // namespace joinery::extras::detail
