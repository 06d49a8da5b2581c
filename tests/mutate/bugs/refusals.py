# SPDX-License-Identifier: Apache-2.0
"""Each drops a rule about refused or damaged updates, which the random histories must notice."""

from subject import Edit, UnitTests, before, instead, unless

BUGS: dict[str, list[Edit]] = {
    "D1_update_that_throws_stands": unless("store", "if (thrown) std::rethrow_exception(thrown);"),
    "D1_any_entry_is_stored": unless("store", "sync_admission::require_syncable("),
    "D8_pushes_ahead_of_folded_updates": instead(
        "stored_client", "store.may_need_leftovers()", "false"
    ),
    "D9_parent_not_needed": unless("prerequisites", "require(parent);"),
    "D9_move_away_not_needed": unless("unsent_nodes", "movers.push_back(mover->numbers.last);"),
    "D9_live_message_goes_alone": instead("live_messages", "port.has_trees()", "false"),
    "D9_needs_do_not_count_as_refused": instead(
        "prerequisites", "std::ranges::none_of(needed, is_refused)", "true"
    ),
    "D10_push_inherits_nothing": unless(
        "store_core", "added.inherited = inheritance_.inherited_by(delta, number, values_);"
    ),
    "D10_rewrite_inherits_nothing": unless("record_rewriter", "f(each, *inherited);"),
    "D11_children_pass_a_refused_parent": unless(
        "upload_queue", "refuse_below({&refused_.back(), 1});"
    ),
    "D11_removals_go_first": instead("entry_upload", "in_delta.contains(id)", "true"),
    "D11_unseen_dots_are_not_held_back": unless("entry_upload", "rest->merge(*unseen_);"),
    "D12_session_survives_a_fold": [("store_core", "++generation_; return true;", "if (!BUG) @")],
    "D13_damage_is_a_torn_write": instead(
        "record", "scan.end == storage::detail::log_end::damaged", "false"
    ),
    "D14_salvage_ends_at_the_damage": before(
        "salvage", "const bool is_surely_own =", "if (each.begin != 0) continue;"
    ),
    "D19_refused_leftovers_are_not_listed": instead(
        "record_rewriter", "!result.remainder->is_bottom()", "false"
    ),
    "D19_remainder_stays_in_the_snapshot": unless(
        "record_rewriter", "snapshot.state = snapshot.state->without(*result.remainder);"
    ),
    "D20_overwrite_counts_as_sent": instead(
        "live_messages", "store.overwrites_unsent(*update)", "false"
    ),
}

SUBJECT = UnitTests(
    "include/gossip/detail/stored/{}.hpp",
    BUGS,
    "tests/gossip/sync/refusal_schedules_test.cpp",
    schedules=400,
)
