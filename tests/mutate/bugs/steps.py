# SPDX-License-Identifier: Apache-2.0
"""Bugs in cutting and ordering deltas. Replicas still converge: only the step oracle sees them."""

from subject import Edit, UnitTests, instead

BATCH, PACKER, ANSWER = "state/update_batch", "state/item_packer", "state/whole_entries"

BUGS: dict[str, list[Edit]] = {
    "small_update_split": instead(BATCH, "bytes > limits_.datagram", "true"),
    "overwrite_split": instead(BATCH, "crdt::is_bottom(detail::cancellations(update))", "true"),
    "huge_update_cancels": instead(PACKER, "crdt::difference(open_, cancelled)", "open_"),
    "answer_split": instead(ANSWER, "crdt::is_bottom(cancelled)", "true"),
    "cancels_before_guard": instead("repair/entry_transfer", "message.guard.empty()", "true"),
    "estate_before_guard": instead("durable/handover", "its->waits_for_guard(with.state)", "false"),
}

SUBJECT = UnitTests(
    "include/gossip/detail/{}.hpp", BUGS, "tests/gossip/simulation/each_step_test.cpp"
)
