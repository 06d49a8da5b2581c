// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "rich_view.hpp"

#include <algorithm>
#include <cstddef>
#include <set>
#include <utility>
#include <vector>

#include <boost/container/small_vector.hpp>

namespace joinery::crdt::detail {

/// R7 and R8: the ranges of one name that an edit makes useless, when it erases some letters or
/// gives them a new range.
///
/// Cost       O(log n) for each range that decides one of the letters, or lies within them. For
///            each that loses letters, the same for the brackets up to the nearest letter it keeps.
class dead_ranges {
public:
    dead_ranges(const rich_view& text, const range_tree& ranges, const selection& edited)
        : text_(text), ranges_(ranges), edited_(edited) {
        if (edited.is_plain()) return;
        find_dead();
        for (const mark_range* unmark : hiding_) {
            const auto hides = [&](const sequence_place& letter, const mark_range* decider) {
                return decider == unmark && live_mark(letter, letter) != nullptr;
            };
            if (!dead_.contains(unmark) && !has_letter_outside(*unmark, hides))
                dead_.insert(unmark);
        }
    }

    std::set<const mark_range*> all() && { return std::move(dead_); }
    /// A mark that will still be around one of the edited letters; null if there is none.
    const mark_range* mark_beneath() const { return live_mark(edited_.first, edited_.last); }

private:
    void find_dead() {
        boost::container::small_vector<const mark_range*, 8> losers;
        const mark_range *first = nullptr, *decider = nullptr;
        for (sequence_place letter = edited_.first; letter;) {
            decider = ranges_.decider(letter);
            if (is_same(letter, edited_.first)) first = decider;
            const bool is_unmark = decider != nullptr && !decider->is_mark();
            if (decider != nullptr) losers.push_back(decider);
            if (is_unmark && live_mark(letter, letter) != nullptr) hiding_.insert(decider);
            // What lies beneath an unmark matters only until it is known to hide a mark.
            letter =
                next_edited(letter, is_unmark && !hiding_.contains(decider) ? nullptr : decider);
        }
        ranges_.for_each({edited_.previous, edited_.last}, {edited_.first, edited_.next},
                         [&](const mark_range& within) { dead_.insert(&within); });
        std::ranges::sort(losers);
        losers.erase(std::ranges::unique(losers).begin(), losers.end());
        for (const mark_range* range : losers) {
            // The decider of a letter also decides a neighbour, unless a bracket lies between.
            const bool goes_on = (range == first && edited_.touches_previous) ||
                                 (range == decider && edited_.touches_next);
            if (!goes_on && !dead_.contains(range)) judge(*range);
        }
    }
    /// Notes a range that decides no other letter, and the unmarks that have hidden it.
    void judge(const mark_range& range) {
        std::vector<const mark_range*> unmarks;
        const auto decides = [&](const sequence_place&, const mark_range* decider) {
            if (range.is_mark() && !decider->is_mark()) unmarks.push_back(decider);
            return decider == &range;
        };
        if (has_letter_outside(range, decides)) return;
        dead_.insert(&range);
        hiding_.insert(unmarks.begin(), unmarks.end());
    }
    const mark_range* live_mark(const sequence_place& first, const sequence_place& last) const {
        return ranges_.find_mark(first, last,
                                 [&](const mark_range& mark) { return !dead_.contains(&mark); });
    }

    /// Whether holds(letter, decider) for a letter of a range that is not edited. It tries one
    /// letter of each stretch between brackets, outwards from the edit and on both sides in turn.
    template <class Holds>
    bool has_letter_outside(const mark_range& range, Holds holds) const {
        sequence_place left = edited_.previous, right = edited_.next;
        if (left && precedes(range.close, left)) left = text_.letter_before(range.close);
        if (right && precedes(right, range.open)) right = text_.letter_behind(range.open);
        // Beneath a greater mark the range decides nothing, and unmarks still hide that mark.
        const auto is_passed = [&](const mark_range* decider) {
            return decider != &range && (decider->is_mark() || !range.is_mark());
        };
        const auto decider_within = [&](const sequence_place& letter) {
            return letter && range.is_around(letter) ? ranges_.decider(letter) : nullptr;
        };
        while (true) {
            const mark_range* const a = decider_within(left);
            if (a != nullptr && holds(left, a)) return true;
            const mark_range* const b = decider_within(right);
            if (b != nullptr && holds(right, b)) return true;
            if (a == nullptr && b == nullptr) return false;
            if (a != nullptr)
                left = text_.letter_before(is_passed(a) ? a->open : ranges_.previous_bracket(left));
            if (b != nullptr)
                right = text_.letter_behind(is_passed(b) ? b->close : ranges_.next_bracket(right));
        }
    }
    /// The first letter of the next stretch among the edited ones.
    sequence_place next_edited(const sequence_place& letter, const mark_range* decider) const {
        if (is_same(letter, edited_.last)) return {};
        const sequence_place bracket = ranges_.next_bracket(letter, decider);
        return bracket && precedes(bracket, edited_.last) ? text_.letter_behind(bracket)
                                                          : sequence_place{};
    }

    const rich_view& text_;
    const range_tree& ranges_;
    const selection& edited_;
    std::set<const mark_range*> hiding_; ///< unmarks that hid a mark where something changes
    std::set<const mark_range*> dead_;
};

} // namespace joinery::crdt::detail
