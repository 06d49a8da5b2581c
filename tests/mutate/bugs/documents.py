# SPDX-License-Identifier: Apache-2.0
"""Each drops a rule of the ordered tree or of undo. `--files 'model|schedules'` leaves only the
random checks, which find at least one bug of each rule."""

from subject import Edit, UnitTests, before, instead, unless

TREE = "../ordered_tree"
HISTORY = "../undo_history"
POSITION = "tree/position"
SEQUENCE = "undo/restore_sequence"
RESTORE_TREE = "undo/restore_tree"
STEP = "undo/field_step"
DOTS = "undo/step_dots"
INSERTIONS = "undo/step_insertions"

BUGS: dict[str, list[Edit]] = {
    "T2_turn_ignores_the_target": instead(TREE, "index().greatest_turn(*to.parent_)", "0"),
    "T4_least_turn_at_the_top": instead(
        "tree/tree_index", "at->place.beats(ring_top->place)", "ring_top->place.beats(at->place)"
    ),
    "T4_move_does_not_pin": unless(TREE, "if (exists) pin_ring_top(self, *known, delta);"),
    "T4_erase_does_not_pin": [
        (TREE, "pin_ring_top(self, *known, delta); } else {", "if (!BUG) @"),
    ],
    "T4_undo_does_not_pin": unless(RESTORE_TREE, "pin(*now->ring);"),
    "T4_undo_does_not_pin_a_leaving_top": instead(
        RESTORE_TREE, "planned->restored || step_.minted.contains(ring_top.place.source)", "true"
    ),
    "T5_no_stem_reused": unless(POSITION, "return reused;"),
    "T5_older_neighbour_first": instead(POSITION, "counter_in(lower) < counter_in(upper)", "false"),
    "T5_no_move_reuses_a_stem": instead(POSITION, "counter_in(neighbour) != counter_ - 1", "true"),
    "T5_any_move_reuses_a_stem": [(POSITION, "if (is_move &&", "@ !BUG &&")],
    "T5_the_end_halves": instead(POSITION, "counted_stem(lower, 1)", "std::nullopt"),
    "T5_the_start_halves": instead(POSITION, "counted_stem(upper, -1)", "std::nullopt"),
    "T5_a_gap_halves_upwards": instead(
        POSITION, "crowded_stem(lower, common + 1, 1)", "std::nullopt"
    ),
    "T5_a_gap_halves_downwards": instead(
        POSITION, "crowded_stem(upper, common, -1)", "std::nullopt"
    ),
    "U2_old_dots_unclaimed": unless(STEP, "claimed.merge(undo.fresh.replaced());"),
    "U3_restores_beside_a_later_write": instead(DOTS, "step_.is_later(live)", "false"),
    "U3_restores_an_erased_entry": instead(DOTS, "!step_.overwritten.contains(cancelled)", "true"),
    "U3_restores_beside_a_later_move": instead(RESTORE_TREE, "!later.winner", "true"),
    "U3_extension_keeps_old_values": unless(STEP, "superseded.push_back(d);"),
    "U4_not_cut_at_live_elements": instead(SEQUENCE, "next_in(live_)", "sequence_place{}"),
    "U4_not_cut_at_large_steps": instead(SEQUENCE, "large->with_body(next_in)", "element"),
    "U4_not_cut_at_other_steps": unless(SEQUENCE, "other_runs_.push_back(first);"),
    "U4_single_letters_ignore_other_steps": instead(
        SEQUENCE, "lies_in_restored(first.in)", "false"
    ),
    "U4_behind_restored_runs": instead(SEQUENCE, "(rank / copy_rank + 1) * copy_rank", "copy_rank"),
    "U4_never_beside": unless(SEQUENCE, "path = std::move(beside);"),
    "U4_beside_despite_obstacles": instead(
        SEQUENCE, "!is_before(start_of(beside), limit)", "false"
    ),
    "U5_ring_top_returns_into_the_ring": instead(
        "undo/store_journal", "node->ring != node", "true"
    ),
    "U6_move_hides": before(
        RESTORE_TREE, "for (std::size_t i = way.size();", "if (end.is_known) return way.size();"
    ),
    "U6_move_closes_a_ring": before(
        RESTORE_TREE,
        "const change* const planned = change_of(*way[i]);",
        "if (!end.is_known) break;",
    ),
    "U6_removal_hides": unless(RESTORE_TREE, "undo_.hides_node = true;"),
    "U7_no_heirs": unless(STEP, "undo.fresh.rename(dots_.minted);"),
    "U8_history_survives_a_new_id": instead(HISTORY, "self != self_", "false"),
    "U8_rollback_of_dots_unseen": instead(
        STEP, "value.context().contains(*last_minted_)", "true"
    ),
    "U8_assignment_unseen": instead(HISTORY, "!recorded.is_complete()", "false"),
    "U8_rollback_of_an_erasure_unseen": unless(STEP, "witness_ = dot{older.intervals()"),
    "U8_only_one_erased_dot_checked": instead(HISTORY, "!from.back().is_applied(state)", "false"),
    "U8_throwing_function_is_no_step": [
        (HISTORY, "recorded.drop_survivors();", "if (BUG) return; @")
    ],
    "U8_history_survives_a_failed_allocation": [(HISTORY, "clear(); throw;", "if (!BUG) @")],
    "U10_built_on_items_go": unless(INSERTIONS, "has_any_ = true;"),
    "U10_moves_unseen": unless(INSERTIONS, "is_in_item = has_dots_of_others<I>(undo, id);"),
    "U10_other_maps_unseen": instead(INSERTIONS, "!stays_in_use<I>(undo, id)", "false"),
    "U10_restored_work_passes_for_own": instead(INSERTIONS, "adopted_[field].contains(d)", "false"),
    "U10_older_work_blocks": instead(INSERTIONS, "!earlier_[field].contains(d)", "true"),
    "U11_not_cut_at_anchors": instead(SEQUENCE, "anchored.behind.place()", "next_run"),
    "U11_copy_leaves_its_anchor": instead(
        SEQUENCE, "anchored.at_or_before.place()", "sequence_place{}"
    ),
    "U11_anchors_of_steps_unseen": unless(HISTORY, "recorded.add_cancelled_to(anchors_);"),
    "U11_anchor_misses_the_copy": instead(
        "sequence/restored_places", "!equal_paths(base.in, wanted.in)", "true"
    ),
    "U11_other_runs_pass_for_copies": instead(
        SEQUENCE, "!is_copy_of_base && is_copy_rank(rank)", "false"
    ),
}

SUBJECT = UnitTests("include/crdt/detail/{}.hpp", BUGS, "tests/crdt/documents/[tu]*_test.cpp")
