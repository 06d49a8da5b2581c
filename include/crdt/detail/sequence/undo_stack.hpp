// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../anchor.hpp"
#include "../../replica_id.hpp"

#include <cstddef>
#include <map>
#include <utility>
#include <vector>

namespace joinery::crdt::detail {

/// The erasures of one text or list. `Elements` is what its insert takes.
///
/// State      for each erasure the elements and their left neighbour; for each restored element its
///            successor, since what is inserted again has a new place and old anchors miss it.
/// Cost       O(log n) and one anchor for each erased element.
template <class Sequence, class Elements>
class undo_stack {
public:
    /// `erased` is a copy of those n elements.
    Sequence erase(Sequence& from, replica_id self, std::size_t at, std::size_t n,
                   Elements erased) {
        erasure made{from.anchor(at, after), std::move(erased), {}};
        for (std::size_t i = 1; i <= n; ++i) made.places.push_back(from.anchor(at + i, after));
        stack_.push_back(std::move(made));
        return from.erase(self, at, n);
    }

    Sequence undo(Sequence& into, replica_id self) {
        if (stack_.empty()) return {};
        const erasure& last = stack_.back();
        anchor left = last.left;
        for (auto next = restored_.find(left); next != restored_.end(); next = restored_.find(left))
            left = next->second;
        std::size_t at = into.offset(left);
        Sequence delta = into.insert(self, at, last.erased);
        for (const anchor& place : last.places) restored_[place] = into.anchor(++at, after);
        stack_.pop_back();
        if (stack_.empty()) restored_.clear();
        return delta;
    }

    bool empty() const { return stack_.empty(); }

private:
    struct erasure {
        anchor left;
        Elements erased;
        std::vector<anchor> places;
    };

    std::vector<erasure> stack_;
    std::map<anchor, anchor> restored_;
};

} // namespace joinery::crdt::detail
