// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace joinery::extras::detail {

/// The last bytes that were read of a file. If they are no longer there, it has not only grown.
struct file_tail {
    static constexpr std::size_t most = 256;

    std::uint64_t end = 0;
    std::string bytes = {};
};

} // namespace joinery::extras::detail
