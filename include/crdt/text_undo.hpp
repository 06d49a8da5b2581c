// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "anchor.hpp"
#include "text.hpp"

#include <cstddef>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace joinery::crdt {

/// One editor's stack of erasures of one text. It is local: only the deltas are replicated.
///
/// State      for each erasure the text and its left neighbour; for each restored code point its
///            successor, since what is inserted again has a new place and old anchors miss it.
/// Cost       erase as text::slice; O(log n) and one anchor for each erased code point.
class text_undo {
public:
    /// from.erase(self, at, n), which can be undone. Returns the delta. Throws out_of_range.
    text erase(text& from, replica_id self, std::size_t at, std::size_t n) {
        erasure made{from.anchor(at, after), from.slice(at, n), {}};
        for (std::size_t i = 1; i <= n; ++i) made.places.push_back(from.anchor(at + i, after));
        stack_.push_back(std::move(made));
        return from.erase(self, at, n);
    }

    /// Inserts the last erased text again; returns the delta, which is bottom if there is none.
    text undo(text& into, replica_id self) {
        if (stack_.empty()) return {};
        const erasure& last = stack_.back();
        anchor left = last.left;
        for (auto next = restored_.find(left); next != restored_.end(); next = restored_.find(left))
            left = next->second;
        std::size_t at = into.offset(left);
        text delta = into.insert(self, at, last.erased);
        for (const anchor& place : last.places) restored_[place] = into.anchor(++at, after);
        stack_.pop_back();
        if (stack_.empty()) restored_.clear();
        return delta;
    }

    bool empty() const { return stack_.empty(); }

private:
    struct erasure {
        anchor left;
        std::string erased;
        std::vector<anchor> places;
    };

    std::vector<erasure> stack_;
    std::map<anchor, anchor> restored_;
};

} // namespace joinery::crdt
