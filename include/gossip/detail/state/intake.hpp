// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/lattice.hpp"

#include <utility>

namespace joinery::gossip::detail {

/// What others have added to a state since it was last taken, for a replica's log.
///
/// State      the join of the deltas that made the state grow.
/// Invariant  it is a part of the state, so a disk that stalls does not make it grow beyond that.
/// Cost       that of joining each delta once more.
template <class State>
class intake {
public:
    bool keeps = false; ///< off: it stays empty

    /// Begins a change. If end() does not follow, as after an exception, the delta is incomplete.
    void begin() {
        if (keeps && std::exchange(open_, true)) broken_ = true;
    }
    void end(bool grew, const State& delta) {
        if (keeps && grew) {
            crdt::merge(delta_, delta);
            grown_ = true;
        }
        open_ = false;
    }

    bool empty() const { return !grown_ && is_complete(); }
    bool is_complete() const { return !open_ && !broken_; }
    const State& delta() const { return delta_; }
    void clear() {
        delta_ = State{};
        grown_ = open_ = broken_ = false;
    }

private:
    State delta_{};
    bool grown_ = false;
    bool open_ = false;
    bool broken_ = false;
};

} // namespace joinery::gossip::detail
