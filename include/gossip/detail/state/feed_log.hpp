// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/ring.hpp"

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// The latest changes of a state, as bytes, for readers that follow it.
///
/// State      the deltas before position end().
/// Invariant  they have no gap and take at most `room` bytes.
class feed_log {
public:
    feed_log() = default;
    /// Positions begin at a random number, so that a cursor of another engine fits nowhere.
    feed_log(std::size_t room, std::uint64_t chance) : room_(room), end_((chance >> 1U) + 1) {}

    /// Begins a change. If add() or skip() does not follow, as after an exception, it is lost.
    void begin() {
        if (std::exchange(open_, true)) forget();
        ++end_;
    }
    /// It has changed nothing.
    void skip() {
        open_ = false;
        --end_;
    }
    void add(std::vector<std::byte> delta) {
        used_ += cost(deltas_.push(std::move(delta)));
        open_ = false;
        for (; used_ > room_; deltas_.pop()) used_ -= cost(std::exchange(deltas_.front(), {}));
    }

    bool keeps() const { return room_ != 0; }
    std::uint64_t end() const { return end_; }
    /// Calls f(bytes) for each delta from a position on; false, and for none, if one is missing.
    template <class F>
    bool read(std::uint64_t from, F f) const {
        const std::uint64_t wanted = end_ - from;
        if (wanted > (open_ ? 0 : deltas_.size())) return false;
        for (auto left = static_cast<std::size_t>(wanted); left > 0; --left)
            f(deltas_[deltas_.size() - left]);
        return true;
    }

private:
    static std::size_t cost(const std::vector<std::byte>& delta) { return delta.size() + 48; }
    void forget() {
        deltas_ = {};
        used_ = 0;
    }

    std::size_t room_ = 0;
    std::uint64_t end_ = 1;
    std::size_t used_ = 0;
    bool open_ = false;
    containers::ring<std::vector<std::byte>> deltas_;
};

} // namespace joinery::gossip::detail
