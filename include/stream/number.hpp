// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/text/decimal.hpp"
#include "detail/text/digits.hpp"
#include "detail/text/field_text.hpp"
#include "notation.hpp"

#include <compare>
#include <cstdint>
#include <limits>
#include <string_view>
#include <type_traits>

namespace joinery::stream {

class number;

namespace detail {
template <class T>
concept number_type =
    std::is_floating_point_v<T> || (std::is_integral_v<T> && sizeof(T) <= 8 &&
                                    !std::is_same_v<T, bool> && !std::is_same_v<T, char>);

template <class T>
concept operand = std::is_arithmetic_v<T> || std::is_same_v<T, number>;

// A parameter that matches badly, so that a program's own operator wins.
#ifdef __clang__ // it would prefer the built-in operators, and find them ambiguous
template <class T>
using weak = T;
#else
struct any_operand {
    any_operand(operand auto) {}
};
template <class>
using weak = any_operand;
#endif
} // namespace detail

/// A number read from text, which converts to the arithmetic type that its user needs. It refers to
/// that text for its errors, so convert it while the text is valid.
///
/// Value   as an integer exact, or an error; as a double the nearest one, on every machine
class number {
public:
    /// Throws bad_field, which names `field`, if the text is no number or is ambiguous.
    [[gnu::always_inline]] explicit number(std::string_view text,
                                           decimal_mark mark = decimal_mark::usual,
                                           std::string_view field = {})
        : field_(field), text_(text) {
        if (std::uint64_t whole = 0; detail::read_digits(text, whole)) {
            magnitude_ = whole;
            real_ = static_cast<double>(static_cast<std::int64_t>(whole));
        } else {
            *this = read(text, mark, field);
        }
    }

    double real() const { return real_; }

    /// Throws bad_field if the number has a fraction or does not fit.
    template <class Integer = std::int64_t>
    Integer integer() const {
        if (fit_ == fit::fraction) refuse("has a fraction, and an integer is needed");
        if (!fits<Integer>()) refuse("is out of the range of the integer that is needed");
        return static_cast<Integer>(negative_ ? 0 - magnitude_ : magnitude_);
    }

    template <detail::number_type T>
    operator T() const {
        if constexpr (std::is_integral_v<T>)
            return integer<T>();
        else
            return static_cast<T>(real_);
    }

    /// Two integers are compared exactly, all else as doubles.
    template <detail::number_type T>
    std::partial_ordering operator<=>(T other) const {
        if constexpr (std::is_integral_v<T>) {
            if (fits<T>()) return integer<T>() <=> other;
            if (fit_ != fit::fraction) return negative_ ? 0 <=> 1 : 1 <=> 0;
        }
        return real_ <=> static_cast<double>(other);
    }
    template <detail::number_type T>
    bool operator==(T other) const {
        return std::is_eq(*this <=> other);
    }
    template <class = void> // so that a program's own operator wins
    std::partial_ordering operator<=>(const number& other) const {
        if (fit_ != fit::exact || other.fit_ != fit::exact || negative_ != other.negative_)
            return real_ <=> other.real_;
        return negative_ ? other.magnitude_ <=> magnitude_ : magnitude_ <=> other.magnitude_;
    }
    template <class = void>
    bool operator==(const number& other) const {
        return std::is_eq(*this <=> other);
    }

    // Only the caller knows whether 7 / 2 is 3 or 3.5, so these say what to write.
    // clang-format off
    template <detail::operand A = number, detail::operand B = number>
    friend number operator+(detail::weak<A>, detail::weak<B>) { return refused<A>(); }
    template <detail::operand A = number, detail::operand B = number>
    friend number operator-(detail::weak<A>, detail::weak<B>) { return refused<A>(); }
    template <detail::operand A = number, detail::operand B = number>
    friend number operator*(detail::weak<A>, detail::weak<B>) { return refused<A>(); }
    template <detail::operand A = number, detail::operand B = number>
    friend number operator/(detail::weak<A>, detail::weak<B>) { return refused<A>(); }
    template <detail::operand A = number, detail::operand B = number>
    friend number operator%(detail::weak<A>, detail::weak<B>) { return refused<A>(); }
    // clang-format on

private:
    using fit = detail::decimal::fit;

    number() = default;
    template <class T>
    static number refused() {
        static_assert(!detail::operand<T>,
                      "to calculate, write r.number(name).integer() or r.number(name).real(); "
                      "for cents, std::llround(r.number(name).real() * 100)");
        return {};
    }
    // It returns a value, so that the caller's object can stay in registers.
    [[gnu::noinline]] static number read(std::string_view text, decimal_mark mark,
                                         std::string_view field) {
        number made;
        made.field_ = field;
        made.text_ = text;
        detail::decimal written;
        if (const char* cause = written.read(text, mark)) made.refuse(cause);
        if (!written.nearest(made.real_)) made.refuse("is too large for a double");
        made.fit_ = written.scaled(0, made.magnitude_);
        made.negative_ = written.negative();
        return made;
    }

    template <class Integer>
    bool fits() const {
        constexpr std::uint64_t most = (std::numeric_limits<Integer>::max)();
        if (fit_ != fit::exact) return false;
        return negative_ ? std::is_signed_v<Integer> && magnitude_ - 1 <= most : magnitude_ <= most;
    }

    [[noreturn, gnu::always_inline]] void refuse(const char* cause) const {
        detail::refuse_value(field_, text_, cause);
    }

    std::string_view field_;
    std::string_view text_;
    std::uint64_t magnitude_ = 0;
    double real_ = 0;
    fit fit_ = fit::exact;
    bool negative_ = false;
};

} // namespace joinery::stream
