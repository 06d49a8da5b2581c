// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

namespace joinery::gossip::detail {

/// What a host decides for the engines that are made from its identity, over the program's config.
struct host_overrides {
    /// Replaces config::spanning_tree when the engine is made.
    std::optional<bool> spanning_tree = {};
};

} // namespace joinery::gossip::detail
