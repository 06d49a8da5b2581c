# SPDX-License-Identifier: Apache-2.0
"""Bugs in a rich text: each breaks a rule of docs/internals/rich-text.md, or the index."""

from subject import Edit, UnitTests, before, instead, unless

CHANGES, DEAD, EDIT, GAP = "rich_changes", "dead_ranges", "rich_edit", "typing_gap"
FORMAT, INDEX, PLACES, TREE = "rich_format", "range_index", "bracket_places", "range_tree"
CLOSES_AFTER = "!style.grows && style.value"

BUGS: dict[str, list[Edit]] = {
    "r2_all_marks_close_after": instead(EDIT, CLOSES_AFTER, "style.value.has_value()"),
    "r2_all_marks_close_before": instead(EDIT, CLOSES_AFTER, "false"),
    "r2_all_unmarks_open_before": instead(EDIT, "!style.grows && !style.value", "false"),
    "r2_copy_inside_range": instead(EDIT, "precedes(first_place(bunch.get()), right)", "true"),
    "r3_turn_does_not_rise": instead(
        EDIT, "has_last_turn() ? text_.size().count : text_.index().greatest_turn()", "0"
    ),
    "r3_id_alone_decides": instead(
        TREE, "std::tie(a->turn, a->id) < std::tie(b->turn, b->id)", "a->id < b->id"
    ),
    "r5_no_correction": instead(GAP, "corrections_.empty()", "true"),
    "r5_no_line_starts": instead(GAP, "(at_ == 0 || is_line_break(left_))", "false"),
    "r5_staying_marks_grow": instead(GAP, "value_of(left) != value_of(right)", "false"),
    "r6_letters_on_brackets": instead(PLACES, "side_of(bunch) == side", "false"),
    "r6_before_all_brackets": unless(GAP, "elements_ = next + 1;"),
    "r7_erase_removes_none": unless(
        EDIT, "dead_.merge(dead_ranges(text_, ranges, letters).all());"
    ),
    "r7_mark_removes_none": unless(EDIT, "dead_.merge(std::move(dead).all());"),
    "r7_hidden_ranges_stay": unless(DEAD, "dead_.insert(&within);"),
    "r7_waiting_ranges_go": before(
        DEAD,
        "for (const mark_range* range : losers)",
        "ranges_.for_each({}, {}, [&](const mark_range& any) { losers.push_back(&any); });",
    ),
    "r8_every_unmark_written": instead(EDIT, "!style.value && beneath == nullptr", "false"),
    "r8_useless_unmarks_stay": unless(DEAD, "dead_.insert(unmark);"),
    "r8_waiting_unmarks_go": instead(
        DEAD, "is_unmark && live_mark(letter, letter) != nullptr", "is_unmark"
    ),
    "r9_no_clock": instead(EDIT, "loses_turn && !needs_no_clock", "false"),
    "r9_clocks_pile_up": instead(EDIT, "loses_turn || needs_no_clock", "needs_no_clock"),
    "r11_new_letters_unreported": unless(CHANGES, "all.emplace_back(from, from + n);"),
    "r11_new_ranges_unreported": unless(CHANGES, "for_decided(text, add_between);"),
    "r11_old_ranges_unreported": unless(CHANGES, "add_between(old.from.place(), old.to.place());"),
    "index_keeps_turns": unless(INDEX, "turns_.erase(end.turn);"),
    "index_keeps_extent": instead(
        INDEX,
        "has_same_brackets(named.extent, now)",
        "named.extent && now && is_same(named.extent->open, now->open)",
    ),
    "index_omits_closing_brackets": unless(
        INDEX, "f(dot_of(place), std::optional<std::uint64_t>());"
    ),
    "tree_forgets_marks": unless(TREE, "has_mark = has_mark || more.has_mark;"),
    "tree_forgets_latest": unless(TREE, "latest = more.latest;"),
    "tree_rotates_without_summary": unless(TREE, "child->all = parent->all;"),
    "spans_skip_the_range_beneath": instead(
        FORMAT, "text_.index().ranges(name)->decider(letter)", "nullptr"
    ),
}

SUBJECT = UnitTests(
    "include/crdt/detail/rich/{}.hpp",
    BUGS,
    "tests/crdt/rich/rich_sc*_test.cpp",
    ["-DJOINERY_CASES_DIVISOR=50"],
)
