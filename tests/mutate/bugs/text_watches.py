# SPDX-License-Identifier: Apache-2.0
"""Bugs in the watch of one text."""

from subject import Edit, UnitTests, instead

BACKLOG, MIRROR = "text_backlog", "text_mirror"

BUGS: dict[str, list[Edit]] = {
    "hidden_row_unseen": instead(BACKLOG, "size_ == 0 || text.dot_count() == 0", "false"),
    "erasure_unseen": instead(BACKLOG, "text.dot_count() == size_", "true"),
    "always_local": instead(BACKLOG, "change.origin == change_origin::local", "true"),
    "unbounded": instead(BACKLOG, "bytes_ > room_", "false"),
    "silent_resync": instead(MIRROR, "on_resync_()", "void()"),
}

SUBJECT = UnitTests(
    "include/gossip/detail/watch/{}.hpp",
    BUGS,
    "tests/gossip/sync/text_watch_test.cpp",
    ["-DJOINERY_CASES_DIVISOR=5"],
)
