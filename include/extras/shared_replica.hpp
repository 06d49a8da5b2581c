// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../crdt/clock_stamp.hpp"
#include "../gossip/replica.hpp"
#include "detail/runtime/shared/host_thread.hpp"
#include "detail/runtime/shared/locked_replica.hpp"
#include "detail/runtime/shared/watch_threads.hpp"
#include "host.hpp"
#include "host_settings.hpp"
#include "update_handle.hpp"
#include "update_refused.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

namespace joinery::extras {

struct shared_replica_options {
    /// While so many updates wait for the disk, the next one blocks. At least 1.
    std::size_t max_unstored = 16'384;
    /// After blocking for so long it throws update_refused.
    std::chrono::milliseconds update_timeout{1000};
    /// Bytes of deltas that are kept for on_change callbacks that lag.
    std::size_t max_backlog = std::size_t{4} << 20U;
    /// Changes the engine's configuration before the start.
    std::function<void(gossip::config&)> configure = {};
};

/// A replica for a program with threads: it runs in a thread of its own, and any thread may call
/// any member function. Those for starting and stopping are in detail::host_thread; reads go on
/// working after stop().
///
///     extras::shared_replica<service> shared(argc, argv);
///     if (!shared.wait_until_caught_up()) return 0;
///     shared.update(&service::hits, add_one).wait(gossip::by::majority_stored, 1s);
///     bool beta = shared.read([](const service& s) { return s.flags.contains("beta"); });
///
/// State      a host; a gossip::replica; a thread for their loop, and one for each callback.
/// Invariant  no lock is held during I/O or a callback. A read sees every update that has returned.
/// Cost       a read waits for at most one mutator call or the merge of one datagram. The
///            updates that arrive during one sync share the next.
/// The functions given to read and update run under a lock and should be brief. They may call read;
/// that of an update also next_stamp. A call that would deadlock throws std::logic_error.
/// Needs standalone Asio.
template <class State>
class shared_replica : public detail::host_thread {
public:
    /// Reads the command line and the environment as a host does.
    shared_replica(int argc, const char* const* argv, std::string_view about = {},
                   host_parts parts = {}, shared_replica_options options = {})
        : shared_replica(std::make_unique<extras::host>(argc, argv, about, std::move(parts)),
                         nullptr, std::move(options)) {}
    explicit shared_replica(host_settings settings, host_parts parts = {},
                            shared_replica_options options = {})
        : shared_replica(std::make_unique<extras::host>(std::move(settings), std::move(parts)),
                         nullptr, std::move(options)) {}
    /// For a program that has options of its own, or wants the events: it makes the host and asks
    /// it first. Precondition: the host has not run, and outlives this object.
    explicit shared_replica(extras::host& machine, shared_replica_options options = {})
        : shared_replica(nullptr, &machine, std::move(options)) {}
    /// Stores what is left, leaves the cluster, and lets the callbacks finish. Precondition: it is
    /// not called by one of them.
    ~shared_replica() {
        join();
        while (watches_.join()) {} // a callback may add another
    }

    /// Returns a copy of what f(const State&) returns. Readers run in parallel.
    template <class F>
    auto read(F f) const {
        return replica_.read(f);
    }

    /// Applies an update in this thread, in the forms of gossip::replica::update, and returns
    /// before it is stored. Throws what f throws; update_refused; gossip::value_too_large;
    /// gossip::write_overruled if a part of the update stands; or what has ended the loop.
    template <class F>
    update_handle update(F f) {
        return replica_.update(options_.max_unstored, options_.update_timeout, f);
    }
    template <class Field, class F>
    update_handle update(Field State::* field, F f) {
        return update(gossip::detail::on_field(field, f));
    }
    /// See gossip::replica::merge_local. It blocks and throws as update does.
    update_handle merge_local(State delta) {
        return replica_.write(options_.max_unstored, options_.update_timeout, true,
                              [&](auto& replica) { replica.merge_local(std::move(delta)); });
    }
    /// A stamp for a register or a map. A write with it wins over all that this replica has seen.
    /// The exception is a stamp more than max_ahead_ms ahead: an update that loses to it throws.
    crdt::clock_stamp next_stamp() {
        return replica_.inspect([](auto& replica) {
            const auto wall = std::chrono::duration_cast<std::chrono::milliseconds>(
                std::chrono::system_clock::now().time_since_epoch());
            return replica.next_stamp(static_cast<std::uint64_t>(wall.count()));
        });
    }

    /// See gossip::engine::put. They block and throw as update does.
    template <class Select, class Field = gossip::detail::selected_field<State, Select>>
    void put(Select field, const typename Field::key_type& key,
             const typename Field::mapped_type& value) {
        replica_.write(options_.max_unstored, options_.update_timeout, true,
                       [&](auto& replica) { replica.put(field, key, value); });
    }
    template <class Select, class Field = gossip::detail::selected_field<State, Select>>
    void erase(Select field, const typename Field::key_type& key) {
        replica_.write(options_.max_unstored, options_.update_timeout, true,
                       [&](auto& replica) { replica.erase(field, key); });
    }
    /// Returns a copy of what f(const gossip::presence_view&) returns, as read does.
    template <class Select, class F>
    auto present(Select field, F f) const {
        return replica_.read_replica(
            [&](const auto& replica) { return f(replica.present(field)); });
    }

    /// Calls f(delta) for each change from now on, local or remote, in the order in which they were
    /// applied. It runs in a thread of its own, without a lock, and may read and update. If it lags
    /// by more than max_backlog, it gets the whole state as one delta. What it throws is logged.
    void on_change(std::function<void(const State&)> f) {
        const gossip::feed_cursor from = replica_.follow(options_.max_backlog);
        watches_.start(
            std::make_shared<detail::watch_thread>(replica_.reentry_key()),
            [this, cursor = from, f = std::move(f)]() mutable { return deliver(cursor, f); });
    }

    /// Calls f(gossip::key_change) for each change of a set or a map while the handle lives; see
    /// gossip::engine::watch. It runs in a thread of its own, without a lock, possibly before this
    /// returns, and may read and update. What it throws is logged. Starting and resyncing copy the
    /// field, which blocks updates but not reads.
    template <class Select, class F>
    gossip::watch_handle watch(Select field, F f, gossip::watch_options options = {}) {
        if (options.on_resync) options.on_resync = logging(std::move(options.on_resync));
        return start_watch(std::move(field), logging(std::move(f)), options);
    }

    std::vector<gossip::peer> members() const {
        return replica_.inspect([](auto& replica) { return replica.members(); });
    }
    /// See gossip::replica for both. Once the replica has stopped, remove returns false.
    std::vector<std::string> absent_voters() const {
        return replica_.inspect([](auto& replica) { return replica.absent_voters(); });
    }
    bool remove(const std::string& member) { return replica_.remove_voter(member); }
    gossip::statistics statistics() const {
        return replica_.inspect([](auto& replica) { return replica.statistics(); });
    }
    /// See gossip::engine: two replicas are equal if both digests are.
    wire::digest root() const {
        return replica_.inspect([](auto& replica) { return replica.root(); });
    }
    wire::digest context_digest() const {
        return replica_.inspect([](auto& replica) { return replica.context_digest(); });
    }

private:
    shared_replica(std::unique_ptr<extras::host> own, extras::host* given,
                   shared_replica_options options)
        : host_thread(std::move(own), given),
          options_(checked(std::move(options))),
          replica_(host_.identity(), checked_config(options_.configure), life_,
                   [this] { host_.wake(); }) {
        start(replica_, "replica_failed", [this](const auto& failure) {
            replica_.end(failure);
            watches_.finish();
        });
    }
    static shared_replica_options checked(shared_replica_options options) {
        if (options.max_unstored == 0 || options.max_backlog == 0)
            throw std::invalid_argument("shared_replica: max_unstored or max_backlog is 0");
        return options;
    }

    template <class F>
    auto logging(F f) {
        return [this, f = std::move(f)](const auto&... change) mutable {
            this->attempt("watch_failed", [&] { f(change...); });
        };
    }
    template <class Select, class Backlog = detail::waking_backlog<State, Select>,
              class Mirror = gossip::detail::mirror<typename Backlog::field>>
    gossip::watch_handle start_watch(Select field, typename Mirror::callback f,
                                     const gossip::watch_options& options) {
        detail::reentry::refuse(replica_.reentry_key());
        const auto thread = std::make_shared<detail::watch_thread>(replica_.reentry_key());
        const auto backlog =
            std::make_shared<Backlog>(std::move(field), options.max_backlog, thread);
        auto mirror = replica_.inspect([&](auto& replica) {
            auto& list = gossip::detail::watch_access::watches(replica);
            list.add(backlog);
            return backlog->begin(list, replica.state(), std::move(f), options);
        });
        watches_.start(
            thread, [this, backlog, mirror = std::move(mirror), has_batch = false]() mutable {
                const auto refill = [&](auto& replica) {
                    return backlog->move_to(*mirror, replica.state());
                };
                return try_step("watch_delayed", [&] {
                    if (mirror->step()) return true;
                    // One batch for each wake: it must not compete with every update for the lock.
                    has_batch = (!has_batch || mirror->is_broken()) && replica_.inspect(refill);
                    return has_batch;
                });
            });
        return gossip::watch_handle(thread);
    }
    /// Waits for changes, so its thread needs no wake. False once the last one is delivered.
    bool deliver(gossip::feed_cursor& cursor, const std::function<void(const State&)>& callback) {
        return try_step("on_change_delayed", [&] {
            const std::vector<State> deltas = replica_.next_changes(cursor);
            for (const State& each : deltas)
                if (!crdt::is_bottom(each)) attempt("on_change_failed", [&] { callback(each); });
            return !deltas.empty();
        });
    }
    /// Whether to call `step` again. If it runs out of memory, that is logged as `event`.
    bool try_step(const char* event, containers::function_ref<bool()> step) {
        bool has_more = true;
        if (!attempt(event, [&] { has_more = step(); })) return has_more;
        std::this_thread::sleep_for(std::chrono::milliseconds(100));
        return !life_.has_ended();
    }

    shared_replica_options options_;
    detail::locked_replica<State> replica_;
    detail::watch_threads watches_;
};

} // namespace joinery::extras
