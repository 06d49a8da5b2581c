// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../gossip/event.hpp"
#include "../gossip/identity.hpp"
#include "../gossip/peer.hpp"
#include "../gossip/prometheus.hpp"
#include "../stream/source.hpp"
#include "../stream/worker_event.hpp"
#include "describe.hpp"
#include "detail/addresses.hpp"
#include "detail/arguments.hpp"
#include "detail/fed_worker.hpp"
#include "detail/physical_memory.hpp"
#include "detail/secret_file.hpp"
#include "detail/udp_port.hpp"
#include "folder.hpp"
#include "host_settings.hpp"
#include "http_server.hpp"
#include "status.hpp"
#include "status_page.hpp"
#include "store_result.hpp"

#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <asio/signal_set.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <concepts>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <exception>
#include <filesystem>
#include <functional>
#include <iostream>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <type_traits>
#include <utility>
#include <vector>

namespace joinery::extras {

/// The machine for a component without I/O: its network, clock and disk, in a program that has no
/// loop of its own.
///
///     extras::host host(argc, argv);
///     gossip::replica<cart> replica(host.identity());
///     host.run(replica, [&] { return ...; });
///
/// State      a UDP socket; the folder data/name; the cluster's secret; a page for those who watch.
/// Invariant  the component is called by the thread that calls run, and by no other. That thread
///            never waits for the disk, a name or a client.
/// Needs standalone Asio.
class host {
public:
    /// Reads the command line. If it is wrong, or the port, the folder or the secret cannot be had,
    /// the program ends with one line on stderr and exit code 2. `about` stands at the top of
    /// --help: what the program does, and its own options.
    host(int argc, const char* const* argv, std::string_view about = {})
        : program_(std::filesystem::path(argc > 0 ? argv[0] : "program").filename().string()) {
        or_exit([&] {
            arguments_ = detail::arguments(argc, argv);
            if (arguments_.has_bare("help")) {
                std::cout << about << (about.empty() ? "" : "\n") << detail::host_options;
                std::exit(0);
            }
            settings_ = detail::settings_from(arguments_);
            open();
        });
    }
    /// Throws what is derived from std::exception instead.
    explicit host(host_settings settings) : settings_(std::move(settings)) { open(); }
    host(const host&) = delete;
    host& operator=(const host&) = delete;

    /// Who this process is, with new randomness. What its folder had at the start is there until
    /// run is called.
    const gossip::identity& identity() const { return identity_; }
    /// Bytes that the system keeps for datagrams that wait. With few, some are lost when many come.
    int receive_buffer() const { return socket_->receive_buffer(); }
    /// Where /status is, if it is served.
    std::string status_address() const { return server_ ? detail::text_of(server_->at()) : ""; }
    /// The status server answers only to these names, localhost and IP addresses.
    void allow_status_hosts(std::vector<std::string> names) {
        if (server_) server_->allow_hosts(std::move(names));
    }

    /// The program's own option --name VALUE. Without it, the program ends as above.
    std::string argument(const std::string& name) {
        return or_exit([&] {
            if (!arguments_.has(name) && !arguments_.has_bare(name))
                throw detail::usage_error("--" + name + " is missing");
            return arguments_.one(name, {});
        });
    }
    /// The same, with a value for when it is not there.
    std::string argument(const std::string& name, const std::string& otherwise) {
        return or_exit([&] { return arguments_.one(name, otherwise); });
    }

    /// The same for a whole number.
    std::uint64_t number(const std::string& name, std::uint64_t otherwise) {
        return or_exit([&] {
            return detail::number_in(arguments_.one(name, std::to_string(otherwise)), "--" + name);
        });
    }

    /// Gets all events from now on; otherwise each is a line on stderr.
    void on_event(std::function<void(const gossip::event&)> f) { on_event_ = std::move(f); }

    /// Runs the component until `until()` holds. Then it goes on answering the others for a moment,
    /// leaves, and finishes what is left to say and to store. Returns false if SIGINT or SIGTERM
    /// came first; another one ends it at once.
    template <class Component, std::predicate Until>
    bool run(Component& component, Until until) {
        or_exit([&] { arguments_.check_all_known(); });
        identity_.stored = {};
        asio::signal_set signals(io_);
        if (settings_.takes_signals) {
            signals.add(SIGINT);
            signals.add(SIGTERM);
        }
        signals_ = 0;
        count(signals);
        page_ = [&](std::string_view path) { return page(component, path); };
        bool holds = false;
        for (;;) {
            turn(component);
            holds = until();
            if (holds || signals_ > 0) break;
            wait(component);
        }
        say_goodbye(component);
        page_ = nullptr;
        return holds;
    }
    /// Runs it until a signal comes.
    template <class Component>
    void run(Component& component) {
        run(component, [] { return false; });
    }

    /// Runs a stream::worker until all its input is counted and put out. Returns false if a signal
    /// came first, if a partition has stopped, or if the input is not that of the others. `sink`
    /// gets each step of output, in order and in a thread of its own: sink(const
    /// stream::step<totals>&). If it throws stream::store_failure it gets the step again; what else
    /// it or the source throws ends the run.
    template <class Worker, stream::source Source>
    bool run(Worker& worker, Source& source,
             std::function<void(const typename Worker::step&)> sink = nullptr) {
        return or_exit([&] {
            detail::fed_worker fed(worker, source, std::move(sink), [this] { wake(); });
            run(fed, [&] { return worker.finished() || worker.input_differs(); });
            return worker.finished() && worker.stopped().empty() && !worker.input_differs();
        });
    }

private:
    using clock = std::chrono::steady_clock;
    using udp = asio::ip::udp;
    template <class C>
    static constexpr bool stores = requires(C& component) { component.poll_store(); };

    template <class F>
    std::invoke_result_t<F> or_exit(F f) {
        if (program_.empty()) return f();
        try {
            return f();
        } catch (const std::exception& failed) {
            std::cerr << program_ << ": " << detail::printable(failed.what()) << '\n';
            std::exit(2);
        }
    }
    void log(const std::string& line) const {
        std::cerr << detail::printable(identity_.name) + ": " + line + "\n";
    }

    void open() {
        if (settings_.name.empty()) settings_.name = detail::machine_name();
        detail::check_name(settings_.name);
        for (const auto& seed : settings_.seeds)
            if (!detail::split_address(seed))
                throw detail::usage_error("--seed: not an ADDRESS:PORT: " + seed);
        const auto at = detail::listening_at<udp::endpoint>(settings_.listen, "--listen");
        try {
            socket_.emplace(io_, at, settings_.seeds, settings_.receive_buffer);
        } catch (const std::system_error& failed) {
            throw detail::usage_error("--listen: cannot have " + settings_.listen + ": " +
                                      failed.code().message());
        }
        socket_->on_trouble([this](const std::string& line) { log(line); });
        if (!settings_.status.empty()) serve();
        if (settings_.secret.empty()) settings_.secret = settings_.data / "secret";
        identity_.name = settings_.name;
        detail::secret_file secret(settings_.secret);
        identity_.secret = secret.read_or_make();
        folder_options options;
        options.max_record = detail::physical_memory(); // a state that fits there can be stored
        options.on_result = [this] { wake(); };
        folder_.emplace(settings_.data / settings_.name, options);

        if (!socket_->at().address().is_unspecified())
            identity_.address = detail::text_of(socket_->at());
        identity_.seeds = settings_.seeds;
        identity_.zone = settings_.zone;
        identity_.expect = settings_.expect;
        identity_.entropy = detail::random_bytes();
        identity_.started_ms = wall();
        identity_.stored = folder_->take_records();
        warn(secret);
    }
    void serve() {
        const bool is_port = settings_.status.find(':') == std::string::npos;
        const std::string text = (is_port ? "127.0.0.1:" : "") + settings_.status;
        const auto at = detail::listening_at<asio::ip::tcp::endpoint>(text, "--status");
        try {
            server_.emplace(io_, at, [this](std::string_view path) {
                return page_ ? page_(path) : std::nullopt;
            });
        } catch (const std::system_error& failed) {
            throw detail::usage_error("--status: cannot have " + text + ": " +
                                      failed.code().message());
        }
    }
    void warn(const detail::secret_file& secret) const {
        if (secret.is_open_to_others())
            log("other users can read the secret: chmod 600 " + settings_.secret.string());
        if (!folder_->is_locked())
            log("this file system has no locks: start only one process with this name");
        if (!folder_->syncs_names())
            log("this file system does not sync folders: a power failure can undo the last writes");
        if (receive_buffer() < settings_.receive_buffer)
            log("the system keeps " + std::to_string(receive_buffer()) +
                " bytes of datagrams, not " + std::to_string(settings_.receive_buffer) +
                ": see sysctl net.core.rmem_max");
    }

    static std::uint64_t wall() {
        const auto since = std::chrono::system_clock::now().time_since_epoch();
        return static_cast<std::uint64_t>(
            std::chrono::duration_cast<std::chrono::milliseconds>(since).count());
    }
    static gossip::time_point now() { return gossip::time_point(clock::now().time_since_epoch()); }

    void wake() {
        asio::post(io_, [] {});
    }
    void count(asio::signal_set& signals) {
        signals.async_wait([this, &signals](asio::error_code failed, int) {
            if (failed) return; // the set is gone
            ++signals_;
            count(signals);
        });
    }

    template <class Component>
    std::optional<http_page> page(Component& component, std::string_view path) {
        if (path == "/")
            return http_page{"text/html; charset=utf-8", std::string(status_page),
                             std::string(status_page_policy)};
        if (path == "/status")
            return http_page{"application/json", to_json(identity_.name, component)};
        if (path == "/metrics")
            return http_page{std::string(gossip::prometheus_content_type),
                             to_metrics(identity_.name, component)};
        return std::nullopt;
    }

    /// Does all that can be done now. Returns whether there was something to say or to store.
    template <class Component>
    bool turn(Component& component) {
        bool is_busy = false;
        receive(component);
        if constexpr (stores<Component>) {
            while (const auto result = folder_->poll()) {
                tell(component, *result);
                is_busy = true;
            }
        }
        if constexpr (requires { component.observe_wall(wall()); }) component.observe_wall(wall());
        component.tick(now());
        if constexpr (stores<Component>) {
            while (folder_->has_room()) {
                auto write = component.poll_store();
                if (!write) break;
                folder_->push(std::move(*write));
                is_busy = true;
            }
        }
        is_busy = send(component) || is_busy;
        while (const auto event = component.poll_event()) report(*event);
        if constexpr (requires { component.poll_failure(); })
            while (const auto why = component.poll_failure()) log("the output waits: " + *why);
        return is_busy;
    }
    void report(const gossip::event& what) const {
        if (on_event_)
            on_event_(what);
        else
            log(describe(what));
    }
    void report(const stream::worker_event& what) const {
        if (what.kind == stream::worker_event_kind::gossip)
            report(what.from_gossip);
        else
            log(describe(what));
    }

    template <class Component>
    void receive(Component& component) {
        constexpr int most = 256; // then it is the turn of the others
        std::string from;
        for (left_ = most; left_ > 0; --left_) {
            const auto size = socket_->receive(buffer_, from);
            if (!size) return;
            const auto datagram = std::span<const std::byte>(buffer_).first(*size);
            const gossip::receipt got = component.receive(from, datagram, now());
            if (got.status == gossip::receipt::status::foreign_cluster && !has_met_strangers_) {
                has_met_strangers_ = true;
                log(from + " belongs to another cluster, or has another secret than " +
                    settings_.secret.string());
            }
        }
    }

    /// Returns whether there was a datagram to send. One for which there is no room waits.
    template <class Component>
    bool send(Component& component) {
        bool is_busy = false;
        while (!is_blocked_) {
            if (!next_) next_ = component.poll_outgoing(outgoing_);
            if (!next_) return is_busy;
            is_busy = true;
            const auto datagram = std::span<const std::byte>(outgoing_).first(next_->size);
            if (socket_->send(next_->to, datagram)) {
                next_.reset();
            } else {
                is_blocked_ = true;
                socket_->when_writable([this] { is_blocked_ = false; });
            }
        }
        return true;
    }

    /// Until there is something to do. At least five times a second `until` is asked.
    template <class Component>
    void wait(Component& component) {
        const auto latest = clock::now() + std::chrono::milliseconds(200);
        const auto due = clock::time_point(component.next_deadline().time_since_epoch());
        if (!std::exchange(is_watched_, true))
            socket_->when_readable([this] { is_watched_ = false; });
        io_.restart();
        if (left_ > 0) io_.run_one_until((std::min)(latest, due));
        io_.poll();
    }

    template <class Component>
    void say_goodbye(Component& component) {
        const int before = signals_;
        const auto others = [&] {
            if constexpr (!requires { component.members(); })
                return false;
            else
                return std::ranges::any_of(component.members(), &gossip::peer::live);
        };
        const auto linger = clock::now() + settings_.linger;
        while (others() && signals_ == before && clock::now() < linger) {
            turn(component);
            wait(component);
        }
        if constexpr (requires { component.leave(); }) component.leave();
        const auto farewell = clock::now() + settings_.farewell;
        while (signals_ == before && clock::now() < farewell) {
            const bool is_stored = folder_->is_idle();
            if (!turn(component) && is_stored) return;
            wait(component);
        }
    }

    std::string program_; ///< empty: errors are thrown
    detail::arguments arguments_;
    host_settings settings_;
    gossip::identity identity_;
    std::function<void(const gossip::event&)> on_event_;

    asio::io_context io_;
    std::optional<detail::udp_port> socket_;
    std::optional<folder> folder_;
    http_server::pages page_;
    std::optional<http_server> server_;

    std::array<std::byte, 65'536> buffer_;
    std::array<std::byte, 65'536> outgoing_;
    std::optional<gossip::outgoing> next_; ///< in outgoing_, waits for room in the system
    bool is_blocked_ = false;              ///< there is none
    bool is_watched_ = false;              ///< the system tells when there is something to receive
    bool has_met_strangers_ = false;
    int left_ = 0; ///< 0: there may be more to receive
    int signals_ = 0;
};

} // namespace joinery::extras
