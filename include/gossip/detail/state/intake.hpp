// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/lattice.hpp"
#include "../../../wire/codec.hpp"

#include <cstddef>
#include <span>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// What others have added to a state since it was last taken, for a replica's log.
///
/// State      the deltas that made the state grow: large ones as the bytes that came, up to a
///            limit; the join of the others.
/// Invariant  that join is a part of the state, so a disk that stalls does not make it grow beyond.
/// Cost       a copy of the bytes, or that of joining the delta once more.
template <class State>
class intake {
public:
    bool keeps = false; ///< off: it stays empty

    /// Begins a change. If end() does not follow, as after an exception, the delta is incomplete.
    void begin() {
        if (keeps && std::exchange(open_, true)) broken_ = true;
    }
    /// Whether end() reads the delta that came as these bytes.
    bool needs_delta(std::span<const std::byte> bytes) const {
        return keeps && (bytes.size() < least_bytes || encoded_bytes_ + bytes.size() > most_bytes);
    }
    /// `bytes` are the nested form of the delta, or none.
    void end(bool grew, const State& delta, std::span<const std::byte> bytes = {}) {
        if (keeps && grew) {
            if (!needs_delta(bytes)) {
                if (!crdt::is_bottom(delta_)) push(wire::encode_nested(std::exchange(delta_, {})));
                push({bytes.begin(), bytes.end()});
            } else {
                crdt::merge(delta_, delta);
            }
            grown_ = true;
        }
        open_ = false;
    }

    bool empty() const { return !grown_ && is_complete(); }
    bool is_complete() const { return !open_ && !broken_; }
    /// Calls f(bytes) for deltas whose join is what was added. They are in the order of the
    /// merges, so a torn log has no cancellation without its guard.
    template <class F>
    void for_each(F f) const {
        for (const auto& each : encoded_) f(each);
        if (!crdt::is_bottom(delta_)) f(wire::encode_nested(delta_));
    }
    void clear() {
        encoded_.clear();
        encoded_bytes_ = 0;
        delta_ = State{};
        grown_ = open_ = broken_ = false;
    }

private:
    // The sender has joined a large delta already; small ones often replace each other.
    static constexpr std::size_t least_bytes = 512, most_bytes = std::size_t{4} << 20U;

    void push(std::vector<std::byte> delta) {
        encoded_bytes_ += delta.size();
        encoded_.push_back(std::move(delta));
    }

    std::vector<std::vector<std::byte>> encoded_;
    std::size_t encoded_bytes_ = 0;
    State delta_{};
    bool grown_ = false;
    bool open_ = false;
    bool broken_ = false;
};

} // namespace joinery::gossip::detail
