// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include <crdt/detail/rich/bracket_places.hpp>
#include <crdt/detail/sequence/restored_places.hpp>
#include <crdt/rich_text.hpp>

// Lists what a rich text stores by a walk over its elements, without its index.
namespace stored_ranges {

namespace crdt = joinery::crdt;
using crdt::detail::bracket;
using crdt::detail::bunch_node;
using crdt::detail::sequence_place;

/// Where a bracket hangs on its letter.
enum class side : std::uint8_t { before, after, before_restored };

/// All brackets with one id, restored copies included.
struct range {
    crdt::dot id;
    std::string name;
    std::optional<std::string> value;
    bool grows = false;
    std::uint64_t turn = 0;
    std::size_t from = 0, to = 0;         ///< letters before its first and its last bracket
    std::optional<side> opening, closing; ///< none while that bracket is missing

    bool is_clock() const { return opening && name.empty(); }
    bool is_whole() const { return closing && !is_clock(); }
};

/// Calls f(place, bracket, letters before it) in the order of the text.
template <class F>
void for_each_bracket(const crdt::rich_text_content& text, F f) {
    std::size_t letters = 0;
    text.for_runs([&](sequence_place place, const auto& elements, std::size_t) {
        const auto pass_letters = [&](std::string_view some) {
            const std::size_t n = crdt::detail::characters::count(some);
            letters += n;
            place.index += static_cast<std::int64_t>(n);
        };
        elements.for_parts(pass_letters, [&](const bracket& end) {
            f(place, end, letters);
            ++place.index;
        });
    });
}

/// The bunch in which a bracket was first written.
inline const bunch_node* first_bunch_of(const sequence_place& place) {
    const bunch_node* bunch = place.in;
    while (crdt::detail::is_restored(bunch)) bunch = bunch->above;
    return bunch;
}

inline side side_of_bracket(const bunch_node* bunch) {
    if (bunch->step.rank == crdt::detail::after_rank) return side::after;
    while (bunch != nullptr && !crdt::detail::is_restored(bunch)) bunch = bunch->above;
    return bunch != nullptr ? side::before_restored : side::before;
}

inline std::map<crdt::dot, range> read(const crdt::rich_text_content& text) {
    std::map<crdt::dot, range> all;
    for_each_bracket(text, [&](const sequence_place& place, const bracket& end, std::size_t at) {
        const bunch_node* const bunch = first_bunch_of(place);
        const crdt::dot id{bunch->step.owner, bunch->step.birth - (end.opens() ? 0 : 1)};
        range& found = all[id];
        if (end.opens() && !found.opening) {
            const auto& [name, value, grows] = *end.style;
            found = {id, name, value, grows, end.turn, at, at, side_of_bracket(bunch), {}};
        } else if (!end.opens() && found.opening) {
            found.to = at;
            found.closing = side_of_bracket(bunch);
        }
    });
    return all;
}

inline bool has_letter_below_bracket(const crdt::rich_text_content& text) {
    bool is_found = false;
    text.for_runs([&](const sequence_place& first, const auto& elements, std::size_t n) {
        if (elements.brackets.size() == n) return;
        for (const auto* bunch = first.in; bunch != nullptr; bunch = bunch->above)
            is_found |= bunch->step.rank == crdt::detail::after_rank ||
                        bunch->step.rank == crdt::detail::before_rank;
    });
    return is_found;
}

/// The most that any text has had. It shows that a history reached what it was meant to.
struct peaks {
    std::size_t letters = 0, brackets = 0, brackets_in_a_gap = 0;

    void note(const peaks& other) {
        letters = std::max(letters, other.letters);
        brackets = std::max(brackets, other.brackets);
        brackets_in_a_gap = std::max(brackets_in_a_gap, other.brackets_in_a_gap);
    }
    void note(const crdt::rich_text_content& text) {
        std::size_t gap = 0, count = 0;
        for_each_bracket(text, [&](const sequence_place&, const bracket&, std::size_t at) {
            count = at == gap ? count + 1 : 1;
            gap = at;
            note({text.size(), text.dot_count() - text.size(), count});
        });
    }
};

} // namespace stored_ranges
