// SPDX-License-Identifier: Apache-2.0
#pragma once

namespace joinery::crdt::detail {

/// One T{} for the whole program. It is never destroyed, since a global object's destructor may
/// still update or sync a state.
template <class T>
const T& bottom_of() {
    union never_destroyed {
        never_destroyed() : value{} {}
        ~never_destroyed() {} // NOLINT(modernize-use-equals-default): that would be deleted
        T value;
    };
    static const never_destroyed held;
    return held.value;
}

} // namespace joinery::crdt::detail
