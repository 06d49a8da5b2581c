// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

// What one user sees of a rich text: a format for each letter. It uses nothing of the library.
namespace plain_editor {

/// A value is one character. These two stand for no mark, and for a mark with the empty value.
inline constexpr char no_value = 0, empty_value = '+';

struct mark_name {
    std::string_view text;
    std::string_view values;
    std::string_view growing; ///< the values whose marks grow

    bool grows(char value) const { return growing.contains(value); }
};

inline constexpr std::array<mark_name, 9> names{{
    {"bold", "+", "+"},
    {"colour", "uv", "uv"},
    {"link", "uv", ""},
    {"comment:1", "+", ""},
    {"italic", "+", "+"},
    {"size", "12345", "12345"},
    {"comment:2", "+", ""},
    {"comment:3", "xyz", ""},
    {"mixed", "ghst", "gh"},
}};
inline constexpr std::size_t bold = 0, mixed = 8;

/// The value under each of the names.
using format = std::array<char, names.size()>;

struct letter {
    std::string bytes; ///< one code point in UTF-8
    format marks{};

    std::size_t utf16_units() const { return bytes.size() == 4 ? 2 : 1; }
    bool operator==(const letter&) const = default;
};
using page = std::vector<letter>;

inline page letters_of(std::string_view text, const format& marks) {
    page all;
    for (const char byte : text) {
        const bool continues = (static_cast<unsigned char>(byte) & 0xc0U) == 0x80;
        if (!continues) all.push_back({{}, marks});
        all.back().bytes += byte;
    }
    return all;
}

/// Replaces n letters at an offset.
inline void replace(page& all, std::size_t at, std::size_t n, const page& added) {
    const auto first = all.begin() + static_cast<std::ptrdiff_t>(at);
    all.insert(all.erase(first, first + static_cast<std::ptrdiff_t>(n)), added.begin(),
               added.end());
}

/// New letters get the growing marks on their left, or those on their right at the start of a line
/// that has letters. They get a staying mark if both neighbours have it.
inline format format_of_typing(const page& all, std::size_t at) {
    const format left = at == 0 ? format{} : all[at - 1].marks;
    const format right = at == all.size() ? format{} : all[at].marks;
    const bool starts_line =
        (at == 0 || all[at - 1].bytes == "\n") && at < all.size() && all[at].bytes != "\n";
    format marks{};
    for (std::size_t name = 0; name < names.size(); ++name) {
        const char value = starts_line ? right[name] : left[name];
        if (names[name].grows(value) || left[name] == right[name]) marks[name] = value;
    }
    return marks;
}

/// Between two line breaks, a staying mark of both may describe two paragraphs. New letters then
/// get it only if one call marked both, which a format for each letter cannot tell.
inline bool lies_between_line_breaks(const page& all, std::size_t at) {
    return at != 0 && at < all.size() && all[at - 1].bytes == "\n" && all[at].bytes == "\n";
}

enum class action : std::uint8_t { insert, erase, mark, unmark };

/// `at` and `n` count letters.
struct edit {
    action kind = action::insert;
    std::size_t at = 0, n = 0;
    std::size_t name = 0;  ///< of a mark or an unmark
    char value = no_value; ///< of a mark
    std::string text = {}; ///< of an insertion

    bool is_formatting() const { return kind == action::mark || kind == action::unmark; }

    void apply_to(page& all) const {
        if (kind == action::insert)
            replace(all, at, 0, letters_of(text, format_of_typing(all, at)));
        else if (kind == action::erase)
            replace(all, at, n, {});
        else
            for (std::size_t i = at; i < at + n; ++i) all.at(i).marks[name] = value;
    }

    /// Whether `after` is a right result of this edit.
    bool leads_from_to(page before, const page& after) const {
        const bool is_open = kind == action::insert && lies_between_line_breaks(before, at);
        apply_to(before);
        if (is_open && before.size() == after.size())
            for (std::size_t each = 0; each < names.size(); ++each)
                if (!names[each].grows(before[at].marks[each]) && after[at].marks[each] == no_value)
                    edit{action::unmark, at, n, each}.apply_to(before);
        return before == after;
    }
};

} // namespace plain_editor
