// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

namespace joinery::coordination {

/// What one component has met since it was made.
struct statistics {
    std::uint64_t writes = 0;     ///< that the store took
    std::uint64_t contended = 0;  ///< that it refused, as somebody else had written
    std::uint64_t unanswered = 0; ///< calls without an outcome
    std::uint64_t recovered = 0;  ///< writes without an outcome that had happened all the same
    std::uint64_t wakeups = 0;    ///< watches that ended because something had changed
    std::uint64_t expired = 0; ///< claims of others that this one removed, as nobody renewed them
    std::uint64_t lost = 0;    ///< times that it held and then did not, without a release
    std::uint64_t deposed = 0; ///< of these: while its own lease went on
    std::uint64_t deadlocks = 0;
    std::uint64_t older = 0; ///< answers with an older version than one before, which are not used
    std::uint64_t late = 0;  ///< answers to something else than the last request

    friend bool operator==(const statistics&, const statistics&) = default;
};

} // namespace joinery::coordination
