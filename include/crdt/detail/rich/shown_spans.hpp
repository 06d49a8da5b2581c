// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/fields.hpp"
#include "../../text_mark.hpp"
#include "rich_format.hpp"

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

// A rich text as JSON and printing show it, and the way back.
namespace joinery::crdt::detail {

struct shown_span {
    using mark_values = std::map<std::string, std::string>;
    BOOST_HANA_DEFINE_STRUCT(shown_span, (std::string, text), (mark_values, marks),
                             (std::set<std::string>, stays));

    bool has_mark_of(const shown_span& other, const std::string& name) const {
        const auto found = marks.find(name);
        return found != marks.end() && found->second == other.marks.at(name) &&
               stays.contains(name) == other.stays.contains(name);
    }
};

inline std::vector<shown_span> shown_spans_of(const rich_view& text) {
    std::vector<shown_span> all;
    const auto begin_span = [&](const running_format::deciders& format) {
        shown_span next{{}, marks_of(format), {}};
        for (const auto& [name, named] : format)
            if (named.decider->is_mark() && !named.decider->style->grows) next.stays.emplace(name);
        if (all.empty() || all.back().marks != next.marks || all.back().stays != next.stays)
            all.push_back(std::move(next));
    };
    for_formats(text, 0, text.size().letters, begin_span,
                [&](const element_run<characters>& run) { all.back().text += run.items; });
    return all;
}

/// Calls apply(edit) for the edits that give an empty rich text these spans. edit(text, self)
/// returns its delta. A mark that neighbours share becomes one range, unless it stays and they are
/// all line breaks or objects.
template <class Apply>
void for_edits_to_write(const std::vector<shown_span>& spans, Apply apply) {
    std::string letters;
    for (const shown_span& each : spans) letters += each.text;
    apply([&](auto& text, replica_id self) { return text.insert(self, 0, letters); });
    const auto mark = [&](const shown_span& span, const std::string& name, stretch over) {
        const mark_end end = span.stays.contains(name) ? mark_end::stays : mark_end::grows;
        apply([&](auto& text, replica_id self) {
            return text.mark(self, over.from, over.to - over.from, name, span.marks.at(name), end);
        });
    };
    std::map<std::string, std::size_t> starts; // of the marks that go on
    std::size_t end = 0, last_word_end = 0;    // behind the last letter that is not marked alone
    for (auto span = spans.begin(); span != spans.end(); ++span) {
        for (const auto& each : span->marks) starts.try_emplace(each.first, end);
        characters::for_each(span->text, [&](char32_t letter) {
            ++end;
            if (!is_marked_alone(letter)) last_word_end = end;
        });
        for (const auto& [name, value] : span->marks) {
            if (span + 1 != spans.end() && span[1].has_mark_of(*span, name)) continue;
            const std::size_t start = starts.extract(name).mapped();
            if (start < last_word_end || !span->stays.contains(name))
                mark(*span, name, {start, end});
            else
                for (std::size_t at = start; at != end; ++at) mark(*span, name, {at, at + 1});
        }
    }
}

} // namespace joinery::crdt::detail
