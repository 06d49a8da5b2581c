// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "sequence_path.hpp"

#include <cstdint>
#include <limits>

namespace joinery::crdt::detail {

/// Where new elements go: into a bunch, or into a new one that hangs on it.
struct new_place {
    const bunch_node* in = nullptr; ///< null: the root
    bool hangs = true;              ///< whether `how` is a step more
    bunch_step how;
    std::int64_t first = 0; ///< the index of the first of them in the order of the text
};

/// Where a replica puts elements with the counters `counter` and up between two visible neighbours,
/// either of which may be missing.
///
/// Value      going on to the right in one's own bunch, a new bunch on the right of `a`, going on
///            to the left in one's own, a new bunch on the left of `b`; the first that fits.
/// Invariant  it lies between them, and what people write together stays together. Paths grow
///            neither with the turns that writers take nor with the years.
/// Source     Weidner and Kleppmann 2023, arXiv 2305.00583 (Fugue), with its tree as a path.
class place_finder {
public:
    place_finder(const sequence_place& a, const sequence_place& b, replica_id self,
                 std::uint64_t counter, std::uint64_t n)
        : a_(a),
          b_(b),
          self_(self),
          first_(static_cast<std::int64_t>(counter)),
          last_(static_cast<std::int64_t>(counter + (n - 1))) {}

    new_place find() const {
        if (a_ && own(a_) && a_.index > 0 && between(a_.in, first_))
            return shortened({a_.in, false, {}, first_}, a_.in, 1);
        if (a_ && !below_a()) return shortened(hanging(a_, true), a_.in, 1);
        if (b_ && own(b_) && between(b_.in, -first_) && between(b_.in, -last_))
            return shortened({b_.in, false, {}, -last_}, b_.in, -1);
        if (b_) return shortened(hanging(b_, false), b_.in, -1);
        return hanging({}, true);
    }

private:
    /// So many steps below what the neighbours share are kept of a path that has twice as many.
    static constexpr std::uint32_t kept = 8;

    bool own(const sequence_place& p) const { return p.owner() == self_; }
    bool between(const bunch_node* in, std::int64_t index) const {
        const sequence_place wanted{in, index};
        return (!a_ || compare_near(a_, wanted) < 0) && (!b_ || compare_near(wanted, b_) < 0);
    }
    new_place hanging(const sequence_place& on, bool right) const {
        return {
            on.in, true, {on.index, right, 0, static_cast<std::uint64_t>(first_), self_}, first_};
    }

    /// Whether `b` hangs on the right of `a`, or on what follows `a` in its bunch and grew out of
    /// it.
    bool below_a() const {
        if (!b_ || b_.in->depth < a_.in->depth || at_depth(b_.in, a_.in->depth) != a_.in)
            return false;
        if (b_.in == a_.in) return a_.index > 0 && b_.index > a_.index;
        const auto& step = at_depth(b_.in, a_.in->depth + 1)->step;
        return (step.at == a_.index && step.right) || (a_.index > 0 && step.at > a_.index);
    }

    /// The same place, or one beside a bunch further up on the path if that has become long.
    new_place shortened(const new_place& place, const bunch_node* path, int towards) const {
        const auto depth = path->depth + (place.hangs ? 1U : 0U);
        if (depth <= 2 * kept) return place;
        const auto keep = (a_ && b_ ? shared_depth(a_.in, b_.in) : 0) + kept;
        if (depth <= keep + kept) return place;
        const auto* const beside = at_depth(path, keep);
        using limits = std::numeric_limits<std::int64_t>;
        if (beside->step.rank == (towards > 0 ? (limits::max)() : (limits::min)())) return place;
        new_place made{beside->above, true, beside->step, first_};
        made.how.rank += towards;
        made.how.birth = static_cast<std::uint64_t>(first_);
        made.how.owner = self_;
        return made;
    }

    sequence_place a_, b_;
    replica_id self_;
    std::int64_t first_;
    std::int64_t last_;
};

} // namespace joinery::crdt::detail
