// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/sequence/undo_stack.hpp"
#include "text.hpp"

#include <cstddef>
#include <string>

namespace joinery::crdt {

/// One editor's stack of erasures of one text. It is local: only the deltas are replicated.
/// undo_history undoes insertions too.
///
/// Cost       erase as text::slice; O(log n) and one anchor for each erased code point.
class text_undo {
public:
    /// from.erase(self, at, n), which can be undone. Returns the delta. Throws out_of_range.
    text erase(text& from, replica_id self, std::size_t at, std::size_t n) {
        return stack_.erase(from, self, at, n, from.slice(at, n));
    }

    /// Inserts the last erased text again; returns the delta, which is bottom if there is none.
    text undo(text& into, replica_id self) { return stack_.undo(into, self); }

    bool empty() const { return stack_.empty(); }

private:
    detail::undo_stack<text, std::string> stack_;
};

} // namespace joinery::crdt
