// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../storage/key_value.hpp"
#include "../stream/checkpointer.hpp"
#include "detail/runtime/shared/checkpointer_thread.hpp"
#include "host.hpp"

#include <atomic>
#include <chrono>
#include <concepts>
#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace joinery::extras {

template <class Row>
class consumer;
template <class Row, class Totals>
class aggregating_consumer;

/// A stream::checkpointer that is ready to run. Any thread may call any member function.
///
///     extras::host host(argc, argv, {.is_ephemeral = true});
///     extras::shared_checkpointer<> c(host, [] { return extras::sqlite("job.db"); }, options);
///     if (auto event = c.poll(100ms)) ...
///
/// State      a checkpointer; a thread for the host's loop; three connections, each with a thread,
///            or nine with has_journals.
/// Invariant  the processor's calls are queued, and take effect in order before the next event is
///            polled. Events are not queued, so none is outdated when poll returns it.
/// Cost       a poll that finds an event waits for the loop's present turn. So do status(),
///            add_tied_input() and the calls that fetch journals; no other call waits.
/// SIGINT and SIGTERM call stop(); a second signal gives `stopped` at once. Needs standalone Asio.
template <class Summary = std::monostate>
class shared_checkpointer {
    using core = stream::checkpointer<Summary>;

public:
    using snapshot = typename core::snapshot;
    using restore = typename core::restore;
    using begin = typename core::begin;
    using committed = typename core::committed;
    using standby = typename core::standby;
    using finished = typename core::finished;
    using stopped = typename core::stopped;
    using event = typename core::event;

    /// open() returns a new connection: a storage::key_value, or a smart pointer to one. Only the
    /// constructor calls it. A std::runtime_error other than storage::store_error is logged and
    /// retried for host_settings::wait_for_store. Throws what open throws, and
    /// std::invalid_argument for a wrong option or a store that may lose acknowledged writes.
    /// With has_journals, JOINERY_CHECKPOINTER_WARM_UP_SECONDS is the default of warm_up_timeout.
    /// Precondition: the host has not run, and outlives this object.
    template <std::invocable Open>
    shared_checkpointer(host& machine, Open open, stream::checkpointer_options options)
        : shared_checkpointer(machine, std::move(open), std::move(options), false,
                              stream::detail::checkpointing::summaries<Summary>::functions()) {}
    /// Leaves at once: before `stopped` or `finished`, the others recover as after a crash. A
    /// request that takes another second is left to its thread, so a connection must own all that
    /// it uses. Precondition: it is not called by a callback.
    ~shared_checkpointer() { thread_->close(); }

    static std::uint32_t group_of(std::string_view key, std::uint32_t key_groups) {
        return core::group_of(key, key_groups);
    }
    static crdt::replica_id id_of(std::uint32_t group) { return core::id_of(group); }

    /// What to do next; nothing after the timeout. Throws std::invalid_argument once for a snapshot
    /// that was refused. If the loop has failed, each call throws its error.
    std::optional<event> poll(std::chrono::duration<double> timeout = {}) {
        std::optional<event> next;
        thread_->poll(timeout, [&] {
            next = core_.poll();
            if (next) note(*next);
            return next.has_value();
        });
        return next;
    }
    /// Calls f() in the loop's thread when poll has something, and then not before another poll. It
    /// must be brief; what it throws is logged. On return, the former f is no longer in use.
    void on_ready(std::function<void()> f) { thread_->on_ready(std::move(f)); }

    /// False unless that generation's `restore` was the last polled, and it has not failed here.
    /// The snapshot is checked later: a wrong one fails the generation, and makes poll throw.
    bool submit(std::uint64_t generation, std::uint64_t epoch, snapshot state) {
        const bool is_open = generation != 0 && generation == generation_;
        // Queued in any case, since freeing a large snapshot takes time too.
        thread_->post([this, generation, epoch, held = std::move(state)]() mutable {
            try {
                core_.submit(generation, epoch, std::move(held));
            } catch (const std::exception& refused) {
                close(generation);
                core_.fail(generation, refused.what());
                throw;
            }
        });
        return is_open;
    }

    /// Waits for the next part of the fetched journals; nothing after the timeout, and at once if
    /// no further part will come.
    std::optional<stream::checkpoint_part> poll_part(std::uint64_t generation,
                                                     std::chrono::duration<double> timeout = {}) {
        std::optional<stream::checkpoint_part> next;
        thread_->call_until(timeout, [&] {
            next = core_.poll_part(generation);
            return next || !core_.is_fetching(generation);
        });
        return next;
    }

    // As in stream::checkpointer.
    void fetch(std::uint64_t generation, const std::vector<std::uint32_t>& groups) {
        call([&] { core_.fetch(generation, groups); });
    }
    bool is_fetching(std::uint64_t generation) {
        bool result = false;
        call([&] { result = core_.is_fetching(generation); });
        return result;
    }
    void confirm_restore(std::uint64_t generation) {
        thread_->post([=, this] { core_.confirm_restore(generation); });
    }
    void confirm_commit(std::uint64_t generation, std::uint64_t epoch) {
        thread_->post([=, this] { core_.confirm_commit(generation, epoch); });
    }
    void fail(std::uint64_t generation, std::string reason) {
        close(generation);
        thread_->post([=, this, why = std::move(reason)] { core_.fail(generation, why); });
    }
    void request_epoch() {
        thread_->post([this] { core_.request_epoch(); });
    }
    void add_input(std::string name) {
        thread_->post([this, added = std::move(name)] { core_.add_input(added); });
    }
    void add_tied_input(std::string name, std::uint32_t group) {
        call([&] { core_.add_tied_input(std::move(name), group); });
    }
    void forget_input(std::string name) {
        thread_->post([this, ended = std::move(name)] { core_.forget_input(ended); });
    }
    void stop() {
        thread_->post([this] { core_.stop(); });
        thread_->resume();
    }
    stream::checkpointer_status status() const { return thread_->job_status(); }

private:
    template <class, class>
    friend class aggregating_consumer;
    friend stream::detail::checkpointing::copy_access;

    template <class Open>
    shared_checkpointer(host& machine, Open&& open, stream::checkpointer_options options,
                        bool is_suspended, stream::detail::checkpointing::summary_codec codec)
        : thread_(detail::checkpointer_thread::make(machine, options.has_journals,
                                                    [&] { return connect(open); })),
          core_(machine.identity(), thread_->fitted(std::move(options)), std::move(codec)) {
        thread_->run(port_, is_suspended);
    }

    detail::copy_source* source_of_copies() { return thread_->source_of_copies(); }
    void show_problems(std::vector<detail::processor_problem> problems) {
        thread_->post([this, all = std::move(problems)] { core_.processor_problems = all; });
    }
    template <class Open>
    static std::shared_ptr<storage::key_value> connect(Open& open) {
        using result = decltype(open());
        if constexpr (std::derived_from<result, storage::key_value>)
            return std::shared_ptr<result>(new result(open())); // it need not be movable
        else
            return open();
    }
    void call(auto f) {
        thread_->call_until({}, [&] { return f(), true; });
    }
    void note(const event& polled) {
        if (const auto* next = std::get_if<restore>(&polled))
            generation_ = next->generation;
        else if (!std::get_if<begin>(&polled) && !std::get_if<committed>(&polled))
            generation_ = 0;
    }
    void close(std::uint64_t generation) { generation_.compare_exchange_strong(generation, 0); }

    std::unique_ptr<detail::checkpointer_thread> thread_;
    detail::with_problems<core> core_;
    detail::checkpointer_ref<core> port_{core_};
    std::atomic<std::uint64_t> generation_ = 0; ///< that takes snapshots; 0: none
};

} // namespace joinery::extras
