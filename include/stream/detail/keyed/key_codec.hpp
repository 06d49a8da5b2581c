// SPDX-License-Identifier: Apache-2.0
#pragma once

// Keys as bytes that sort as the keys do.

#include "../../timestamp.hpp"
#include "records.hpp"

#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

namespace joinery::stream::detail::keyed {

/// put(to, key, is_last) appends a key, and take(from, is_last) takes it off the front. `is_last`
/// says that nothing follows it. name() is stored with the table.
template <class Key>
struct key_codec {
    static_assert(sizeof(Key) == 0,
                  "the key of a table is an integer, an enumeration, a "
                  "std::string, a stream::timestamp, or a pair or tuple of these");
};

/// Big-endian, with the sign bit flipped. A char counts as unsigned on every platform.
template <std::integral Key>
    requires(!std::same_as<Key, bool> && sizeof(Key) <= 8)
struct key_codec<Key> {
    static constexpr bool is_signed = std::is_signed_v<Key> && !std::same_as<Key, char>;
    static constexpr std::uint64_t sign = std::uint64_t{is_signed} << (8 * sizeof(Key) - 1);

    static std::string name() { return (is_signed ? "i" : "u") + std::to_string(8 * sizeof(Key)); }
    static void put(std::string& to, Key key, bool) {
        const std::uint64_t bits = static_cast<std::make_unsigned_t<Key>>(key) ^ sign;
        std::array<char, sizeof(Key)> digits{};
        for (std::size_t i = 0; i < sizeof(Key); ++i)
            digits[sizeof(Key) - 1 - i] = static_cast<char>(bits >> (8 * i));
        to.append(digits.data(), digits.size());
    }
    static Key take(std::string_view& from, bool) {
        if (from.size() < sizeof(Key)) refuse_journal("has a key that is too short");
        std::uint64_t bits = 0;
        for (const char each : from.substr(0, sizeof(Key)))
            bits = bits << 8U | static_cast<unsigned char>(each);
        from.remove_prefix(sizeof(Key));
        return static_cast<Key>(bits ^ sign);
    }
};

template <class Key>
    requires std::is_enum_v<Key>
struct key_codec<Key> {
    using number = std::underlying_type_t<Key>;

    static std::string name() { return key_codec<number>::name(); }
    static void put(std::string& to, Key key, bool) {
        key_codec<number>::put(to, static_cast<number>(key), false);
    }
    static Key take(std::string_view& from, bool) {
        return static_cast<Key>(key_codec<number>::take(from, false));
    }
};

template <>
struct key_codec<timestamp> {
    static std::string name() { return "time"; }
    static void put(std::string& to, timestamp key, bool) {
        key_codec<std::int64_t>::put(to, key.time_since_epoch().count(), false);
    }
    static timestamp take(std::string_view& from, bool) {
        return timestamp(timestamp::duration(key_codec<std::int64_t>::take(from, false)));
    }
};

/// Before another part of the key, a zero byte becomes 0 1, and 0 0 ends the string.
template <>
struct key_codec<std::string> {
    static std::string name() { return "string"; }
    static void put(std::string& to, std::string_view key, bool is_last) {
        if (is_last) return static_cast<void>(to += key);
        for (const char each : key) {
            to += each;
            if (each == '\0') to += '\1';
        }
        to.append(2, '\0');
    }
    static std::string take(std::string_view& from, bool is_last) {
        if (is_last) return std::string(std::exchange(from, {}));
        for (std::string key;; key += '\0') {
            const std::size_t zero = from.find('\0');
            if (zero == from.npos || zero + 1 == from.size())
                refuse_journal("has a key without an end");
            key += from.substr(0, zero);
            const bool is_end = from[zero + 1] == '\0';
            from.remove_prefix(zero + 2);
            if (is_end) return key;
        }
    }
};

template <class Key, class... Part>
struct composite_key_codec {
    static std::string name() {
        std::string all;
        ((all += (all.empty() ? "(" : ", ") + key_codec<Part>::name()), ...);
        return all + ')';
    }
    static void put(std::string& to, const Key& key, bool is_last) {
        std::size_t left = sizeof...(Part);
        const auto put_parts = [&](const Part&... part) {
            (key_codec<Part>::put(to, part, --left == 0 && is_last), ...);
        };
        std::apply(put_parts, key);
    }
    static Key take(std::string_view& from, bool is_last) {
        Key key;
        std::size_t left = sizeof...(Part);
        const auto take_parts = [&](Part&... part) {
            ((part = key_codec<Part>::take(from, --left == 0 && is_last)), ...);
        };
        std::apply(take_parts, key);
        return key;
    }
};
template <class... Part>
struct key_codec<std::tuple<Part...>> : composite_key_codec<std::tuple<Part...>, Part...> {};
template <class First, class Second>
struct key_codec<std::pair<First, Second>>
    : composite_key_codec<std::pair<First, Second>, First, Second> {};

/// How a call takes a key.
template <class Key>
using key_view = std::conditional_t<std::same_as<Key, std::string>, std::string_view, const Key&>;

} // namespace joinery::stream::detail::keyed
