// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../gossip/identity.hpp"
#include "../gossip/statistics.hpp"
#include "census.hpp"
#include "detail/node_core.hpp"
#include "detail/typed.hpp"
#include "options.hpp"
#include "results.hpp"
#include "status.hpp"

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::shards {

/// One member of a cluster that keeps many named states, called spaces, each on k members. It has
/// no I/O: extras::host runs it, or a loop like that of gossip::replica.
///
/// An operation has a schema_name and fields. A command has `void operator()(changes<State>&)
/// const`, optionally with a crdt::stamp_t as a second parameter; with `static constexpr bool
/// repeatable = true` it may run more than once. A query has a type `answer` and
/// `void operator()(answer&, std::string_view name, const State&) const`.
///
/// State      the table of members; a copy of each shard that it owns or hands off, in memory; one
///            log; the open calls.
/// Invariant  each callback runs once, inside tick, unless the node is destroyed before leave(). A
///            write that is `done` survives the loss of copies - 1 disks. A copy that has a write
///            has all that its command saw.
/// Cost       a write is one request, one log entry and push for each owner, and one or two syncs.
/// Source     Dynamo, DeCandia et al. 2007; node-wide dots, Goncalves et al. 2017 (DottedDB).
template <class State, class... Operations>
class node {
    static_assert(crdt::join_semilattice<crdt::checked_lattice<State>>);
    static_assert((wire::named_schema<Operations> && ...),
                  "each command and query needs `static constexpr std::string_view schema_name`");
    static_assert(((detail::command<Operations, State> || detail::query<Operations, State>) && ...),
                  "a command has `void operator()(gossip::changes<state>&) const`; a query has a "
                  "type `answer` and `void operator()(answer&, string_view, const state&) const`");
    static_assert(detail::have_distinct_names<census, Operations...>(),
                  "two commands or queries have the same schema_name");

public:
    using state_type = State;

    /// Takes over what `who.stored` has; `settings` are config_of(who), changed as one likes.
    /// Throws std::invalid_argument for options out of range or other than those of the files, and
    /// wire::decode_error if the files have values that this version of the program does not know.
    explicit node(const gossip::identity& who, const options& chosen = {})
        : node(who, chosen, gossip::config_of(who)) {}
    node(const gossip::identity& who, const options& chosen, const gossip::config& settings)
        : core_(detail::node_core::make(
              who, settings, chosen, wire::type_id<State>(),
              std::make_unique<detail::typed_schema<State, census, Operations...>>())) {}

    /// Runs the command on the space, on one member, and calls done(write_result).
    /// Throws std::invalid_argument if `copies` exceeds the replication factor.
    template <detail::command<State> Command, std::invocable<write_result> F>
    void write(std::string_view name, const Command& command, const write_options& how, F done) {
        auto made = prepare<detail::write_call<F>>(detail::verb::command, command, how, done);
        made->is_repeatable = requires { requires Command::repeatable; };
        begin(std::move(made), name);
    }
    /// Replaces the space with a tombstone, for ever: the name cannot be used again.
    template <std::invocable<write_result> F>
    void erase(std::string_view name, const write_options& how, F done) {
        begin(prepare<detail::write_call<F>>(detail::verb::erase, census{}, how, done), name);
    }
    /// Calls done(read_result<State>) with the space as one copy has it.
    template <std::invocable<read_result<State>> F>
    void read(std::string_view name, const read_options& how, F done) {
        begin(prepare<detail::read_call<State, F>>(detail::verb::read, census{}, how, done), name);
    }
    /// Calls done(read_result<Query::answer>) with the answer for this space alone.
    template <detail::query<State> Query, class F>
    void read(std::string_view name, const Query& query, const read_options& how, F done) {
        using call = detail::read_call<typename Query::answer, F>;
        begin(prepare<call>(detail::verb::query, query, how, done), name);
    }
    /// Folds all spaces, and calls done(scatter_result<Query::answer>) by the deadline.
    template <detail::query<State> Query, class F>
    void scatter(const Query& query, const read_options& how, F done) {
        using call = detail::scatter_call<typename Query::answer, F>;
        core_->begin(prepare<call>(detail::verb::fold, query, how, done), {});
    }

    /// Moves a member's shards to the others; it then unlists itself and reports `drained`. That
    /// needs k other members. These return false if the name is not listed.
    bool drain() { return drain(name()); }
    bool drain(const std::string& member) { return core_->set_draining(member, true); }
    bool cancel_drain(const std::string& member) { return core_->set_draining(member, false); }
    /// Unlists a member that is gone, so that others take its shards. A live one relists itself.
    bool remove(const std::string& member) { return core_->remove(member); }
    /// Whether this member has handed off all its copies, and may be stopped for good.
    bool drained() const { return core_->drained(); }
    /// Whether another member has received this one's latest drain, cancel_drain or remove.
    bool table_is_shared() { return core_->table_is_shared(); }
    /// Declares a copy of the shard complete, unless a reachable one is. The write_result's grade
    /// is `partial` if that was needed. Throws std::out_of_range.
    template <std::invocable<write_result> F>
    void accept_loss(std::uint32_t shard, F done) {
        auto made = prepare<detail::write_call<F>>(detail::verb::accept_loss, census{},
                                                   read_options{.partial = true}, done);
        made->shard = checked(shard);
        core_->begin(std::move(made), {});
    }

    const std::string& name() const { return core_->name(); }
    std::uint32_t shard_of(std::string_view space) const { return core_->layout().shard_of(space); }
    /// These take a pass over the shards.
    shards::status status() { return core_->status(); }
    std::vector<lag> lags() {
        std::vector<lag> all;
        for (member_status& each : status().members)
            if (each.name != name()) all.push_back(std::move(each.lag));
        return all;
    }
    /// Throws std::out_of_range.
    shard_status status(std::uint32_t shard) { return core_->status(checked(shard)); }
    /// Calls f(name, const State*) for the spaces of this member's copy; null is a tombstone.
    template <class F>
    void for_each_space(std::uint32_t shard, F f) const {
        core_->for_each_space(checked(shard), detail::typed_visitor<State>(f));
    }
    /// Whether it has caught up with its shards since its start. Once true, it stays true.
    bool caught_up() const { return core_->caught_up(); }
    std::vector<gossip::peer> members() const { return core_->members(); }
    /// Of membership and the table. Only `replica->ids` is of the shards, and takes a pass over
    /// them: its replica_ids is the most that one copy has.
    gossip::statistics statistics() const { return core_->statistics(); }

    // As those of gossip::replica.
    gossip::receipt receive(std::string_view from, std::span<const std::byte> datagram,
                            time_point now) {
        return core_->receive(from, datagram, now);
    }
    /// Throws what a callback throws; the node goes on. After std::bad_alloc it must be restarted.
    void tick(time_point now) { core_->tick(now); }
    time_point next_deadline() const { return core_->next_deadline(); }
    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) {
        return core_->poll_outgoing(buffer);
    }
    std::optional<gossip::event> poll_event() { return core_->poll_event(); }
    std::optional<gossip::store_request> poll_store() { return core_->poll_store(); }
    void stored(std::uint64_t id, std::uint64_t born = 0) { core_->stored(id, born); }
    void failed(std::uint64_t id) { core_->failed(id); }
    void observe_wall(std::uint64_t ms) { core_->observe_wall(ms); }
    void set_seeds(std::vector<std::string> seeds) { core_->set_seeds(std::move(seeds)); }
    gossip::announcement set_address(const std::string& address) {
        return core_->set_address(address);
    }

    /// Refuses new calls and has the others route around this member, which stays listed. Once it
    /// is_quiet(), leaving ends no call as `unknown`. See also identity::hand_on_ids.
    void quiesce() { core_->quiesce(); }
    bool is_quiet() const { return core_->is_quiet(); }
    /// Ends the open calls in the next tick, and says goodbye.
    void leave() { core_->leave(); }

private:
    /// Leaves the operation's bytes in the core.
    template <class Call, class Operation, class How, class F>
    std::shared_ptr<detail::call> prepare(detail::verb does, const Operation& operation,
                                          const How& how, F& done) {
        static_assert(
            (std::same_as<Operation, census> || ... || std::same_as<Operation, Operations>),
            "list this command or query in the node's type: node<state, ...>");
        std::shared_ptr<detail::call> made = std::make_shared<Call>(std::move(done));
        made->asks.does = does;
        made->asks.code = wire::type_id<Operation>();
        made->asks.after = how.after;
        made->patience = how.deadline;
        made->may_be_partial = how.partial;
        if constexpr (std::same_as<How, write_options>) {
            const std::size_t replicas = core_->layout().replicas;
            if (how.copies > replicas)
                throw std::invalid_argument("shards: copies is at most the replication factor");
            made->asks.copies =
                static_cast<std::uint8_t>(how.copies != 0 ? how.copies : replicas / 2 + 1);
        }
        core_->operation.clear();
        if constexpr (!std::is_empty_v<Operation>) wire::put(core_->operation, operation);
        return made;
    }
    void begin(std::shared_ptr<detail::call> made, std::string_view space) {
        made->shard = shard_of(space);
        core_->begin(std::move(made), space);
    }
    std::uint32_t checked(std::uint32_t shard) const {
        if (shard >= core_->layout().shards)
            throw std::out_of_range("shards: there is no shard " + std::to_string(shard));
        return shard;
    }

    std::unique_ptr<detail::node_core> core_;
};

} // namespace joinery::shards
