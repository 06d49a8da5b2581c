// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../joinery/data.hpp"
#include "../joinery/edits.hpp"
#include "../joinery/workload.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// The edits of the workloads of rich text.
namespace joinery::bench::driver::rich {

enum class action : std::uint8_t { insert, erase, mark, staying_mark, unmark };

struct step {
    action does{};
    std::size_t at = 0;
    std::size_t count = 0;
    std::string name{};
    std::string value{}; ///< of a mark, or the inserted letters
};
using steps = std::vector<step>;

inline constexpr std::string_view sentence = "The fox jumped.";
inline constexpr std::size_t letters_per_mark = 20;
inline constexpr std::size_t longest_mark = 30;
inline constexpr std::size_t burst = 10; ///< the keystrokes at one cursor

inline step insert(std::size_t at, std::string_view letters) {
    return {.does = action::insert, .at = at, .value = std::string(letters)};
}

inline step erase(std::size_t at, std::size_t count) { return {action::erase, at, count}; }
inline step bold(std::size_t at, std::size_t count) { return {action::mark, at, count, "bold"}; }

inline step unmark(std::size_t at, std::size_t count, std::string name) {
    return {action::unmark, at, count, std::move(name)};
}

inline step comment(std::size_t at, std::size_t count, std::size_t number) {
    return {action::staying_mark, at, count, "comment:" + std::to_string(number)};
}

inline step colour(std::size_t at, std::size_t count, std::size_t number) {
    return {action::mark, at, count, "color", with_hex("#", number, 6)};
}

/// One of three formats. Each fourth number is an unmark.
inline step format(std::size_t at, std::size_t count, std::size_t number) {
    constexpr std::array names{"bold", "italic", "underline"};
    return {number % 4 == 3 ? action::unmark : action::mark, at, count, names[number % 3]};
}

inline step filler(std::size_t size) {
    std::string letters;
    while (letters.size() < size) letters += sentence;
    return insert(0, letters.substr(0, size));
}

inline steps toggles(std::size_t count) {
    steps all;
    for (std::size_t i = 0; i < count; ++i)
        all.push_back(i % 2 == 0 ? bold(4, 3) : unmark(4, 3, "bold"));
    return all;
}

inline steps removed_comments(std::size_t count) {
    steps all;
    for (std::size_t i = 0; i < count; ++i) {
        all.push_back(comment(4, 3, i));
        all.push_back(unmark(4, 3, all.back().name));
    }
    return all;
}

/// With `has_marks`, each 50th edit also formats some letters before the cursor.
inline steps history(const std::vector<edit>& edits, bool has_marks = false) {
    steps all;
    for (std::size_t i = 0; i < edits.size(); ++i) {
        const auto [at, erased, inserted] = edits[i];
        if (erased != 0) all.push_back(erase(at, erased));
        if (!inserted.empty()) all.push_back(insert(at, inserted));
        const std::size_t count = 1 + mix(i) % longest_mark;
        if (has_marks && i % 50 == 0 && count <= at)
            all.push_back(format(at - count, count, i / 50));
    }
    return all;
}

/// Each makes eight letters bold.
inline steps bold_marks(std::size_t first, std::size_t end, std::size_t size) {
    steps all;
    for (std::size_t i = first; i < end; ++i) all.push_back(bold(mix(i) % (size - 8), 8));
    return all;
}

/// The cursors ascend.
inline steps keystrokes(const std::vector<std::size_t>& cursors) {
    steps all;
    for (const std::size_t at : std::views::reverse(cursors))
        for (std::size_t i = 0; i < burst; ++i) all.push_back(insert(at + i, "x"));
    return all;
}

/// They erase what keystrokes() has typed.
inline steps backspaces(const std::vector<std::size_t>& cursors) {
    steps all;
    for (const std::size_t at : cursors)
        for (std::size_t left = burst; left > 0; --left) all.push_back(erase(at + left - 1, 1));
    return all;
}

/// Bold is toggled at the first letter of a word, and the other letters take that format.
inline steps typed_words(std::size_t count) {
    steps all;
    for (std::size_t i = 0; i < count; ++i) {
        const std::size_t at = 5 * i;
        all.push_back(insert(at, "w"));
        all.push_back(i % 2 == 0 ? bold(at, 1) : unmark(at, 1, "bold"));
        all.push_back(insert(at + 1, "ord "));
    }
    return all;
}

inline steps at_random(std::size_t marks, step (*mark)(std::size_t, std::size_t, std::size_t)) {
    steps all;
    for (std::size_t i = 0; i < marks; ++i) {
        const std::size_t count = 1 + mix(mix(i)) % longest_mark;
        all.push_back(mark(mix(i) % (letters_per_mark * marks - count), count, i));
    }
    return all;
}

/// The steps that prepare a text, and those that give it this many marks.
inline std::pair<steps, steps> import_of(std::string_view shape, std::size_t marks) {
    const std::size_t size = letters_per_mark * marks;
    if (shape == "words") return {{}, typed_words(marks)};
    if (shape == "random") return {{filler(size)}, at_random(marks, format)};
    if (shape == "comments") return {{filler(size)}, at_random(marks, comment)};
    require(shape == "colours", "no import has this shape");
    return {{filler(size), colour(0, size, marks)}, at_random(marks, colour)};
}

} // namespace joinery::bench::driver::rich
