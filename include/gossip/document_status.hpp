// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../wire/detail/shared/name_of.hpp"

#include <cstdint>
#include <iosfwd>

namespace joinery::gossip {

using wire::name_of;

/// Where a document of a set stands.
enum class document_status : std::uint8_t {
    absent,  ///< this set has nothing under the name
    saved,   ///< each change that was made here is on the disk of a server
    unsent,  ///< an update or a merge still waits for a server to accept it
    refused, ///< a server has refused a change; see stored_document::refused
    erased,  ///< for good, unless a server denies this set's erasure
};

template <class Traits>
std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& out,
                                             document_status status) {
    return out << name_of(status);
}

} // namespace joinery::gossip
