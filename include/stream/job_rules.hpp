// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

namespace joinery::stream {

/// The rules by which a live job identifies files, reads fields, judges lateness and builds
/// sketches. A replay must reach the same state again, so a job records them in its sink when it
/// begins, and keeps them for life.
enum class job_rules : std::uint8_t { v0_3, v0_4, v0_5, v0_6, v1_0 };

namespace detail {
inline constexpr job_rules newest_rules = job_rules::v1_0;
}

} // namespace joinery::stream
