// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/runtime/host/host_loop.hpp"
#include "detail/runtime/host/machine.hpp"
#include "detail/runtime/host/overload_watch.hpp"
#include "detail/runtime/jobs/feed_pool.hpp"
#include "host.hpp"

#include <cstdint>
#include <cstdlib>
#include <exception>
#include <filesystem>
#include <functional>
#include <iostream>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras {

template <class F>
std::invoke_result_t<F> host::or_exit(F f) {
    if (program_.empty()) return f();
    try {
        return f();
    } catch (const std::exception& failed) {
        machine_.log.fatal(program_, machine_.options.with_source(failed.what()));
        std::exit(2);
    }
}

JOINERY_DECL host::host(int argc, const char* const* argv, std::string_view about, host_parts parts)
    : program_(std::filesystem::path(argc > 0 ? argv[0] : "program").filename().string()),
      owned_(std::make_unique<detail::machine>(host_settings{}, std::move(parts))),
      machine_(*owned_) {
    or_exit([&] {
        detail::option_reader given(argc, argv);
        if (given.wants_help()) {
            std::cout << about << (about.empty() ? "" : "\n") << detail::host_options;
            if (machine_.parts.is_ephemeral) std::cout << detail::ephemeral_options;
            std::exit(0);
        }
        machine_.read(std::move(given));
        machine_.open();
    });
}

JOINERY_DECL host::host(host_settings settings, host_parts parts)
    : owned_(std::make_unique<detail::machine>(std::move(settings), std::move(parts))),
      machine_(*owned_) {
    machine_.open();
}

JOINERY_DECL host::~host() = default;

JOINERY_DECL const gossip::identity& host::identity() const { return machine_.identity; }

JOINERY_DECL const host_settings& host::settings() const { return machine_.settings; }

JOINERY_DECL int host::receive_buffer() const {
    return machine_.network->socket().receive_buffer();
}

JOINERY_DECL std::string host::listen_address() const {
    return detail::text_of(machine_.network->socket().at());
}

JOINERY_DECL std::string host::status_address() const { return machine_.pages.address(); }

JOINERY_DECL void host::allow_status_hosts(std::vector<std::string> names) {
    machine_.pages.allow_hosts(std::move(names));
}

JOINERY_DECL void host::add_readiness_check(std::function<std::string()> check) {
    machine_.pages.add_readiness_check(std::move(check));
}

JOINERY_DECL void host::add_metrics(std::function<std::string()> metrics) {
    machine_.pages.add_metrics(std::move(metrics));
}

JOINERY_DECL std::string host::argument(const std::string& name) {
    detail::arguments& given = machine_.options.command_line_for(name);
    return or_exit([&] {
        if (!given.mentions(name)) throw detail::usage_error("--" + name + " is missing");
        return given.one(name, {});
    });
}

JOINERY_DECL std::string host::argument(const std::string& name, const std::string& otherwise) {
    detail::arguments& given = machine_.options.command_line_for(name);
    return or_exit([&] { return given.one(name, otherwise); });
}

JOINERY_DECL std::uint64_t host::number(const std::string& name, std::uint64_t otherwise) {
    const std::string text = argument(name, std::to_string(otherwise));
    return or_exit([&] { return detail::number_in(text, "--" + name); });
}

JOINERY_DECL void host::check_options() {
    or_exit([&] { machine_.options.check(); });
}

JOINERY_DECL void host::on_event(std::function<void(const gossip::event&)> f) {
    on_event_ = std::move(f);
}

JOINERY_DECL void host::on_signal(std::function<void(int)> f) {
    machine_.signals.hand_first_to(std::move(f));
    if (!machine_.settings.takes_signals) return;
    machine_.signals.take();
    detail::stop_signals::restart_system_calls();
}

JOINERY_DECL void host::log(log_level level, std::string_view event, std::string message) const {
    machine_.log.write(level, event, std::move(message));
    machine_.log.flush();
}

JOINERY_DECL void host::wake() { machine_.sleep.wake(); }

JOINERY_DECL void host::stop() {
    is_stopped_ = true;
    wake();
}

JOINERY_DECL void host::begin(detail::component_port& component) {
    check_options();
    machine_.check_address();
    machine_.identity.stored = {};
    machine_.disk->offer_reader(component);
    ended_by_ = run_end::none;
    if (machine_.settings.takes_signals) machine_.signals.take();
}

JOINERY_DECL void host::log_summary(const stream::live_status& of,
                                    std::uint64_t files_left_out) const {
    std::string letters;
    for (std::size_t why = 0; why < stream::dead_reasons; ++why) {
        std::uint64_t count = 0;
        for (const auto& each : of.partitions) count += each.dead_letters[why];
        if (count == 0) continue;
        letters += (letters.empty() ? "" : ", ") + std::to_string(count) + " ";
        letters += name_of(static_cast<stream::dead_reason>(why));
    }
    const bool is_whole = letters.empty() && files_left_out == 0;
    if (letters.empty()) letters = of.counted ? "0" : "none known";
    log(is_whole ? log_level::info : log_level::warning, "summary",
        "records counted: " + (of.counted ? std::to_string(*of.counted) : "unknown") +
            "; dead letters: " + letters + "; files left out: " + std::to_string(files_left_out));
}

JOINERY_DECL bool host::gives_up(const stream::live_status& on, bool reads_files) const {
    for (const stream::job_wait& each : on.waits) {
        const bool lacks_files = reads_files && each.reason == stream::wait_reason::source;
        if (each.is_overdue && (lacks_files || each.reason == stream::wait_reason::state_lost)) {
            log(log_level::error, "gave_up",
                "the run has failed: " + each.text +
                    (lacks_files ? ": no file matches, or the files cannot be read" : ""));
            return true;
        }
    }
    return false;
}

JOINERY_DECL run_end host::interruption() const {
    if (!is_stopped_ && !machine_.signals.end_the_run()) return run_end::none;
    return machine_.signals.count() > 0 ? run_end::signal : run_end::stopped;
}

JOINERY_DECL bool host::run_port(detail::component_port& component,
                                 containers::function_ref<bool()> until) try {
    begin(component);
    const auto clean_up = [](host* self) {
        self->machine_.pages.hide();
        self->machine_.signals.release();
        self->machine_.log.flush();
        self->is_stopped_ = false;
    };
    const std::unique_ptr<host, decltype(clean_up)> guard(this, clean_up);
    run_end end = run_end::none;
    const auto is_leaving = [&] { return end != run_end::none || machine_.signals.count() > 0; };
    machine_.pages.show(machine_.identity.name, machine_.identity.expect, component, is_leaving);
    detail::host_loop loop{component,      machine_.identity, *machine_.network, *machine_.disk,
                           machine_.sleep, machine_.log,      on_event_};
    detail::overload_watch overloads;
    for (;; loop.wait()) {
        loop.turn();
        overloads.check(component, machine_.log);
        end = until() ? run_end::finished : interruption();
        loop.flush();
        if (end != run_end::none) break;
    }
    loop.shut_down(machine_.settings, machine_.signals);
    ended_by_ = end;
    return end == run_end::finished;
} catch (const storage::store_fenced& failed) {
    if (program_.empty()) throw;
    machine_.log.fatal(program_, failed.what());
    std::_Exit(1); // other threads may be running
}

JOINERY_DECL bool host::with_pool(containers::function_ref<bool(detail::feed_schedule)> job) {
    return or_exit([&] {
        detail::feed_pool pool(settings().threads);
        return job(pool);
    });
}

} // namespace joinery::extras
