// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "deadline.hpp"
#include "host_thread.hpp"

#include <exception>
#include <functional>
#include <string>
#include <thread>
#include <utility>

namespace joinery::extras::detail {

JOINERY_DECL bool host_thread::wait_until_caught_up(seconds timeout) const {
    const auto holds = [](const auto& now) { return now.is_caught_up || now.signal != 0; };
    return life_.wait(deadline_in(timeout), holds).is_caught_up;
}

JOINERY_DECL int host_thread::wait_for_signal(seconds timeout) const {
    const auto holds = [](const auto& now) { return now.signal != 0; };
    return life_.wait(deadline_in(timeout), holds).signal;
}

JOINERY_DECL gossip::config
host_thread::checked_config(const std::function<void(gossip::config&)>& change) {
    host_.check_options();
    gossip::config settings = gossip::config_of(host_.identity());
    if (change) change(settings);
    return settings;
}

JOINERY_DECL void host_thread::start(component_port& component, const char* event,
                                     std::function<void(const std::exception_ptr&)> on_end) {
    if (host_.on_event_)
        host_.on_event([this, f = std::move(host_.on_event_)](const gossip::event& what) {
            attempt("callback_failed", [&] { f(what); });
        });
    loop_ = std::thread([this, &component, event, end = std::move(on_end)] {
        loop_id_ = std::this_thread::get_id();
        const std::exception_ptr failure = attempt(event, [&] {
            host_.on_signal([this](int signal) {
                life_.change([&](lifecycle::stage& now) { now.signal = signal; });
            });
            host_.run(component);
        });
        end(failure);
        loop_id_ = std::thread::id();
        life_.change([&](lifecycle::stage& now) {
            now.has_ended = true;
            now.failure = failure;
        });
    });
    try {
        life_.wait(deadline_in((seconds::max)()),
                   [](const lifecycle::stage& now) { return now.has_started; });
    } catch (...) {
        join();
        throw;
    }
}

JOINERY_DECL std::exception_ptr host_thread::attempt(const char* event,
                                                     containers::function_ref<void()> f) noexcept {
    try {
        f();
        return nullptr;
    } catch (const std::exception& thrown) {
        report(event, thrown.what());
        return std::current_exception();
    } catch (...) {
        report(event, "an unknown exception");
        return std::current_exception();
    }
}

JOINERY_DECL void host_thread::report(const char* event, const char* why) noexcept {
    try {
        host_.log(log_level::error, event, std::string(event) + ": " + why);
    } catch (...) { // NOLINT(bugprone-empty-catch): the logger itself has failed
    }
}

} // namespace joinery::extras::detail
