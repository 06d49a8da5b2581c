// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

namespace joinery::gossip {

/// Who has an update.
enum class by : std::uint8_t {
    here,           ///< the disk of this replica: it is there after a crash
    another,        ///< the memory of at least one other process too
    majority,       ///< that of so many that they and this one are most of identity.expect
    majority_stored ///< their disks: it survives a crash of all and the loss of a minority
};

/// Names an update of a replica, as long as that runs.
struct ticket {
    std::uint64_t update = 0; ///< 0: there is nothing to wait for
    std::uint64_t item = 0;
    friend bool operator==(const ticket&, const ticket&) = default;
};

} // namespace joinery::gossip
