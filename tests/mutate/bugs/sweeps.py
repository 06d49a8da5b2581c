# SPDX-License-Identifier: Apache-2.0
"""Bugs against the rules B of sweeps."""

from subject import Edit, UnitTests, instead

CLIENT, SERVER, MARKS = "sweep/sweep_client", "sweep/sweep_server", "sweep/marks"

BUGS: dict[str, list[Edit]] = {
    "mark_over_hole": instead(
        "dissemination/relay", "(std::max)(span->first, each.partial_upto + 1)", "1"
    ),
    "own_entries_left_out": instead(CLIENT, "with.state.has_dots() && !is_small", "false"),
    "cancels_before_entries": instead(
        CLIENT, "sweep_->pass.is_done() && sweep_->fetches.empty()", "sweep_->pass.is_done()"
    ),
    "cancels_unsettled": instead(CLIENT, "sweep_->unsettled_fields.contains(field)", "false"),
    "oversized_settles": instead(CLIENT, "end.is_complete == 0", "false"),
    "believes_marks": instead(MARKS, "each.origin != server.known.id", "false"),
    "early_cut_hands_over": instead(SERVER, "(flags & standing::leaving) != 0", "true"),
    "failure_hands_over": instead(SERVER, "done.is_complete != 0", "true"),
    "never_skips": instead("sweep/sweeper", "with.peers.schedule.skips_backlog()", "false"),
}

SUBJECT = UnitTests("include/gossip/detail/{}.hpp", BUGS, "tests/gossip/sweep/sweep_test.cpp")
