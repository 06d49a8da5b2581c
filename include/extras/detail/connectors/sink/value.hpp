// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../containers/hex.hpp"
#include "../../../../stream/timestamp.hpp"
#include "../../../../wire/text.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cmath>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>

namespace joinery::extras::detail {

/// UTF-8 without NUL. A NUL and each byte that is no part of a character become U+FFFD and two hex
/// digits, and so do the bytes of a U+FFFD that two such digits follow. Different texts thus stay
/// different, and cannot collide in a unique column.
inline std::string storable_text(std::string_view text) {
    constexpr std::string_view mark = "\xef\xbf\xbd";
    const auto is_plain = [](char each) { return static_cast<unsigned char>(each) - 1U < 0x7fU; };
    if (std::all_of(text.begin(), text.end(), is_plain)) return std::string(text);
    const auto is_digit = [&](std::size_t at) {
        return at < text.size() &&
               ((text[at] >= '0' && text[at] <= '9') || (text[at] >= 'A' && text[at] <= 'F'));
    };
    std::string made;
    while (!text.empty()) {
        const std::size_t length = wire::character_length(text);
        const bool is_escaped =
            length == 0 || text[0] == 0 || (text.starts_with(mark) && is_digit(3) && is_digit(4));
        if (is_escaped)
            made.append(mark).append(
                containers::to_hex(text.substr(0, 1), containers::upper_hex_digits));
        else
            made += text.substr(0, length);
        text.remove_prefix(is_escaped ? 1 : length);
    }
    return made;
}

/// 2026-01-31T12:00:00.000Z; "-infinity" before the year 1 and "infinity" after 9999.
inline std::string iso_8601(stream::timestamp time) {
    namespace chrono = std::chrono;
    if (time < chrono::sys_days(chrono::year(1) / 1 / 1)) return "-infinity";
    if (time >= chrono::sys_days(chrono::year(10000) / 1 / 1)) return "infinity";
    const auto day = chrono::floor<chrono::days>(time);
    const chrono::year_month_day date(day);
    const std::int64_t ms = (time - day).count();
    std::string text = "0000-00-00T00:00:00.000Z";
    const auto put = [&](std::size_t last, std::int64_t number) {
        for (; number != 0; number /= 10) text[last--] = static_cast<char>('0' + number % 10);
    };
    put(3, static_cast<int>(date.year()));
    put(6, static_cast<unsigned>(date.month()));
    put(9, static_cast<unsigned>(date.day()));
    put(12, ms / 3'600'000);
    put(15, ms / 60'000 % 60);
    put(18, ms / 1000 % 60);
    put(22, ms % 1000);
    return text;
}

/// One value of a row.
struct sink_value {
    /// `digits` is an integer that no std::int64_t holds.
    enum class kind : std::uint8_t { boolean, integer, digits, real, text, bytes, time };

    kind type = kind::text;
    bool is_null = false;
    std::int64_t integer = 0; ///< also a boolean
    double real = 0;
    std::string text = {}; ///< of the other kinds

    /// As PostgreSQL reads it, in any locale. Bytes stay as they are.
    std::string spelled() const {
        if (type == kind::boolean) return integer != 0 ? "true" : "false";
        if (type == kind::integer) return std::to_string(integer);
        if (type != kind::real) return text;
        if (std::isnan(real)) return "NaN";
        if (std::isinf(real)) return real < 0 ? "-Infinity" : "Infinity";
        std::array<char, 32> room{};
        return {room.data(), std::to_chars(room.data(), room.data() + room.size(), real).ptr};
    }
};

/// Also the 128 bits of a counter, which are a class where the compiler lacks them.
template <class T>
concept sink_integer = std::integral<T> || (sizeof(T) == 16 && requires(T number) {
                           static_cast<std::int64_t>(number % 10);
                           number < T{};
                       });

template <sink_integer T>
sink_value integer_value(T number) {
    const auto low = static_cast<std::int64_t>(number);
    const bool is_negative = number < T{};
    if (static_cast<T>(low) == number && is_negative == (low < 0))
        return {.type = sink_value::kind::integer, .integer = low};
    std::string digits;
    for (; number != T{}; number = static_cast<T>(number / 10)) {
        const auto digit = static_cast<std::int64_t>(number % 10);
        digits.insert(digits.begin(), static_cast<char>('0' + (digit < 0 ? -digit : digit)));
    }
    return {.type = sink_value::kind::digits, .text = is_negative ? '-' + digits : digits};
}

template <class T>
sink_value value_of(const T& given) {
    using kind = sink_value::kind;
    if constexpr (std::same_as<T, std::nullopt_t> || std::is_null_pointer_v<T>) {
        return {.is_null = true};
    } else if constexpr (std::same_as<T, bool>) {
        return {.type = kind::boolean, .integer = given ? 1 : 0};
    } else if constexpr (std::same_as<T, char>) {
        return {.text = storable_text({&given, 1})};
    } else if constexpr (sink_integer<T>) {
        return integer_value(given);
    } else if constexpr (std::floating_point<T>) {
        return {.type = kind::real, .real = static_cast<double>(given)};
    } else if constexpr (std::convertible_to<const T&, std::string_view>) {
        if constexpr (std::is_pointer_v<T>)
            if (given == nullptr) return {.is_null = true};
        return {.text = storable_text(given)};
    } else if constexpr (std::convertible_to<const T&, std::span<const std::byte>>) {
        const std::span<const std::byte> bytes = given;
        const std::string_view all(reinterpret_cast<const char*>(bytes.data()), bytes.size());
        return {.type = kind::bytes, .text = std::string(all)};
    } else if constexpr (std::convertible_to<T, stream::timestamp>) {
        return {.type = kind::time, .text = iso_8601(given)};
    } else {
        static_assert(sizeof(T) == 0, "a sink takes integers, bool, double, text, std::bytes, "
                                      "stream::timestamp and optionals of these; of a counter or "
                                      "another field of a row, pass its value()");
        return {};
    }
}
/// A null keeps its type, so that one prepared statement serves with and without a value.
template <class T>
sink_value value_of(const std::optional<T>& given) {
    if (given) return value_of(*given);
    if constexpr (std::default_initializable<T>)
        return {.type = value_of(T{}).type, .is_null = true};
    else
        return {.is_null = true};
}

template <class... Values>
std::array<sink_value, sizeof...(Values)> values_of(const Values&... given) {
    return {value_of(given)...};
}

} // namespace joinery::extras::detail
