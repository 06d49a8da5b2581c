// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <map>
#include <string>

namespace joinery::crdt {

/// A piece of a rich text whose letters have the same marks.
struct text_span {
    std::size_t offset = 0; ///< as `size`, in code points unless a unit was asked for
    std::size_t size = 0;
    std::string text;
    std::map<std::string, std::string> marks; ///< the value of each name

    friend bool operator==(const text_span&, const text_span&) = default;
};

} // namespace joinery::crdt
