// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../wire/detail/shared/name_of.hpp"

#include <cstdint>
#include <iosfwd>

namespace joinery::gossip {

using wire::name_of;

/// How a sync has ended. Whatever the status, what was merged stays and is consistent.
enum class sync_status : std::uint8_t {
    running,
    done,      ///< each side has what the other had at the start, unless that was replaced since
    partial,   ///< the same, except for fields or values that one side's program does not know
    too_large, ///< something exceeds a limit of sync_options, and was left out
    rejected,  ///< an accept function has returned false
    mismatch,  ///< the peer has another state, hash key, server id or protocol version
    failed,    ///< a message was damaged, or the server misbehaved: begin a new session
};

template <class Traits>
std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& out,
                                             sync_status status) {
    return out << name_of(status);
}

} // namespace joinery::gossip
