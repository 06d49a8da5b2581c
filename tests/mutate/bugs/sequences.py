# SPDX-License-Identifier: Apache-2.0
"""Bugs in texts that are handled by blocks and runs."""

from subject import Edit, UnitTests, instead

MAP, JOIN = "crdt/detail/sequence/sequence_map", "crdt/detail/sequence/block_join"
STORE, VERSIONS = "crdt/detail/sequence/sequence_store", "crdt/detail/sequence/block_versions"

BUGS: dict[str, list[Edit]] = {
    "erased_returns": instead(JOIN, "~dots_in(seen, name)", "~std::uint64_t{0}"),
    "keys_not_compared": [(MAP, "if (order == 0) return", "if (BUG || order == 0) return")],
    "letters_not_compared": [(STORE, "if (has_same(", "if (BUG || has_same(")],
    "dot_below_two_keys": instead(MAP, "(index_.alive_in(name) & some) != 0", "false"),
    "swap_revives": instead(MAP, "!refused.empty()", "false"),
    "paths_not_counted": instead(VERSIONS, "run.first.in->depth + 1", "1"),
}

SUBJECT = UnitTests(
    "include/{}.hpp",
    BUGS,
    "tests/crdt/sequences/sequence_map_test.cpp",
    ["-DJOINERY_CASES_DIVISOR=5"],
)
