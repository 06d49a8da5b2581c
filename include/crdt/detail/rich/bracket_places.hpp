// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../anchor.hpp"
#include "../../dot.hpp"
#include "../sequence/restored_places.hpp"
#include "../sequence/sequence_place.hpp"
#include "bracket.hpp"

#include <cstdint>
#include <optional>

// R2 and R6: a bracket is a bunch of one element that hangs on a letter's place, nearer to it than
// anything that is typed. No letter hangs on a bracket.
namespace joinery::crdt::detail {

/// The ranks of brackets. Only restored copies of a letter lie between it and one that follows it.
inline constexpr std::int64_t after_rank = copy_rank / 2, before_rank = -after_rank;

/// For two places of one state.
inline bool precedes(const sequence_place& a, const sequence_place& b) {
    return compare_near(a, b) < 0;
}
inline bool is_same(const sequence_place& a, const sequence_place& b) {
    return a.in == b.in && a.index == b.index;
}
inline dot dot_of(const sequence_place& element) { return {element.owner(), element.counter()}; }

/// The bunch of a bracket on one side of a letter. Without a letter, `after` is the start of the
/// text and `before` its end.
inline bunch_path hanging_on(const sequence_place& letter, anchor_side side, const dot& birth) {
    const std::int64_t rank = side == after ? after_rank : before_rank;
    return {letter.in,
            {letter.index, side == after || !letter, rank, birth.counter, birth.replica}};
}
/// The side of such a bunch; none for any other bunch.
inline std::optional<anchor_side> side_of(const bunch_node* bunch) {
    const bunch_step& step = bunch->step;
    if (step.rank == after_rank && step.right) return after;
    if (step.rank == before_rank && step.right == (bunch->above == nullptr)) return before;
    return std::nullopt;
}
/// The bunch in which an element was first written. Restored copies hang below it.
inline const bunch_node* first_bunch(const sequence_place& element) {
    const bunch_node* in = element.in;
    while (is_restored(in)) in = in->above;
    return in;
}
/// The id of a bracket's range: the first dot of the opening bracket. The closing one had the next.
inline dot range_id(const sequence_place& place, const bracket& end) {
    const bunch_step& step = first_bunch(place)->step;
    return {step.owner, step.birth - (end.opens() ? 0 : 1)};
}

/// A place_finder for the letters of a rich text. A neighbour that is a bracket counts as the
/// letter that it hangs on.
class letter_place_finder {
public:
    letter_place_finder(const sequence_place& left, const sequence_place& right, replica_id self,
                        std::uint64_t counter, std::uint64_t n)
        : left_(left), right_(right), self_(self), counter_(counter), n_(n) {}

    new_place find() const {
        const sequence_place a = letter_for(left_, after), b = letter_for(right_, before);
        const new_place found = place_finder(a, b, self_, counter_, n_).find();
        if ((is_same(a, left_) && is_same(b, right_)) || fits(found)) return found;
        return place_finder(left_, right_, self_, counter_, n_).find(); // a peer has broken R2
    }

private:
    static sequence_place letter_for(const sequence_place& neighbour, anchor_side side) {
        if (!neighbour) return neighbour;
        const bunch_node* const bunch = first_bunch(neighbour);
        return side_of(bunch) == side ? base_of(bunch) : neighbour;
    }
    /// The letter that a bracket hangs on need not exist, so its bunch may be a forged one in our
    /// name, which was born after our next dot.
    bool fits(const new_place& found) const {
        if (!found.hangs && found.in->step.birth > counter_) return false;
        const bunch_path path =
            found.hangs ? bunch_path(found.in, found.how) : bunch_path(found.in);
        const sequence_place first{path.get(), found.first};
        const sequence_place last{path.get(), found.first + static_cast<std::int64_t>(n_ - 1)};
        return (!left_ || precedes(left_, first)) && (!right_ || precedes(last, right_));
    }

    sequence_place left_, right_;
    replica_id self_;
    std::uint64_t counter_, n_;
};

} // namespace joinery::crdt::detail
