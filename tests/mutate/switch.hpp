// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <functional>
#include <initializer_list>
#include <type_traits>

/// What scripts/mutate calls in its copy of the headers: each change has a number, and one at most is
/// switched on while a program runs.
namespace joinery_mutate {

inline constexpr int most = 1 << 16;
inline constinit int active = 0; ///< 0: none

enum mark : unsigned char { reached = 1, impossible = 2 };
inline constinit unsigned char marks[most] = {}; ///< what has become of each change

/// Compile-time results stay as they are.
[[gnu::always_inline]] constexpr bool on(int number) {
    if (std::is_constant_evaluated()) return false;
    marks[number] = reached;
    return number == active;
}
constexpr void cannot(int number) {
    if (!std::is_constant_evaluated()) marks[number] = impossible;
}

/// Whether a value is a time. Nobody notices a nanosecond, so < and <= are the same for these.
template <class T>
inline constexpr bool is_time =
    requires(const T& of) { of.time_since_epoch(); } || requires { typename T::period; };

/// The result of one operator, or that of the other one.
template <class Operator, class Other, class A, class B>
[[gnu::always_inline]] constexpr auto either(int number, const A& a, const B& b) {
    using result = std::decay_t<decltype(Operator{}(a, b))>;
    if constexpr (std::is_same_v<result, bool> && is_time<A>) {
        cannot(number);
    } else if constexpr (requires { static_cast<result>(Other{}(a, b)); }) {
        if (on(number)) return static_cast<result>(Other{}(a, b));
    } else {
        cannot(number);
    }
    return static_cast<result>(Operator{}(a, b));
}
struct shift_left {
    template <class A, class B>
    constexpr auto operator()(const A& a, const B& b) const -> decltype(a << b) {
        return a << b;
    }
};
struct shift_right {
    template <class A, class B>
    constexpr auto operator()(const A& a, const B& b) const -> decltype(a >> b) {
        return a >> b;
    }
};

/// A number or a duration, or another one.
template <class T>
[[gnu::always_inline]] constexpr T constant(int number, T value) {
    if (!on(number)) return value;
    if constexpr (std::is_arithmetic_v<T>)
        if (value < 8) return static_cast<T>(value + 1);
    return static_cast<T>(value / 2);
}

/// std::min and std::max, or the other one of the two.
template <int Number>
struct bound {
    template <class T>
    static constexpr const T& min(const T& a, const T& b) {
        return on(Number) ? std::max(a, b) : std::min(a, b);
    }
    template <class T>
    static constexpr const T& max(const T& a, const T& b) {
        return on(Number) ? std::min(a, b) : std::max(a, b);
    }
    template <class T>
    static constexpr T min(std::initializer_list<T> all) {
        return on(Number) ? std::max(all) : std::min(all);
    }
    template <class T>
    static constexpr T max(std::initializer_list<T> all) {
        return on(Number) ? std::min(all) : std::max(all);
    }
};

} // namespace joinery_mutate
