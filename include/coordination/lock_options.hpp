// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "cell.hpp"

#include <chrono>
#include <cstdint>
#include <string>

namespace joinery::coordination {

/// How many may hold a lock at the same time. Any other number makes it a semaphore.
inline constexpr std::uint32_t exclusive = 1;
inline constexpr std::uint32_t shared = ~std::uint32_t{0};

struct lock_options {
    std::string name;           ///< of the lock
    std::string cell = "locks"; ///< deadlocks are found among the locks of one cell
    std::uint64_t id = 0;       ///< not 0, and not that of any other object that uses the cell
    std::uint64_t owner = 0;    ///< the same for locks that one task holds at once; 0: the id
    std::string who = {};       ///< the process, by the name that gossip has for it
    std::string note = {};      ///< for everybody to read, such as an address
    std::uint32_t holders = exclusive;
    duration ttl = std::chrono::seconds(10); ///< a holder that is silent for so long loses it

    friend bool operator==(const lock_options&, const lock_options&) = default;
};

} // namespace joinery::coordination
