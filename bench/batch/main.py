# SPDX-License-Identifier: Apache-2.0
"""Jobs beside DuckDB, Polars and ClickHouse. scripts/bench runs this; see README.md."""

import os
import shutil
import subprocess
import sys
import tempfile
from dataclasses import dataclass, replace
from functools import cached_property, partial
from importlib.util import find_spec
from pathlib import Path
from statistics import median

import command
import engines
from engines import ENGINES
from harness import ROUNDS, Failure, Run, execute, free_addresses, result_in, warm
from table import Table, Unmeasurable


@dataclass
class Comparison:
    """The job and all engines on one input."""

    build: Path
    name: str
    kind: str
    lines: int
    keys: int = 0  # of short lines

    def generate(self, source: Path) -> None:
        is_short = self.kind == "short"
        program = self.program("flink" if is_short else "batch", "generate")
        arguments = [str(self.keys), "spread"] if is_short else [self.kind]
        subprocess.run([str(program), str(source), str(self.lines), *arguments], check=True)
        for path in source.iterdir():
            with path.open("rb") as file:
                os.fsync(file)  # or the job's first checkpoint would wait for it

    def program(self, subject: str, name: str) -> Path:
        return self.build / subject / f"joinery_bench_{subject}_{name}"

    def run(self, who: str, source: Path, at: Path) -> Run:
        if who in ENGINES:
            query = [sys.executable, engines.__file__, who, self.kind, source, at / "out"]
            run = execute([query], at)
            return replace(run, cpu=float(run.printed[0]))
        job: list[object] = [self.program("flink", "aggregate")]
        if self.kind in ("nginx", "json"):
            job = [self.program("batch", "traffic"), "--format", self.kind]
        job += ["--input", source, "--output", at / "out", "--data", at / "data"]
        job += ["--name", "worker", "--listen", *free_addresses(1), "--expect", 1]
        return execute([job], at)

    @cached_property
    def rounds(self) -> list[dict[str, Run]]:
        """The programs take turns, and must all write the same rows."""
        if not all(map(find_spec, ("duckdb", "polars", "chdb"))):
            raise Unmeasurable("the engines are missing: scripts/setup --bench")
        rounds: list[dict[str, Run]] = [{} for _ in range(ROUNDS)]
        results = set()
        with tempfile.TemporaryDirectory(prefix="joinery-bench-") as folder:
            source, at = Path(folder, "input"), Path(folder, "run")
            self.generate(source)
            for runs in rounds:
                for who in ("Joinery", *ENGINES):
                    at.mkdir()
                    warm(source)
                    runs[who] = self.run(who, source, at)
                    results.add(result_in(runs[who].output))
                    if len(results) > 1 or (0, 0) in results:
                        raise Failure(f"RESULTS DIFFER: {who} on {self.name}")
                    shutil.rmtree(at)
        return rounds

    def rate(self) -> float:
        return self.lines / median(runs["Joinery"].cpu for runs in self.rounds) / 1e6

    def over(self, *peers: str) -> float:
        """The job's rate over that of the fastest of them."""
        return min(
            median(runs[peer].cpu / runs["Joinery"].cpu for runs in self.rounds) for peer in peers
        )

    def megabytes(self, who: str) -> float:
        return median(runs[who].peak for runs in self.rounds) / 1e6


def add_sales(table: Table, sales: Comparison, bar: float, goal: float) -> None:
    table.row(f"{sales.name}: records a CPU second", "M", sales.rate)
    for peer in ENGINES:
        table.row(f"{sales.name}: over {peer}", "x", partial(sales.over, peer))
    table.row(f"{sales.name}: over the fastest", "x", partial(sales.over, *ENGINES), bar, goal)


def add_traffic(table: Table, traffic: Comparison) -> None:
    table.row(f"{traffic.name}: records a CPU second", "M", traffic.rate)
    for peer in ENGINES:
        bar, goal = {"DuckDB": (1, 2), "Polars": (0.9, 2)}.get(peer, (None, None))
        table.row(f"{traffic.name}: over {peer}", "x", partial(traffic.over, peer), bar, goal)


def add_memory(table: Table, sales: Comparison) -> None:
    def over(peer: str) -> float:
        return median(runs["Joinery"].peak / runs[peer].peak for runs in sales.rounds)

    name = f"{sales.name}: peak memory"
    table.row(name, "MB", partial(sales.megabytes, "Joinery"), better="less")
    for peer in ENGINES:
        bar, goal = (0.8, 0.3) if peer == "DuckDB" else (None, None)
        table.row(f"{name} over {peer}", "x", partial(over, peer), bar, goal, "less")


def add_rows(table: Table, build: Path, lines: int) -> None:
    for keys, bar in ((1_000, 1.3), (100_000, 1.5), (2_000_000, 1.15)):
        sales = Comparison(build, f"{keys:,} keys", "short", 2 * lines, keys)
        add_sales(table, sales, bar, goal=3)
        if keys == 100_000:
            add_memory(table, sales)
    add_sales(table, Comparison(build, "long lines", "long", lines), bar=1.15, goal=2)
    add_sales(table, Comparison(build, "quoted fields", "quoted", lines), bar=1.15, goal=2)
    add_traffic(table, Comparison(build, "access log", "nginx", lines // 2))
    add_traffic(table, Comparison(build, "JSON Lines", "json", lines // 2))


if __name__ == "__main__":
    command.run("batch", add_rows)
