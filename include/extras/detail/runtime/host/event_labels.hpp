// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../gossip/event.hpp"
#include "../../../../stream/worker_event.hpp"
#include "../../../log_record.hpp"

#include <string_view>

namespace joinery::extras::detail {

/// How an event appears in the log. The names are stable, since alerts depend on them.
struct event_label {
    log_level level;
    std::string_view name;
};

inline event_label label_of(gossip::event_kind kind) {
    using enum gossip::event_kind;
    using enum log_level;
    switch (kind) {
        case member_up: return {info, "member_up"};
        case member_alive: return {info, "member_alive"};
        case member_left: return {info, "member_left"};
        case member_reborn: return {info, "member_reborn"};
        case member_moved: return {info, "member_moved"};
        case member_changed: return {info, "member_changed"};
        case join_requested: return {info, "join_requested"};
        case merged: return {info, "merged"};
        case caught_up: return {info, "caught_up"};
        case store_ready: return {info, "store_ready"};
        case handed_over: return {info, "handed_over"};
        case founded: return {info, "founded"};
        case drained: return {info, "drained"};
        case member_replaced: return {warning, "member_replaced"};
        case not_founded: return {warning, "not_founded"};
        case zones_unequal: return {warning, "zones_unequal"};
        case member_suspect: return {warning, "member_suspect"};
        case member_down: return {warning, "member_down"};
        case member_unreachable: return {warning, "member_unreachable"};
        case clock_ahead_of_peers: return {warning, "clock_ahead_of_peers"};
        case presence_failed: return {warning, "presence_failed"};
        case history_gap: return {warning, "history_gap"};
        case clock_too_far_ahead: return {warning, "clock_too_far_ahead"};
        case clock_not_set: return {warning, "clock_not_set"};
        case called_late: return {warning, "called_late"};
        case self_ahead: return {warning, "self_ahead"};
        case newer_values: return {warning, "newer_values"};
        case new_incarnation: return {warning, "new_incarnation"};
        case network_open: return {warning, "network_open"};
        case old_protocol: return {warning, "old_protocol"};
        case path_limit: return {warning, "path_limit"};
        case majority_overdue: return {warning, "majority_overdue"};
        case incomplete_delta: return {warning, "incomplete_delta"};
        case shard_unavailable: return {error, "shard_unavailable"};
        case layout_differs: return {error, "layout_differs"};
        case store_damaged: return {error, "store_damaged"};
        case displaced: return {error, "displaced"};
        case conflict: return {error, "conflict"};
        case item_too_large: return {error, "item_too_large"};
        case id_reused: return {error, "id_reused"};
        case stamp_not_hybrid: return {error, "stamp_not_hybrid"};
        case id_clash: return {error, "id_clash"};
        case schema_differs: return {error, "schema_differs"};
        case secret_outdated: return {error, "secret_outdated"};
        case writes_in_doubt: return {error, "writes_in_doubt"};
        case store_full: return {error, "store_full"};
    }
    return {warning, "unknown"};
}

inline event_label label_of(stream::worker_event_kind kind) {
    using enum stream::worker_event_kind;
    using enum log_level;
    switch (kind) {
        case store_ready: return {info, "store_ready"};
        case base_named: return {info, "base_named"};
        case finished: return {info, "finished"};
        case gossip: return {info, "gossip"};
        case counting_again: return {warning, "counting_again"};
        case other_version: return {warning, "other_version"};
        case copies_missing: return {warning, "copies_missing"};
        case cut_every_kept: return {warning, "cut_every_kept"};
        case skipped: return {warning, "skipped"};
        case records_lost: return {warning, "records_lost"};
        case starts_later: return {warning, "starts_later"};
        case source_warning: return {warning, "source_warning"};
        case windows_expire: return {warning, "windows_expire"};
        case dead_letters: return {warning, "dead_letters"};
        case window_waits: return {warning, "window_waits"};
        case waiting: return {warning, "waiting"};
        case wait_ended: return {info, "wait_ended"};
        case archive_failed: return {warning, "archive_failed"};
        case state_lost: return {error, "state_lost"};
        case clock_differs: return {error, "clock_differs"};
        case stopped: return {error, "stopped"};
        case store_full: return {error, "store_full"};
        case unreadable: return {error, "unreadable"};
        case input_differs: return {error, "input_differs"};
    }
    return {warning, "unknown"};
}

} // namespace joinery::extras::detail
