// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../wire/codec.hpp"
#include "lattice.hpp"
#include "or_set.hpp"

#include <cstddef>
#include <optional>
#include <span>

namespace joinery::crdt {

/// Decodes the value that has exactly these framed bytes, and merges it. Whether `live` grew; or
/// nothing and why, if the bytes are refused: then nothing has changed.
template <class L>
std::optional<bool> merge_encoded(L& live, std::span<const std::byte> bytes,
                                  const wire::limits& allowed, wire::error& why,
                                  report* found = nullptr) {
    const auto theirs = wire::try_decode<L>(bytes, allowed, why);
    if (!theirs) return std::nullopt;
    return detail::merge_fn{}(live, *theirs, found);
}

} // namespace joinery::crdt
