// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

namespace joinery::gossip {

/// What another set says about a document while it is connected, such as where its cursor is.
struct document_announcement {
    std::uint64_t id = 0; ///< the same while that set's link lasts; tells a user's devices apart
    std::string user;     ///< from the server's permissions; empty for a server's own
    std::string value;    ///< any bytes, which the server has not checked

    friend bool operator==(const document_announcement&, const document_announcement&) = default;
};

} // namespace joinery::gossip
