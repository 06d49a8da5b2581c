// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "rich_edit.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace joinery::crdt::detail {

/// R5 and R6: where new letters go among the brackets between two letters, and which marks they
/// must then be given or lose.
///
/// Cost       O(log n), and near brackets the same for each name that has ranges on both sides.
class typing_gap {
public:
    /// Behind so many letters. Throws out_of_range.
    typing_gap(const rich_view& text, std::size_t at)
        : text_(text), at_(at), elements_(text.elements_for(at)) {
        if (!bracket_at(elements_)) return;
        left_ = text.letter_at(at - 1);
        right_ = text.letter_at(at);
        // The letter that was just typed here has the right marks, and the next one lies beside it.
        if (text.body().is_typing_at(elements_) && !begins_line()) return;
        const bool is_plain = pass_brackets();
        if (!is_plain || begins_line()) find_corrections();
    }

    /// The number of elements before the new letters.
    std::size_t elements() const { return elements_; }
    /// Whether the place alone gives them the right marks.
    bool needs_no_correction() const { return corrections_.empty(); }
    void correct(rich_edit& edit, const selection& inserted) const {
        for (const mark_style& style : corrections_) {
            // A staying mark takes in both neighbours, or each further keystroke would need one.
            const bool is_wider = style.value && !style.grows;
            edit.mark(is_wider ? text_.select(at_ - 1, at_ + 1) : inserted, style);
        }
    }

private:
    /// So many brackets in a row that hang before a letter end the search for one that hangs after.
    static constexpr std::size_t most_skipped = 16;

    static bool is_line_break(const rich_view::element& of) { return of.value.letter == U'\n'; }
    static const std::optional<std::string>& value_of(const mark_range* range) {
        static const std::optional<std::string> none;
        return range != nullptr ? range->style->value : none;
    }

    std::optional<rich_view::element> bracket_at(std::size_t offset) const {
        if (offset == text_.size().count) return std::nullopt;
        const rich_view::element found = text_.element_at(offset);
        return found.value.end != nullptr ? std::optional(found) : std::nullopt;
    }
    /// Whether the new letters come first in a line that is not empty.
    bool begins_line() const {
        return (at_ == 0 || is_line_break(left_)) && right_.place && !is_line_break(right_);
    }

    /// Moves behind the last bracket that hangs after a letter. True if the gap has nothing but the
    /// ends of growing ranges.
    bool pass_brackets() {
        bool is_plain = true;
        for (std::size_t next = elements_; const auto found = bracket_at(next); ++next) {
            if (next - elements_ == most_skipped) return false;
            const bracket& end = *found->value.end;
            if (side_of(first_bunch(found->place)) == after) elements_ = next + 1;
            const mark_range* const range = text_.index().range(range_id(found->place, end));
            is_plain = is_plain && elements_ <= next && !end.opens() &&
                       (range == nullptr || range->style->grows);
        }
        return is_plain;
    }

    void find_corrections() {
        const auto decider = [](const range_tree& ranges, const sequence_place& at) {
            return at ? ranges.decider(at) : nullptr;
        };
        const auto& body = text_.body();
        const sequence_place neighbour = body.in_order().before(body.gap_behind(elements_));
        text_.index().for_names(
            left_.place, right_.place, [&](const std::string& name, const range_tree& ranges) {
                const mark_range* const left = decider(ranges, left_.place);
                const mark_range* const given =
                    is_same(neighbour, left_.place) ? left : decider(ranges, neighbour);
                const mark_range* const wanted =
                    inherited(left, given, decider(ranges, right_.place));
                if (value_of(wanted) == value_of(given)) return;
                corrections_.push_back(value_of(wanted) ? *wanted->style : mark_style{name, {}});
            });
    }
    /// The range whose value the new letters should have, of those that decide their neighbours.
    /// `given` is the one that decides their place.
    const mark_range* inherited(const mark_range* left, const mark_range* given,
                                const mark_range* right) const {
        const mark_range* const source = begins_line() ? right : left;
        if (source == nullptr || source->style->grows) return source;
        if (value_of(left) != value_of(right)) return nullptr;
        const bool are_apart =
            is_marked_alone(left_.value.letter) && is_marked_alone(right_.value.letter);
        return are_apart && value_of(given) != value_of(source) ? nullptr : source;
    }

    const rich_view& text_;
    std::size_t at_;
    std::size_t elements_;
    rich_view::element left_, right_; ///< the neighbouring letters
    std::vector<mark_style> corrections_;
};

} // namespace joinery::crdt::detail
