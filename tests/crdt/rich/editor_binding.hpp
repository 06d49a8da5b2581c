// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "holders.hpp"
#include "random_edits.hpp"

// Translates between the plain editor and a rich text.
namespace editor_binding {

using namespace random_edits;
using namespace rich_holders;
using mark_map = std::map<std::string, std::string>;

inline std::size_t number_of_name(std::string_view name) {
    const auto found = std::ranges::find(names, name, &mark_name::text);
    expect(found != names.end(), "a text has a name that nobody wrote");
    return static_cast<std::size_t>(found - names.begin());
}
inline char model_value(std::string_view value) { return value.empty() ? empty_value : value[0]; }
inline std::string library_value(char value) {
    return value == empty_value ? std::string() : std::string(1, value);
}

inline format format_of(const mark_map& marks) {
    format all{};
    for (const auto& [name, value] : marks) all[number_of_name(name)] = model_value(value);
    return all;
}
inline mark_map marks_of(const format& all) {
    mark_map marks;
    for (std::size_t name = 0; name < names.size(); ++name)
        if (all[name] != no_value) marks.emplace(names[name].text, library_value(all[name]));
    return marks;
}

inline page page_of(const rich_text_content& text) {
    page all;
    for (const crdt::text_span& span : text.spans())
        replace(all, all.size(), 0, letters_of(span.text, format_of(span.marks)));
    return all;
}

/// The length of n letters at an offset.
template <class Unit>
Unit length_in(const page& all, std::size_t at, std::size_t n) {
    if constexpr (std::same_as<Unit, crdt::code_points>) return {n};
    Unit sum;
    for (std::size_t i = at; i < at + n; ++i)
        sum.value += std::same_as<Unit, crdt::utf16> ? all[i].utf16_units() : all[i].bytes.size();
    return sum;
}

/// Calls f(Unit{}) with a random unit.
template <class F>
auto with_any_unit(rng& random, F f) {
    switch (random.below(3)) {
        case 0: return f(crdt::code_points{});
        case 1: return f(crdt::utf16{});
        default: return f(crdt::bytes{});
    }
}

/// What spans(at, n) must return.
template <class Unit>
std::vector<crdt::text_span> spans_of(const page& all, std::size_t at, std::size_t n) {
    std::vector<crdt::text_span> spans;
    std::size_t offset = length_in<Unit>(all, 0, at).value;
    for (std::size_t i = at; i < at + n; ++i) {
        if (i == at || all[i].marks != all[i - 1].marks)
            spans.push_back({offset, 0, {}, marks_of(all[i].marks)});
        const std::size_t size = length_in<Unit>(all, i, 1).value;
        spans.back().size += size;
        spans.back().text += all[i].bytes;
        offset += size;
    }
    return spans;
}

/// What marks() must return, in code points.
inline std::vector<crdt::text_mark> marks_in(const page& all) {
    std::vector<crdt::text_mark> marks;
    for (std::size_t at = 0; at < all.size(); ++at)
        for (const auto& [name, value] : marks_of(all[at].marks)) {
            const std::size_t number = number_of_name(name);
            const auto is_same = [&](std::size_t i) {
                return i < all.size() && all[i].marks[number] == all[at].marks[number];
            };
            if (at != 0 && is_same(at - 1)) continue;
            const bool grows = names[number].grows(all[at].marks[number]);
            marks.push_back(
                {at, 1, name, value, grows ? crdt::mark_end::grows : crdt::mark_end::stays});
            while (is_same(at + marks.back().size)) ++marks.back().size;
        }
    return marks;
}

/// Reads a random part of the text in a random unit, and sometimes all marks.
inline void check_part(const rich_text_content& text, const page& all, rng& random) {
    const std::size_t at = index_below(all.size() + 1, random);
    const std::size_t n = index_below(std::min<std::size_t>(all.size() - at, 40) + 1, random);
    with_any_unit(random, [&]<class Unit>(Unit) {
        const Unit offset = length_in<Unit>(all, 0, at);
        expect(text.spans(offset, length_in<Unit>(all, at, n)) == spans_of<Unit>(all, at, n),
               "the spans of a part are wrong");
        expect(text.size<Unit>() == length_in<Unit>(all, 0, all.size()).value, "a size is wrong");
        expect(text.offset(offset) == at && text.offset<Unit>(at) == offset.value,
               "an offset is wrong");
        if (random.below(8) != 0) return;
        std::vector<crdt::text_mark> marks = marks_in(all);
        for (crdt::text_mark& each : marks) {
            each.size = length_in<Unit>(all, each.offset, each.size).value;
            each.offset = length_in<Unit>(all, 0, each.offset).value;
        }
        expect(text.marks<Unit>() == marks, "the list of marks is wrong");
    });
}

/// `at` and `n` are those of the edit, in any unit.
template <class Offset>
rich_text apply(const edit& change, rich_text& text, replica_id self, Offset at, Offset n) {
    if (change.kind == action::insert) return text.insert(self, at, change.text);
    if (change.kind == action::erase) return text.erase(self, at, n);
    const std::string name(names[change.name].text);
    if (change.kind == action::unmark) return text.unmark(self, at, n, name);
    return text.mark(self, at, n, name, library_value(change.value),
                     names[change.name].grows(change.value) ? crdt::mark_end::grows
                                                            : crdt::mark_end::stays);
}

/// The function of an update that makes an edit in a random unit. `all` is the page before it.
template <class State>
auto update_of(const edit& change, const page& all, rng& random) {
    return [&change, &all, &random](State& state, replica_id self) {
        return update_text(state, self, [&](rich_text& text, replica_id writer) {
            return with_any_unit(random, [&]<class Unit>(Unit) {
                const std::size_t n = change.kind == action::insert ? 0 : change.n;
                return apply(change, text, writer, length_in<Unit>(all, 0, change.at),
                             length_in<Unit>(all, change.at, n));
            });
        });
    };
}

/// Changes a page as an editor does that counts in UTF-16, and gets the changes of one merge.
class follower {
public:
    explicit follower(page& followed) : page_(followed) {}

    auto on_splice() {
        return [this](const crdt::splice& change) {
            expect(spans_end_ == 0, "a splice follows a span");
            format unknown;
            unknown.fill('?');
            const std::size_t at = letters_before(change.offset);
            replace(page_, at, letters_before(change.offset + change.erased) - at,
                    letters_of(change.inserted, unknown));
        };
    }
    auto on_span() {
        return [this](const crdt::text_span& span) {
            expect(span.offset >= spans_end_ && span.size != 0, "reported spans do not ascend");
            spans_end_ = span.offset + span.size;
            const format marks = format_of(span.marks);
            std::string text;
            const std::size_t end = letters_before(spans_end_);
            for (std::size_t i = letters_before(span.offset); i < end; ++i) {
                page_[i].marks = marks;
                text += page_[i].bytes;
            }
            expect(text == span.text, "a reported span has other letters than the text");
        };
    }

private:
    std::size_t letters_before(std::size_t offset) const {
        std::size_t count = 0, units = 0;
        while (units < offset && count < page_.size()) units += page_[count++].utf16_units();
        expect(units == offset, "a reported offset lies inside a letter or behind the text");
        return count;
    }

    page& page_;
    std::size_t spans_end_ = 0;
};

/// Merges a delta as bytes, and changes the page by what the library reports.
inline void merge_and_follow(rich_text& state, const buffer& delta, page& all) {
    follower editor(all);
    state.merge<crdt::utf16>(wire::decode<rich_text>(delta), editor.on_splice(), editor.on_span());
}
inline void merge_and_follow(cards& state, const buffer& delta, page& all) {
    const cards before = through_bytes(state);
    crdt::merge(state, wire::decode<cards>(delta));
    follower editor(all);
    crdt::for_each_splice<crdt::utf16>(text_of(before), text_of(state), editor.on_splice(),
                                       editor.on_span());
}

} // namespace editor_binding
