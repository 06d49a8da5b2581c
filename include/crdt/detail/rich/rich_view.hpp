// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../sequence_error.hpp"
#include "../sequence/sequence_store.hpp"
#include "range_index.hpp"

#include <cstddef>
#include <vector>

namespace joinery::crdt::detail {

using rich_store = sequence_store<rich_items>;

/// The letters between two offsets in code points.
struct stretch {
    std::size_t from = 0, to = 0;
};

/// Some letters that follow each other, by offset and by place. Beyond an end there is no place.
struct selection {
    std::size_t from = 0, to = 0; ///< equal for letters that are about to be inserted
    sequence_place previous, first, last, next;
    std::size_t start = 0, end = 0; ///< the elements up to the previous letter, and up to the last
    /// Whether it is known that no bracket lies before the first letter, or behind the last.
    bool touches_previous = false, touches_next = false;

    /// Whether each letter is in the same ranges as the previous or the next letter. None of those
    /// ranges can die then.
    bool is_plain() const {
        const std::size_t brackets = (end - start) - (to - from); // before or among the letters
        return from != to && brackets <= (touches_next ? 1U : 0U);
    }
};

/// The elements of a rich text, found by the offsets of its letters. Valid until the text changes.
///
/// Cost       O(log n) for an offset.
class rich_view {
public:
    using unit = std::size_t rich_size::*;
    struct element {
        sequence_place place;
        rich_items::payload value;
    };

    explicit rich_view(const sequence_body<rich_items>& body) : body_(body) {}
    /// Returns f(view) for a store.
    template <class F>
    static decltype(auto) with(const rich_store& store, F f) {
        return store.with_body([&](const auto& body) { return f(rich_view(body)); });
    }

    const sequence_body<rich_items>& body() const { return body_; }
    const range_index& index() const { return body_.index(); }
    const rich_size& size() const { return body_.in_order().size(); }

    /// What lies before the first gap that has so much of a unit before it. Throws out_of_range,
    /// inside_character.
    rich_size seek(unit in, std::size_t at) const {
        if (at > size().*in) throw out_of_range();
        rich_size done;
        if (at == 0) return done;
        const auto* const leaf = body_.in_order().leaf_of(in, at, done).first;
        const rich_size& here = leaf->size();
        if (here.bytes == here.letters && in != &rich_size::count)
            return done += in_ascii(leaf->items(), at - done.*in);
        // No unit is smaller than a byte, so a step of as many bytes as are missing is not too far.
        for (rich_items::piece rest = leaf->items(); done.*in < at;) {
            std::size_t step = at - done.*in;
            while (step < rest.size() && !characters::begins(rest.text[step])) ++step;
            const rich_items::piece some = rich_items::part(rest, 0, step);
            done += rich_items::measure(some, characters::count(some.text));
            rest = rich_items::part(rest, step, rest.size() - step);
        }
        if (done.*in != at) throw inside_character();
        return done;
    }
    /// The number of elements up to the last of so many letters.
    std::size_t elements_for(std::size_t letters) const {
        return seek(&rich_size::letters, letters).count;
    }
    /// The number of letters before a place. `order` is compare_places for one of another state.
    template <class Order>
    std::size_t letters_before(const sequence_place& place, Order order) const {
        const std::size_t elements = body_.in_order().elements_before(body_.find(place, order));
        return seek(&rich_size::count, elements).letters;
    }

    /// Precondition: it is there.
    element element_at(std::size_t offset) const {
        return element_behind(body_.gap_behind(offset));
    }
    /// Beyond an end, which includes the offset -1, there is no place.
    element letter_at(std::size_t offset) const {
        return offset < size().letters ? element_at(elements_for(offset + 1) - 1) : element{};
    }
    /// The nearest letters on each side of a bracket.
    sequence_place letter_before(const sequence_place& bracket) const {
        return letter_at(letters_before(bracket, compare_near) - 1).place;
    }
    sequence_place letter_behind(const sequence_place& bracket) const {
        return letter_at(letters_before(bracket, compare_near)).place;
    }
    /// Precondition: there is at least one.
    selection select(std::size_t from, std::size_t to) const {
        const std::size_t start = elements_for(from), end = elements_for(to);
        const letter_pair before = letters_at(from, start), behind = letters_at(to, end);
        return {.from = from,
                .to = to,
                .previous = before.left,
                .first = before.right,
                .last = behind.left,
                .next = behind.right,
                .start = start,
                .end = end,
                .touches_previous = before.do_touch,
                .touches_next = behind.do_touch};
    }

    /// Where the letters of some runs of this text are, which come in its order.
    std::vector<stretch> stretches_of(const rich_store::runs& runs) const {
        std::vector<stretch> all;
        const auto add = [&](const element_run<characters>& letters) {
            const std::size_t from = letters_before(letters.first, compare_near);
            if (all.empty() || all.back().to != from) all.push_back({from, from});
            all.back().to += letters.count;
        };
        for (const rich_run& run : runs) for_parts(run, add, [](const auto&...) {});
        return all;
    }

    /// Calls f(stretch, range) in order for the letters that the ranges of one name decide.
    template <class F>
    void for_deciders(const range_tree& ranges, F f) const {
        std::size_t from = letters_before(ranges.first_to_open().open, compare_near);
        while (const sequence_place letter = letter_at(from).place) {
            const mark_range* const decider = ranges.decider(letter);
            const sequence_place next = ranges.next_bracket(letter, decider);
            if (!next) return;
            const std::size_t to = letters_before(next, compare_near);
            if (decider != nullptr) f(stretch{from, to}, *decider);
            from = to;
        }
    }

    /// Calls f(rich_run) for the elements between two offsets.
    template <class F>
    void for_runs(std::size_t from, std::size_t to, F f) const {
        body_.for_runs(body_.gap_behind(from), to - from,
                       [&](const sequence_place& first, const rich_items::piece& elements,
                           std::size_t n) { f(rich_run{first, elements, n}); });
    }
    /// for_parts() for some letters, and for the brackets between them.
    template <class Letters, class End>
    void for_letters(std::size_t from, std::size_t to, Letters letters, End end) const {
        if (from == to) return;
        const std::size_t first = elements_for(from + 1) - 1;
        for_runs(first, to == from + 1 ? first + 1 : elements_for(to),
                 [&](const rich_run& run) { for_parts(run, letters, end); });
    }
    template <class Letters>
    void for_letters(std::size_t from, std::size_t to, Letters letters) const {
        for_letters(from, to, letters, [](const sequence_place&, const bracket&) {});
    }

private:
    struct letter_pair {
        sequence_place left, right;
        bool do_touch = false;
    };

    /// The size of a leaf up to the last of n letters, if each has one byte.
    static rich_size in_ascii(const rich_items::piece& leaf, std::size_t n) {
        std::size_t units = n, count = n;
        for (const auto& each : leaf.brackets) {
            if (each.unit >= units) break;
            units += rich_items::bracket_bytes.size();
            ++count;
        }
        return {count, units, n, n, n};
    }
    /// The letters on both sides of an offset. `elements` are those up to the left one.
    letter_pair letters_at(std::size_t offset, std::size_t elements) const {
        const auto gap = body_.gap_behind(elements);
        const element next = elements != size().count ? element_behind(gap) : element{};
        const bool do_touch = next.value.end == nullptr;
        return {body_.in_order().before(gap), do_touch ? next.place : letter_at(offset).place,
                do_touch};
    }
    element element_behind(const sequence_body<rich_items>::gap& gap) const {
        const auto& leaves = body_.in_order().all();
        const bool ends_leaf = gap.in.unit == leaves[gap.leaf]->size().units;
        const rich_items::piece items = leaves[gap.leaf + (ends_leaf ? 1 : 0)]->items();
        return {body_.in_order().after(gap),
                rich_items::element_at(items, ends_leaf ? 0 : gap.in.unit)};
    }

    const sequence_body<rich_items>& body_;
};

} // namespace joinery::crdt::detail
