// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../gossip/event.hpp"
#include "../gossip/identity.hpp"
#include "../stream/source.hpp"
#include "component.hpp"
#include "detail/fed_worker.hpp"
#include "detail/host/host_loop.hpp"
#include "detail/host/machine.hpp"
#include "detail/running_job.hpp"
#include "host_parts.hpp"
#include "host_settings.hpp"
#include "log_record.hpp"

#include <atomic>
#include <concepts>
#include <cstdint>
#include <cstdlib>
#include <exception>
#include <filesystem>
#include <functional>
#include <iostream>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace joinery::extras {

/// Why host::run has returned.
enum class run_end : std::uint8_t {
    none,     ///< it has not, or it has thrown
    finished, ///< the condition holds, or the job is complete
    stopped,  ///< host::stop was called
    signal,   ///< SIGINT or SIGTERM: a clean end
    failure   ///< a partition of the job has stopped, or its input is not that of the others
};

/// The machine for a component without I/O: its network, clock and disk, in a program that has no
/// loop of its own.
///
///     extras::host host(argc, argv);
///     gossip::replica<cart> replica(host.identity());
///     host.run(replica, [&] { return ...; });
///
/// State      a UDP socket; the folder data/name, or a backend; the cluster's secret; a log; pages
///            for those who watch.
/// Invariant  the component is called by the thread that calls run, and by no other. That thread
///            never waits for the disk, a name or a client. During a run other threads may call
///            wake, stop, ended_by, log, add_readiness_check and add_metrics.
/// Needs standalone Asio.
class host {
public:
    /// Reads the command line and the environment. If they are wrong, or port, folder or secret
    /// cannot be had, the program ends with one line on stderr and exit code 2. `about`
    /// stands at the top of --help: what the program does, and its own options.
    host(int argc, const char* const* argv, std::string_view about = {}, host_parts parts = {})
        : program_(std::filesystem::path(argc > 0 ? argv[0] : "program").filename().string()),
          machine_({}, std::move(parts)) {
        or_exit([&] {
            detail::option_reader given(argc, argv);
            if (given.wants_help()) {
                std::cout << about << (about.empty() ? "" : "\n") << detail::host_options;
                std::exit(0);
            }
            machine_.read(std::move(given));
            machine_.open();
        });
    }
    template <class = void> // so that {} is still an empty `about`
    host(int argc, const char* const* argv, host_parts parts)
        : host(argc, argv, {}, std::move(parts)) {}
    /// Reads neither, and throws what is derived from std::exception instead.
    explicit host(host_settings settings, host_parts parts = {})
        : machine_(std::move(settings), std::move(parts)) {
        machine_.open();
    }
    host(const host&) = delete;
    host& operator=(const host&) = delete;

    /// Who this process is, with new randomness. What its folder had at the start is there until
    /// run is called.
    const gossip::identity& identity() const { return machine_.identity; }
    const host_settings& settings() const { return machine_.settings; }
    /// Bytes that the system keeps for datagrams that wait. With few, some are lost when many come.
    int receive_buffer() const { return machine_.network->socket().receive_buffer(); }
    /// Where the socket is, with the port that the system has chosen for port 0.
    std::string listen_address() const { return detail::text_of(machine_.network->socket().at()); }
    /// Where /status is, if it is served.
    std::string status_address() const { return machine_.pages.address(); }
    /// The status server answers only to these names, localhost and IP addresses.
    void allow_status_hosts(std::vector<std::string> names) {
        machine_.pages.allow_hosts(std::move(names));
    }
    /// /readyz fails, with that text, while check() returns why the program is not ready. It is
    /// called in the thread of run, so it must not block, and what it uses must outlive the run.
    void add_readiness_check(std::function<std::string()> check) {
        machine_.pages.add_readiness_check(std::move(check));
    }
    /// /metrics ends with the Prometheus text that metrics() returns, under the same conditions.
    void add_metrics(std::function<std::string()> metrics) {
        machine_.pages.add_metrics(std::move(metrics));
    }

    /// The program's own option --name VALUE. Without it, the program ends as above.
    std::string argument(const std::string& name) {
        return or_exit([&] {
            auto& given = machine_.claim(name);
            if (!given.mentions(name)) throw detail::usage_error("--" + name + " is missing");
            return given.one(name, {});
        });
    }
    /// The same, with a value for when it is not there.
    std::string argument(const std::string& name, const std::string& otherwise) {
        return or_exit([&] { return machine_.claim(name).one(name, otherwise); });
    }
    /// The same for a whole number.
    std::uint64_t number(const std::string& name, std::uint64_t otherwise) {
        const std::string text = argument(name, std::to_string(otherwise));
        return or_exit([&] { return detail::number_in(text, "--" + name); });
    }
    /// Ends the program as above if an option is wrong, or neither the host's nor read by now. run
    /// begins with this; call it before you start a thread for run.
    void check_options() {
        or_exit([&] { machine_.options.check(); });
    }

    /// Gets all events from now on; otherwise each goes to the log.
    void on_event(std::function<void(const gossip::event&)> f) { on_event_ = std::move(f); }
    /// For a program that finishes its requests before it ends. Signals are caught from now on. The
    /// first one calls f(number) in the thread of run and makes /readyz fail; the run goes on until
    /// stop() or another signal.
    void on_signal(std::function<void(int)> f) {
        machine_.signals.hand_first_to(std::move(f));
        if (!machine_.settings.takes_signals) return;
        machine_.signals.take();
        detail::stop_signals::restart_system_calls();
    }
    /// Adds an entry to the host's log.
    void log(log_level level, std::string_view event, std::string message) const {
        machine_.log.write(level, event, std::move(message));
    }

    /// Makes run take a turn now, as after an update from another thread. Calls coalesce.
    void wake() { machine_.sleep.wake(); }
    /// Ends the present run, or else the next one, as a signal does.
    void stop() {
        is_stopped_ = true;
        wake();
    }
    run_end ended_by() const { return ended_by_; }

    /// Runs the component until `until()` holds, which is asked after each turn and at least five
    /// times a second, and may make updates. Then it goes on answering the others for a moment,
    /// leaves, and finishes what is left to say and to store. Returns false if stop(), SIGINT or
    /// SIGTERM came first; another signal ends it at once. If the backend is fenced, the program
    /// ends with one line and exit code 1; a host made from settings throws storage::store_fenced.
    template <component Component, std::predicate Until>
    bool run(Component& component, Until until) try {
        begin(component);
        const auto clean_up = [](host* self) {
            self->machine_.pages.hide();
            self->machine_.signals.release();
            self->is_stopped_ = false;
        };
        const std::unique_ptr<host, decltype(clean_up)> guard(this, clean_up);
        run_end end = run_end::none;
        machine_.pages.show(machine_.identity.name, component,
                            [&] { return end != run_end::none || machine_.signals.count() > 0; });
        detail::host_loop<Component> loop{component,      *machine_.network, *machine_.disk,
                                          machine_.sleep, machine_.log,      on_event_};
        for (;; loop.wait()) {
            loop.turn();
            end = until() ? run_end::finished : interruption();
            loop.flush();
            if (end != run_end::none) break;
        }
        loop.say_goodbye(machine_.settings, machine_.signals);
        ended_by_ = end;
        return end == run_end::finished;
    } catch (const storage::store_fenced& failed) {
        if (program_.empty()) throw;
        machine_.log.fatal(program_, failed.what());
        std::cout.flush();
        std::_Exit(1); // other threads may be running
    }
    /// Runs it until a signal comes, or stop().
    template <component Component>
    void run(Component& component) {
        run(component, [] { return false; });
    }

    /// Runs a stream::worker until all its input is processed and its output emitted. Returns false
    /// if a signal came first, if a partition has stopped, or if the input is not that of the
    /// others; ended_by() tells these apart. `sink` gets each step of output, in order and in a
    /// thread of its own: sink(const stream::step<totals>&). If it throws stream::store_failure it
    /// gets the step again; what else it or the source throws ends the run.
    template <class Worker, stream::source Source>
    bool run(Worker& worker, Source& source,
             std::function<void(const typename Worker::step&)> sink = nullptr) {
        return or_exit([&] {
            detail::fed_worker fed(
                worker, source, std::move(sink), [this] { wake(); }, settings().threads);
            return run_job(worker, fed);
        });
    }

    /// Runs a live job until a signal comes or its input has ended, and returns as above. Before it
    /// leaves, it ends its partitions at a checkpoint. rows(transaction, output) writes each window
    /// or change, in a thread of its own and inside the sink's transaction. It may be called again
    /// for a step that was not committed, so it has no other effect.
    template <class Worker, stream::live_source Source, live_sink Sink, class Rows>
    bool run(Worker& worker, Source& source, Sink& sink, Rows rows) {
        return or_exit([&] {
            detail::running_job job(
                worker, source, sink, std::move(rows), [this] { wake(); }, settings().threads);
            return run_job(worker, job);
        });
    }

private:
    template <class Worker, class Component>
    bool run_job(const Worker& worker, Component& component) {
        run(component, [&] { return worker.finished() || worker.input_differs(); });
        if (!worker.stopped().empty() || worker.input_differs())
            ended_by_ = run_end::failure;
        else if (worker.finished())
            ended_by_ = run_end::finished;
        return ended_by_ == run_end::finished;
    }

    template <class F>
    std::invoke_result_t<F> or_exit(F f) {
        if (program_.empty()) return f();
        try {
            return f();
        } catch (const std::exception& failed) {
            machine_.log.fatal(program_, machine_.options.with_source(failed.what()));
            std::exit(2);
        }
    }

    template <class Component>
    void begin([[maybe_unused]] Component& component) {
        check_options();
        machine_.check_address();
        machine_.identity.stored = {};
        ended_by_ = run_end::none;
        // The component may have been made before the program claimed this option.
        if constexpr (requires { component.set_address(machine_.identity.address); })
            if (machine_.options.is_claimed("advertise"))
                component.set_address(machine_.identity.address);
        if (machine_.settings.takes_signals) machine_.signals.take();
    }
    run_end interruption() const {
        if (!is_stopped_ && !machine_.signals.end_the_run()) return run_end::none;
        return machine_.signals.count() > 0 ? run_end::signal : run_end::stopped;
    }

    std::string program_; ///< empty: errors are thrown
    detail::machine machine_;
    std::function<void(const gossip::event&)> on_event_;
    std::atomic<bool> is_stopped_ = false;
    std::atomic<run_end> ended_by_ = run_end::none;
};

} // namespace joinery::extras
