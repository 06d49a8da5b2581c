// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../gossip/event.hpp"
#include "../gossip/identity.hpp"
#include "../stream/source.hpp"
#include "component.hpp"
#include "detail/fed_worker.hpp"
#include "detail/host/advertised.hpp"
#include "detail/host/clocks.hpp"
#include "detail/host/host_disk.hpp"
#include "detail/host/host_log.hpp"
#include "detail/host/host_loop.hpp"
#include "detail/host/host_network.hpp"
#include "detail/host/host_pages.hpp"
#include "detail/host/option_reader.hpp"
#include "detail/host/sleeper.hpp"
#include "detail/host/stop_signals.hpp"
#include "detail/secret_file.hpp"
#include "host_parts.hpp"
#include "host_settings.hpp"
#include "log_record.hpp"

#include <asio/io_context.hpp>

#include <atomic>
#include <concepts>
#include <cstdint>
#include <cstdlib>
#include <exception>
#include <filesystem>
#include <functional>
#include <iostream>
#include <map>
#include <memory>
#include <optional>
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
///            wake, stop, ended_by and log.
/// Needs standalone Asio.
class host {
public:
    /// Reads the command line and the environment. If they are wrong, or the port, the folder or the
    /// secret cannot be had, the program ends with one line on stderr and exit code 2. `about`
    /// stands at the top of --help: what the program does, and its own options.
    host(int argc, const char* const* argv, std::string_view about = {}, host_parts parts = {})
        : program_(std::filesystem::path(argc > 0 ? argv[0] : "program").filename().string()),
          cipher_(std::move(parts.cipher)),
          log_(std::move(parts.logger)) {
        or_exit([&] {
            options_ = detail::option_reader(argc, argv);
            if (options_.wants_help()) {
                std::cout << about << (about.empty() ? "" : "\n") << detail::host_options;
                std::exit(0);
            }
            settings_ = options_.settings();
            open(std::move(parts.backend));
        });
    }
    template <class = void> // so that {} is still an empty `about`
    host(int argc, const char* const* argv, host_parts parts)
        : host(argc, argv, {}, std::move(parts)) {}
    /// Reads neither, and throws what is derived from std::exception instead.
    explicit host(host_settings settings, host_parts parts = {})
        : settings_(std::move(settings)),
          cipher_(std::move(parts.cipher)),
          log_(std::move(parts.logger)) {
        open(std::move(parts.backend));
    }
    host(const host&) = delete;
    host& operator=(const host&) = delete;

    /// Who this process is, with new randomness. What its folder had at the start is there until
    /// run is called.
    const gossip::identity& identity() const { return identity_; }
    const host_settings& settings() const { return settings_; }
    /// Bytes that the system keeps for datagrams that wait. With few, some are lost when many come.
    int receive_buffer() const { return network_->socket().receive_buffer(); }
    /// Where the socket is, with the port that the system has chosen for port 0.
    std::string listen_address() const { return detail::text_of(network_->socket().at()); }
    /// Where /status is, if it is served.
    std::string status_address() const { return pages_.address(); }
    /// The status server answers only to these names, localhost and IP addresses.
    void allow_status_hosts(std::vector<std::string> names) {
        pages_.allow_hosts(std::move(names));
    }

    /// The program's own option --name VALUE. Without it, the program ends as above.
    std::string argument(const std::string& name) {
        return or_exit([&] {
            auto& given = claim(name);
            if (!given.mentions(name)) throw detail::usage_error("--" + name + " is missing");
            return given.one(name, {});
        });
    }
    /// The same, with a value for when it is not there.
    std::string argument(const std::string& name, const std::string& otherwise) {
        return or_exit([&] { return claim(name).one(name, otherwise); });
    }
    /// The same for a whole number.
    std::uint64_t number(const std::string& name, std::uint64_t otherwise) {
        const std::string text = argument(name, std::to_string(otherwise));
        return or_exit([&] { return detail::number_in(text, "--" + name); });
    }
    /// Ends the program as above if an option is wrong, or neither the host's nor read by now. run
    /// begins with this; call it before you start a thread for run.
    void check_options() {
        or_exit([&] {
            if (!doubts_.empty()) throw detail::usage_error(doubts_.begin()->second);
            options_.check_all_known();
        });
    }

    /// Gets all events from now on; otherwise each goes to the log.
    void on_event(std::function<void(const gossip::event&)> f) { on_event_ = std::move(f); }
    /// For a program that finishes its requests before it ends. Signals are caught from now on. The
    /// first one calls f(number) in the thread of run and makes /readyz fail; the run goes on until
    /// stop() or another signal.
    void on_signal(std::function<void(int)> f) {
        signals_.hand_first_to(std::move(f));
        if (!settings_.takes_signals) return;
        signals_.take();
        detail::stop_signals::restart_system_calls();
    }
    /// Adds an entry to the host's log.
    void log(log_level level, std::string_view event, std::string message) const {
        log_.write(level, event, std::move(message));
    }

    /// Makes run take a turn now, as after an update from another thread. Calls coalesce.
    void wake() { sleeper_.wake(); }
    /// Ends the present run, or else the next one, as a signal does.
    void stop() {
        is_stopped_ = true;
        wake();
    }
    run_end ended_by() const { return ended_by_; }

    /// Runs the component until `until()` holds, which is asked after each turn and at least five
    /// times a second, and may make updates. Then it goes on answering the others for a moment,
    /// leaves, and finishes what is left to say and to store. Returns false if stop(), SIGINT or
    /// SIGTERM came first; another signal ends it at once.
    template <component Component, std::predicate Until>
    bool run(Component& component, Until until) {
        begin(component);
        const auto clean_up = [](host* self) {
            self->pages_.hide();
            self->signals_.release();
            self->is_stopped_ = false;
        };
        const std::unique_ptr<host, decltype(clean_up)> guard(this, clean_up);
        run_end end = run_end::none;
        pages_.show(identity_.name, component,
                    [&] { return end != run_end::none || signals_.count() > 0; });
        detail::host_loop<Component> loop{component, *network_, *disk_, sleeper_, log_, on_event_};
        for (;; loop.wait()) {
            loop.turn();
            end = until() ? run_end::finished : interruption();
            loop.flush();
            if (end != run_end::none) break;
        }
        loop.say_goodbye(settings_, signals_);
        ended_by_ = end;
        return end == run_end::finished;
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
            detail::fed_worker fed(worker, source, std::move(sink), [this] { wake(); });
            run(fed, [&] { return worker.finished() || worker.input_differs(); });
            if (!worker.stopped().empty() || worker.input_differs())
                ended_by_ = run_end::failure;
            else if (worker.finished())
                ended_by_ = run_end::finished;
            return ended_by_ == run_end::finished;
        });
    }

private:
    template <class F>
    std::invoke_result_t<F> or_exit(F f) {
        if (program_.empty()) return f();
        try {
            return f();
        } catch (const std::exception& failed) {
            log_.fatal(program_, options_.with_source(failed.what()));
            std::exit(2);
        }
    }

    void open(storage::any_backend backend) {
        if (settings_.name.empty()) settings_.name = detail::machine_name();
        if (settings_.secret.empty()) settings_.secret = settings_.data / "secret";
        choose_log_format();
        detail::check_name(settings_.name);
        network_.emplace(io_, settings_, log_);
        if (!settings_.status.empty()) pages_.listen(io_, settings_.status);
        identity_.name = settings_.name;
        identity_.seeds = settings_.seeds;
        identity_.zone = settings_.zone;
        identity_.expect = settings_.expect;
        detail::secret_file secret(settings_.secret);
        identity_.secret = secret.read_or_make();
        choose_address();
        choose_encryption();
        disk_.emplace(
            std::move(backend), settings_.data / settings_.name, [this] { wake(); }, log_);
        identity_.entropy = detail::random_bytes();
        identity_.started_ms = detail::wall_ms();
        identity_.stored = disk_->take_records();
        warn(secret);
    }
    void warn(const detail::secret_file& secret) const {
        for (const std::string& each : options_.unknown_variables())
            log_.warn("unknown_variable",
                      each + " belongs to no option and is ignored: see --help");
        if (secret.is_open_to_others())
            log_.warn("secret_readable",
                      "other users can read the secret: chmod 600 " + settings_.secret.string());
        if (receive_buffer() < settings_.receive_buffer)
            log_.warn("small_receive_buffer",
                      "the system keeps " + std::to_string(receive_buffer()) +
                          " bytes of datagrams, not " + std::to_string(settings_.receive_buffer) +
                          ": see sysctl net.core.rmem_max");
    }

    // The three options that may turn out to be the program's own: see option_reader.

    /// An error of such an option waits for check_options.
    template <class F>
    void tentatively(const std::string& option, F f) {
        try {
            f();
        } catch (const detail::usage_error& failed) {
            if (!options_.is_on_command_line(option)) throw;
            doubts_[option] = failed.what();
        }
    }
    void choose_log_format() {
        if (!program_.empty())
            tentatively("log-format", [&] { settings_.log_format = options_.format(); });
        log_.configure(settings_.name, settings_.log_format);
    }
    void choose_address() {
        tentatively("advertise", [&] {
            if (!program_.empty()) settings_.advertise = options_.advertise();
            identity_.address = detail::advertised(settings_.advertise, network_->socket().at());
        });
    }
    void choose_encryption() {
        tentatively("encrypt", [&] {
            if (!program_.empty()) settings_.encrypt = options_.encrypt();
            if (settings_.encrypt == encryption::off) return;
            if (!cipher_)
                throw detail::usage_error("--encrypt: this program has no cipher; it must give "
                                          "its host one in extras::host_parts");
            network_->use_cipher(identity_, cipher_);
            identity_.overhead = detail::datagram_seal::overhead;
        });
    }
    detail::arguments& claim(const std::string& name) {
        // A program with a cipher knows of --encrypt: reading it must not turn it off.
        if (name == "encrypt" && cipher_) return options_.command_line();
        if (!options_.claim(name)) return options_.command_line();
        doubts_.erase(name);
        if (name == "log-format") choose_log_format();
        if (name == "encrypt") choose_encryption();
        if (name == "advertise") choose_address();
        has_moved_ = has_moved_ || name == "advertise";
        return options_.command_line();
    }

    template <class Component>
    void begin([[maybe_unused]] Component& component) {
        check_options();
        identity_.stored = {};
        ended_by_ = run_end::none;
        if constexpr (requires { component.set_address(identity_.address); })
            if (has_moved_) component.set_address(identity_.address);
        if (settings_.takes_signals) signals_.take();
    }
    run_end interruption() const {
        if (!is_stopped_ && !signals_.end_the_run()) return run_end::none;
        return signals_.count() > 0 ? run_end::signal : run_end::stopped;
    }

    std::string program_; ///< empty: errors are thrown
    detail::option_reader options_;
    std::map<std::string, std::string> doubts_; ///< errors by option
    bool has_moved_ = false; ///< the component may have been made with another address
    host_settings settings_;
    cipher_factory cipher_;
    gossip::identity identity_;
    std::function<void(const gossip::event&)> on_event_;
    std::atomic<bool> is_stopped_ = false;
    std::atomic<run_end> ended_by_ = run_end::none;

    detail::host_log log_;
    asio::io_context io_;
    detail::sleeper sleeper_{io_};
    detail::stop_signals signals_{io_};
    std::optional<detail::host_network> network_;
    std::optional<detail::host_disk> disk_;
    detail::host_pages pages_;
};

} // namespace joinery::extras
