// SPDX-License-Identifier: Apache-2.0
#pragma once

// Optional: nothing else includes this. It lets a stream and std::format print what a state holds:
// a set as {"eggs", "milk"}, a map as {"web": 80}, a counter as 7, and a struct as
// {visits: 7, tags: {"news"}}.

#include "../containers/hex.hpp"
#include "../wire/codec.hpp"
#include "../wire/text.hpp"
#include "detail/counter/wide.hpp"
#include "detail/json/show.hpp"
#include "entries.hpp"
#include "lattice.hpp"

#include <array>
#include <charconv>
#include <concepts>
#include <cstddef>
#include <format>
#include <ostream>
#include <ranges>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

namespace joinery::crdt {

namespace detail {

/// The sink of show() that makes one line for people.
class printed_text {
public:
    void nothing() { out_ += "none"; }
    void truth(bool value) { out_ += value ? "true" : "false"; }
    void number(std::string_view digits) { out_ += digits; }
    void number(double value) {
        std::array<char, 32> room{};
        out_.append(room.data(), std::to_chars(room.data(), room.data() + room.size(), value).ptr);
    }
    void word(std::string_view name) { out_ += name; }
    /// In quotation marks; what is for a terminal, or is no text, as its bytes.
    void text(std::string_view value) {
        out_ += '"';
        while (!value.empty()) {
            const std::size_t plain = wire::plain_length(value);
            out_ += value.substr(0, plain);
            value.remove_prefix(plain);
            if (!value.empty()) value.remove_prefix(put_character(value));
        }
        out_ += '"';
    }
    void bytes(std::span<const std::byte> all) { out_ += containers::to_hex(all); }

    void open(shape as) {
        out_ += as == shape::list ? '[' : '{';
        first_ = true;
    }
    void close(shape as) {
        out_ += as == shape::list ? ']' : '}';
        first_ = false;
    }
    void item() {
        if (!first_) out_ += ", ";
        first_ = false;
    }
    void member(std::string_view name) {
        item();
        out_ += name;
        out_ += ": ";
    }
    template <class Key>
    void open_map() {
        open(shape::map);
    }
    template <class Key>
    void close_map() {
        close(shape::map);
    }
    template <class Key>
    void key(const Key& k) {
        item();
        show(*this, k);
        out_ += ": ";
    }
    template <class Key>
    void done() {}

    std::string line() && { return std::move(out_); }

private:
    /// Adds the first character of `text`, or its first byte if it begins with none, and returns
    /// how many bytes that was.
    std::size_t put_character(std::string_view text) {
        const auto length = wire::character_length(text);
        const auto next = text.substr(0, length == 0 ? 1 : length);
        if (length == 0 || wire::is_control(next)) {
            for (const char c : next) out_ += "\\x" + containers::to_hex({&c, 1});
        } else {
            if (next == "\"" || next == "\\") out_ += '\\';
            out_ += next;
        }
        return next.size();
    }

    std::string out_;
    bool first_ = true;
};

/// A lattice of the library, or what stands for one in an or_map.
template <class T>
concept printed_native = std::is_class_v<T> && !wire::reflected<T> &&
                         (
                             requires(const T& x) { x.dot_count(); } ||
                             requires(T& x) {
                                 { x.merge(x) } -> std::same_as<bool>;
                             });
/// A struct of lattices.
template <class T>
concept printed_struct = std::is_class_v<T> && wire::reflected<T> && join_semilattice<T>;

/// An id, a dot, or the sum of a counter on a platform without 128-bit integers.
template <class T>
concept printed_word = std::same_as<T, replica_id> || std::same_as<T, dot> ||
                       std::same_as<T, wide<false>> || std::same_as<T, wide<true>>;

template <class T>
concept formatted = std::same_as<T, std::remove_cvref_t<T>> &&
                    (printed_native<T> || printed_struct<T> || printed_word<T>);

} // namespace detail

/// What a stream prints of a state, or of any value that a state can hold.
template <class T>
std::string printed(const T& value) {
    detail::printed_text text;
    detail::show(text, value);
    return std::move(text).line();
}

template <class Traits, detail::printed_native T>
std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& out,
                                             const T& value) {
    return out << printed(value).c_str();
}

namespace detail {
using crdt::operator<<; // the elements of a set in an or_map are a type of this namespace
}

} // namespace joinery::crdt

/// Outside of all namespaces, since a program's struct is in one of its own. Where that has
/// operators << itself, joinery::crdt::printed(state) is the way.
template <class Traits, joinery::crdt::detail::printed_struct T>
std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& out,
                                             const T& value) {
    return out << joinery::crdt::printed(value).c_str();
}

/// The same text for std::format and std::print. It takes the options of a string, such as `{:>8}`.
template <joinery::crdt::detail::formatted T, std::same_as<char> Char>
struct std::formatter<T, Char> : std::formatter<std::string_view, char> {
    auto format(const T& value, auto& context) const {
        return std::formatter<std::string_view, char>::format(joinery::crdt::printed(value),
                                                              context);
    }
};

/// Sets, maps and lists are ranges too, for which the standard library has a formatter of its own.
template <joinery::crdt::detail::formatted T>
    requires std::ranges::input_range<T>
inline constexpr std::range_format std::format_kind<T> = std::range_format::disabled;
