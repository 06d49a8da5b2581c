// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace joinery::crdt {

/// Whether letters that are typed at the end of a mark get it.
enum class mark_end : std::uint8_t {
    grows, ///< they do, as with bold or a colour
    stays, ///< they do not, as with a link or a comment
};

/// Letters of a rich text that follow each other and have one value under a name.
struct text_mark {
    std::size_t offset = 0; ///< as `size`, in code points unless a unit was asked for
    std::size_t size = 0;
    std::string name;
    std::string value;
    mark_end end = mark_end::grows;

    friend bool operator==(const text_mark&, const text_mark&) = default;
};

} // namespace joinery::crdt
