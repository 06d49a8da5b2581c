// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../gossip/replica.hpp"
#include "detail/runtime/shared/acknowledgements.hpp"

#include <chrono>
#include <memory>
#include <utility>

namespace joinery::extras {

/// An update of a shared_replica. It is applied already; the handle tells how durable it is.
///
/// Value      copyable, and usable from any thread. Dropping it does not cancel the update.
/// Cost       a handle may outlive its replica, and then keeps the replica's memory.
class update_handle {
public:
    /// No update: acknowledged at every level.
    update_handle() = default;
    update_handle(std::shared_ptr<detail::acknowledgements> source, gossip::ticket of)
        : source_(std::move(source)), ticket_(of) {}

    /// Blocks until the update is acknowledged at this level. Returns false after the timeout, or
    /// once the replica has stopped: the update is not undone, and may still reach everybody.
    /// Throws what has ended the replica's loop, if the update was not acknowledged before.
    bool wait(gossip::by whom, std::chrono::duration<double> timeout) const {
        return !source_ || source_->wait(ticket_, whom, detail::deadline_in(timeout));
    }
    /// The same question without waiting. Peers are asked from the first call on.
    [[nodiscard]] bool acknowledged(gossip::by whom) const {
        return !source_ || source_->acknowledged(ticket_, whom);
    }

private:
    std::shared_ptr<detail::acknowledgements> source_;
    gossip::ticket ticket_;
};

} // namespace joinery::extras
