// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../coordination/cell.hpp"
#include "../wire/random_seed.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <ctime>
#include <thread>

namespace joinery::extras {

/// The time for locks: steady, and it goes on while the machine is suspended where the system can.
inline coordination::time_point steady_now() {
#ifdef CLOCK_BOOTTIME
    timespec now{};
    if (::clock_gettime(CLOCK_BOOTTIME, &now) == 0)
        return coordination::time_point(std::chrono::seconds(now.tv_sec) +
                                        std::chrono::nanoseconds(now.tv_nsec));
#endif
    return coordination::time_point(std::chrono::steady_clock::now().time_since_epoch());
}

/// An id for coordination::lock_options that nobody else has.
inline std::uint64_t new_id() { return wire::random_seed() | 1U; }

/// Makes the calls that a lock, an election or another component of coordination/ asks for, until
/// `is_done()` or until `patience` is over. Returns is_done(). What waits or holds needs this at
/// least three times in its lease, and each time it takes no longer than `patience` and one call.
/// component.reason() then says why the last call failed. What the store throws is passed on.
template <coordination::cell Store, class Component, class Condition>
bool advance_until(Store& store, Component& component, Condition is_done,
                   coordination::duration patience) {
    constexpr coordination::duration longest_call = std::chrono::seconds(1);
    const auto end = steady_now() + patience;
    for (;;) {
        if (is_done()) return true;
        const auto now = steady_now();
        const auto asked = component.poll_request(now);
        const bool waits = !asked || asked->what == coordination::request::kind::watch;
        if (waits && is_done()) return true;
        if (now >= (waits ? end : end + longest_call)) return false;
        if (!asked) {
            std::this_thread::sleep_for((std::min)(end, component.next_deadline()) - now);
            continue;
        }
        const auto within = waits ? (std::min)(end, asked->until) - now : longest_call;
        const auto got = coordination::call(store, *asked, within);
        component.receive(*asked, got, steady_now());
    }
}

/// The same for a time, without a condition: what is due is done, and changes are awaited.
template <coordination::cell Store, class Component>
void advance(Store& store, Component& component, coordination::duration patience = {}) {
    advance_until(store, component, [] { return false; }, patience);
}

/// Lets go of a lock or a leadership and tells the others, who otherwise wait for its lease to end.
template <coordination::cell Store, class Component>
bool release(Store& store, Component& component,
             coordination::duration patience = std::chrono::seconds(1)) {
    if constexpr (requires { component.resign(); })
        component.resign();
    else
        component.release();
    return advance_until(store, component, [&] { return !component.is_leaving(); }, patience);
}

/// Waits in line for the lock. If it does not hold in time it leaves the line and returns false.
template <coordination::cell Store, class Lock>
bool acquire(Store& store, Lock& lock, coordination::duration patience) {
    // A lease that has run out unnoticed must not end the new wait.
    if (const auto state = lock.state(steady_now()); state == decltype(state)::lost) lock.release();
    lock.acquire();
    const auto is_over = [&] {
        const auto state = lock.state(steady_now());
        return state != decltype(state)::waiting;
    };
    advance_until(store, lock, is_over, patience);
    if (lock.held(steady_now())) return true;
    release(store, lock);
    return false;
}

} // namespace joinery::extras
