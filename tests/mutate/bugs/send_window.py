# SPDX-License-Identifier: Apache-2.0
"""Bugs in the flow control of an engine."""

from subject import Edit, UnitTests, instead

WINDOW = "send_window"

BUGS: dict[str, list[Edit]] = {
    "loss_ignored": instead(WINDOW, "lost != 0", "false"),
    "delay_ignored": instead(WINDOW, "round_least_ > aim", "false"),
    "not_paced": instead(WINDOW, "pacer_.allows(now)", "true"),
}

SUBJECT = UnitTests(
    "include/gossip/detail/flow/{}.hpp", BUGS, "tests/gossip/transfer/send_window_test.cpp"
)
