# SPDX-License-Identifier: Apache-2.0
"""Bugs in the watches of an engine."""

from subject import Edit, UnitTests, before, instead, unless

STATE = "../state/indexed_state"

BUGS: dict[str, list[Edit]] = {
    "merge_unseen": [(STATE, "if (made.grew) watched.commit(", "if (!BUG) @")],
    "context_unseen": instead(STATE, "!watches.empty()", "false"),
    "undone_resyncs": [(STATE, "stale_ = !fresh; watched", "stale_ = !fresh; if (!BUG) watched")],
    "gap_unseen": before("backlog", "if (change == nullptr) has_gap_", "if (!change) return;"),
    "unbounded": instead("backlog", "deltas_.size() > room_", "false"),
    "silent_resync": instead("mirror", "on_resync_()", "void()"),
    "resync_keeps_removed": [
        ("mirror", "for_each_key_of(*side, note);", "if (!BUG || side != &field_) @")
    ],
    "key_twice": instead("mirror", "changes_.back().key < each", "true"),
    "unchanged_reported": instead("mirror", "crdt::equal(made.before, made.after)", "false"),
    "expiry_unseen": unless(
        "../../../crdt/merge_reporting", "state.for_each_ending(news.horizon(), f); } else"
    ),
    "callbacks_nest": [("watch_list", "std::exchange(is_polling_, true)", "(@ && !BUG)")],
    "calls_after_cancel": [
        ("polled_watch", "while (mirror_ &&", "while ((BUG ? kept : mirror_) &&")
    ],
}

SUBJECT = UnitTests(
    "include/gossip/detail/watch/{}.hpp",
    BUGS,
    "tests/gossip/engine/watch_test.cpp",
    ["-DJOINERY_CASES_DIVISOR=20"],
)
