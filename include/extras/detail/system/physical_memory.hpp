// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>

#include <unistd.h>

namespace joinery::extras::detail {

/// The bytes of this machine's memory, as far as one allocation can address them; at least 1 GiB.
inline std::size_t physical_memory() {
    const std::int64_t pages = ::sysconf(_SC_PHYS_PAGES);
    return static_cast<std::size_t>(
        std::clamp<std::int64_t>(pages * ::sysconf(_SC_PAGESIZE), std::int64_t{1} << 30U,
                                 (std::numeric_limits<std::ptrdiff_t>::max)()));
}

} // namespace joinery::extras::detail
