// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../coordination/cell.hpp"
#include "../coordination/fence.hpp"
#include "advance.hpp"
#include "detail/system/task_thread.hpp"

#include <algorithm>
#include <chrono>
#include <exception>
#include <string>
#include <utility>

namespace joinery::extras {

/// Keeps a lock or a leadership while the program works for long without a call to Joinery.
///
/// State      a thread, with the store and the component that it was given.
/// Invariant  the store and the component are used by that thread alone. What a holder writes goes
///            through another store object.
/// It releases what it holds when it ends, which takes a second at most.
template <coordination::cell Store, class Component>
class lease_renewer {
public:
    lease_renewer(Store store, Component component)
        : store_(std::move(store)), its_(std::move(component)) {
        thread_.start([this] { run(); });
    }
    lease_renewer(const lease_renewer&) = delete;
    lease_renewer& operator=(const lease_renewer&) = delete;

    /// Throws what the store or the component has thrown, after which nothing is renewed.
    bool held() const {
        const auto only = thread_.lock();
        if (failure_) std::rethrow_exception(failure_);
        return holds();
    }
    /// Why the last call failed, as the store said. Empty after a call that succeeded.
    std::string reason() const {
        const auto only = thread_.lock();
        return its_.reason();
    }
    coordination::fence fence() const {
        const auto only = thread_.lock();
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
        try {
            keep();
        } catch (...) {
            const auto only = thread_.lock();
            failure_ = std::current_exception();
        }
    }
    void keep() {
        constexpr coordination::duration step = std::chrono::milliseconds(100);
        auto only = thread_.lock();
        while (!thread_.is_stopping()) {
            const auto now = steady_now();
            const auto asked = its_.poll_request(now);
            const bool waits = !asked || asked->what == coordination::request::kind::watch;
            // A holder has nothing to wait for but the time of its next renewal.
            if (!asked || (waits && holds())) {
                const auto until = asked ? asked->until : its_.next_deadline();
                thread_.sleep_for(only, (std::min)(until - now, 10 * step));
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
    std::exception_ptr failure_;
    detail::task_thread thread_;
};

} // namespace joinery::extras
