// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../wire/limits.hpp"
#include "../wire/mac.hpp"
#include "detail/host_overrides.hpp"
#include "membership_config.hpp"
#include "peer.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace joinery::gossip {

/// How an engine is called, whom it knows, and the caps of everything that it keeps.
struct config {
    std::string name = {};              ///< unique in the cluster, at most 255 bytes
    std::string address = {};           ///< what others are to send to; empty: where it comes from
    std::uint64_t incarnation = 0;      ///< 0: the engine draws one; see also crdt::lease
    std::string cluster = "joinery";    ///< engines of another label or secret are not listened to
    std::vector<std::byte> secret = {}; ///< authenticates datagrams, and keys the digests
    std::vector<std::vector<std::byte>> former_secrets = {}; ///< their users learn of the change
    std::vector<std::string> seeds = {};                     ///< addresses that are never given up
    std::string zone = {};                ///< where it runs; nearer peers are asked more often
    std::vector<std::byte> metadata = {}; ///< at most 512 bytes for the other applications

    duration interval = std::chrono::milliseconds(200);
    unsigned fanout = 3; ///< neighbours that get this engine's adverts

    bool membership = true; ///< off: the seeds, and whoever speaks, are all there is
    duration peer_timeout = std::chrono::seconds(10); ///< silent after this, without membership
    unsigned probe_intervals = 5;                     ///< intervals in a period of membership
    unsigned suspicion = 2;                           ///< see membership_config
    bool confirm_joins = false; ///< strangers wait for admit() once there are members

    std::size_t max_datagram = 1400;
    std::size_t bulk_bytes = std::size_t{256} << 10U; ///< payload an interval: the default follows
                                                      ///< the path, another number is a cap
    std::size_t push_bytes = 64; ///< deltas up to this size a field are pushed, others advertised
    std::size_t max_blob = std::size_t{16} << 20U;   ///< greatest irreducible part of a delta
    std::size_t relay_bytes = std::size_t{4} << 20U; ///< deltas kept for others; beyond: repair
    std::size_t max_peers = 1024;
    std::size_t max_outgoing = 4096; ///< datagrams waiting to be sent
    std::size_t max_events = 1024;   ///< events waiting to be polled; the oldest are dropped
    std::size_t max_pulls = 1024;    ///< items asked for and not yet here

    std::uint64_t max_ahead_ms = 60'000; ///< how far ahead of observe_wall a stamp may be
    wire::limits limits = {};
    bool check_updates = false; ///< verify that state before ⊔ delta is the state after
    bool report_merges = false; ///< an event, with the delta, for each merge that grew the state
    std::array<std::byte, 32> entropy{}; ///< all zero: drawn with the incarnation or the seed
    std::vector<std::vector<std::byte>> accepted_secrets = {}; ///< whose users are let in, too
    wire::code_function code = nullptr; ///< authenticates datagrams; null: SipHash-2-4
    std::size_t feed_bytes = 0;         ///< of the latest changes, kept for changes_since()

    duration staleness{0};     ///< an update waits up to this long, to be joined with later ones
    bool dissemination = true; ///< off: own updates travel by repair alone
    bool repair = true;        ///< off: this engine begins no repair; it still answers

    std::size_t max_messages = 0; ///< waiting for poll_message(); 0: peers send none

    std::string accepted_cluster = {}; ///< members whose `cluster` this is are let in, too
    /// Engines whose states have different names refuse each other. Empty: the state's schema_name
    /// and accepted_schema_name. "struct" matches any name, as an unnamed state does.
    std::string state_name = {};
    std::string accepted_state_name = {};

    /// The entries of a gossip::presence are deleted when their member has been dead for so long.
    duration presence_timeout = std::chrono::minutes(10);
    /// Updates and states are compressed between two members that both have this. The sizes of
    /// datagrams then reveal something of their content, also if they are encrypted: see
    /// SECURITY.md.
    bool compression = false;
    /// While small updates are frequent, they travel along one spanning tree, in fewer bytes and
    /// with a lower p99. But its inner members send more, and no update is pushed at once. One
    /// member without this turns it off for all. Under a host, JOINERY_HOST_SPANNING_TREE wins.
    bool spanning_tree = true;
    /// The transport admits only members, as WireGuard does. Otherwise an engine without a secret
    /// refuses IP addresses beyond the loopback.
    bool trusts_transport = false;
    /// Each crdt::expiring_map of the state expires by the wall clock, once it has got a write that
    /// is stamped near that clock. Turn it off for maps on event times.
    bool auto_expire = true;
    std::shared_ptr<const detail::host_overrides> overrides = {}; ///< see identity
};

/// The membership that an engine of this configuration runs. The times of membership_config, which
/// are those of an interval of 200 ms, go with the interval.
inline membership_config membership_of(const config& settings) {
    membership_config made;
    made.name = settings.name;
    made.address = settings.address;
    made.zone = settings.zone;
    made.metadata = settings.metadata;
    made.incarnation = settings.incarnation;
    made.seeds = settings.seeds;
    made.probe_interval = settings.interval * settings.probe_intervals;
    made.probe_timeout = made.probe_interval / 4;
    made.gossip_interval = settings.interval;
    made.retry_interval = settings.interval * 50;
    made.suspicion = settings.suspicion;
    made.max_members = settings.max_peers;
    made.max_from_one = settings.max_peers / 2;
    made.max_outgoing = settings.max_outgoing;
    made.max_events = settings.max_events;
    made.confirm_joins = settings.confirm_joins;
    made.cluster = settings.cluster;
    made.accepted_cluster = settings.accepted_cluster;
    made.secret = settings.secret;
    made.former_secrets = settings.former_secrets;
    made.max_datagram = settings.max_datagram;
    made.entropy = settings.entropy;
    made.accepted_secrets = settings.accepted_secrets;
    made.code = settings.code;
    made.trusts_transport = settings.trusts_transport;
    made.hints = settings.membership;
    made.silence = settings.peer_timeout;
    return made;
}

} // namespace joinery::gossip
