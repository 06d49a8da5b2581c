# SPDX-License-Identifier: Apache-2.0
"""Jobs beside Apache Flink. scripts/bench builds the programs and runs this; see README.md."""

import tempfile
from pathlib import Path

import command
import inside
import nexmark
import sales
from harness import Bench
from table import Table


def add_rows(table: Table, build: Path, lines: int) -> None:
    with tempfile.TemporaryDirectory(prefix="joinery-bench-") as folder:
        bench = Bench(build, Path(folder), lines, table)
        sales.add_rows(bench)
        inside.add_rows(bench)
        nexmark.add_rows(bench)


if __name__ == "__main__":
    command.run("flink", add_rows)
