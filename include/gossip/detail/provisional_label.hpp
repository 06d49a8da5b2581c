// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

namespace joinery::gossip::detail {

/// A cluster label that a host has taken from --cluster, which may yet turn out to be the program's
/// own option. An engine that was made before that takes the replacement at its first tick.
struct provisional_label {
    std::string label;
    std::optional<std::string> replacement = {};
};

} // namespace joinery::gossip::detail
