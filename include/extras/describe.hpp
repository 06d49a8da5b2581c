// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../gossip/event.hpp"
#include "../stream/worker_event.hpp"
#include "detail/system/text.hpp"

#include <string>

namespace joinery::extras {

/// An event in words, for a log: one line, whatever names the others have chosen.
inline std::string describe(const gossip::event& what) {
    using enum gossip::event_kind;
    const std::string who = detail::printable(what.name);
    const std::string where = detail::printable(what.address);
    const std::string amount = std::to_string(what.amount);
    std::string names;
    for (const auto& each : what.names)
        names += (names.empty() ? "" : ", ") + detail::printable(each);
    switch (what.kind) {
        case member_up: return who + " is here, at " + where;
        case member_suspect: return who + " does not answer";
        case member_alive: return who + " answers again";
        case member_down: return who + " is gone";
        case member_unreachable:
            if (names == "seed")
                return "the seed " + where +
                       " does not answer: check that it runs and has room, and this member's "
                       "secret, cluster label and address";
            if (names == "max_peers")
                return "no room for the member at " + where + ": raise max_peers above " + amount;
            return "others reach the member at " + where +
                   ", but this one cannot: check the network between the two, in both directions";
        case clock_ahead_of_peers:
            return "this clock is far ahead of the peers' clocks, so entries expire by theirs: set "
                   "the clock that is wrong";
        case presence_failed:
            return "presence is outdated, and is retried: memory ran out, or a key or value threw";
        case member_left: return who + " has left";
        case member_reborn: return who + " has started again";
        case member_moved: return who + " is at " + where + " now";
        case member_changed: return who + " has told new metadata";
        case join_requested: return who + " asks to join, at " + where;
        case displaced: return "another process is called " + who + ", so this one is silent";
        case merged: return who + " has sent something new";
        case conflict: return who + " has sent other values under numbers that were used before";
        case history_gap: return amount + " events of a log were dropped before they came here";
        case item_too_large: return "a value of " + amount + " bytes is too large to be sent";
        case clock_too_far_ahead:
            return "a write of " + who + " is stamped far ahead of the clock, at " + amount + " ms";
        case clock_not_set: return "the clock of this machine is not set";
        case called_late: return "this process is too busy to answer the others in time";
        case incomplete_delta:
            return "an update has changed more than the delta that it returned, or only a copy";
        case id_reused:
            return "an earlier start had incarnation " + amount +
                   " too, so writes may be lost: leave config.incarnation unset";
        case stamp_not_hybrid:
            return "a write is lost because its stamp, " + amount +
                   ", is a Unix time such as milliseconds: take stamps from next_stamp()";
        case id_clash: return "two processes are called " + who + ", one of them at " + where;
        case self_ahead: return "others know later writes of this process than it does itself";
        case schema_differs: return where + " is refused: its state has another schema_name";
        case secret_outdated: return "the cluster has another secret now";
        case newer_values:
            return "newer programs use values that this one does not know, in " + names;
        case new_incarnation: return "goes on under a new id: " + names;
        case writes_in_doubt:
            if (!names.empty())
                return names + " differs from the copy of " + who + ": both are merged";
            return "updates up to number " + amount + " may stand for others of an earlier life";
        case store_full: return "the disk takes no more writes: updates wait and are not told";
        case caught_up: return "has caught up with the cluster";
        case majority_overdue:
            return "updates are waiting for a majority: " + amount + " other members must confirm";
        case store_ready: return "the disk takes writes again";
        case network_open: return "there is no secret: anybody who can reach this process can join";
        case old_protocol: return "a program of an older release sends to this one, from " + where;
        case path_limit:
            if (what.amount == 0)
                return "only small datagrams reach " + who +
                       ": lower max_datagram to what the path carries";
            return "datagrams above " + amount + " bytes do not reach " + who;
        case founded: return "the cluster is founded";
        case not_founded:
            return "no cluster is founded, with " + amount +
                   " listed: check --expect, the seeds and the secret";
        case drained: return "has handed off all its shards and can be stopped";
        case member_replaced: return who + " was down too long: other members take its shards";
        case shard_unavailable: return amount + " shards have no live owner, or no complete copy";
        case zones_unequal:
            return "the zones differ in size: members of small ones hold more shards";
        case layout_differs: return who + " is ignored, since it runs with " + names;
        case store_damaged: return "the record " + names + "; what it lacks is pulled from others";
        case handed_over:
            return who.empty() ? "left before anybody had all of its state, " + amount +
                                     " updates may be nowhere else"
                               : "left, and " + who + " has all of its state";
    }
    return "event " + std::to_string(static_cast<int>(what.kind)) + " " + who + " " + names;
}

/// Why a partition stopped, as what follows its name.
inline std::string describe(const stream::partition_failure& what) {
    if (const auto gone = what.missing())
        return "stops: " + gone->text() + " were removed before they were counted";
    std::string why = "stops";
    switch (what.why) {
        case stream::stop_reason::two_results:
            why = "has two results: the job does not do the same each time; it stops";
            break;
        case stream::stop_reason::input_changed:
            why = "stops: its input is not the one that was counted";
            break;
        case stream::stop_reason::bad_record: why = "stops: the job threw at a record"; break;
        case stream::stop_reason::other_base:
            why = "stops: others began from another base of that name; start this process again";
            break;
    }
    return why + ", at offset " + std::to_string(what.at.last);
}

inline std::string describe(const stream::worker_event& what) {
    using enum stream::worker_event_kind;
    const std::string where =
        what.is_worker_wide ? "this worker" : "partition " + std::to_string(what.partition);
    std::string text = detail::printable(what.text);
    switch (what.kind) {
        case stopped:
            if (text.starts_with("this worker's time zone")) return where + " stops: " + text;
            return where + " " + (what.evidence ? describe(*what.evidence) : "stops") +
                   (text.empty() ? "" : ": " + text);
        case counting_again: return where + " is counted anew: no disk that is here has its state";
        case store_full: return "the disk takes no more writes: checkpoints wait";
        case store_ready: return "the disk takes writes again";
        case unreadable: return "the record " + text + " cannot be read, and stays where it is";
        case other_version: return "another version of the job counts the same";
        case base_named: return "a new version of the job can begin from " + text;
        case finished:
            return "the input is processed" +
                   (text.empty() ? "" : ", except partitions that have stopped: " + text);
        case gossip: return describe(what.from_gossip);
        case copies_missing: return "checkpoints wait for more disks: " + text + " are there";
        case cut_every_kept: return "cut_every stays " + text + ", with which this job has begun";
        case skipped: return where + " has skipped bad records, " + text + " so far";
        case records_lost:
            return where + " continues without " + text + ": that input, or its state, is gone";
        case starts_later: return where + " starts at offset " + text + ": the rest was removed";
        case dead_letters:
        case windows_expire:
        case source_warning: return where + ": " + text;
        case window_waits:
            return "the next window waits for " + where + (text.empty() ? "" : ", log " + text);
        case waiting: return text;
        case wait_ended: return "a wait has ended: " + text;
        case state_lost: return where + " cannot continue: " + text;
        case archive_failed: return "the archive has failed: " + text;
        case clock_differs:
            return "this clock differs from those of most workers: this process counts nothing";
        case input_differs:
            return where + " has another input here than the job: this process counts nothing; "
                           "a new input needs a new data folder";
    }
    return "event " + std::to_string(static_cast<int>(what.kind)) + " " + where + " " + text;
}

} // namespace joinery::extras
