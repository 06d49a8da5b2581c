// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "consumer_input.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

namespace joinery::extras::detail {

/// Decides whether a key group's earliest record, or its watermark, must wait for other inputs.
///
/// State      a cut: the ends that the inputs had at one moment. Each input keeps its part.
/// Invariant  a record waits only until the others have reached the first cut that it is in. So a
///            backlog is merged in order, and a producer that never pauses cannot starve a join.
class merge_wait {
    using time_point = consumer_context::clock::time_point;

public:
    /// Whether an input without a next record may still have one that comes before `earliest`'s.
    bool must_wait(std::deque<consumer_input>& inputs, const consumer_input& earliest,
                   time_point now) {
        for (consumer_input& other : inputs) {
            if (other.has_next() || other.has_ended()) continue;
            if (!other.topic().source->can_confirm_end() && !other.is_awaited()) continue;
            if (!is_in_cut(earliest, now)) take_cut(inputs);
            if (has_reached_cut(other)) continue;
            expiry_ = now + lifetime_without_end;
            return true;
        }
        return false;
    }
    /// For a time when no input has a record, and the streams have this watermark. Returns the part
    /// of it for which the tables are read.
    stream::timestamp confirmed_watermark(std::deque<consumer_input>& inputs,
                                          stream::timestamp watermark) {
        const auto is_behind = [](const consumer_input& input) {
            return input.topic().options.is_table && input.is_awaited();
        };
        if (std::ranges::none_of(inputs, is_behind)) return watermark;
        if (!watermark_at_cut_) {
            watermark_at_cut_ = watermark;
            take_cut(inputs);
        }
        for (consumer_input& input : inputs)
            if (is_behind(input) && !has_reached_cut(input)) return stream::start_of_time;
        return *std::exchange(watermark_at_cut_, std::nullopt);
    }

private:
    /// A source of files does not tell its end, so its records count as in a cut until it runs dry,
    /// for this long at most. A cut for each record would let one through for each transaction.
    static constexpr std::chrono::seconds lifetime_without_end{1};

    bool is_in_cut(const consumer_input& input, time_point now) const {
        if (input.cut.present) return input.next_offset() < *input.cut.present;
        return now < expiry_ && !input.end_offset();
    }
    static void take_cut(std::deque<consumer_input>& inputs) {
        for (consumer_input& input : inputs) {
            input.cut.present = input.end_offset();
            if (!input.has_next())
                input.cut.present = input.cut.present.value_or(0);
            else if (input.cut.present)
                input.cut.present = (std::max)(*input.cut.present, input.next_offset() + 1);
        }
        // After all the ends above, so that each answer is later than they are.
        for (consumer_input& input : inputs) input.cut.awaited = input.request_end();
    }
    static bool has_reached_cut(consumer_input& input) {
        if (!input.cut.awaited) input.cut.awaited = input.poll_end();
        return input.cut.awaited && input.next_offset() >= *input.cut.awaited;
    }

    time_point expiry_;
    std::optional<stream::timestamp> watermark_at_cut_;
};

} // namespace joinery::extras::detail
