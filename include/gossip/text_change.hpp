// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../crdt/text.hpp"

#include <span>

namespace joinery::gossip {

/// What a watch of one text reports: see text_at.
struct text_change {
    /// At least one. Each offset holds once the splices before it are done. They are valid during
    /// the call.
    std::span<const crdt::splice> splices;
    /// Whether an update of the watched document, engine or replica has made the change. An undo is
    /// one too. It is false for the initial text, and for the change that follows a resync.
    bool is_local = false;
};

} // namespace joinery::gossip
