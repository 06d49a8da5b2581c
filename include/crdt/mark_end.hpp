// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

namespace joinery::crdt {

/// Whether letters that are typed at the end of a mark get it.
enum class mark_end : std::uint8_t {
    grows, ///< they do, as with bold or a colour
    stays, ///< they do not, as with a link or a comment
};

} // namespace joinery::crdt
