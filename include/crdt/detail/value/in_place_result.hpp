// SPDX-License-Identifier: Apache-2.0
#pragma once

namespace joinery::crdt::detail {

/// An argument of emplace() that stands for T{make()}, which is then built in place and never
/// moved. Precondition: T has no constructor that accepts any type.
template <class T, class Make>
struct in_place_result {
    Make& make;
    operator T() const { return T{make()}; }
};

} // namespace joinery::crdt::detail
