// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <string_view>

#include "../support/seeded_cases.hpp"
#include "plain_editor.hpp"

namespace random_edits {

using namespace plain_editor;
using namespace seeded_cases;

/// How a user edits. With the defaults, nearly all edits of three users collide.
struct habits {
    std::size_t letters = 24; ///< a text that has so many gets no more
    std::size_t longest_insertion = 3, longest_erasure = 4, longest_mark = 12;
    std::size_t first_name = 0, name_count = 4;
    bool is_ascii = false;
    bool toggles_bold = false; ///< whether most edits are at the end, and most marks bold
};

inline constexpr habits long_text{
    .letters = 600, .longest_insertion = 24, .longest_mark = 6, .name_count = 8};
/// The marks of this name sometimes grow and sometimes stay.
inline constexpr habits mixing{.longest_mark = 6, .first_name = mixed, .name_count = 1};
/// Each toggle leaves a bracket at the end of the text, so they pile up in one gap.
inline constexpr habits toggling{
    .letters = 200, .longest_insertion = 2, .longest_erasure = 2, .toggles_bold = true};

/// Draws the edits of one user.
class typist {
public:
    typist() = default;
    explicit typist(const habits& style) : style_(style) {}

    /// An edit of a text that has `size` letters.
    edit next(std::size_t size, rng& random) {
        const bool toggles = style_.toggles_bold && size != 0 && random.chance(9, 10);
        const edit drawn = toggles ? at_the_end(size, random) : anywhere(size, random);
        cursor_ = drawn.at + (drawn.kind == action::erase ? 0 : drawn.n);
        return drawn;
    }

private:
    edit insertion(std::size_t at, rng& random) const {
        constexpr std::array<std::string_view, 8> alphabet{"a",  "b", "c", "d",
                                                           "\n", "ä", "€", "😀"};
        edit typed{action::insert, at, 1 + index_below(style_.longest_insertion, random)};
        for (std::size_t i = 0; i < typed.n; ++i)
            typed.text += alphabet[index_below(style_.is_ascii ? 5 : alphabet.size(), random)];
        return typed;
    }

    /// Types, or switches bold on or off for the last letter.
    edit at_the_end(std::size_t size, rng& random) const {
        if (size < style_.letters && random.chance(1, 2)) return insertion(size, random);
        if (random.chance(1, 2)) return {action::unmark, size - 1, 1, bold};
        return {action::mark, size - 1, 1, bold, empty_value};
    }

    edit anywhere(std::size_t size, rng& random) const {
        const auto choice = random.below(10);
        if (size < 2 || (choice < 4 && size < style_.letters)) {
            const bool goes_on = cursor_ <= size && random.chance(1, 3);
            return insertion(goes_on ? cursor_ : index_below(size + 1, random), random);
        }

        const std::size_t at = index_below(size, random);
        const auto length = [&](std::size_t longest) {
            if (random.chance(1, 50)) longest = size;
            return 1 + index_below(std::min(size - at, longest), random);
        };
        if (choice == 4 || choice == 5) return {action::erase, at, length(style_.longest_erasure)};
        const std::size_t name = style_.first_name + index_below(style_.name_count, random);
        if (choice == 9) return {action::unmark, at, length(style_.longest_mark), name};
        const std::string_view values = names[name].values;
        return {action::mark, at, length(style_.longest_mark), name,
                values[index_below(values.size(), random)]};
    }

    habits style_;
    std::size_t cursor_ = 0; ///< behind the last edit
};

} // namespace random_edits
