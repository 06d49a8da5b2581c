# SPDX-License-Identifier: Apache-2.0
"""The rows of count and sum by key."""

from collections.abc import Callable
from pathlib import Path

from harness import Bench, Run, long_slope
from table import Unmeasurable

FEW, SOME, MANY = 1_000, 100_000, 2_000_000  # keys
SMALL_HEAP = "1g"  # for the memory row: a JVM fills the heap that it is given


class Sales:
    def __init__(self, bench: Bench) -> None:
        self.bench = bench

    def joinery(self, source: Path, threads: int = 1) -> Run:
        options = ["--threads", threads] if threads > 1 else []
        return self.bench.worker("aggregate", source, *options)

    def flink(self, source: Path) -> Run:
        return self.bench.flink("KeyedSums", source)

    def small(self, keys: int) -> Path:
        return self.bench.sales(self.bench.small, keys)

    def rate(self, program: Callable[[Path], Run], keys: int, keyed: bool = False) -> float:
        """Millions of records a CPU second."""

        def run(lines: int) -> Run:
            return program(self.bench.sales(lines, keys, keyed))

        return self.bench.rate(run, times=long_slope(keys)) / 1e6

    def spread_keys(self, keys: int, bar: float, goal: float) -> None:
        row, rate = self.bench.row, self.rate
        name = f"records a CPU second, {keys:,} keys"

        def tuned() -> float:
            return self.bench.local_rate("LocalSums", keys) / 1e6

        def over_flink() -> float:
            return rate(self.joinery, keys) / rate(self.flink, keys)

        row(f"{name}: plain loop", "M", lambda: rate(self.bench.plain, keys))
        row(f"{name}: Joinery", "M", lambda: rate(self.joinery, keys))
        row(f"{name}: Flink", "M", lambda: rate(self.flink, keys))
        row(f"{name}: tuned Flink", "M", tuned)
        row(f"{name}: over Flink", "x", over_flink, bar, goal)
        row(f"{name}: over tuned Flink", "x", lambda: rate(self.joinery, keys) / tuned())

    def partitioned_by_key(self, keys: int) -> None:
        row, name = self.bench.row, f"partitioned by key, {keys:,} keys"

        def rate(program: Callable[[Path], Run]) -> float:
            return self.rate(program, keys, keyed=True)

        row(f"{name}: records a CPU second", "M", lambda: rate(self.joinery))
        row(
            f"{name}: over the plain loop",
            "x",
            lambda: rate(self.joinery) / rate(self.bench.plain),
            bar=0.6,
            goal=1,
        )

    def cost(
        self,
        name: str,
        ours: Callable[[], int],
        flink: Callable[[str], int],
        bar: float,
        goal: float,
    ) -> None:
        row = self.bench.row
        row(f"{name}: Joinery", "MB", lambda: ours() / 1e6, better="less")
        row(f"{name}: Flink", "MB", lambda: flink("KeyedSums") / 1e6, better="less")
        row(f"{name}: tuned Flink", "MB", lambda: flink("LocalSums") / 1e6, better="less")
        row(f"{name}: over Flink", "x", lambda: ours() / flink("KeyedSums"), bar, goal, "less")
        row(f"{name}: over tuned Flink", "x", lambda: ours() / flink("LocalSums"), better="less")

    def memory(self) -> None:
        self.cost(
            f"peak memory, {MANY:,} keys",
            lambda: self.joinery(self.small(MANY)).peak,
            lambda main: self.bench.flink(main, self.small(MANY), heap=SMALL_HEAP).peak,
            bar=0.6,
            goal=0.3,
        )

    def disk(self) -> None:
        def source() -> Path:
            # With the smaller input the job would be done before its first checkpoint.
            return self.bench.sales(self.bench.large, SOME)

        def written(run: Run) -> int:
            if run.written == 0:
                raise Unmeasurable("nothing reaches a disk; set TMPDIR to a folder on one")
            return run.written

        def flink(main: str) -> int:
            # Whatever the job, Flink unpacks a jar when it starts.
            start = self.flink(self.bench.sales(1000, FEW))
            return written(self.bench.flink(main, source())) - start.written

        self.cost(
            f"written to disk, {SOME:,} keys",
            lambda: written(self.joinery(source())),
            flink,
            bar=1.5,
            goal=1,
        )

    def three_workers(self) -> None:
        def source() -> Path:
            # With the smaller input they would be done before their first checkpoint.
            return self.bench.sales(10 * self.bench.small, SOME)

        def three() -> Run:
            return self.bench.workers("aggregate", source(), [["--copies", 2]] * 3)

        def cpu() -> float:
            return three().cpu / self.joinery(source()).cpu

        def network() -> float:
            return three().sent / sum(path.stat().st_size for path in source().iterdir())

        row, name = self.bench.row, f"three workers, {SOME:,} keys"
        row(f"{name}: CPU over one worker's", "x", cpu, 1.4, 1.2, "less")
        row(f"{name}: bytes sent over the input's", "x", network, 1.5, 0.5, "less")

    def kill(self) -> None:
        lines = 10 * self.bench.small

        def reports() -> list[tuple[int, float]]:
            """Each worker's records and seconds. The first has at least 5/16 of the input."""
            deaths = (lines // 4, 100 * lines, 100 * lines)
            options = [["--copies", 2, "--die-after", each] for each in deaths]
            source = self.bench.sales(lines, SOME)
            run = self.bench.workers("aggregate", source, options, first_dies=True)
            return [(int(each.split()[0]), float(each.split()[3])) for each in run.printed]

        def replayed() -> float:
            records, seconds = reports()[0]
            return (sum(each for each, _ in reports()) - lines) / (records / seconds)

        row = self.bench.row
        row("after a kill: seconds of input processed again", "s", replayed, 3, 1, "less")
        row("after a kill: seconds that the worker had run", "s", lambda: reports()[0][1])

    def long_input(self) -> None:
        def growth() -> float:
            long = self.joinery(self.bench.sales(10 * self.bench.small, SOME))
            return long.cpu / 10 / self.joinery(self.small(SOME)).cpu

        self.bench.row("CPU a record at ten times the records", "x", growth, 1.2, 1, "less")

    def threads(self, keys: int) -> None:
        def rate(threads: int) -> float:
            return self.bench.rate(
                lambda lines: self.joinery(self.bench.sales(lines, keys), threads),
                seconds=lambda run: run.wall,
                times=long_slope(keys),
            )

        name = f"two threads over one, {keys:,} keys: records a second"
        self.bench.row(name, "x", lambda: rate(2) / rate(1), 1.3, 2)


def add_rows(bench: Bench) -> None:
    sales = Sales(bench)
    with bench.in_turns():
        sales.spread_keys(FEW, bar=4, goal=8)
    with bench.in_turns():
        sales.spread_keys(SOME, bar=1, goal=3)
        sales.disk()
    with bench.in_turns():
        sales.spread_keys(MANY, bar=1.5, goal=3)
    with bench.in_turns():
        sales.memory()
    with bench.in_turns():
        sales.partitioned_by_key(SOME)
        sales.partitioned_by_key(MANY)
    with bench.in_turns():
        sales.three_workers()
        sales.long_input()
        sales.kill()
    with bench.in_turns():
        sales.threads(FEW)
        sales.threads(SOME)
