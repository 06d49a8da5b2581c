# SPDX-License-Identifier: Apache-2.0
"""Bugs that show a value although its dot was cancelled, in the state or only in a watch."""

from subject import Edit, UnitTests

CAUSAL, STATE = "crdt/detail/causal/join_by_dot", "gossip/detail/state/indexed_state"

BUGS: dict[str, list[Edit]] = {
    "merge_revives": [(CAUSAL, "if (seen_.contains(d)) return false;", "if (!BUG) @")],
    "watch_misses_early_remove": [
        (STATE, "if (made.grew) watched.commit(", "if (!BUG || made.changed != 0) @")
    ],
}

SUBJECT = UnitTests("include/{}.hpp", BUGS, "tests/gossip/simulation/cancelled_values_test.cpp")
