// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "sequence.hpp"

#include <concepts>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::crdt {

/// An offset or a length in units of UTF-16, as in JavaScript, Java and most editors.
struct utf16 {
    std::size_t value = 0;
};
/// An offset or a length in bytes of UTF-8.
struct bytes {
    std::size_t value = 0;
};
/// The same in code points, where a type has to be named.
struct code_points {
    std::size_t value = 0;
};

namespace detail {

template <class Unit>
inline constexpr std::size_t sequence_size::* size_in = &sequence_size::count;
template <>
inline constexpr std::size_t sequence_size::* size_in<utf16> = &sequence_size::wide;
template <>
inline constexpr std::size_t sequence_size::* size_in<bytes> = &sequence_size::units;

} // namespace detail

/// What offsets of a text can count.
template <class T>
concept text_unit =
    std::same_as<T, utf16> || std::same_as<T, bytes> || std::same_as<T, code_points>;

namespace detail {

/// How much a piece of text has of everything.
inline sequence_size size_of_text(std::string_view piece) {
    return characters::measure(piece, characters::count(piece));
}

/// How a text is read. `Self` has content().
template <class Self>
class text_reading {
public:
    bool empty() const { return content().dot_count() == 0; }
    /// The number of code points, or of units.
    template <text_unit Unit = code_points>
    std::size_t size() const {
        if constexpr (std::same_as<Unit, code_points>) return content().dot_count();
        return content().measure().*size_in<Unit>;
    }
    /// The whole text in UTF-8.
    std::string value() const {
        std::string all;
        all.reserve(size<bytes>());
        for (const auto part : parts()) all += part;
        return all;
    }
    /// The same in parts, none of them copied; valid until the text changes.
    std::vector<std::string_view> parts() const& {
        std::vector<std::string_view> all;
        for (std::size_t i = 0; !content().piece_at(i).empty(); ++i)
            all.push_back(content().piece_at(i));
        return all;
    }
    /// The parts of a temporary would outlive it: name the text, or take its value().
    void parts() const&& = delete;
    /// n code points behind as many as `at` says. Throws out_of_range.
    std::string slice(std::size_t at, std::size_t n) const {
        if (at > size() || n > size() - at) throw out_of_range();
        auto skipped = offset<bytes>(at), left = offset<bytes>(at + n) - skipped;
        std::string some;
        some.reserve(left);
        for (const auto part : parts()) {
            if (left == 0) break;
            if (skipped < part.size()) some += part.substr(skipped, left);
            left -= part.size() > skipped ? (std::min)(part.size() - skipped, left) : 0;
            skipped -= (std::min)(skipped, part.size());
        }
        return some;
    }
    /// Where `wanted` begins for the first time, from an offset on.
    std::optional<std::size_t> find(std::string_view wanted, std::size_t from = 0) const {
        if (from > size()) return std::nullopt;
        const auto all = value();
        const auto at = all.find(wanted, offset<bytes>(from));
        if (at == std::string::npos) return std::nullopt;
        return characters::count(std::string_view(all).substr(0, at));
    }

    /// What an offset in code points is in other units. Throws out_of_range.
    template <text_unit Unit>
    std::size_t offset(std::size_t at) const {
        return converted(at, &sequence_size::count, size_in<Unit>);
    }
    /// What an offset in other units is in code points. Throws out_of_range, inside_character.
    template <text_unit Unit>
    std::size_t offset(Unit at) const {
        return converted(at.value, size_in<Unit>, &sequence_size::count);
    }

    /// The place before the code point at an offset, or after the one that precedes it, as a value.
    /// Throws out_of_range.
    crdt::anchor anchor(std::size_t at, anchor_side side = before) const {
        return anchor_at(content(), at, side);
    }
    /// Where an anchor is now, whatever was inserted and erased.
    template <text_unit Unit = code_points>
    std::size_t offset(const crdt::anchor& at) const {
        const auto elements = elements_before(content(), at);
        if constexpr (std::same_as<Unit, code_points>) return elements;
        return offset<Unit>(elements);
    }

private:
    const auto& content() const { return static_cast<const Self&>(*this).content(); }

    std::size_t converted(std::size_t at, std::size_t sequence_size::* from,
                          std::size_t sequence_size::* to) const {
        if (at > content().measure().*from) throw out_of_range();
        if (at == 0 || from == to) return at;
        return content().with_body([&](const auto& body) {
            sequence_size before;
            auto [leaf, left] = body.in_order().leaf_of(from, at, before);
            if (leaf->size().count == leaf->size().units) return before.*to + left;
            std::string_view rest = leaf->items();
            while (left != 0) {
                const auto one = size_of_text(rest.substr(0, characters::length(rest[0])));
                if (one.*from > left) throw inside_character();
                left -= one.*from;
                before += one;
                rest.remove_prefix(one.units);
            }
            return before.*to;
        });
    }
};

} // namespace detail
} // namespace joinery::crdt
