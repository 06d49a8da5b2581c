# SPDX-License-Identifier: Apache-2.0
"""Four queries of Nexmark: examples/nexmark beside DataStream jobs."""

import functools
import os
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path

from harness import Bench, Failure, Run


@dataclass(frozen=True)
class Checked:
    """A run whose output gives the table of the sequential pass."""

    run: Run
    rows: int  # that it has emitted


def tool(bench: Bench, *words: object) -> str:
    command = [str(each) for each in (bench.program("nexmark_events"), *words)]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Failure(f"{' '.join(command)}: {done.stderr}")
    return done.stdout


@functools.cache
def events(bench: Bench, count: int) -> Path:
    folder = bench.folder / f"{count}-nexmark"
    tool(bench, "write", count, folder)
    for path in folder.iterdir():
        with path.open("rb") as file:
            os.fsync(file)  # or the first program that syncs would wait for it
    return folder


@functools.cache
def sides(bench: Bench, query: str, count: int, _round: int) -> dict[str, Checked]:
    source = events(bench, count)
    runs = {
        "Joinery": bench.worker("nexmark", source, "--query", query, question=None),
        "Flink": bench.flink("nexmark.Queries", source, query, question=None),
    }
    rows = tool(bench, query, count, *(each.output for each in runs.values())).split()
    for each in runs.values():
        shutil.rmtree(each.output.parent)
    return {side: Checked(runs[side], int(rows[i])) for i, side in enumerate(runs)}


def add_query(bench: Bench, query: str) -> None:
    def rate(side: str) -> float:
        return bench.rate(lambda count: sides(bench, query, count, bench.round)[side].run)

    name = f"Nexmark {query}"
    bench.row(f"{name}, events a CPU second: Joinery", "M", lambda: rate("Joinery") / 1e6)
    bench.row(f"{name}, events a CPU second: Flink", "M", lambda: rate("Flink") / 1e6)
    bench.row(f"{name} over Flink", "x", lambda: rate("Joinery") / rate("Flink"), bar=1.5, goal=5)


def add_emitted(bench: Bench) -> None:
    def updates(side: str) -> float:
        return sides(bench, "q17", bench.large, bench.round)[side].rows / 1e6

    bench.row("Nexmark q17, rows emitted: Joinery", "M", lambda: updates("Joinery"), better="less")
    bench.row("Nexmark q17, rows emitted: Flink", "M", lambda: updates("Flink"), better="less")


def add_rows(bench: Bench) -> None:
    for query in ("q5", "q7", "q8"):
        with bench.in_turns():
            add_query(bench, query)
    with bench.in_turns():
        add_query(bench, "q17")
        add_emitted(bench)
