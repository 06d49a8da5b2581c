// SPDX-License-Identifier: Apache-2.0
#pragma once

// A copy that has the dot of a write has all that the write's command saw of its space. So the
// greatest dot of each id, the marks, stand for a whole state of a space.

#include "../../crdt/causal_context.hpp"
#include "../token.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace joinery::shards::detail {

/// Adds a dot to marks, which are sorted. Returns the position of its id.
inline std::size_t add_mark(std::vector<crdt::dot>& marks, const crdt::dot& added) {
    auto at = std::ranges::lower_bound(marks, added.replica, {}, &crdt::dot::replica);
    if (at == marks.end() || at->replica != added.replica) at = marks.insert(at, added);
    at->counter = (std::max)(at->counter, added.counter);
    return static_cast<std::size_t>(at - marks.begin());
}

inline bool contains_all(const crdt::causal_context& context, std::span<const crdt::dot> dots) {
    return std::ranges::all_of(dots, [&](const crdt::dot& each) { return context.contains(each); });
}

/// The dots of a token behind its first.
inline std::span<const crdt::dot> more_dots(const token& of) {
    return std::span(of.more).first(of.more_count % token::max_dots);
}

/// Precondition: at most token::max_dots.
inline token token_of(std::uint32_t shard, std::span<const crdt::dot> dots) {
    if (dots.empty()) return {};
    token made{shard, dots[0].replica, dots[0].counter, static_cast<std::uint8_t>(dots.size() - 1)};
    std::ranges::copy(dots.subspan(1), made.more.begin());
    return made;
}

} // namespace joinery::shards::detail
