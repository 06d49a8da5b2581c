// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../identity.hpp"
#include "../../random.hpp"
#include "../engine_parts.hpp"
#include "journal.hpp"
#include "received_log.hpp"
#include "recovery.hpp"
#include "replica_port.hpp"
#include "safety_rules.hpp"
#include "snapshot_writer.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace joinery::gossip::detail {

/// The id that a replica writes under, and the disk that it writes to.
///
/// Invariant  no datagram leaves before the replica's own log entries are stored.
template <class Void = void> // so that only a program with a replica compiles it
struct replica_writer {
    replica_writer(const identity& who, const safety_rules& its, disk_scan<Void>& found)
        : rules(its),
          chance(wire::mix(wire::mix(who.random(0), who.random(1)), who.started_ms)),
          run((std::max)(who.started_ms << 22U, found.run + 1) + (chance.next() & 0x3fffffU)),
          log(found.take_disk()),
          snapshots(its.least_log, std::move(found.moved_logs), !found.found) {}

    safety_rules rules;
    random chance;
    /// The engine's incarnation, greater at each start. Two starts from one image of the disk
    /// differ in it, also without a clock.
    std::uint64_t run;

    crdt::replica_id id;
    std::uint64_t number = 0;                   ///< of its updates under this id
    std::optional<crdt::replica_id> home_id;    ///< what the disk names while `id` can be handed on
    std::optional<crdt::replica_id> claimed_id; ///< what it names during an id_claim

    journal log;
    snapshot_writer<Void> snapshots;
    received_log received;
    std::uint64_t own_entry = 0; ///< the latest of the log that is its own

    /// Where a machine was copied with its memory, what has happened since tells the two apart.
    crdt::replica_id new_id(const peer_table& peers, std::uint64_t happened) {
        const auto told = static_cast<std::uint64_t>(peers.now().time_since_epoch().count());
        return crdt::replica_id::of(peers.settings.name,
                                    wire::mix(wire::mix(chance.next(), happened), told));
    }
    log_start on_disk() const { return {claimed_id.value_or(home_id.value_or(id)), run}; }
    void log_id() { log.add(log_entry::start, on_disk().encoded()); }
    void renew_log() { log.renew(chance.next()); }

    /// What is sent from now on waits for the entries so far. Received ones are no reason for that.
    void hold_back(peer_table& peers) {
        own_entry = log.entries();
        release(peers);
    }
    void release(peer_table& peers) const {
        if (rules.tells_what_is_stored) peers.payload.hold_back(own_entry, log.stored());
    }
};

/// What the parts of a replica work with during one call.
template <class Void = void>
struct replica_turn {
    basic_engine_parts<Void>& engine;
    peer_table& peers;
    replica_writer<Void>& writer;
    replica_port& state;

    /// Logs all that others have added to the state.
    void log_received() const { writer.received.flush(state, writer.log, peers.now()); }
    void report_rollback(std::uint64_t known, std::uint64_t on_disk) const {
        peers.tell(event_kind::new_incarnation, known).names = {
            "others know " + std::to_string(known) + " updates, the disk had " +
            std::to_string(on_disk)};
    }
};

} // namespace joinery::gossip::detail
