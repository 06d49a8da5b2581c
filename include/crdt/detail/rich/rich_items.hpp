// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../sequence/sequence_element.hpp"
#include "../sequence/sequence_items.hpp"
#include "bracket.hpp"

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <ranges>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::crdt::detail {

class range_index;

/// How much there is of a part of a rich text.
struct rich_size {
    std::size_t count = 0;   ///< elements: letters and brackets
    std::size_t units = 0;   ///< of the column
    std::size_t letters = 0; ///< code points
    std::size_t wide = 0;    ///< units of UTF-16
    std::size_t bytes = 0;   ///< of the letters in UTF-8

    bool has_brackets() const { return count != letters; }

    rich_size& operator+=(const rich_size& other) {
        count += other.count;
        units += other.units;
        letters += other.letters;
        wide += other.wide;
        bytes += other.bytes;
        return *this;
    }
    rich_size& operator-=(const rich_size& other) {
        count -= other.count;
        units -= other.units;
        letters -= other.letters;
        wide -= other.wide;
        bytes -= other.bytes;
        return *this;
    }
};

/// The letters and brackets of a rich text. In a column, a bracket is two bytes that UTF-8 never
/// has and that `characters` counts as one element, and a placed_bracket beside the bytes.
struct rich_items {
    static constexpr std::string_view bracket_bytes = "\xc0\x80";

    struct placed_bracket {
        std::size_t unit = 0; ///< where the bracket's bytes begin in the column
        bracket held;
    };
    struct column {
        std::string text;
        std::vector<placed_bracket> brackets; ///< by unit

        std::size_t size() const { return text.size(); }
    };
    struct piece {
        std::string_view text;
        std::span<const placed_bracket> brackets = {};
        std::size_t start = 0; ///< the unit of the column where `text` begins

        std::size_t size() const { return text.size(); }
        bool has_brackets() const { return !brackets.empty(); }
        /// Calls letters(string_view) and end(bracket) in order.
        template <class Letters, class End>
        void for_parts(Letters letters, End end) const {
            std::size_t from = 0;
            for (const placed_bracket& each : brackets) {
                const std::size_t to = each.unit - start;
                if (from != to) letters(text.substr(from, to - from));
                end(each.held);
                from = to + bracket_bytes.size();
            }
            if (from != text.size()) letters(text.substr(from));
        }
    };
    /// A letter, or else a bracket.
    struct payload {
        char32_t letter = 0;
        const bracket* end = nullptr;
    };
    using size_type = rich_size;
    using index = range_index;

    static constexpr size_type keystroke{1, 1, 1, 1, 1};
    static constexpr std::size_t room = characters::room;
    /// The most memory that a bracket takes in a sequence, its style apart.
    static constexpr std::size_t bracket_memory = 512;

    static std::size_t units(const piece& of, std::size_t n) {
        return characters::units(of.text, n);
    }
    static std::size_t last_units(const piece& of) { return characters::last_units(of.text); }
    static size_type measure(const piece& of, std::size_t n) {
        const std::size_t brackets = of.brackets.size(), letters = n - brackets;
        const std::size_t bytes = of.size() - brackets * bracket_bytes.size();
        const std::size_t wide = bytes == letters ? letters : characters::wide(of.text) - brackets;
        return {n, of.size(), letters, wide, bytes};
    }
    /// The element that begins at a unit.
    static payload element_at(const piece& of, std::size_t unit) {
        if (of.text[unit] != bracket_bytes.front())
            return {characters::first(of.text.substr(unit))};
        return {.end = &first_from(of.brackets, of.start + unit)->held};
    }
    static payload first(const piece& of) { return element_at(of, 0); }
    template <class F>
    static void for_each(const piece& of, F f) {
        const auto letter = [&](char32_t each) { f(payload{.letter = each}); };
        of.for_parts([&](std::string_view letters) { characters::for_each(letters, letter); },
                     [&](const bracket& end) { f(payload{.end = &end}); });
    }
    static column column_of(payload value) {
        if (value.end != nullptr) return {std::string(bracket_bytes), {{0, *value.end}}};
        return {characters::column_of(value.letter), {}};
    }

    static piece view(const column& of) { return {of.text, of.brackets}; }
    static piece part(const piece& of, std::size_t from, std::size_t n) {
        if (!of.has_brackets()) return {of.text.substr(from, n)};
        const std::size_t start = of.start + from;
        const auto first = from == 0 ? of.brackets.begin() : first_from(of.brackets, start);
        const auto last =
            from + n == of.size() ? of.brackets.end() : first_from(of.brackets, start + n);
        return {of.text.substr(from, n), {first, last}, start};
    }
    /// If memory runs out, nothing has changed.
    static void insert(column& to, std::size_t at, const piece& added) {
        if (const std::size_t n = to.brackets.size() + added.brackets.size();
            n > to.brackets.capacity())
            to.brackets.reserve((std::max)(n, 2 * to.brackets.size()));
        characters::insert(to.text, at, added.text);
        auto next = to.brackets.end();
        for (; next != to.brackets.begin() && next[-1].unit >= at; --next)
            next[-1].unit += added.size();
        if (!added.has_brackets()) return;
        next = to.brackets.insert(next, added.brackets.begin(), added.brackets.end());
        for (placed_bracket& each : std::span(next, added.brackets.size()))
            each.unit += at - added.start;
    }
    static void erase(column& from, std::size_t at, std::size_t n) {
        from.text.erase(at, n);
        if (from.brackets.empty()) return;
        auto next =
            from.brackets.erase(first_from(from.brackets, at), first_from(from.brackets, at + n));
        for (; next != from.brackets.end(); ++next) next->unit -= n;
    }
    static column copy(const piece& of) {
        column all;
        insert(all, 0, of);
        return all;
    }
    static void assign(column& to, const piece& all) {
        if (all.has_brackets() || !to.brackets.empty()) return void(to = copy(all));
        characters::assign(to.text, all.text);
    }
    static bool equal(const piece& a, const piece& b) {
        return a.text == b.text && std::ranges::equal(a.brackets, b.brackets, {},
                                                      &placed_bracket::held, &placed_bracket::held);
    }

    static std::strong_ordering compare(payload a, payload b) {
        if (a.end != nullptr && b.end != nullptr) return *a.end <=> *b.end;
        return code_of(a) <=> code_of(b);
    }
    static void put(wire::writer& w, payload value) {
        w.varint(code_of(value));
        if (value.end != nullptr) bracket_writer().write(w, *value.end);
    }
    static std::size_t bytes(payload value) {
        return value.end != nullptr ? value.end->bytes() : characters::bytes(value.letter);
    }
    static std::size_t bytes(const piece& of) {
        std::size_t sum = of.size();
        for (const placed_bracket& each : of.brackets) sum += each.held.bytes();
        return sum;
    }

    /// The letters as one string. Then each bracket, behind the bytes of letters since the last.
    template <class ForPieces>
    static void write(wire::writer& w, std::size_t, ForPieces for_pieces) {
        const auto for_parts = [&](auto letters, auto end) {
            for_pieces([&](const piece& each) { each.for_parts(letters, end); });
        };
        characters::write(w, 0, [&](auto letters) { for_parts(letters, [](const bracket&) {}); });
        bracket_writer brackets;
        std::size_t skipped = 0;
        for_parts([&](std::string_view letters) { skipped += letters.size(); },
                  [&](const bracket& end) {
                      w.varint(std::exchange(skipped, 0));
                      brackets.write(w, end);
                  });
    }
    /// n elements, in `kept` or in the bytes.
    static piece read(wire::reader& r, std::size_t n, column& kept) {
        const auto encoded = r.raw(r.length());
        std::string_view rest(reinterpret_cast<const char*>(encoded.data()), encoded.size());
        const std::size_t letters = characters::count(rest);
        if (!characters::valid(rest) || letters > n) r.fail(wire::errc::bad_value);
        r.take_memory(rest.size(), letters == n ? 3 : 6);
        if (!r.ok() || letters == n || !r.take_items(n - letters, bracket_memory)) return {rest};
        bracket_reader brackets;
        while (kept.brackets.size() != n - letters && r.ok()) {
            const std::uint64_t skipped = r.varint();
            if (skipped > rest.size()) return r.fail(wire::errc::bad_value), piece{};
            kept.text += rest.substr(0, wire::as_size(skipped));
            rest.remove_prefix(wire::as_size(skipped));
            if (!rest.empty() && !characters::begins(rest.front())) r.fail(wire::errc::bad_value);
            kept.brackets.push_back({kept.size(), brackets.read(r)});
            kept.text += bracket_bytes;
        }
        kept.text += rest;
        return view(kept);
    }

private:
    /// A bracket counts as the first number that is no code point.
    static std::uint32_t code_of(payload value) {
        return value.end != nullptr ? 0x110000U : std::uint32_t{value.letter};
    }
    template <class Brackets>
    static std::ranges::iterator_t<Brackets> first_from(Brackets& all, std::size_t unit) {
        return std::ranges::lower_bound(all, unit, {}, &placed_bracket::unit);
    }
};

/// Whether the marks of a letter may describe a paragraph or an embedded object.
inline bool is_marked_alone(char32_t letter) { return letter == U'\n' || letter == U'\uFFFC'; }

using rich_run = element_run<rich_items>;

/// Calls letters(element_run<characters>) and end(place, bracket) for the parts of a run, in order.
template <class Letters, class End>
void for_parts(const rich_run& run, Letters letters, End end) {
    std::size_t done = 0;
    run.items.for_parts(
        [&](std::string_view some) {
            const std::size_t n = run.items.has_brackets() ? characters::count(some) : run.count;
            letters(element_run<characters>{run.place(done), some, n});
            done += n;
        },
        [&](const bracket& each) { end(run.place(done++), each); });
}
/// The same for the brackets alone.
template <class End>
void for_brackets(const rich_run& run, End end) {
    if (run.items.has_brackets()) for_parts(run, [](const element_run<characters>&) {}, end);
}

} // namespace joinery::crdt::detail
