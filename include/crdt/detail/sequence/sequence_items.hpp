// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/text.hpp"
#include "../causal/dot_view.hpp"
#include "../container/chunk_slot.hpp"
#include "../container/payload_column.hpp"
#include "../value/content.hpp"

#include <algorithm>
#include <bit>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <iterator>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::crdt::detail {

/// How much there is of a part of a sequence.
struct sequence_size {
    std::size_t count = 0; ///< elements
    std::size_t wide = 0;  ///< units of UTF-16
    std::size_t units = 0; ///< units of the column: bytes of UTF-8

    sequence_size& operator+=(const sequence_size& other) {
        count += other.count;
        wide += other.wide;
        units += other.units;
        return *this;
    }
    sequence_size& operator-=(const sequence_size& other) {
        count -= other.count;
        wide -= other.wide;
        units -= other.units;
        return *this;
    }
};

// How a sequence keeps its elements: side by side in a column, of which a piece is a view. An
// element takes one unit of the column or several.

/// The code points of a text, in UTF-8.
struct characters {
    using column = std::string;
    using piece = std::string_view;
    using payload = char32_t;
    using size_type = sequence_size;
    /// The size of an element of one unit.
    static constexpr size_type keystroke{1, 1, 1};
    /// Units of a column at most.
    static constexpr std::size_t room = 4096;
    /// The most memory that one element takes on its own, its unit apart.
    static constexpr std::size_t memory = 0;

    static bool begins(char c) { return (static_cast<unsigned char>(c) & 0xc0U) != 0x80; }
    static std::size_t length(char first) {
        const auto c = static_cast<unsigned char>(first);
        return c < 0x80 ? 1 : (c < 0xe0 ? 2 : (c < 0xf0 ? 3 : 4));
    }

    static std::size_t count(piece of) {
        return count_bytes(of, [](std::uint64_t word) { return ~word | word << 1U; });
    }
    /// The units of the first n elements.
    static std::size_t units(piece of, std::size_t n) {
        std::size_t at = 0;
        while (n >= 8) { // so many elements have at least as many units
            const std::size_t span = n / 8 * 8;
            n -= count(piece(of.data() + at, span));
            at += span;
        }
        while (at < of.size() && !begins(of[at])) ++at;
        for (; n != 0; --n) at += length(of[at]);
        return at;
    }
    /// The units of the last element.
    static std::size_t last_units(piece of) {
        std::size_t n = 1;
        while (!begins(of[of.size() - n])) ++n;
        return n;
    }
    /// The units of UTF-16.
    static std::size_t wide(piece of) {
        return count(of) + count_bytes(of, [](std::uint64_t word) {
                   return word & word << 1U & word << 2U & word << 3U;
               });
    }
    /// The size of a piece that has n elements.
    static size_type measure(piece of, std::size_t n) {
        return {n, of.size() == n ? n : wide(of), of.size()};
    }
    /// The first element.
    static payload first(piece of) {
        const auto byte = [&](std::size_t i) { return static_cast<unsigned char>(of[i]); };
        const auto n = length(of[0]);
        char32_t value = n == 1 ? byte(0) : byte(0) & (0x7fU >> n);
        for (std::size_t i = 1; i < n; ++i) value = (value << 6U) | (byte(i) & 0x3fU);
        return value;
    }
    /// Calls f(element) in order.
    template <class F>
    static void for_each(piece of, F f) {
        for (const char *at = of.data(), *const end = at + of.size(); at != end;) {
            if (const auto byte = static_cast<unsigned char>(*at); byte < 0x80) [[likely]] {
                f(payload{byte});
                ++at;
            } else {
                f(first(piece(at, end)));
                at += length(*at);
            }
        }
    }
    /// A column of one element.
    static column column_of(payload value) {
        const auto tail = [&](unsigned shift) {
            return static_cast<char>(0x80U | ((value >> shift) & 0x3fU));
        };
        if (value < 0x80) return {static_cast<char>(value)};
        if (value < 0x800) return {static_cast<char>(0xc0U | (value >> 6U)), tail(0)};
        if (value < 0x10000) return {static_cast<char>(0xe0U | (value >> 12U)), tail(6), tail(0)};
        return {static_cast<char>(0xf0U | (value >> 18U)), tail(12), tail(6), tail(0)};
    }

    static piece view(const column& of) { return of; }
    static piece part(piece of, std::size_t from, std::size_t n) { return of.substr(from, n); }
    /// If memory runs out, nothing has changed.
    static void insert(column& to, std::size_t at, piece added) {
        if (added.size() != 1) return void(at == to.size() ? to += added : to.insert(at, added));
        const char typed = added[0];
        to.push_back(typed);
        std::memmove(to.data() + at + 1, to.data() + at, to.size() - 1 - at);
        to[at] = typed;
    }
    static void erase(column& from, std::size_t at, std::size_t n) { from.erase(at, n); }
    static column copy(piece of) { return column(of); }
    static void assign(column& to, piece all) {
        if (all.size() == 1 && to.empty()) return to.push_back(all[0]);
        to = all;
    }
    static bool equal(piece a, piece b) { return a == b; }

    static std::strong_ordering compare(payload a, payload b) { return a <=> b; }
    static std::size_t bytes(payload value) { return value < 0x80 ? 1 : column_of(value).size(); }
    static std::size_t bytes(piece of) { return of.size(); }

    /// The bytes of all elements: `for_pieces` calls a function with each piece in order.
    template <class ForPieces>
    static void write(wire::writer& w, std::size_t, ForPieces for_pieces) {
        std::size_t total = 0;
        for_pieces([&](piece each) { total += each.size(); });
        w.varint(total);
        for_pieces([&](piece each) { w.raw(std::as_bytes(std::span(each))); });
    }
    /// n elements, which stay in the bytes.
    static piece read(wire::reader& r, std::size_t n, column&) {
        const auto bytes = r.raw(r.length());
        const piece text(reinterpret_cast<const char*>(bytes.data()), bytes.size());
        r.take_memory(text.size(), 3);
        if (!valid(text) || count(text) != n) r.fail(wire::errc::bad_value);
        return text;
    }

    /// Whether it is UTF-8 of characters, in their shortest form.
    static bool valid(piece text) {
        constexpr std::uint64_t high = 0x8080'8080'8080'8080U;
        for (std::size_t at = 0; at < text.size();) {
            std::uint64_t word = high;
            if (text.size() - at >= sizeof word) std::memcpy(&word, text.data() + at, sizeof word);
            if ((word & high) == 0) {
                at += sizeof word;
                continue;
            }
            const auto n = (text[at] & 0x80) == 0 ? 1 : wire::character_length(text.substr(at, 4));
            if (n == 0) return false;
            at += n;
        }
        return true;
    }

private:
    /// For how many bytes marks() sets the highest bit. It gets eight of them at a time.
    template <class Marks>
    static std::size_t count_bytes(piece of, Marks marks) {
        constexpr std::uint64_t ones = 0x0101'0101'0101'0101U;
        std::size_t sum = 0, at = 0;
        for (std::uint64_t word = 0; of.size() - at >= sizeof word; at += sizeof word) {
            std::memcpy(&word, of.data() + at, sizeof word);
            sum += wire::as_size((marks(word) >> 7U & ones) * ones >> 56U);
        }
        for (; at != of.size(); ++at)
            sum += wire::as_size(marks(static_cast<unsigned char>(of[at])) >> 7U & 1U);
        return sum;
    }
};

/// The elements of a list.
template <class T>
struct list_items {
    using stored = content_of<T>;
    using slot = chunk_slot<stored>;
    using column = std::vector<slot>;
    using piece = std::span<const slot>;
    using payload = const stored*;
    using size_type = sequence_size;
    static constexpr size_type keystroke{1, 1, 1};
    static constexpr std::size_t room = std::clamp<std::size_t>(4096 / sizeof(slot), 16, 512);
    static constexpr std::size_t memory = 3 * sizeof(slot) + sizeof(stored);

    static std::size_t count(piece of) { return of.size(); }
    static std::size_t units(piece, std::size_t n) { return n; }
    static std::size_t last_units(piece) { return 1; }
    static size_type measure(piece, std::size_t n) { return {n, n, n}; }
    static payload first(piece of) { return &*of.front(); }
    template <class F>
    static void for_each(piece of, F f) {
        for (const slot& each : of) f(&*each);
    }
    static column column_of(payload value) {
        column made;
        made.reserve(1);
        made.push_back(slot{*value});
        return made;
    }

    static piece view(const column& of) { return of; }
    static piece part(piece of, std::size_t from, std::size_t n) { return of.subspan(from, n); }
    static void insert(column& to, std::size_t at, piece added) {
        column made = copy(added);
        if (to.capacity() - to.size() < made.size())
            to.reserve((std::max)(to.size() + made.size(), 2 * to.size()));
        to.insert(to.begin() + static_cast<std::ptrdiff_t>(at),
                  std::make_move_iterator(made.begin()), std::make_move_iterator(made.end()));
    }
    static void erase(column& from, std::size_t at, std::size_t n) {
        const auto first = from.begin() + static_cast<std::ptrdiff_t>(at);
        from.erase(first, first + static_cast<std::ptrdiff_t>(n));
    }
    static column copy(piece of) { return column(of.begin(), of.end()); }
    static void assign(column& to, piece all) { to = copy(all); }
    static bool equal(piece a, piece b) {
        return std::equal(a.begin(), a.end(), b.begin(), b.end(),
                          [](const slot& x, const slot& y) { return *x == *y; });
    }

    template <class ForPieces>
    static void write(wire::writer& w, std::size_t n, ForPieces for_pieces) {
        std::vector<payload> all;
        all.reserve(n);
        for_pieces([&](piece each) {
            for (const slot& s : each) all.push_back(&*s);
        });
        payload_column<stored>::write(w, std::span<const payload>(all),
                                      [](payload each) { return each; });
    }
    /// n elements, in `kept`.
    static piece read(wire::reader& r, std::size_t n, column& kept) {
        payload_column<stored> all;
        if (r.take_items(n, memory)) all.read(r, n);
        if (r.ok()) all.charge_copies(r); // the sequence copies what is kept
        if (!r.ok()) return {};
        kept.reserve(n);
        for (std::size_t i = 0; i < n; ++i) kept.push_back(slot{std::move(all[i])});
        return kept;
    }

    static std::strong_ordering compare(payload a, payload b) { return compare_bytes(*a, *b); }
    /// Writes an element for a digest.
    static void put(wire::writer& w, payload value) { wire::put(w, *value); }
    static std::size_t bytes(payload value) { return column_bytes(*value); }
    static std::size_t bytes(piece of) {
        std::size_t sum = 0;
        for (const slot& each : of) sum += bytes(&*each);
        return sum;
    }
};

} // namespace joinery::crdt::detail
