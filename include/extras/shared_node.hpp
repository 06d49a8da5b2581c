// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../shards/node.hpp"
#include "detail/runtime/shared/host_thread.hpp"
#include "detail/runtime/shared/locked_node.hpp"
#include "host.hpp"
#include "host_settings.hpp"

#include <concepts>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <numeric>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras {

/// A shards::node for a program with threads: it runs in a thread of its own, and any thread may
/// call any member function. Those for starting and stopping are in detail::host_thread.
///
///     extras::shared_node<cart, add> carts(argc, argv);
///     const auto written = carts.write("anna", add{"milk"});
///     const auto found = carts.read("anna", {.after = written.token});
///
/// Each call has two forms. One blocks and returns the result. The other takes a callback, as the
/// node's does; it returns false, and never calls it, if the loop has ended. Callbacks run in the
/// loop's thread without a lock, and should be brief. They may use all but the blocking forms: a
/// call that would deadlock throws std::logic_error. What they throw is logged.
///
/// State      a host; a shards::node under a mutex; a thread for their loop.
/// Invariant  every call ends, once. After stop(), new ones are `refused` as `stopped`, and open
///            ones have host_settings::farewell to finish. If an exception ends the loop, open
///            calls end as `refused` or `unknown`, and later ones throw it.
/// Needs standalone Asio.
template <class State, class... Operations>
class shared_node : public detail::host_thread {
    using node = shards::node<State, Operations...>;
    using write_options = shards::write_options;
    using read_options = shards::read_options;
    using write_result = shards::write_result;

public:
    /// Changes the configuration of gossip before the start.
    using configure = std::function<void(gossip::config&)>;

    /// Reads the command line and the environment as a host does.
    shared_node(int argc, const char* const* argv, const shards::options& chosen = {},
                host_parts parts = {})
        : shared_node(std::make_unique<extras::host>(argc, argv, std::move(parts)), nullptr, chosen,
                      {}) {}
    explicit shared_node(host_settings settings, host_parts parts = {},
                         const shards::options& chosen = {}, const configure& change = {})
        : shared_node(std::make_unique<extras::host>(std::move(settings), std::move(parts)),
                      nullptr, chosen, change) {}
    /// For a program that has options of its own, or wants the events: it makes the host and asks
    /// it first. Precondition: the host has not run, and outlives this object.
    explicit shared_node(extras::host& machine, const shards::options& chosen = {},
                         const configure& change = {})
        : shared_node(nullptr, &machine, chosen, change) {}
    /// Finishes the open calls and leaves. Precondition: it is not called by a callback.
    ~shared_node() { join(); }

    // These block.

    template <class Command>
    write_result write(std::string_view space, const Command& command,
                       const write_options& how = {}) {
        return await<write_result>([&](auto f) { return write(space, command, how, f); });
    }
    write_result erase(std::string_view space, const write_options& how = {}) {
        return await<write_result>([&](auto f) { return erase(space, how, f); });
    }
    shards::read_result<State> read(std::string_view space, const read_options& how = {}) {
        return await<shards::read_result<State>>([&](auto f) { return read(space, how, f); });
    }
    template <class Query, class Result = shards::read_result<typename Query::answer>>
    Result read(std::string_view space, const Query& query, const read_options& how = {}) {
        return await<Result>([&](auto f) { return read(space, query, how, f); });
    }
    template <class Query, class Result = shards::scatter_result<typename Query::answer>>
    Result scatter(const Query& query, const read_options& how = {}) {
        return await<Result>([&](auto f) { return scatter(query, how, f); });
    }
    write_result accept_loss(std::uint32_t shard) {
        return await<write_result>([&](auto f) { return accept_loss(shard, f); });
    }

    // These call done(result).

    template <class Command, std::invocable<write_result> F>
    bool write(std::string_view space, const Command& command, const write_options& how, F done) {
        return begin([&](node& it) { it.write(space, command, how, unlocked(done)); });
    }
    template <std::invocable<write_result> F>
    bool erase(std::string_view space, const write_options& how, F done) {
        return begin([&](node& it) { it.erase(space, how, unlocked(done)); });
    }
    template <std::invocable<shards::read_result<State>> F>
    bool read(std::string_view space, const read_options& how, F done) {
        return begin([&](node& it) { it.read(space, how, unlocked(done)); });
    }
    template <class Query, class F>
    bool read(std::string_view space, const Query& query, const read_options& how, F done) {
        return begin([&](node& it) { it.read(space, query, how, unlocked(done)); });
    }
    template <class Query, class F>
    bool scatter(const Query& query, const read_options& how, F done) {
        return begin([&](node& it) { it.scatter(query, how, unlocked(done)); });
    }
    template <std::invocable<write_result> F>
    bool accept_loss(std::uint32_t shard, F done) {
        return begin([&](node& it) { it.accept_loss(shard, unlocked(done)); });
    }

    // As those of the node. The first four also return false if the loop has ended.

    bool drain() { return drain(name()); }
    bool drain(const std::string& member) { return change_table(&node::drain, member); }
    bool cancel_drain(const std::string& member) {
        return change_table(&node::cancel_drain, member);
    }
    bool remove(const std::string& member) { return change_table(&node::remove, member); }
    bool drained() const {
        return node_.with([](node& it, bool) { return it.drained(); });
    }
    std::uint32_t shard_of(std::string_view space) const {
        return node_.with([&](node& it, bool) { return it.shard_of(space); });
    }
    shards::status status() const {
        return node_.with([](node& it, bool) { return it.status(); });
    }
    shards::shard_status status(std::uint32_t shard) const {
        return node_.with([&](node& it, bool) { return it.status(shard); });
    }
    /// f runs under the lock.
    template <class F>
    void for_each_space(std::uint32_t shard, F f) const {
        node_.with([&](node& it, bool) { it.for_each_space(shard, std::move(f)); });
    }
    std::vector<gossip::peer> members() const {
        return node_.with([](node& it, bool) { return it.members(); });
    }

private:
    shared_node(std::unique_ptr<extras::host> own, extras::host* given,
                const shards::options& chosen, const configure& change)
        : host_thread(std::move(own), given),
          node_(host_.identity(), chosen, checked_config(change), life_) {
        start(node_, "node_failed", [this](const auto& failure) { node_.end(failure); });
    }

    /// Calls f(node&) and wakes the loop, unless that has ended.
    template <class F>
    bool begin(F f) {
        const bool is_begun = node_.with([&](node& it, bool runs) {
            if (runs) f(it);
            return runs;
        });
        host_.wake();
        return is_begun;
    }
    bool change_table(bool (node::*change)(const std::string&), const std::string& member) {
        bool is_listed = false;
        return begin([&](node& it) { is_listed = (it.*change)(member); }) && is_listed;
    }
    /// Takes `done`. It is also destroyed without the lock.
    template <class F>
    auto unlocked(F& done) {
        return [this, kept = std::move(done)](auto result) mutable -> void {
            node_.outside([&] {
                attempt("callback_failed", [&] { F(std::move(kept))(std::move(result)); });
            });
        };
    }
    template <class Result, class Begin>
    Result await(Begin with_callback) {
        if (is_loop_thread())
            throw std::logic_error("shared_node: the loop's thread cannot wait for a call");
        auto promise = std::make_shared<std::promise<Result>>();
        std::future<Result> future = promise->get_future();
        if (with_callback([kept = std::move(promise)](Result r) { kept->set_value(std::move(r)); }))
            return future.get();
        Result refusal;
        refusal.reason = shards::reason::stopped;
        if constexpr (std::derived_from<Result, shards::coverage>) {
            refusal.missing.resize(status().shards);
            std::iota(refusal.missing.begin(), refusal.missing.end(), 0U);
        }
        return refusal;
    }

    mutable detail::locked_node<node> node_;
};

} // namespace joinery::extras
