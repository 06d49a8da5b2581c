// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "acknowledgements.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <future>
#include <map>
#include <memory>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

struct acknowledgements::waiters {
    struct waiter {
        explicit waiter(gossip::ticket update) : of(update) {}
        gossip::ticket of;
        std::promise<void> woken;
    };
    using place = std::pair<std::uint64_t, std::uint64_t>; ///< the update, the number of the wait
    using queue = std::map<place, waiter>;

    std::array<queue, static_cast<std::size_t>(gossip::by::majority_stored) + 1> levels;
};

JOINERY_DECL acknowledgements::acknowledgements(std::function<bool(gossip::ticket, gossip::by)> ask,
                                                std::function<void()> asked)
    : ask_(std::move(ask)), asked_(std::move(asked)), waiting_(std::make_unique<waiters>()) {}

JOINERY_DECL acknowledgements::~acknowledgements() = default;

JOINERY_DECL bool acknowledgements::wait(gossip::ticket of, gossip::by whom,
                                         std::chrono::steady_clock::time_point deadline) {
    reentry::refuse(this);
    if (whom == gossip::by::here && of.update <= stored_.load()) return true;
    std::unique_lock held(guard);
    if (ask(of, whom)) return true;
    if (!has_ended_) {
        waiters::queue& waiting = waiting_->levels.at(static_cast<std::size_t>(whom));
        const waiters::place mine{of.update, ++waits_};
        const auto woken = waiting.try_emplace(mine, of).first->second.woken.get_future();
        held.unlock();
        if (woken.wait_until(deadline) == std::future_status::ready && !has_ended_) return true;
        held.lock();
        waiting.erase(mine);
        if (ask(of, whom)) return true;
    }
    if (failure_) std::rethrow_exception(failure_);
    return false;
}

JOINERY_DECL void acknowledgements::settle(std::unique_lock<std::mutex> held) {
    drop_stored();
    std::vector<std::promise<void>> due;
    for (std::size_t level = 0; level < waiting_->levels.size(); ++level) {
        waiters::queue& waiting = waiting_->levels.at(level);
        for (auto each = waiting.begin(); each != waiting.end();) {
            if (ask_(each->second.of, static_cast<gossip::by>(level))) {
                due.push_back(std::move(each->second.woken));
                each = waiting.erase(each);
            } else if (each->second.of.update > stored_.load()) {
                break;
            } else {
                ++each; // peers may refuse this update and take later ones
            }
        }
    }
    held.unlock();
    for (auto& each : due) each.set_value();
}

JOINERY_DECL void acknowledgements::end(std::exception_ptr failure) {
    failure_ = std::move(failure);
    has_ended_ = true;
    for (waiters::queue& waiting : waiting_->levels)
        for (auto& each : std::exchange(waiting, {})) each.second.woken.set_value();
}

} // namespace joinery::extras::detail
