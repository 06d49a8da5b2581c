// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "int128.hpp"

#include <concepts>
#include <iosfwd>
#include <string>

namespace joinery::crdt {

/// Differences of sums over counter slots are exact in 128 bits too.
#if defined(__SIZEOF_INT128__)
__extension__ using int128 = __int128;
#else
using int128 = detail::wide<true>;
#endif

/// Decimal digits, with a minus sign below zero.
inline std::string to_string(int128 value) {
    if (value >= 0) return to_string(static_cast<uint128>(value));
    return "-" + to_string(uint128{0} - static_cast<uint128>(value));
}

} // namespace joinery::crdt

/// As for uint128.
template <class Traits, std::same_as<joinery::crdt::int128> Sum>
std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& out, Sum value) {
    return out << joinery::crdt::to_string(value).c_str();
}
