// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

namespace joinery::crdt::detail {

/// What a range says of its letters. Without a value it is an unmark, and without a name a clock.
struct mark_style {
    std::string name;
    std::optional<std::string> value;
    bool grows = true;

    std::size_t bytes() const { return name.size() + (value ? value->size() : 0); }
    friend auto operator<=>(const mark_style&, const mark_style&) = default;

    void write(wire::writer& w) const {
        w.u8(static_cast<std::uint8_t>((grows ? growing : 0U) | (value ? valued : 0U)));
        wire::put(w, name);
        if (value) wire::put(w, *value);
    }
    void read(wire::reader& r) {
        const unsigned flags = r.u8();
        if (flags > (growing | valued)) r.fail(wire::errc::bad_value);
        grows = (flags & growing) != 0;
        wire::get(r, name);
        if ((flags & valued) != 0) wire::get(r, value.emplace());
    }

private:
    static constexpr unsigned growing = 1, valued = 2;
};

/// One end of a range: an element of a rich text that has no width.
struct bracket {
    std::shared_ptr<const mark_style> style; ///< null if it closes
    std::uint64_t turn = 0;

    bool opens() const { return style != nullptr; }
    /// At most so many on the wire.
    std::size_t bytes() const { return opens() ? 64 + style->bytes() : 32; }

    friend std::strong_ordering operator<=>(const bracket& a, const bracket& b) {
        if (!a.opens() || !b.opens()) return a.opens() <=> b.opens();
        return std::tie(a.turn, *a.style) <=> std::tie(b.turn, *b.style);
    }
    friend bool operator==(const bracket& a, const bracket& b) { return (a <=> b) == 0; }
};

/// In a list of brackets on the wire, each begins with one of these, or with the number of a style
/// that the list has had.
struct bracket_code {
    static constexpr std::uint64_t closing = 0, new_style = 1, first_number = 2;

    /// A long style is written at each use. Else a few bytes could stand for very many in digests
    /// and in the parts of a split.
    static bool gets_number(const mark_style& style) { return style.bytes() <= 128; }

    struct by_style {
        bool operator()(const mark_style* a, const mark_style* b) const { return *a < *b; }
    };
};

/// Writes a list of brackets, which must outlive it.
class bracket_writer {
public:
    void write(wire::writer& w, const bracket& next) {
        if (!next.opens()) return w.varint(bracket_code::closing);
        const std::uint64_t code = code_of(*next.style);
        w.varint(code);
        if (code == bracket_code::new_style) next.style->write(w);
        w.varint(next.turn);
    }

private:
    std::uint64_t code_of(const mark_style& style) {
        if (!bracket_code::gets_number(style)) return bracket_code::new_style;
        const auto [entry, is_new] =
            numbers_.try_emplace(&style, bracket_code::first_number + numbers_.size());
        return is_new ? bracket_code::new_style : entry->second;
    }

    std::map<const mark_style*, std::uint64_t, bracket_code::by_style> numbers_;
};

/// Reads such a list, and fails the reader on any form but the canonical one.
class bracket_reader {
public:
    bracket read(wire::reader& r) {
        const std::uint64_t code = r.varint();
        if (code == bracket_code::closing) return {};
        if (code == bracket_code::new_style) return {read_style(r), r.varint()};
        const std::uint64_t number = code - bracket_code::first_number;
        if (number < numbered_.size()) return {numbered_[wire::as_size(number)], r.varint()};
        r.fail(wire::errc::bad_value);
        return {};
    }

private:
    static constexpr std::size_t style_memory = sizeof(mark_style) + 160;

    std::shared_ptr<const mark_style> read_style(wire::reader& r) {
        r.take_memory(style_memory);
        const auto style = std::make_shared<mark_style>();
        style->read(r);
        if (bracket_code::gets_number(*style)) {
            numbered_.push_back(style);
            if (!known_.insert(style.get()).second) r.fail(wire::errc::non_canonical);
        }
        return style;
    }

    std::vector<std::shared_ptr<const mark_style>> numbered_;
    std::set<const mark_style*, bracket_code::by_style> known_;
};

} // namespace joinery::crdt::detail
