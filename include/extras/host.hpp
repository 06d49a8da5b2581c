// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../containers/function_ref.hpp"
#include "../containers/linkage.hpp"
#include "../gossip/event.hpp"
#include "../gossip/identity.hpp"
#include "../stream/source.hpp"
#include "component.hpp"
#include "detail/runtime/component/component_ref.hpp"
#include "detail/runtime/jobs/fed_worker.hpp"
#include "detail/runtime/jobs/running_job.hpp"
#include "host_parts.hpp"
#include "host_settings.hpp"
#include "log_record.hpp"

#include <atomic>
#include <concepts>
#include <cstdint>
#include <functional>
#include <iostream>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace joinery::extras {

namespace detail {
class host_thread;
struct machine;
} // namespace detail

/// Why host::run has returned.
enum class run_end : std::uint8_t {
    none,     ///< it has not, or it has thrown
    finished, ///< the condition holds, or the job is complete
    stopped,  ///< host::stop was called
    signal,   ///< SIGINT or SIGTERM: a clean end
    failure   ///< a partition has stopped or was given up, or the input is not that of the others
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
    JOINERY_DECL host(int argc, const char* const* argv, std::string_view about = {},
                      host_parts parts = {});
    template <class = void> // so that {} is still an empty `about`
    host(int argc, const char* const* argv, host_parts parts)
        : host(argc, argv, {}, std::move(parts)) {}
    /// Reads neither, and throws what is derived from std::exception instead.
    JOINERY_DECL explicit host(host_settings settings, host_parts parts = {});
    host(const host&) = delete;
    host& operator=(const host&) = delete;
    JOINERY_DECL ~host();

    /// This process's identity, with fresh entropy. Its `stored` has the records that were in the
    /// folder at startup; run releases them.
    JOINERY_DECL const gossip::identity& identity() const;
    JOINERY_DECL const host_settings& settings() const;
    /// The size of the socket's receive buffer in bytes. A small one drops datagrams in a burst.
    JOINERY_DECL int receive_buffer() const;
    /// Where the socket is, with the port that the system has chosen for port 0.
    JOINERY_DECL std::string listen_address() const;
    /// Where /status is, if it is served.
    JOINERY_DECL std::string status_address() const;
    /// The status server answers only to these names, localhost and IP addresses. By default it
    /// answers to no other name on the loopback, and to any name on another address.
    JOINERY_DECL void allow_status_hosts(std::vector<std::string> names);
    /// /readyz fails, with that text, while check() returns why the program is not ready. It is
    /// called in the thread of run, so it must not block, and what it uses must outlive the run.
    /// What it throws is logged, and the request gets the status 503.
    JOINERY_DECL void add_readiness_check(std::function<std::string()> check);
    /// /metrics ends with the Prometheus text that metrics() returns, under the same conditions.
    JOINERY_DECL void add_metrics(std::function<std::string()> metrics);

    /// The program's own option --name VALUE. Without it, the program ends as above. Throws
    /// std::invalid_argument for a name that docs/extras/host.md reserves, such as `cluster`.
    JOINERY_DECL std::string argument(const std::string& name);
    /// The same, with a value for when it is not there.
    JOINERY_DECL std::string argument(const std::string& name, const std::string& otherwise);
    /// The same for a whole number.
    JOINERY_DECL std::uint64_t number(const std::string& name, std::uint64_t otherwise);
    /// Ends the program as above if an option is wrong, or neither the host's nor read by now. run
    /// begins with this; call it before you start a thread for run.
    JOINERY_DECL void check_options();

    /// Gets all events from now on; otherwise each goes to the log. What f throws comes out of run;
    /// under a shared_replica or shared_node it is logged, and the loop runs on.
    JOINERY_DECL void on_event(std::function<void(const gossip::event&)> f);
    /// For a program that finishes its requests before it ends. Signals are caught from now on. The
    /// first one calls f(number) in the thread of run and makes /readyz fail; the run goes on until
    /// stop() or another signal.
    JOINERY_DECL void on_signal(std::function<void(int)> f);
    /// Adds an entry to the host's log. Waits until stderr has it: 100 ms at most, once a stall.
    JOINERY_DECL void log(log_level level, std::string_view event, std::string message) const;

    /// Makes run take a turn now, as after an update from another thread. Calls coalesce.
    JOINERY_DECL void wake();
    /// Ends the present run, or else the next one, as a signal does.
    JOINERY_DECL void stop();
    run_end ended_by() const { return ended_by_; }

    /// Runs the component until `until()` holds, which is asked after each turn and at least five
    /// times a second, and may make updates. Then it goes on answering the others for a moment,
    /// leaves, and finishes what is left to say and to store. Returns false if stop(), SIGINT or
    /// SIGTERM came first; another signal ends it at once. If the backend is fenced, the program
    /// ends with one line and exit code 1; a host made from settings throws storage::store_fenced.
    template <component Component, std::predicate Until>
    bool run(Component& component, Until until) {
        detail::port_of<Component> port(component);
        return run_port(port, [&] { return static_cast<bool>(until()); });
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
        return with_pool([&](detail::feed_schedule pool) {
            detail::fed_worker fed(worker, source, std::move(sink), [this] { wake(); }, pool);
            return run_job(worker, fed);
        });
    }

    /// Runs a live job until a signal comes or its input has ended, and returns as above. Before it
    /// leaves, it ends its partitions at a checkpoint. rows(transaction, output) writes each window
    /// or change, in a thread of its own and inside the sink's transaction. It may be called again
    /// for a step that was not committed, so it has no other effect.
    template <class Worker, stream::live_source Source, live_sink Sink, class Rows>
    bool run(Worker& worker, Source& source, Sink& sink, Rows rows) {
        return with_pool([&](detail::feed_schedule pool) {
            detail::running_job job(
                worker, source, sink, std::move(rows), [this] { wake(); }, pool);
            const bool is_finished = run_job(worker, job, stream::changing_source<Source>);
            if constexpr (detail::has_live_status<Worker>)
                log_summary(worker.live_status(), job.files_left_out());
            return is_finished;
        });
    }

private:
    friend detail::host_thread;

    /// A server comes back by itself; lost state and missing files need an operator.
    JOINERY_DECL bool gives_up(const stream::live_status& on, bool reads_files) const;

    template <class Worker>
    bool run_job(Worker& worker, detail::component_port& component,
                 [[maybe_unused]] bool reads_files = false) {
        if constexpr (requires { worker.finish_when_caught_up(); })
            if (settings().until_caught_up) worker.finish_when_caught_up();
        bool gave_up = false;
        run_port(component, [&] {
            if constexpr (detail::has_live_status<Worker>)
                gave_up = settings().until_caught_up && gives_up(worker.live_status(), reads_files);
            return gave_up || worker.finished() || worker.input_differs();
        });
        if (gave_up || !worker.stopped().empty() || worker.input_differs())
            ended_by_ = run_end::failure;
        else if (worker.finished())
            ended_by_ = run_end::finished;
        return ended_by_ == run_end::finished;
    }

    JOINERY_DECL bool run_port(detail::component_port& component,
                               containers::function_ref<bool()> until);
    /// Calls `job` as or_exit does, with the threads for its partitions.
    JOINERY_DECL bool with_pool(containers::function_ref<bool(detail::feed_schedule)> job);
    /// Returns f(). If the host has read a command line, an exception ends the program.
    template <class F>
    std::invoke_result_t<F> or_exit(F f);
    JOINERY_DECL void log_summary(const stream::live_status& of,
                                  std::uint64_t files_left_out) const;
    JOINERY_DECL void begin(detail::component_port& component);
    JOINERY_DECL run_end interruption() const;

    std::string program_; ///< empty: errors are thrown
    std::unique_ptr<detail::machine> owned_;
    detail::machine& machine_; ///< valid while it closes, when a backend may still log
    std::function<void(const gossip::event&)> on_event_;
    std::atomic<bool> is_stopped_ = false;
    std::atomic<run_end> ended_by_ = run_end::none;
};

} // namespace joinery::extras

#ifndef JOINERY_COMPILED
#include "host.ipp"
#endif
