// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>

namespace joinery::extras::detail {

/// One input's part of a cut; see merge_wait.
struct input_cut {
    /// The records before this offset were there at the cut. Nothing if the end was unknown, and
    /// the input has not run dry since.
    std::optional<std::uint64_t> present = 0;
    /// The others wait until this input is here. Nothing until its source tells.
    std::optional<std::uint64_t> awaited = {};
};

} // namespace joinery::extras::detail
