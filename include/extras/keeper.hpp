// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../coordination/cell.hpp"
#include "../coordination/fence.hpp"
#include "advance.hpp"
#include "detail/system/block_signals.hpp"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <exception>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

namespace joinery::extras {

/// Keeps a lock or a leadership while the program works for long without a call to Joinery.
///
/// State      a thread, with the store and the component that it was given.
/// Invariant  the store and the component are used by that thread alone. What a holder writes goes
///            through another store object.
/// It releases what it holds when it ends, which takes a second at most.
template <coordination::cell Store, class Component>
class keeper {
public:
    keeper(Store store, Component component)
        : store_(std::move(store)), its_(std::move(component)), thread_([this] { run(); }) {}
    keeper(const keeper&) = delete;
    keeper& operator=(const keeper&) = delete;
    ~keeper() {
        {
            const std::lock_guard only(access_);
            is_over_ = true;
        }
        changed_.notify_all();
        thread_.join();
    }

    /// Throws what the store or the component has thrown, after which nothing is renewed.
    bool held() const {
        const std::lock_guard only(access_);
        if (failure_) std::rethrow_exception(failure_);
        return holds();
    }
    /// Why the last call failed, as the store said. Empty after a call that succeeded.
    std::string reason() const {
        const std::lock_guard only(access_);
        return its_.reason();
    }
    coordination::fence fence() const {
        const std::lock_guard only(access_);
        return its_.fence();
    }

private:
    bool holds() const {
        if constexpr (requires { its_.leads(steady_now()); })
            return its_.leads(steady_now());
        else
            return its_.held(steady_now());
    }

    void run() {
        detail::block_signals();
        try {
            keep();
        } catch (...) {
            const std::lock_guard only(access_);
            failure_ = std::current_exception();
        }
    }
    void keep() {
        constexpr coordination::duration step = std::chrono::milliseconds(100);
        std::unique_lock only(access_);
        while (!is_over_) {
            const auto now = steady_now();
            const auto asked = its_.poll_request(now);
            const bool waits = !asked || asked->what == coordination::request::kind::watch;
            // A holder has nothing to wait for but the time of its next renewal.
            if (!asked || (waits && holds())) {
                const auto until = asked ? asked->until : its_.next_deadline();
                changed_.wait_for(only, (std::min)(until - now, 10 * step));
                continue;
            }
            only.unlock();
            const auto within = waits ? (std::min)(asked->until - now, step) : 10 * step;
            const auto got = coordination::call(store_, *asked, within);
            only.lock();
            its_.receive(*asked, got, steady_now());
        }
        release(store_, its_);
    }

    Store store_;
    Component its_;
    mutable std::mutex access_;
    std::condition_variable changed_;
    bool is_over_ = false;
    std::exception_ptr failure_;
    std::thread thread_; ///< the last member: it uses all others
};

} // namespace joinery::extras
