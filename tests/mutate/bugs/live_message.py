# SPDX-License-Identifier: Apache-2.0
"""Each widens the shortcut by which a document admits a short delta."""

from subject import Edit, UnitTests, before, instead

ADMISSION = "sync/admission"
PORT = "sync/typed_port"
STATE = "state/indexed_state"

BUGS: dict[str, list[Edit]] = {
    "any_length": instead(ADMISSION, "bytes <= sync_sizes::max_piece / 2", "bytes <= 2000"),
    "any_max_entry": instead(ADMISSION, "64 * bytes", "std::size_t{0}"),
    "any_nesting": instead(PORT, "nesting > options_.max_nesting", "false"),
    "concurrent_values": instead(PORT, "each.now == version", "true"),
    "unchanged_entries": before(
        PORT,
        "const auto gives_it =",
        "if (std::ranges::count(foreseen.changes, id, &merge_forecast::change::id) == 0) return;",
    ),
    "outdated_forecast": instead(STATE, "foreseen->revision != revision_", "false"),
    "new_key_not_located": instead(
        STATE, "std::none_of(foreseen.changes.begin(), foreseen.changes.end(), is_new)", "true"
    ),
}

SUBJECT = UnitTests(
    "include/gossip/detail/{}.hpp", BUGS, "tests/gossip/sync/live_message_test.cpp"
)
