// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../dead_letter.hpp"
#include "../../job_rules.hpp"
#include "../../timestamp.hpp"
#include "../../window_options.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace joinery::stream::detail {

/// The event time of one partition, or of one of its logs.
///
/// Invariant  the watermark is a function of the records and the marks. It follows the lesser time
///            of the last two accepted records, so one wrong timestamp seals nothing.
struct event_clock {
    window_options windows;
    timestamp watermark = start_of_time;
    timestamp previous = start_of_time; ///< of the last accepted record
    timestamp clock = start_of_time;    ///< of the mark that ends this batch
    bool has_heard = false;             ///< a record had a usable time
    timestamp ceiling = end_of_time;    ///< records move the watermark no further
    job_rules rules = newest_rules;
    const char* warning = nullptr; ///< about the last time that was ambiguous

    /// Rejects a record as late or future by its least and greatest time, or else advances the
    /// watermark. Precondition: windows.has_windows().
    [[gnu::always_inline]] std::optional<dead_reason> admit(timestamp least, timestamp greatest) {
        if (greatest > clock + windows.ahead) return dead_reason::future;
        has_heard = true;
        if (least <= start_of_time || (least < watermark && windows.pane_end(least) <= watermark))
            return dead_reason::late;
        timestamp reached = std::exchange(previous, least);
        if (least < reached) reached = least;
        if (clock < reached) reached = clock;
        if (ceiling < reached) reached = ceiling;
        if (reached - windows.delay > watermark) watermark = reached - windows.delay;
        return std::nullopt;
    }
};

} // namespace joinery::stream::detail
