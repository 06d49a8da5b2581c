// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <stdexcept>

namespace joinery::crdt {

/// A counter slot or a dot would pass 2^63 - 1. The state is unchanged.
class counter_exhausted : public std::overflow_error {
public:
    counter_exhausted() : std::overflow_error("counter slot would pass 2^63 - 1") {}
};

/// An amount below zero where only growth is possible. The state is unchanged.
class negative_amount : public std::invalid_argument {
public:
    negative_amount() : std::invalid_argument("amount must not be negative") {}
};

/// NaN or an infinity where numbers are counted. The state is unchanged.
class not_finite : public std::invalid_argument {
public:
    not_finite() : std::invalid_argument("a value is NaN or infinite") {}
};

/// A quantile that is not between 0 and 1.
class invalid_quantile : public std::invalid_argument {
public:
    invalid_quantile() : std::invalid_argument("a quantile is 0 to 1, such as 0.99") {}
};

/// A hybrid clock or a raised write would pass the last stamp. Nothing has changed.
class clock_exhausted : public std::overflow_error {
public:
    clock_exhausted() : std::overflow_error("hybrid clock has no stamp left") {}
};

/// A node would go below itself, or below one that is not in the tree. The tree is unchanged.
class invalid_parent : public std::invalid_argument {
public:
    invalid_parent()
        : std::invalid_argument("the parent is not in the tree, is the node, or lies below it") {}
};

} // namespace joinery::crdt
