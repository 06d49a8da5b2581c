# SPDX-License-Identifier: Apache-2.0
"""The command line of a subject that is written in Python."""

import argparse
import signal
import sys
from collections.abc import Callable
from pathlib import Path

from harness import Failure
from table import Table


def run(subject: str, add_rows: Callable[[Table, Path, int], None]) -> None:
    """Calls add_rows(table, build, lines), and reports the table."""
    parser = argparse.ArgumentParser(description=f"The rows of `scripts/bench {subject}`.")
    parser.add_argument("build", type=Path, help="the folder that scripts/bench builds in")
    parser.add_argument("--json", type=Path, help="also writes the rows to this file")
    parser.add_argument("--only", default="", help="the rows whose name has this text; A|B: either")
    parser.add_argument("--lines", type=int, default=5_000_000, help="scales all inputs")
    given = parser.parse_args()
    if given.lines < 1000:
        parser.error("--lines must be at least 1000")

    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))  # so that it cleans up
    table = Table(subject, given.only)
    try:
        add_rows(table, given.build.resolve(), given.lines)
    except Failure as why:
        sys.exit(f"{subject}: {why}")
    table.finish(given.json)
