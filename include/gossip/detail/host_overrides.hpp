// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

namespace joinery::gossip::detail {

/// What a host decides for the engines that are made from its identity, over the program's config.
/// It travels in the field `provisional_cluster` of both, so that it needs no public name.
struct host_overrides {
    /// Replaces config::spanning_tree when the engine is made.
    std::optional<bool> spanning_tree = {};

    /// A cluster label that the host has taken from --cluster, which may yet turn out to be the
    /// program's own option. An engine that was made before that takes the replacement at its first
    /// tick.
    std::string label = {};
    std::optional<std::string> replacement = {};
};

} // namespace joinery::gossip::detail
