// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../text_mark.hpp"
#include "../../text_span.hpp"
#include "../sequence/text_reading.hpp"
#include "rich_view.hpp"

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::crdt::detail {

template <text_unit Unit>
inline constexpr rich_view::unit rich_size_in = &rich_size::letters;
template <>
inline constexpr rich_view::unit rich_size_in<utf16> = &rich_size::wide;
template <>
inline constexpr rich_view::unit rich_size_in<bytes> = &rich_size::bytes;

/// R3: the range that decides each name, for one letter after the other.
///
/// Cost       O(log n) for each name with ranges on both sides of the first letter, and for each
///            bracket that is passed.
class running_format {
public:
    struct entry {
        const mark_range* decider = nullptr;
        std::size_t around = 0; ///< at least the number of ranges that have opened and not closed
    };
    using deciders = std::map<std::string_view, entry>;

    explicit running_format(const rich_view& text) : text_(text) {}

    void pass(const sequence_place& place, const bracket& end) {
        const mark_range* const range = text_.index().range(range_id(place, end));
        if (range == nullptr) return;
        const std::string_view name = range->style->name;
        if (is_same(place, range->open)) {
            entry& named = now_[name];
            ++named.around;
            if (greater(named.decider, range) != range) return;
            named.decider = range;
            has_changed_ = true;
        } else if (is_same(place, range->close)) {
            entry& named = now_.at(name);
            --named.around;
            if (named.decider == range) ended_.push_back(name);
        }
    }
    /// For the first letter, and for the next one behind the brackets that were passed. False if
    /// nothing has changed.
    bool arrive(const sequence_place& letter) {
        if (!std::exchange(has_started_, true)) start_at(letter);
        for (const std::string_view name : ended_) {
            entry& named = now_[name];
            named.decider =
                named.around != 0 ? text_.index().ranges(name)->decider(letter) : nullptr;
            if (named.decider == nullptr) now_.erase(name);
            has_changed_ = true;
        }
        ended_.clear();
        return std::exchange(has_changed_, false);
    }
    const deciders& now() const { return now_; }

private:
    void start_at(const sequence_place& letter) {
        if (!text_.size().has_brackets()) return;
        text_.index().for_names(letter, letter,
                                [&](const std::string& name, const range_tree& ranges) {
                                    if (const mark_range* const found = ranges.decider(letter))
                                        now_.emplace(name, entry{found, text_.size().count});
                                });
    }

    const rich_view& text_;
    deciders now_;
    std::vector<std::string_view> ended_;
    bool has_started_ = false;
    bool has_changed_ = true;
};

/// Calls format(deciders) before the first of some letters, and wherever the deciders change, and
/// letters(element_run<characters>) for the letters.
template <class Format, class Letters>
void for_formats(const rich_view& text, std::size_t from, std::size_t to, Format format,
                 Letters letters) {
    running_format running(text);
    text.for_letters(
        from, to,
        [&](const element_run<characters>& run) {
            if (running.arrive(run.first)) format(running.now());
            letters(run);
        },
        [&](const sequence_place& place, const bracket& end) { running.pass(place, end); });
}

inline std::map<std::string, std::string> marks_of(const running_format::deciders& all) {
    std::map<std::string, std::string> marks;
    for (const auto& [name, named] : all)
        if (const auto& value = named.decider->style->value)
            marks.emplace_hint(marks.end(), name, *value);
    return marks;
}

/// Appends the spans of the letters between two offsets in code points.
template <text_unit Unit>
void add_spans(std::vector<text_span>& spans, const rich_view& text, std::size_t from,
               std::size_t to) {
    std::size_t offset = text.seek(&rich_size::letters, from).*rich_size_in<Unit>;
    const std::size_t earlier = spans.size();
    const auto begin_span = [&](const running_format::deciders& format) {
        auto marks = marks_of(format);
        if (spans.size() == earlier || spans.back().marks != marks)
            spans.push_back({offset, 0, {}, std::move(marks)});
    };
    for_formats(text, from, to, begin_span, [&](const element_run<characters>& run) {
        const std::size_t size = characters::measure(run.items, run.count).*size_in<Unit>;
        spans.back().text += run.items;
        spans.back().size += size;
        offset += size;
    });
}

/// Appends the marks of one name.
template <text_unit Unit>
void add_marks(std::vector<text_mark>& marks, const rich_view& text, const range_tree& ranges) {
    const auto converted = [&](std::size_t at) {
        return text.seek(&rich_size::letters, at).*rich_size_in<Unit>;
    };
    const mark_style* last = nullptr;
    text.for_deciders(ranges, [&](const stretch& letters, const mark_range& decider) {
        if (!decider.is_mark()) return;
        const mark_style& style = *decider.style;
        const std::size_t from = converted(letters.from);
        if (last == nullptr || marks.back().offset + marks.back().size != from || *last != style)
            marks.push_back({from, 0, style.name, *style.value,
                             style.grows ? mark_end::grows : mark_end::stays});
        marks.back().size = converted(letters.to) - marks.back().offset;
        last = &style;
    });
}

} // namespace joinery::crdt::detail
