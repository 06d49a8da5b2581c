// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "sequence_path.hpp"

#include <cstdint>

// An undo writes erased elements again, as a bunch that hangs on the right of the first one's old
// place, before all else there. So a path tells which element is the copy of an erased one.
namespace joinery::crdt::detail {

/// A run has a multiple of this rank if it begins with the copy of the element that it hangs on.
/// Typing changes a rank by 1 at a time, so it would take millions of insertions at one place.
inline constexpr std::int64_t copy_rank = -1'048'576;

inline bool is_copy_rank(std::int64_t rank) { return rank < 0 && rank % copy_rank == 0; }
/// A restored run that begins with no copy has the rank behind that of the copies.
inline bool is_restored(const bunch_node* bunch) {
    return bunch->step.rank <= copy_rank + 1 && bunch->step.right && bunch->above != nullptr;
}
inline sequence_place first_place(const bunch_node* bunch) {
    return {bunch, static_cast<std::int64_t>(bunch->step.birth)};
}
/// The place that a bunch hangs on.
inline sequence_place base_of(const bunch_node* bunch) { return {bunch->above, bunch->step.at}; }

/// Whether the element at a place stands for the one at the base of its bunch.
inline bool is_copy(const sequence_place& place) {
    return is_restored(place.in) && is_copy_rank(place.in->step.rank) &&
           place.index == first_place(place.in).index;
}
/// The place where an element stood before it was ever restored.
inline sequence_place original_of(sequence_place place) {
    while (is_copy(place)) place = base_of(place.in);
    return place;
}

/// The bunch on `base` that leads to `place`, if it lies among the copies. Both are of one state.
inline const bunch_node* restored_on(const sequence_place& base, const sequence_place& place) {
    if (!place || place.in->depth <= base.in->depth) return nullptr;
    const bunch_node* const bunch = at_depth(place.in, base.in->depth + 1);
    const bool is_on_base = bunch->above == base.in && bunch->step.at == base.index;
    return is_on_base && bunch->step.right && bunch->step.rank <= copy_rank ? bunch : nullptr;
}

/// Where the last copy of an element stands or stood; no place if it has none. `wanted` may be of
/// another state, and `next` is the first live element that an anchor of it precedes.
template <class Body>
sequence_place last_copy(const Body& body, const sequence_place& wanted,
                         const sequence_place& next) {
    if (!next || next.in->depth <= wanted.in->depth) return {};
    sequence_place base{at_depth(next.in, wanted.in->depth), wanted.index}, copy;
    if (restored_on(base, next) == nullptr || !equal_paths(base.in, wanted.in)) return {};
    for (;; base = copy) {
        const auto behind_copies = body.find([&](const sequence_place& p) {
            return compare_near(p, base) <= 0 || restored_on(base, p) != nullptr;
        });
        const bunch_node* const bunch = restored_on(base, body.in_order().before(behind_copies));
        if (bunch == nullptr || !is_copy_rank(bunch->step.rank)) return copy;
        copy = first_place(bunch);
    }
}

} // namespace joinery::crdt::detail
