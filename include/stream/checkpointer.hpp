// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../crdt/lattice.hpp"
#include "../crdt/replica_id.hpp"
#include "../crdt/struct.hpp"
#include "../gossip/identity.hpp"
#include "../wire/codec.hpp"
#include "../wire/hash.hpp"
#include "detail/checkpointer/core.hpp"
#include "detail/checkpointer/summaries.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace joinery::stream {

/// Coordinates the checkpoints of a stream processor: epochs, storing, commits, restores, recovery
/// and rescaling. Each worker has one, and they share nothing but a store. This class has no I/O;
/// extras::shared_checkpointer runs it with a socket and threads.
///
/// `Summary` is a CRDT that each key group may carry. A commit has the exact merge of all.
///
/// Invariant  an epoch is committed by one compare-and-set, and never taken back. Each generation
///            restores the last committed one, so replay need not be deterministic.
/// Cost       an epoch: for each member a message each way and its objects; one write of the head.
/// Source     Carbone et al. 2017, without a JobManager; docs/internals/checkpointer.md.
template <class Summary = std::monostate>
class checkpointer {
    using codec = detail::checkpointing::summaries<Summary>;

public:
    using snapshot = checkpoint_snapshot<Summary>;
    using restore = checkpoint_restore<Summary>;
    using begin = checkpoint_begin;
    using committed = checkpoint_committed<Summary>;
    using standby = checkpoint_standby;
    using finished = checkpoint_finished<Summary>;
    using stopped = checkpoint_stopped;
    using event = checkpoint_event<Summary>;

    /// `seed` must be new at each start. Throws std::invalid_argument for an option out of range.
    checkpointer(gossip::config settings, std::uint64_t seed, checkpointer_options options)
        : core_(detail::checkpointing::core::make(std::move(settings), seed, std::move(options),
                                                  codec::functions())) {}
    checkpointer(const gossip::identity& who, checkpointer_options options)
        : checkpointer(who, std::move(options), codec::functions()) {}

    /// The same on each machine and in each release. Precondition: key_groups is not 0.
    static std::uint32_t group_of(std::string_view key, std::uint32_t key_groups) {
        return static_cast<std::uint32_t>(wire::content_hash64(std::as_bytes(std::span(key))) %
                                          key_groups);
    }
    /// The replica id for a key group's summary. It stays the same when the group moves.
    static crdt::replica_id id_of(std::uint32_t group) {
        return crdt::replica_id::of("key group", group);
    }

    // The processor. Calls for another generation than this worker's present one have no effect.

    /// What to do next.
    std::optional<event> poll() {
        auto next = core_->poll();
        if (!next) return std::nullopt;
        return std::visit([](auto& each) -> event { return codec::decode(std::move(each)); },
                          *next);
    }
    /// Whether poll() has an event.
    bool can_poll() const { return core_->can_poll(); }
    /// Begins to read the journals of these groups, between a `restore` and its first `submit`.
    /// Throws std::invalid_argument at another time, or for a group of another member.
    void fetch(std::uint64_t generation, const std::vector<std::uint32_t>& groups) {
        core_->fetch(generation, groups);
    }
    /// The next part of those journals. Each byte comes once, and parts come in any order.
    std::optional<checkpoint_part> poll_part(std::uint64_t generation) {
        return core_->poll_part(generation);
    }
    /// Whether further parts will come: false after the last one, and once the generation is over.
    bool is_fetching(std::uint64_t generation) const { return core_->is_fetching(generation); }
    void confirm_restore(std::uint64_t generation) { core_->confirm_restore(generation); }
    /// Takes the snapshot of each epoch once, possibly before its `begin`. False if the generation
    /// is over. Throws std::invalid_argument for a wrong epoch, group, input or journal.
    bool submit(std::uint64_t generation, std::uint64_t epoch, snapshot state) {
        return core_->submit(generation, epoch, codec::encode(std::move(state)));
    }
    /// The sink has committed up to this epoch. Only a last epoch needs this call.
    void confirm_commit(std::uint64_t generation, std::uint64_t epoch) {
        core_->confirm_commit(generation, epoch);
    }
    /// The processor cannot go on, as when a connection of its shuffle breaks. A new generation
    /// follows. Until then no epoch begins here, but `committed` may still come.
    void fail(std::uint64_t generation, std::string reason) {
        core_->fail(generation, std::move(reason));
    }
    /// Asks for the next epoch without the interval, as when the last input has ended.
    void request_epoch() { core_->request_epoch(); }
    /// Adds an input to the job, unless it has it. A rescale gives it an owner. The next snapshot
    /// commits only with this input.
    void add_input(std::string name) { core_->add_input(std::move(name), std::nullopt); }
    /// The same for an input that is tied to a key group. Throws std::invalid_argument unless the
    /// options have tied_inputs, and if this worker has tied the input to another group.
    void add_tied_input(std::string name, std::uint32_t group) {
        core_->add_input(std::move(name), group);
    }
    /// Removes an input from the job, with the first commit in which it has ended and another is
    /// open. An input that is added or listed again after that is read from its start.
    void forget_input(std::string name) { core_->forget_input(std::move(name)); }
    /// Leaves the job after a last epoch, so nothing is replayed. Handle events until `stopped`.
    void stop() { core_->stop(); }

    // The store, which must keep what it has acknowledged.
    std::optional<checkpoint_request> poll_request() { return core_->poll_request(); }
    void answered(checkpoint_request done) { core_->answered(std::move(done)); }

    // The network and the clock, as for gossip::engine. Any call above may make a tick due.
    gossip::receipt receive(std::string_view from, std::span<const std::byte> datagram,
                            gossip::time_point now) {
        return core_->receive(from, datagram, now);
    }
    void tick(gossip::time_point now) { core_->tick(now); }
    gossip::time_point next_deadline() const { return core_->next_deadline(); }
    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) {
        return core_->poll_outgoing(buffer);
    }
    std::optional<gossip::event> poll_event() { return core_->poll_event(); }
    /// Only for the times in the status.
    void observe_wall(std::uint64_t ms) { core_->observe_wall(ms); }
    /// Says goodbye at once. Before `stopped`, the others recover as after a crash.
    void leave() { core_->leave(); }

    // For operators.
    std::optional<checkpointer_log_entry> poll_log() { return core_->poll_log(); }
    checkpointer_status status() const { return core_->status(); }
    std::vector<gossip::peer> members() const { return core_->members(); }
    gossip::statistics statistics() const { return core_->statistics(); }

protected:
    /// For the consumer.
    checkpointer(const gossip::identity& who, checkpointer_options options,
                 detail::checkpointing::summary_codec functions)
        : core_(gossip::detail::with_entropy(who, [&](const gossip::identity& drawn) {
              return detail::checkpointing::core::make(gossip::config_of(drawn), drawn.random(0),
                                                       std::move(options), std::move(functions));
          })) {}

private:
    friend detail::checkpointing::copy_access;
    detail::checkpointing::copy_source* source_of_copies() { return core_->source_of_copies(); }

    std::unique_ptr<detail::checkpointing::core> core_;
};

} // namespace joinery::stream

#ifndef JOINERY_COMPILED
#include "detail/checkpointer/core.ipp"
#endif
