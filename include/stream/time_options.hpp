// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "notation.hpp"
#include "timestamp.hpp"

#include <cstdint>
#include <optional>
#include <string_view>

namespace joinery::stream {

/// What a local time means that occurs twice, or never, because the clocks are changed.
enum class ambiguous_time : std::uint8_t {
    by_watermark, ///< the second occurrence once its log has passed the first; missing: `later`
    earlier,
    later,
    reject ///< throws bad_field
};

/// How to read one time; see docs/extras/formats.md.
struct time_options {
    std::string_view pattern = {};          ///< as of strptime, such as "%b %e %T"
    std::optional<time_format> format = {}; ///< if there is no pattern; none: as the source says
    /// A time without a year is the last such time up to a week after this. None: the job's clock.
    std::optional<timestamp> written_by = {};
    ambiguous_time ambiguous = ambiguous_time::by_watermark;
};

} // namespace joinery::stream
