// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/sequence/undo_stack.hpp"
#include "list.hpp"

#include <cstddef>
#include <utility>
#include <vector>

namespace joinery::crdt {

/// One editor's stack of erasures of one list. It is local: only the deltas are replicated.
///
/// Cost       O(log n), a copy and one anchor for each erased element.
template <class T>
class list_undo {
public:
    /// from.erase(self, at, n), which can be undone. Returns the delta. Throws out_of_range.
    list<T> erase(list<T>& from, replica_id self, std::size_t at, std::size_t n = 1) {
        std::vector<T> erased;
        for (std::size_t i = 0; i < n; ++i) erased.push_back(from[at + i]);
        return stack_.erase(from, self, at, n, std::move(erased));
    }

    /// Inserts the last erased elements again; returns the delta, bottom if there are none.
    list<T> undo(list<T>& into, replica_id self) { return stack_.undo(into, self); }

    bool empty() const { return stack_.empty(); }

private:
    detail::undo_stack<list<T>, std::vector<T>> stack_;
};

} // namespace joinery::crdt
