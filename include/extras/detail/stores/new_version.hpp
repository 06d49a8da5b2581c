// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../storage/key_value_types.hpp"
#include "../../../wire/random_seed.hpp"

#include <cstdint>

namespace joinery::extras::detail {

/// Any 64 bits but 0. Each comes from the system: a generator of our own would repeat itself after
/// a fork, or in a restored snapshot of the machine. Throws std::system_error.
inline storage::version new_version() {
    storage::version made;
    while (made.token == 0) made.token = wire::random_seed();
    return made;
}

/// A random duration from zero to below `limit`, which is positive.
template <class Duration>
Duration jitter(Duration limit) {
    return Duration(new_version().token % static_cast<std::uint64_t>(limit.count()));
}

} // namespace joinery::extras::detail
