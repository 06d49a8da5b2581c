// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "rich_format.hpp"
#include "shown_spans.hpp"

#include <algorithm>
#include <cstddef>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace joinery::crdt::detail {

/// How a rich text is read. Only letters count in sizes and offsets. `Self` has content().
template <class Self>
class rich_reading {
public:
    bool empty() const { return size() == 0; }
    /// The number of code points, or of units.
    template <text_unit Unit = code_points>
    std::size_t size() const {
        return stored().measure().*rich_size_in<Unit>;
    }
    /// All letters in UTF-8.
    std::string value() const { return slice(0, size()); }
    /// n code points behind as many as `at` says. Throws out_of_range.
    std::string slice(std::size_t at, std::size_t n) const {
        check_range(at, n);
        std::string letters;
        rich_view::with(stored(), [&](const rich_view& text) {
            text.for_letters(at, at + n, [&](const auto& run) { letters += run.items; });
        });
        return letters;
    }

    /// The whole text in pieces, of which no two neighbours have the same marks.
    template <text_unit Unit = code_points>
    std::vector<text_span> spans() const {
        return spans_in<Unit>(0, size());
    }
    /// The same for n code points behind as many as `at` says. Throws out_of_range.
    std::vector<text_span> spans(std::size_t at, std::size_t n) const {
        check_range(at, n);
        return spans_in<code_points>(at, n);
    }
    /// The same in UTF-16 units or bytes. Throws inside_character, too.
    template <text_unit Unit>
    std::vector<text_span> spans(Unit at, Unit n) const {
        const auto [from, count] = in_code_points(at, n);
        return spans_in<Unit>(from, count);
    }

    /// All marks, by offset and then by name. Equal ones that touch are one.
    template <text_unit Unit = code_points>
    std::vector<text_mark> marks() const {
        std::vector<text_mark> all;
        rich_view::with(stored(), [&](const rich_view& text) {
            text.index().for_names({}, {}, [&](const auto&, const range_tree& ranges) {
                add_marks<Unit>(all, text, ranges);
            });
        });
        std::ranges::sort(all, {},
                          [](const text_mark& each) { return std::tie(each.offset, each.name); });
        return all;
    }

    /// What an offset in code points is in other units. Throws out_of_range.
    template <text_unit Unit>
    std::size_t offset(std::size_t at) const {
        return seek(&rich_size::letters, at).*rich_size_in<Unit>;
    }
    /// What an offset in other units is in code points. Throws out_of_range, inside_character.
    template <text_unit Unit>
    std::size_t offset(Unit at) const {
        return seek(rich_size_in<Unit>, at.value).letters;
    }

    /// The place before the code point at an offset, or after the one that precedes it, as a value.
    /// Throws out_of_range.
    crdt::anchor anchor(std::size_t at, anchor_side side = before) const {
        check_range(at, 0);
        return rich_view::with(stored(), [&](const rich_view& text) {
            return anchor_access::make(text.letter_at(side == before ? at : at - 1).place, side);
        });
    }
    /// Where an anchor is now, whatever was inserted and erased.
    template <text_unit Unit = code_points>
    std::size_t offset(const crdt::anchor& at) const {
        return seek(&rich_size::count, elements_before(stored(), at)).*rich_size_in<Unit>;
    }

    /// For JSON and printing.
    friend std::vector<shown_span> shown_spans(const rich_reading& of) {
        return rich_view::with(of.stored(), shown_spans_of);
    }

protected:
    void check_range(std::size_t at, std::size_t n) const {
        const std::size_t all = size();
        if (at > all || n > all - at) throw out_of_range();
    }
    template <text_unit Unit>
    std::pair<std::size_t, std::size_t> in_code_points(Unit at, Unit n) const {
        const std::size_t from = offset(at);
        if (n.value > size<Unit>() - at.value) throw out_of_range();
        return {from, offset(Unit{at.value + n.value}) - from};
    }

private:
    const rich_store& stored() const { return static_cast<const Self&>(*this).content(); }

    rich_size seek(rich_view::unit in, std::size_t at) const {
        return rich_view::with(stored(), [&](const rich_view& text) { return text.seek(in, at); });
    }
    template <text_unit Unit>
    std::vector<text_span> spans_in(std::size_t at, std::size_t n) const {
        std::vector<text_span> all;
        rich_view::with(stored(),
                        [&](const rich_view& text) { add_spans<Unit>(all, text, at, at + n); });
        return all;
    }
};

} // namespace joinery::crdt::detail
