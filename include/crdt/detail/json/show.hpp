// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/detail/shared/name_of.hpp"
#include "../../../wire/fields.hpp"
#include "../../replica_id.hpp"
#include "../counter/signed_int128.hpp"

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <ranges>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

namespace joinery::crdt::detail {

enum class shape : unsigned char { list, set, map };

/// A map of views is unordered, and is shown by its sorted entries() instead.
template <class T>
concept shown_map = requires(const T& x) {
    requires !std::same_as<decltype(std::ranges::begin(x)->first), std::string_view>;
    std::ranges::begin(x)->second;
};

/// Decimal digits of any integer.
template <wire::detail::integer T>
std::string digits_of(T value) {
    if constexpr (wire::detail::wide_integer<T>)
        return to_string(value);
    else
        return std::to_string(value);
}

/// Tells a sink what a user sees of a value: of a set its elements, of a counter its sum. The sink
/// has nothing(), truth(bool), number(digits or double), text(string), word(string); open(shape)
/// and close(shape) around a collection with item() before each item, or with member(name) or
/// key(any key) before each value and done<Key>() behind it.
template <class Sink, class T>
void show(Sink& to, const T& x);

template <class Sink, class Range>
void show_items(Sink& to, shape as, const Range& items) {
    to.open(as);
    for (const auto& each : items) {
        to.item();
        show(to,
             static_cast<const std::remove_cvref_t<decltype(*std::ranges::begin(items))>&>(each));
    }
    to.close(as);
}

template <class Sink, class Map>
void show_entries(Sink& to, const Map& map) {
    using key = std::remove_cvref_t<decltype(std::ranges::begin(map)->first)>;
    to.template open_map<key>();
    for (const auto& [k, value] : map) {
        to.key(k);
        show(to, value);
        to.template done<key>();
    }
    to.template close_map<key>();
}

template <class Sink, class Log>
void show_events(Sink& to, const Log& log) {
    to.open(shape::list);
    log.for_each([&](const auto& event) {
        to.item();
        to.open(shape::map);
        to.member("stamp");
        show(to, event.stamp);
        to.member("payload");
        show(to, event.payload);
        if (event.removal) {
            to.member("removal");
            to.truth(true);
        }
        to.close(shape::map);
    });
    to.close(shape::list);
}

/// The spans of a rich text.
template <class Sink, class Spans>
void show_spans(Sink& to, const Spans& spans) {
    to.open(shape::list);
    for (const auto& span : spans) {
        to.item();
        to.open(shape::map);
        to.member("text");
        show(to, span.text);
        to.member("marks");
        show(to, span.marks);
        if (!span.stays.empty()) {
            to.member("stays");
            show(to, span.stays);
        }
        to.close(shape::map);
    }
    to.close(shape::list);
}

/// A version_vector.
template <class Sink, class Counts>
void show_counts(Sink& to, const Counts& counts) {
    to.template open_map<replica_id>();
    counts.for_each([&](replica_id id, std::uint64_t count) {
        to.key(id);
        show(to, count);
        to.template done<replica_id>();
    });
    to.template close_map<replica_id>();
}

/// What is no container of the standard library and no struct.
template <class Sink, class T>
void show_native(Sink& to, const T& x) {
    if constexpr (requires { x.registers(); })
        show_events(to, x);
    else if constexpr (requires { shown_spans(x); })
        show_spans(to, shown_spans(x));
    else if constexpr (requires { x.elements(); })
        show_items(to, shape::set, x.elements());
    else if constexpr (shown_map<T>)
        show_entries(to, x);
    else if constexpr (requires { x.entries().begin()->first; })
        show_entries(to, x.entries());
    else if constexpr (requires { x.get(replica_id{}); })
        show_counts(to, x);
    else if constexpr (requires { x.value(); })
        show(to, x.value());
    else if constexpr (requires { x.total(); })
        show(to, x.total());
    else if constexpr (requires { to_string(x); })
        to.word(to_string(x));
    else
        to.bytes(wire::encode_nested(x));
}

template <class Sink, class T>
void show(Sink& to, const T& x) {
    using namespace wire::detail;
    if constexpr (std::same_as<T, bool>) {
        to.truth(x);
    } else if constexpr (integer<T>) {
        to.number(digits_of(x));
    } else if constexpr (std::floating_point<T>) {
        to.number(static_cast<double>(x));
    } else if constexpr (std::is_enum_v<T>) {
        std::string_view name;
        if constexpr (requires { wire::name_of(x); }) name = wire::name_of(x);
        if (name.empty())
            show(to, static_cast<std::underlying_type_t<T>>(x));
        else
            to.word(name);
    } else if constexpr (is_string<T>) {
        to.text(x);
    } else if constexpr (is_optional<T> || std::is_pointer_v<T>) {
        if (x)
            show(to, *x);
        else
            to.nothing();
    } else if constexpr (is_vector<T> || is_array<T>) {
        show_items(to, shape::list, x);
    } else if constexpr (is_set<T>) {
        show_items(to, shape::set, x);
    } else if constexpr (is_map<T>) {
        show_entries(to, x);
    } else if constexpr (is_variant<T>) {
        std::visit([&](const auto& held) { show(to, held); }, x);
    } else if constexpr (is_tuple<T>) {
        to.open(shape::list);
        std::apply([&](const auto&... each) { (..., (to.item(), show(to, each))); }, x);
        to.close(shape::list);
    } else if constexpr (requires {
                             typename T::row_type;
                             x.value();
                         }) {
        show_entries(to, x.value());
    } else if constexpr (wire::reflected<T>) {
        to.open(shape::map);
        wire::for_each_field<T>([&]<class Field>(Field) {
            to.member(Field::name());
            show(to, Field::get(x));
        });
        to.close(shape::map);
    } else {
        show_native(to, x);
    }
}

} // namespace joinery::crdt::detail
