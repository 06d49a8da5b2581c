// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "sequence_path.hpp"

#include <cstdint>

// An undo writes erased elements again, as a bunch that hangs on the right of the first one's old
// place, before all else there. So a path tells which element is the copy of an erased one.
namespace joinery::crdt::detail {

/// The greatest rank of a restored run: the least that is encoded in one byte. Typing rarely gets
/// so low, and such a bunch then counts as restored.
inline constexpr std::int64_t restored_rank = -64;

inline bool is_restored(const bunch_node* bunch) {
    return bunch->step.rank <= restored_rank && bunch->above != nullptr;
}
inline sequence_place first_place(const bunch_node* bunch) {
    return {bunch, static_cast<std::int64_t>(bunch->step.birth)};
}
/// The place that a bunch hangs on.
inline sequence_place base_of(const bunch_node* bunch) { return {bunch->above, bunch->step.at}; }

/// Whether the element at a place stands for the one at the base of its bunch.
inline bool is_copy(const sequence_place& place) {
    return is_restored(place.in) && place.index == first_place(place.in).index;
}
/// The place where an element stood before it was ever restored.
inline sequence_place original_of(sequence_place place) {
    while (is_copy(place)) place = base_of(place.in);
    return place;
}

/// The restored bunch on `base` that leads to `place`, or null. Both are of one state.
inline const bunch_node* restored_on(const sequence_place& base, const sequence_place& place) {
    if (!place || place.in->depth <= base.in->depth) return nullptr;
    const bunch_node* const bunch = at_depth(place.in, base.in->depth + 1);
    const bool is_on_base = bunch->above == base.in && bunch->step.at == base.index;
    return is_on_base && bunch->step.right && is_restored(bunch) ? bunch : nullptr;
}

/// The gap behind the element at a place. If that is erased, it is the gap behind its last copy.
template <class Body>
auto gap_behind_element(const Body& body, const sequence_place& wanted) {
    auto gap = body.find([&](const sequence_place& p) { return compare_places(p, wanted) <= 0; });
    const sequence_place last = body.in_order().before(gap), next = body.in_order().after(gap);
    if (!next || next.in->depth <= wanted.in->depth) return gap;
    if (last && compare_places(last, wanted) == 0) return gap;

    sequence_place place{at_depth(next.in, wanted.in->depth), wanted.index};
    if (!equal_paths(place.in, wanted.in)) return gap;
    for (;;) {
        gap = body.find([&](const sequence_place& p) {
            return compare_near(p, place) <= 0 || restored_on(place, p) != nullptr;
        });
        const bunch_node* const bunch = restored_on(place, body.in_order().before(gap));
        if (bunch == nullptr) return gap;
        place = first_place(bunch);
    }
}

} // namespace joinery::crdt::detail
