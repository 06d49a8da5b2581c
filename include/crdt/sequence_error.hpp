// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <stdexcept>

namespace joinery::crdt {

/// An offset beyond the end of a text or a list. The state is unchanged.
class out_of_range : public std::out_of_range {
public:
    out_of_range() : std::out_of_range("offset beyond the end of the sequence") {}
};

/// An offset in UTF-16 units or bytes that lies inside of a character. The state is unchanged.
class inside_character : public std::invalid_argument {
public:
    inside_character() : std::invalid_argument("offset inside of a character") {}
};

/// A text that is not UTF-8, or has surrogates or longer forms than needed. The state is unchanged.
class invalid_utf8 : public std::invalid_argument {
public:
    invalid_utf8() : std::invalid_argument("text is not UTF-8") {}
};

/// Between two elements lie 65,536 levels of insertions into the middle of each other, each made
/// while the one around it was there; or a position in an ordered_tree would take more than 4,096
/// bytes. The state is unchanged.
class no_place_left : public std::length_error {
public:
    no_place_left() : std::length_error("insertions nested too deeply") {}
};

} // namespace joinery::crdt
