// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "consumer_input.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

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
    /// All its inputs have ended, and all its timers have fired.
    bool has_ended() const {
        return has_ended_ ||
               (!inputs.empty() && std::ranges::all_of(inputs, &consumer_input::had_ended));
    }
    /// The input whose record is being handled.
    const consumer_input* current() const { return current_; }

    /// Handles so many records and timers at most, and returns their number. With `must_drain` it
    /// waits for no input.
    std::size_t advance(std::size_t most, bool must_drain) {
        std::size_t done = 0;
        for (; done < most && !inputs.empty() && !context_.is_full(); ++done) {
            bool is_blocked = false;
            consumer_input* const next = earliest_input(must_drain, is_blocked);
            if (fire_timer()) continue;
            has_ended_ = watermark_ == stream::end_of_time &&
                         std::ranges::all_of(inputs, &consumer_input::has_ended);
            if (next == nullptr || is_blocked) break;
            current_ = next;
            next->handle(watermark_);
            current_ = nullptr;
        }
        return done;
    }
    /// At a barrier.
    void save() {
        if (std::exchange(saved_, watermark_) != watermark_)
            context_.watermarks.put(id_, 0, watermark_.time_since_epoch().count());
    }

private:
    /// Also moves the watermark.
    consumer_input* earliest_input(bool must_drain, bool& is_blocked) {
        consumer_input* earliest = nullptr;
        stream::timestamp time = stream::end_of_time, least = stream::end_of_time;
        for (consumer_input& each : inputs) {
            const consumer_record* next = each.peek();
            if (next != nullptr && (earliest == nullptr || next->event_time < time)) {
                earliest = &each;
                time = next->event_time;
            }
            least = (std::min)(least, each.watermark());
        }
        watermark_ = (std::max)(watermark_, least);
        if (earliest == nullptr) return nullptr;
        for (const consumer_input& each : inputs)
            is_blocked = is_blocked || !each.problem().empty() ||
                         (!must_drain && !each.has_next() && each.is_awaited());
        return earliest;
    }
    bool fire_timer() {
        const consumer_timers* earliest = nullptr;
        stream::timestamp time = watermark_;
        for (const consumer_timers& each : context_.timers) {
            const std::optional<stream::timestamp> due = each.next_due(id_, time);
            if (!due || (earliest != nullptr && *due == time)) continue;
            earliest = &each;
            time = *due;
        }
        if (earliest != nullptr) earliest->fire_next(id_, time);
        return earliest != nullptr;
    }

    consumer_context& context_;
    std::uint32_t id_;
    stream::timestamp saved_, watermark_;
    const consumer_input* current_ = nullptr;
    bool has_ended_ = false;
};

} // namespace joinery::extras::detail
