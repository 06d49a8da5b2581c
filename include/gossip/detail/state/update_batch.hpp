// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/aside.hpp"
#include "cancellations.hpp"
#include "indexed_state.hpp"
#include "item_packer.hpp"
#include "state_port.hpp"

#include <cstddef>

namespace joinery::gossip::detail {

/// The own updates that have not been handed to dissemination.
///
/// State      the join of large updates that cancel nothing, which can be split anywhere; items of
///            stamped updates, which peers refuse if this clock is ahead; items of all others.
/// Invariant  an update that fits a datagram lies in one item. So does a larger one that cancels
///            dots, up to a blob. No update that cancels dots leaves before an earlier one.
template <crdt::replicated State>
class update_batch {
public:
    using source = indexed_state<State>;

    explicit update_batch(state_port::sizes limits = {})
        : limits_(limits), stamped_(limits), others_(limits) {}

    state_port::sizes limits() const { return limits_; }
    bool empty() const { return is_empty_; }
    std::size_t closed_bytes() const {
        return divisible_bytes_ + stamped_.closed_bytes() + others_.closed_bytes();
    }

    /// `bytes` is at most what the update needs as an item, and at least what it adds to another.
    void add(const source& from, const State& update, std::size_t bytes) {
        is_empty_ = false;
        if (bytes > limits_.datagram && crdt::is_bottom(detail::cancellations(update))) {
            add_divisible(update, bytes);
        } else if (crdt::max_stamp(update) != 0 && !crdt::removes(update)) {
            stamped_.add(from, update, bytes);
        } else {
            others_.add(from, update, bytes);
        }
    }
    /// A join of updates has no place where it could be cut.
    void add_joined(const source& from, const State& updates) {
        is_empty_ = false;
        others_.add(from, updates, wire::encoded_size(updates));
    }

    /// See state_port::cut_updates.
    void cut(const source& from, state_port::pieces each) {
        if (divisible_) from.for_each_part(*divisible_, limits_.datagram, each);
        divisible_.reset();
        divisible_bytes_ = uncounted_bytes_ = 0;
        stamped_.cut(from, each);
        others_.cut(from, each);
        is_empty_ = true;
    }

private:
    // Updates may replace each other, so the join is measured anew whenever it may have doubled.
    void add_divisible(const State& update, std::size_t bytes) {
        if (!divisible_) divisible_.emplace();
        crdt::merge(*divisible_, update);
        uncounted_bytes_ += bytes;
        if (uncounted_bytes_ < divisible_bytes_) return;
        divisible_bytes_ = wire::encoded_size(*divisible_);
        uncounted_bytes_ = 0;
    }

    state_port::sizes limits_;
    containers::aside<State> divisible_;
    std::size_t divisible_bytes_ = 0, uncounted_bytes_ = 0;
    item_packer<State> stamped_, others_;
    bool is_empty_ = true;
};

} // namespace joinery::gossip::detail
