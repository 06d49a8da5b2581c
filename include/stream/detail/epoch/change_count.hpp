// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/detail/shared/footprint.hpp"

#include <cstdint>

namespace joinery::stream::detail {

/// The gauge of a lattice whose mutators move no common number: see crdt::footprint.
///
/// State      as a state, how often it has grown; as a delta, how many changes it carries.
/// Value      none: all counts are equal, and no encoding has them.
/// Invariant  a delta that no mutator has made, such as a difference, has no count and is believed.
class change_count {
public:
    /// A mutator has changed the state, and returns `delta`.
    void note_change(change_count& delta) {
        delta.carried_ = 1;
        note_merge(delta, true);
    }
    void note_merge(const change_count& other, bool grew) {
        grown_ += grew ? 1 : 0;
        carried_ += other.carried_ == 0 && grew ? 1 : other.carried_;
    }
    /// The state has a change that is in no delta.
    void note_omission() { ++grown_; }

    crdt::gauge footprint() const { return {grown_}; }
    template <class L>
    bool explains(const crdt::gauge& earlier, const change_count& count, const L& delta) const {
        return grown_ - earlier[0] <= count.carried_ ||
               (count.carried_ == 0 && !crdt::is_bottom(delta));
    }

    friend bool operator==(const change_count&, const change_count&) { return true; }

private:
    std::uint64_t grown_ = 0;
    std::uint64_t carried_ = 0;
};

} // namespace joinery::stream::detail
