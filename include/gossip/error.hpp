// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <string>

namespace joinery::gossip {

/// A write has lost to a stamp or a horizon that a wrong clock has put in the future. The update's
/// other changes stand. If only a peer has that stamp, the write shows until the stamp is due.
class write_overruled : public std::runtime_error {
public:
    explicit write_overruled(std::uint64_t stamp_ms)
        : std::runtime_error("gossip: a write has lost to a stamp in the future, at " +
                             std::to_string(stamp_ms) + " ms: a clock is or was wrong") {}
};

/// An update has an irreducible part above config.max_blob, or an entry beyond the sync_options of
/// a stored_document, which undoes the whole update. So does a replica, unless the disk or the
/// memory fails meanwhile. An engine has no copy to return to: the update stands there, and peers
/// get its other parts. While such a value stands, item_too_large is reported.
class value_too_large : public std::length_error {
public:
    explicit value_too_large(std::size_t bytes)
        : std::length_error("gossip: a value of " + std::to_string(bytes) +
                            " bytes exceeds max_blob and is not replicated") {}
    explicit value_too_large(const std::string& cause)
        : std::length_error("gossip: the update could never sync: " + cause) {}
};

} // namespace joinery::gossip
