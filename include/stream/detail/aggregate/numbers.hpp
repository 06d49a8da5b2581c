// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <bit>
#include <concepts>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

// What a job hands in, as the number that a key or a field needs. A value that does not fit throws,
// which makes its record a bad one; a type that never fits does not compile.
namespace joinery::stream::detail {

template <class T>
concept text_like = std::convertible_to<const T&, std::string_view>;

/// A class that converts to an integer or throws, as stream::number does.
template <class T>
concept number_like = std::is_class_v<T> && std::convertible_to<const T&, std::int64_t>;

[[noreturn, gnu::noinline]] void refuse_number(std::integral auto value, const char* why) {
    throw std::out_of_range(std::to_string(value) + why);
}

template <std::integral I, class T>
I as_integer(const T& value) {
    if constexpr (number_like<T> || std::same_as<T, I>) {
        return value;
    } else if constexpr (std::integral<T>) {
        if (!std::in_range<I>(+value)) refuse_number(+value, " is out of range");
        return static_cast<I>(value);
    } else {
        static_assert(std::integral<T>,
                      "this key or field takes an integer: round a fraction, or read r.number()");
        return 0;
    }
}

/// Looks at the bits, so that no compiler flag about floating point removes the check.
inline bool is_finite(double value) {
    return (std::bit_cast<std::uint64_t>(value) >> 52U & 0x7ffU) != 0x7ffU;
}
inline bool is_finite(std::int64_t) { return true; }

/// Finite, and never -0.0, which has no bytes of its own.
template <class T>
double as_double(const T& value) {
    if constexpr (std::same_as<T, double>) {
        if (!is_finite(value)) throw std::invalid_argument("a value is NaN or infinite");
        const auto bits = std::bit_cast<std::uint64_t>(value);
        return std::bit_cast<double>(bits << 1U == 0 ? 0 : bits);
    } else if constexpr (std::is_arithmetic_v<T> || number_like<T>) {
        return as_double(static_cast<double>(value));
    } else {
        static_assert(std::is_arithmetic_v<T>, "this field takes a number, such as r.number()");
        return 0;
    }
}

/// For fields that give the very value back: a double must not round an integer.
template <class Value, class T>
Value as_exact(const T& value) {
    static_assert(std::same_as<Value, double> || std::same_as<Value, std::int64_t>,
                  "min_of, max_of and best compare double or std::int64_t");
    if constexpr (std::integral<Value>) {
        return as_integer<Value>(value);
    } else {
        const double real = as_double(value);
        if (!std::floating_point<T> && (real >= 0x1p53 || real <= -0x1p53))
            throw std::out_of_range("a double would round this number: use min_of, max_of or best "
                                    "with std::int64_t");
        return real;
    }
}

} // namespace joinery::stream::detail
