// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <compare>
#include <concepts>
#include <cstdint>
#include <type_traits>

namespace joinery::crdt::detail {

/// An integer of 128 bits for targets whose compiler has none, such as those of 32 bits. It
/// behaves like the compiler's own in all that Joinery does; division is slow.
template <bool Signed>
class wide {
public:
    constexpr wide() = default;
    template <std::integral T>
    constexpr wide(T value) // as the conversion of an integer
        : low_(static_cast<std::uint64_t>(value)), high_(value < T{} ? ~std::uint64_t{0} : 0) {}
    constexpr explicit wide(const wide<!Signed>& same) : low_(same.low()), high_(same.high()) {}

    template <std::integral T>
        requires(!std::same_as<T, bool>)
    constexpr explicit operator T() const {
        return static_cast<T>(low_);
    }
    constexpr explicit operator bool() const { return (low_ | high_) != 0; }
    template <std::floating_point T>
    constexpr explicit operator T() const {
        if (is_negative()) return -static_cast<T>(wide<false>(-*this));
        return static_cast<T>(high_) * static_cast<T>(18446744073709551616.0) +
               static_cast<T>(low_);
    }

    constexpr std::uint64_t low() const { return low_; }
    constexpr std::uint64_t high() const { return high_; }

    friend constexpr bool operator==(const wide&, const wide&) = default;
    friend constexpr std::strong_ordering operator<=>(const wide& a, const wide& b) {
        constexpr std::uint64_t sign = Signed ? std::uint64_t{1} << 63U : 0;
        if (a.high_ != b.high_) return (a.high_ ^ sign) <=> (b.high_ ^ sign);
        return a.low_ <=> b.low_;
    }

    constexpr wide operator-() const { return ~*this + wide(1); }
    constexpr wide operator~() const { return of(~high_, ~low_); }
    friend constexpr wide operator+(const wide& a, const wide& b) {
        const std::uint64_t low = a.low_ + b.low_;
        return of(a.high_ + b.high_ + (low < a.low_ ? 1U : 0U), low);
    }
    friend constexpr wide operator-(const wide& a, const wide& b) { return a + -b; }
    friend constexpr wide operator*(const wide& a, const wide& b) {
        constexpr std::uint64_t half = 0xffffffffU;
        const std::uint64_t a0 = a.low_ & half, a1 = a.low_ >> 32U;
        const std::uint64_t b0 = b.low_ & half, b1 = b.low_ >> 32U;
        const std::uint64_t middle = a1 * b0 + (a0 * b0 >> 32U);
        const std::uint64_t other = a0 * b1 + (middle & half);
        return of(a.high_ * b.low_ + a.low_ * b.high_ + a1 * b1 + (middle >> 32U) + (other >> 32U),
                  a.low_ * b.low_);
    }
    friend constexpr wide operator/(const wide& a, const wide& b) { return divided(a, b).whole; }
    friend constexpr wide operator%(const wide& a, const wide& b) { return divided(a, b).rest; }
    friend constexpr wide operator<<(const wide& a, unsigned by) {
        if (by == 0) return a;
        if (by >= 64) return of(a.low_ << (by - 64U), 0);
        return of(a.high_ << by | a.low_ >> (64U - by), a.low_ << by);
    }
    friend constexpr wide operator>>(const wide& a, unsigned by) {
        const std::uint64_t above = a.is_negative() ? ~std::uint64_t{0} : 0;
        if (by == 0) return a;
        if (by == 64) return of(above, a.high_);
        if (by > 64) return of(above, a.high_ >> (by - 64U) | above << (128U - by));
        return of(a.high_ >> by | above << (64U - by), a.low_ >> by | a.high_ << (64U - by));
    }

    constexpr wide& operator+=(const wide& b) { return *this = *this + b; }
    constexpr wide& operator-=(const wide& b) { return *this = *this - b; }
    constexpr wide& operator*=(const wide& b) { return *this = *this * b; }
    constexpr wide& operator/=(const wide& b) { return *this = *this / b; }
    constexpr wide& operator%=(const wide& b) { return *this = *this % b; }

private:
    struct parts {
        wide whole, rest;
    };

    static constexpr wide of(std::uint64_t high, std::uint64_t low) {
        wide made;
        made.high_ = high;
        made.low_ = low;
        return made;
    }
    constexpr bool is_negative() const { return Signed && high_ >> 63U != 0; }

    static constexpr parts divided(const wide& a, const wide& b) {
        if (a.is_negative()) {
            const parts made = divided(-a, b);
            return {-made.whole, -made.rest};
        }
        if (b.is_negative()) {
            const parts made = divided(a, -b);
            return {-made.whole, made.rest};
        }
        parts made;
        for (unsigned bit = 128; bit-- > 0;) {
            made.rest = made.rest << 1U | ((a >> bit).low_ & 1U);
            if (made.rest < b) continue;
            made.rest -= b;
            made.whole = made.whole | (wide(1) << bit);
        }
        return made;
    }
    friend constexpr wide operator|(const wide& a, const wide& b) {
        return of(a.high_ | b.high_, a.low_ | b.low_);
    }

    std::uint64_t low_ = 0;
    std::uint64_t high_ = 0;
};

} // namespace joinery::crdt::detail
