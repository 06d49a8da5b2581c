// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "common_items.hpp"
#include "sequence_items.hpp"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::crdt::detail {

/// Code points to be replaced by others.
struct text_edit {
    std::size_t offset = 0;
    std::size_t erased = 0;
    std::string inserted;
};

/// A part of an old text, and the part of the new text that takes its place.
struct text_change {
    std::string_view old, now;
};

inline std::vector<std::string_view> lines_of(std::string_view text) {
    std::vector<std::string_view> lines;
    for (; !text.empty(); text.remove_prefix(lines.back().size()))
        lines.push_back(text.substr(0, (std::min)(text.find('\n'), text.size() - 1) + 1));
    return lines;
}

/// Whether a code point is of a script that has spaces between its words.
constexpr bool joins_word(char32_t c) {
    const auto in = [c](char32_t low, char32_t high) { return low <= c && c <= high; };
    return in('0', '9') || in('A', 'Z') || in('a', 'z') || c == '_' || in(0xC0, 0xDFF) ||
           in(0x10A0, 0x177F) || in(0x1E00, 0x1FFF) || in(0xAC00, 0xD7A3);
}

/// Words, and each other code point alone. A run of more than 64 letters is data, not a word.
inline std::vector<std::string_view> words_of(std::string_view text) {
    std::vector<std::string_view> words;
    while (!text.empty()) {
        std::size_t end = 0, letters = 0;
        for (; end < text.size() && joins_word(characters::first(text.substr(end))); ++letters)
            end += characters::length(text[end]);
        if (letters == 0) end = characters::length(text[0]);
        for (auto run = text.substr(0, end); !run.empty(); run.remove_prefix(words.back().size()))
            words.push_back(letters > 64 ? run.substr(0, characters::length(run[0])) : run);
        text.remove_prefix(end);
    }
    return words;
}

/// What differs within a change when both sides are cut into items, ascending.
template <class Cut>
std::vector<text_change> changes_within(const text_change& whole, Cut cut) {
    if (whole.old.empty() || whole.now.empty()) return {whole};
    const auto old = cut(whole.old), now = cut(whole.now);
    std::vector<text_change> changes;
    const char *old_at = whole.old.data(), *now_at = whole.now.data();
    const auto keep = [&](std::string_view in_old, std::string_view in_now) {
        if (old_at != in_old.data() || now_at != in_now.data())
            changes.push_back({{old_at, in_old.data()}, {now_at, in_now.data()}});
        old_at = in_old.data() + in_old.size();
        now_at = in_now.data() + in_now.size();
    };
    // Common ends first: among equal items, a change stays where it was made.
    const auto same = std::mismatch(old.begin(), old.end(), now.begin(), now.end());
    const auto tail = std::mismatch(old.rbegin(), std::make_reverse_iterator(same.first),
                                    now.rbegin(), std::make_reverse_iterator(same.second));
    const std::vector<std::string_view> a(same.first, tail.first.base());
    const std::vector<std::string_view> b(same.second, tail.second.base());
    for (auto at = old.begin(); at != same.first; ++at) {
        old_at += at->size();
        now_at += at->size();
    }
    for (const auto& [i, j] : common_items(a, b)) keep(a[i], b[j]);
    if (tail.first == old.rbegin())
        keep(whole.old.substr(whole.old.size()), whole.now.substr(whole.now.size()));
    else
        keep(*tail.first.base(), *tail.second.base());
    return changes;
}

/// The words that differ in lines that differ. White space alone is not kept between two changes,
/// nor around words that replace all others: a concurrent erase would take it out of the new text.
inline std::vector<text_change> changed_words(const text_change& lines) {
    const auto blank = [](const char* from, const char* to) {
        return std::string_view(from, to).find_first_not_of(" \t\r\n") == std::string_view::npos;
    };
    const auto end = [](std::string_view part) { return part.data() + part.size(); };
    std::vector<text_change> changes;
    for (const auto& each : changes_within(lines, words_of)) {
        if (changes.empty() || !blank(end(changes.back().old), each.old.data()))
            changes.push_back(each);
        else
            changes.back() = {{changes.back().old.data(), end(each.old)},
                              {changes.back().now.data(), end(each.now)}};
    }
    if (changes.size() == 1 && !changes[0].old.empty() && !changes[0].now.empty() &&
        blank(lines.old.data(), changes[0].old.data()) &&
        blank(end(changes[0].old), end(lines.old)))
        return {lines};
    return changes;
}

/// What makes one text another, from the last edit to the first: lines are compared, then the words
/// of those that differ. Precondition: both are valid.
inline std::vector<text_edit> text_difference(std::string_view old, std::string_view now) {
    std::vector<text_edit> edits;
    if (old == now) return edits;
    const char* counted = old.data();
    std::size_t offset = 0;
    for (const auto& lines : changes_within({old, now}, lines_of)) {
        for (const auto& each : changed_words(lines)) {
            offset += characters::count(std::string_view(counted, each.old.data()));
            counted = each.old.data();
            edits.push_back({offset, characters::count(each.old), std::string(each.now)});
        }
    }
    std::reverse(edits.begin(), edits.end());
    return edits;
}

} // namespace joinery::crdt::detail
