// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/detail/shared/language.hpp"
#if !defined(__SIZEOF_INT128__)
#include "wide.hpp"
#endif

#include <concepts>
#include <iosfwd>
#include <string>

namespace joinery::crdt {

/// Sums over counter slots are exact in 128 bits: 2^63 slots of 2^63 - 1 fit.
#if defined(__SIZEOF_INT128__)
__extension__ using uint128 = unsigned __int128;
#else
using uint128 = detail::wide<false>;
#endif

/// Decimal digits of a sum.
inline std::string to_string(uint128 value) {
    std::string digits;
    do {
        digits.insert(digits.begin(), static_cast<char>('0' + static_cast<int>(value % 10)));
        value /= 10;
    } while (value != 0);
    return digits;
}

} // namespace joinery::crdt

/// The standard library cannot choose among its own. Outside of all namespaces, since an integer
/// has none in which it would be looked for; a program's own operator for these integers goes
/// first.
template <class Traits, std::same_as<joinery::crdt::uint128> Sum>
std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& out, Sum value) {
    return out << joinery::crdt::to_string(value).c_str();
}
