// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../text.hpp"
#include "rich_format.hpp"

#include <algorithm>
#include <cstddef>
#include <ranges>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::crdt::detail {

/// R11: what it does to a rich text if some elements leave, and some of another state arrive. It is
/// constructed before the change, and tells the spans after it.
///
/// Cost       O(log n) for each run of those elements, and that of the spans.
template <text_unit Unit>
class rich_changes {
public:
    rich_changes(const rich_store& text, const dot_blocks& leaving, const rich_store& other,
                 const dot_blocks& arriving) {
        sequence_changes<rich_items> changes(text, leaving, other, arriving);
        note_ids(text, leaving);
        note_ids(other, arriving);
        std::ranges::sort(ids_);
        ids_.erase(std::ranges::unique(ids_).begin(), ids_.end());
        rich_view::with(text, [&](const rich_view& before) {
            for (const auto& each : changes | std::views::reverse) note_letters(before, each);
            for_decided(before, [&](const sequence_place& from, const sequence_place& to) {
                old_stretches_.push_back({held(from), held(to)});
            });
        });
        for (const replacement& each : replacements_ | std::views::reverse)
            splices_.push_back({each.from.*unit, each.to.*unit - each.from.*unit, each.letters});
    }
    rich_changes(rich_changes&&) noexcept = default;
    rich_changes& operator=(rich_changes&&) noexcept = default;
    ~rich_changes() = default;

    /// From the end of the text to its start.
    std::span<const splice> splices() const { return splices_; }

    /// The spans of the changed text that hold the new letters, and those whose deciding range has
    /// come or gone. They ascend.
    std::vector<text_span> spans(const rich_store& changed) const {
        std::vector<text_span> all;
        rich_view::with(changed, [&](const rich_view& text) {
            std::vector<stretch> touched = stretches(text);
            std::ranges::sort(touched, {}, &stretch::from);
            for (auto next = touched.begin(); next != touched.end();) {
                auto [from, to] = *next;
                for (; next != touched.end() && next->from <= to; ++next)
                    to = (std::max)(to, next->to);
                add_spans<Unit>(all, text, from, to);
            }
        });
        return all;
    }

private:
    static constexpr rich_view::unit unit = rich_size_in<Unit>;

    struct replacement {
        rich_size from, to; ///< in the old text
        std::string letters;
    };
    struct old_stretch {
        free_place from, to;
    };

    static free_place held(const sequence_place& place) {
        return {bunch_path(place.in), place.index};
    }

    void note_ids(const rich_store& store, const dot_blocks& dots) {
        if (!store.measure().has_brackets()) return;
        for (const rich_run& run : store.runs_of(dots))
            for_brackets(run, [&](const sequence_place& place, const bracket& end) {
                ids_.push_back(range_id(place, end));
            });
    }
    /// Changes that only brackets have kept apart become one.
    void note_letters(const rich_view& text, const sequence_changes<rich_items>::splice& change) {
        const rich_size from = text.seek(&rich_size::count, change.offset);
        const rich_size to =
            change.erased == 0 ? from : text.seek(&rich_size::count, change.offset + change.erased);
        std::string letters;
        rich_items::view(change.inserted)
            .for_parts([&](std::string_view some) { letters += some; }, [](const bracket&) {});
        if (from.letters == to.letters && letters.empty()) return;
        if (replacements_.empty() || replacements_.back().to.letters != from.letters)
            return replacements_.push_back({from, to, std::move(letters)});
        replacements_.back().to = to;
        replacements_.back().letters += letters;
    }

    /// Calls f(bracket, bracket) for what the ranges that come or go decide in a text.
    template <class F>
    void for_decided(const rich_view& text, F f) const {
        for (const dot& id : ids_)
            if (const mark_range* const range = text.index().range(id))
                text.index().ranges(range->style->name)->for_decided(*range, f);
    }
    std::vector<stretch> stretches(const rich_view& text) const {
        std::vector<stretch> all;
        std::size_t inserted = 0, erased = 0;
        for (const replacement& each : replacements_) {
            const std::size_t from = each.from.letters + inserted - erased;
            const std::size_t n = characters::count(each.letters);
            all.emplace_back(from, from + n);
            inserted += n;
            erased += each.to.letters - each.from.letters;
        }
        const auto add_between = [&](const sequence_place& open, const sequence_place& close) {
            all.emplace_back(text.letters_before(open, compare_places),
                             text.letters_before(close, compare_places));
        };
        for (const old_stretch& old : old_stretches_) add_between(old.from.place(), old.to.place());
        for_decided(text, add_between);
        return all;
    }

    std::vector<replacement> replacements_; ///< from the start of the text to its end
    std::vector<splice> splices_; ///< they point into replacements_, which a move leaves in place
    std::vector<dot> ids_;        ///< of the ranges with a bracket that comes or goes
    std::vector<old_stretch> old_stretches_;
};

/// See changes_of for a text.
template <text_unit Unit>
rich_changes<Unit> changes_of(const rich_store& text, const dot_blocks& leaving,
                              const rich_store& other, const dot_blocks& arriving) {
    return {text, leaving, other, arriving};
}

} // namespace joinery::crdt::detail
