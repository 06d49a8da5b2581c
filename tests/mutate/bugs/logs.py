# SPDX-License-Identifier: Apache-2.0
"""Bugs in rules D6, D13 and D14: the reader of all logs, the salvage, and changed files."""

from subject import Edit, UnitTests, before, instead, unless

SCAN = "storage/detail/shared/scan_log"
SEARCH = "storage/detail/shared/frame_search"
SALVAGE = "gossip/detail/stored/salvage"
LOG = "gossip/detail/stored/log"
FILES = "storage/file_backend"
ENCODED = "extras/detail/stores/record_frames"
IS_CHANGED = "is_changed(*frame, tail.first(frame->end), previous)"
HAS_MORE = "std::ranges::any_of(tail.subspan(frame->end), is_written)"

BUGS: dict[str, list[Edit]] = {
    # A torn write, or damage.
    "changed_frame_is_torn": instead(SCAN, IS_CHANGED, "false"),
    "zeroed_link_is_damage": instead(SCAN, "link != 0", "right != 0"),
    "bytes_behind_are_torn": instead(SCAN, HAS_MORE, "false"),
    "changed_length_is_torn": [(SCAN, "log_frame::between(", "!BUG && @")],
    "no_search": instead(SCAN, "search.next_after(0) != tail.size()", "false"),
    "inner_log_is_searched": instead(SEARCH, "format_.has_single_writes", "false"),
    # The salvage.
    "budget_does_not_grow": instead(SEARCH, "log_.size() + offset", "log_.size()"),
    "bad_length_loses_its_entry": unless(
        SALVAGE, "frame = log_frame::between(stored_, found.end, next, link);"
    ),
    "bad_link_loses_its_entry": unless(
        SALVAGE, "frame = search_.frame_with_bad_link(found.end, link);"
    ),
    "bad_link_is_passed_over": [(SALVAGE, "return leads_to_bad_link", "@ && !BUG")],
    "any_run_fits": instead(SALVAGE, "fits(each, newest)", "true"),
    "inner_frames_are_taken": instead(SALVAGE, "has_in_value(*bad, next)", "false"),
    "damaged_record_is_not_kept": unless(LOG, "unsaved_torn_ = whole_of(stored);"),
    "only_zeros_hide_a_marker": instead(ENCODED, "at + size == all.size()", "false"),
    "any_frame_shows_a_marker": [(ENCODED, "is_zeroed ||", "@ BUG ||")],
    # A file that changes under the program.
    "changed_file_is_appended_to": before(FILES, "const auto known =", "return false;"),
    "only_sizes_are_compared": instead(FILES, "!file.has_last_bytes(end)", "false"),
    "fence_is_forgotten": unless(LOG, "fenced_ = std::current_exception();"),
}

SUBJECT = UnitTests(
    "include/{}.hpp",
    BUGS,
    "tests/gossip/sync/stored_damage_test.cpp",
    ["-DJOINERY_CASES_DIVISOR=20"],
)
