// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../crdt/text.hpp"
#include "../crdt/text_span.hpp"

#include <span>

namespace joinery::gossip {

/// What a watch of one text reports: see text_at.
struct text_change {
    /// Each offset holds once the splices before it are done. They are valid during the call. There
    /// is at least one, unless only the marks of a rich text have changed.
    std::span<const crdt::splice> splices;
    /// Whether an update of the watched document, engine or replica has made the change. An undo is
    /// one too. It is false for the initial text, and for the change that follows a resync.
    bool is_local = false;
    /// Of a rich text: spans of the new text that hold all new letters and all changed marks. Each
    /// replaces the marks of its letters, once all splices are done.
    std::span<const crdt::text_span> spans = {};
};

} // namespace joinery::gossip
