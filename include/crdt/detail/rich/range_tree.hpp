// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "bracket_places.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <tuple>
#include <utility>

namespace joinery::crdt::detail {

/// R1: two brackets with one id.
struct mark_range {
    dot id;
    const mark_style* style = nullptr;
    std::uint64_t turn = 0;
    sequence_place open, close;

    bool is_mark() const { return style->value.has_value(); }
    bool is_around(const sequence_place& letter) const {
        return precedes(open, letter) && precedes(letter, close);
    }
};

/// R3: of two ranges, the one that decides a letter in both. Either may be null.
inline const mark_range* greater(const mark_range* a, const mark_range* b) {
    if (a == nullptr || b == nullptr) return a == nullptr ? b : a;
    return std::tie(a->turn, a->id) < std::tie(b->turn, b->id) ? b : a;
}

/// What a search needs to know of one range or of several.
struct range_summary {
    const mark_range* earliest = nullptr; ///< the first to open
    const mark_range* latest = nullptr;   ///< the last to open
    const mark_range* greatest = nullptr;
    bool has_mark = false;

    explicit range_summary(const mark_range& one)
        : earliest(&one), latest(&one), greatest(&one), has_mark(one.is_mark()) {}

    /// Null if there are several.
    const mark_range* only() const { return earliest == latest ? earliest : nullptr; }
    /// If only one of the ranges in `more` is new here, naming it saves comparisons.
    void add(const range_summary& more, const mark_range* only_new = nullptr) {
        const auto is_new = [&](const mark_range* one) {
            return only_new == nullptr || one == only_new;
        };
        if (is_new(more.earliest) && precedes(more.earliest->open, earliest->open))
            earliest = more.earliest;
        if (is_new(more.latest) && precedes(latest->open, more.latest->open)) latest = more.latest;
        greatest = greater(greatest, more.greatest);
        has_mark = has_mark || more.has_mark;
    }
};

/// Ranges, to be found by the letters that they are around. It refers to them.
///
/// State      an AVL tree in the order of the closing brackets, with a summary of each subtree.
///            Typing with a changing format leaves many ranges that close in one gap. In this order
///            they are neighbours, so a few summaries stand for them all.
/// Cost       insert and erase O(log n). A search the same for each group of neighbours that are
///            around the place.
class range_tree {
public:
    bool empty() const { return root_ == nullptr; }
    /// Precondition for these two: it is not empty.
    const mark_range& first_to_open() const { return *root_->all.earliest; }
    const mark_range& last_to_close() const { return *outermost(*root_, right).range; }

    void insert(const mark_range& added) { insert(root_, std::make_unique<node>(added)); }
    /// Precondition: it is here.
    void erase(const mark_range& gone) noexcept { erase(root_, gone); }

    /// The range that decides a letter, or the gap behind a bracket; null if none is around it.
    const mark_range* decider(const sequence_place& letter) const {
        const mark_range* found = nullptr;
        search(letter, {}, [&](const range_summary& some) {
            if (greater(found, some.greatest) == found) return false;
            if (precedes(letter, some.earliest->open)) return false;
            if (some.only() == nullptr && precedes(letter, some.greatest->open)) return true;
            found = some.greatest;
            return false;
        });
        return found;
    }
    /// A mark that reaches into the letters from `first` to `last`, and for which accept(range)
    /// holds; null if there is none.
    template <class Accept>
    const mark_range* find_mark(const sequence_place& first, const sequence_place& last,
                                Accept accept) const {
        const mark_range* found = nullptr;
        search(first, {}, [&](const range_summary& some) {
            if (found != nullptr || !some.has_mark || precedes(last, some.earliest->open))
                return false;
            if (some.only() != nullptr && accept(*some.only())) found = some.only();
            return true;
        });
        return found;
    }

    /// The nearest bracket behind a letter; no place if there is none. If the letter's decider is
    /// given, brackets of ranges beneath it may be passed over.
    sequence_place next_bracket(const sequence_place& letter,
                                const mark_range* decider = nullptr) const {
        sequence_place found = decider != nullptr ? decider->close : nearest_closing(letter, right);
        search(letter, {}, [&](const range_summary& some) {
            if (greater(decider, some.greatest) == decider) return false;
            if (precedes(found, some.earliest->open) || !precedes(letter, some.latest->open))
                return false;
            if (!precedes(letter, some.earliest->open)) return true;
            found = some.earliest->open;
            return false;
        });
        return found;
    }
    /// The nearest bracket before a letter; no place if there is none.
    sequence_place previous_bracket(const sequence_place& letter) const {
        sequence_place found = nearest_closing(letter, left);
        search(letter, {}, [&](const range_summary& some) {
            if (precedes(letter, some.earliest->open)) return false;
            if (precedes(letter, some.latest->open)) return true;
            if (!found || precedes(found, some.latest->open)) found = some.latest->open;
            return false;
        });
        return found;
    }

    /// Calls f(bracket, bracket) for stretches that hold all letters that a range decides.
    template <class F>
    void for_decided(const mark_range& range, F f) const {
        constexpr int most_steps = 16; // the rest is one stretch
        sequence_place from = range.open;
        for (int step = 0; step != most_steps && precedes(from, range.close); ++step) {
            const mark_range* const top = decider(from);
            const sequence_place to = top == &range ? next_bracket(from, top) : top->close;
            if (top == &range) f(from, to);
            from = to;
        }
        if (precedes(from, range.close)) f(from, range.close);
    }

    /// The places between two others. No place stands for an end of the text.
    struct between {
        sequence_place from, to;
    };
    /// Calls f(range) for those whose brackets lie there.
    template <class F>
    void for_each(const between& opening, const between& closing, F f) const {
        search(closing.from, closing.to, [&](const range_summary& some) {
            if (opening.to && precedes(opening.to, some.earliest->open)) return false;
            if (opening.from && precedes(some.latest->open, opening.from)) return false;
            if (some.only() != nullptr) f(*some.only());
            return true;
        });
    }

private:
    enum side : std::uint8_t { left, right };
    static side opposite(side of) { return of == left ? right : left; }

    struct node;
    using link = std::unique_ptr<node>;
    struct node {
        explicit node(const mark_range& held) : range(&held), all(held) {}

        const mark_range* range;
        range_summary all;
        std::array<link, 2> below;
        int height = 1;
    };

    /// Calls enter(summary) for the ranges that close between two places. That of several ranges
    /// may also cover some that close behind `to`; if enter() returns true, its parts follow.
    template <class Enter>
    void search(const sequence_place& from, const sequence_place& to, Enter enter) const {
        search(root_.get(), from, to, enter);
    }
    template <class Enter>
    static void search(const node* at, const sequence_place& from, const sequence_place& to,
                       Enter& enter) {
        if (at == nullptr) return;
        const node *const lower = at->below[left].get(), *const higher = at->below[right].get();
        if (from && !precedes(from, at->range->close)) return search(higher, from, to, enter);
        if (to && precedes(to, at->range->close)) return search(lower, from, to, enter);
        if (!from && at->height > 1 && !enter(at->all)) return;
        search(lower, from, {}, enter);
        enter(range_summary(*at->range));
        search(higher, {}, to, enter);
    }
    sequence_place nearest_closing(const sequence_place& letter, side towards) const {
        sequence_place found;
        for (const node* at = root_.get(); at != nullptr;) {
            const side lies = precedes(letter, at->range->close) ? right : left;
            if (lies == towards) found = at->range->close;
            at = at->below[opposite(lies)].get();
        }
        return found;
    }
    static const node& outermost(const node& of, side towards) {
        return of.below[towards] ? outermost(*of.below[towards], towards) : of;
    }
    static side side_for(const mark_range& range, const node& at) {
        return precedes(range.close, at.range->close) ? left : right;
    }

    static void insert(link& at, link added) noexcept {
        if (!at) return void(at = std::move(added));
        const mark_range& range = *added->range;
        link& next = at->below[side_for(range, *at)];
        insert(next, std::move(added));
        at->all.add(next->all, &range);
        balance(at);
    }
    static void erase(link& at, const mark_range& gone) noexcept {
        if (at->range != &gone) {
            erase(at->below[side_for(gone, *at)], gone);
        } else if (at->below[left] && at->below[right]) {
            at->range = outermost(*at->below[right], left).range;
            erase(at->below[right], *at->range);
        } else {
            at = std::move(at->below[at->below[left] ? left : right]);
            return;
        }
        summarise(*at);
        balance(at);
    }

    static int height(const link& of) { return of ? of->height : 0; }
    static void measure(node& at) {
        at.height = 1 + (std::max)(height(at.below[left]), height(at.below[right]));
    }
    static void summarise(node& at) {
        at.all = range_summary(*at.range);
        for (const link& child : at.below)
            if (child) at.all.add(child->all);
    }
    static void balance(link& at) noexcept {
        const int tilt = height(at->below[right]) - height(at->below[left]);
        if (-1 <= tilt && tilt <= 1) return measure(*at);
        const side high = tilt > 0 ? right : left;
        link& child = at->below[high];
        if (height(child->below[opposite(high)]) > height(child->below[high]))
            lift(child, opposite(high));
        lift(at, high);
    }
    /// A rotation: a child takes the place of its parent.
    static void lift(link& parent, side which) noexcept {
        link child = std::move(parent->below[which]);
        parent->below[which] = std::move(child->below[opposite(which)]);
        child->all = parent->all;
        summarise(*parent);
        measure(*parent);
        child->below[opposite(which)] = std::move(parent);
        measure(*child);
        parent = std::move(child);
    }

    link root_;
};

} // namespace joinery::crdt::detail
