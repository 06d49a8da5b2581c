// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../wire/detail/shared/name_of.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace joinery::gossip {

using wire::name_of;

enum class event_kind : std::uint8_t {
    member_up,      ///< heard of for the first time, or again after death or leave
    member_suspect, ///< does not answer; a fixed peer: silent for the timeout
    member_alive,   ///< has denied the suspicion
    member_down,    ///< did not deny it in time
    member_left,    ///< has said goodbye
    member_reborn,  ///< started again while it was taken for alive
    member_moved,   ///< the same at another address
    member_changed, ///< other metadata
    join_requested, ///< a stranger waits for membership's admit(); names: whom it brings
    displaced,      ///< not told any more: see id_clash
    merged,         ///< a received delta grew the state (config.report_merges)
    conflict,       ///< dots with two payloads, or stamps used twice; merged all the same
    history_gap,    ///< a log has been truncated beyond what this state had; amount: events missed
    item_too_large, ///< an irreducible part above max_blob stays where it is
    clock_too_far_ahead, ///< a delta from the future was refused and will be asked for again; or
                         ///< an own update or the state has such a stamp; amount: its milliseconds
    id_clash,            ///< two live addresses or names under one name or replica id
    self_ahead,          ///< others know items of this incarnation that it has not made
    secret_outdated,     ///< the cluster has another secret now
    newer_values, ///< a field of the state has values, or a type, that this version of the program
                  ///< does not know; told once a field; names: the field
    new_incarnation, ///< it goes on under a new id; names: why; nothing is lost; amount: an
                     ///< engine's new incarnation, for its lease
    writes_in_doubt, ///< a replica has told of updates under numbers that another life of its had
                     ///< used; amount: the greatest such number
    store_full,      ///< the disk did not take a write: updates wait, and nobody is told of them
    store_ready,     ///< it does again
    network_open,    ///< there is no secret: any process on the transport can join
    old_protocol,    ///< a datagram of a version that is not spoken any more
    path_limit,      ///< datagrams above `amount` bytes do not reach the member; with 0, not even
                     ///< those of 500 bytes do, so max_datagram must be lowered
    handed_over,     ///< leave(within) is done: this member has all own updates, and all else that
    ///< was here at the call; without a name the time was up; amount: the latest own
    ///< updates that nobody is known to have
    incomplete_delta, ///< an update changed more than its delta said; the rest was found and spread
    clock_not_set,    ///< observe_wall says 1970 and others have the date: their stamps are taken
    called_late,      ///< three calls in a row came more than a period after next_deadline, so all
                      ///< timers run slowly; told once
    caught_up,        ///< caught_up() has become true
    majority_overdue, ///< an update has waited 25 intervals for a majority; told once, until one
                      ///< confirms; amount: how many others are needed

    // Of a shards::node; the last one also of a replica.
    founded,           ///< the cluster has been founded, so copies can be complete
    not_founded,       ///< 15 s after the start; amount: the members that are listed
    drained,           ///< this member has handed off all its copies and is unlisted
    member_replaced,   ///< unlisted by this one, after it was down for replace_after
    shard_unavailable, ///< more shards than before are in status::unavailable; amount: how many
    zones_unequal,     ///< one zone has a fifth more weight than another
    layout_differs,    ///< a member has other options or another state, and is ignored; names: its
    store_damaged,     ///< a record of the log is damaged or missing; names: which, and how

    schema_differs, ///< the state at `address` has another schema_name; at most once a minute

    // Mistakes of the program.
    id_reused, ///< an earlier start had this incarnation (amount), so writes of either may be lost
    stamp_not_hybrid, ///< a write has lost because its stamp (amount) is a Unix time

    /// Without `names`: others keep reporting a member at `address` that answers no greeting.
    /// With "seed": this member has met nobody for 30 s, and the seed at `address` is silent; once.
    /// With "max_peers": this member knows `amount` others, and has no room for the one at
    /// `address`; at most once a minute.
    member_unreachable,
    presence_failed, ///< an exception has left a presence view or the own entries outdated; each
                     ///< tick tries again; told once, until one succeeds
    /// This member's clock is more than max_ahead_ms ahead of all its peers' clocks. Its expiring
    /// maps follow theirs, and have got as far as `amount` milliseconds.
    clock_ahead_of_peers,
};

/// Something that the application may want to know.
struct event {
    event_kind kind = event_kind::member_up;
    std::string name; ///< of the peer concerned, if any
    std::string address;
    std::vector<std::byte> delta;   ///< merged: the delta's bytes, not framed
    std::uint64_t amount = 0;       ///< bytes, dots or milliseconds, as the kind has it
    std::vector<std::string> names; ///< join_requested, newer_values, member_unreachable

    friend bool operator==(const event&, const event&) = default;
};

/// What became of a received datagram. Whatever it is, the state is either joined with a valid
/// delta or bit-identical.
struct receipt {
    enum class status : std::uint8_t {
        ok,
        foreign_cluster,
        old_secret,
        malformed,
        unsupported, ///< a version or a message that this one does not know
        oversized,
        clock_too_far_ahead,
        own_message,
        stale,    ///< from an earlier incarnation, or from nobody known
        no_secret ///< from another machine, while this member has no secret; see trusts_transport
    };
    enum status status = status::ok;

    friend bool operator==(const receipt&, const receipt&) = default;
};
/// The type of receipt::status, which is the name of the member too.
using receipt_status = enum receipt::status;

/// What became of something new that an engine has to say of itself. Unless it is announced,
/// nothing has changed.
enum class announcement : std::uint8_t {
    announced,
    too_large,     ///< an address above 255 bytes or for max_datagram, metadata above 512 bytes
    no_membership, ///< a fixed list of peers has nobody to follow it
    silent         ///< it has left
};

/// Urgent: small messages that keep the cluster together. Bulk: payload.
enum class traffic_class : std::uint8_t { urgent, bulk };

/// A datagram in the caller's buffer: its destination and its size.
struct outgoing {
    std::string to;
    std::size_t size = 0;
    traffic_class cls = traffic_class::urgent;
};

} // namespace joinery::gossip
