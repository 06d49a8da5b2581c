// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/ring.hpp"
#include "../event.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

namespace joinery::gossip::detail {

/// What the application is to be told.
///
/// Invariant  at most `most` wait; the oldest are dropped and counted.
class events {
public:
    explicit events(std::size_t most) : most_(std::max<std::size_t>(most, 1)) {}

    /// Returns the event in the queue, where the caller may add to it.
    event& tell(event happened) {
        if (waiting_.size() >= most_) {
            poll();
            ++dropped_;
        }
        return waiting_.push(std::move(happened));
    }
    std::optional<event> poll() {
        if (waiting_.empty()) return std::nullopt;
        event first = std::move(waiting_.front());
        waiting_.pop();
        return first;
    }
    std::uint64_t dropped() const { return dropped_; }

private:
    std::size_t most_;
    containers::ring<event> waiting_;
    std::uint64_t dropped_ = 0;
};

} // namespace joinery::gossip::detail
