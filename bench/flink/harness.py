# SPDX-License-Identifier: Apache-2.0
"""Runs programs to their end, measures them, compares their results and prints rows."""

import os
import resource
import shutil
import signal
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from statistics import median

from table import Better, Table, Unmeasurable

PATIENCE = 900  # seconds that one run may take
ROUNDS = 3
HEAP = "2g"


class Failure(Exception):
    """A program has failed, or its result is wrong."""


@dataclass(frozen=True)
class Run:
    """What all processes of one run have used together."""

    cpu: float  # seconds of user and system time
    wall: float  # seconds
    peak: int  # resident bytes
    written: int  # bytes, to disk
    sent: int  # bytes on loopback, of the whole machine
    output: Path  # a folder; see Bench for how long it stays
    printed: tuple[str, ...]  # by each process


Commands = Callable[[Path], Sequence[Sequence[object]]]  # from a run's folder to its processes


def long_slope(keys: int) -> int:
    """The `times` of Bench.rate for sales. With few keys, the usual slope would take a fast job
    about a second: too short for several checkpoints, and less than a JVM's start varies."""
    return 20 if keys <= 1_000 else 10 if keys <= 100_000 else 4


def loopback_bytes() -> int:
    return int(Path("/sys/class/net/lo/statistics/tx_bytes").read_text())


def free_addresses(count: int) -> list[str]:
    sockets = [socket.socket(type=socket.SOCK_DGRAM) for _ in range(count)]
    for each in sockets:
        each.bind(("127.0.0.1", 0))
    addresses = [f"127.0.0.1:{each.getsockname()[1]}" for each in sockets]
    for each in sockets:
        each.close()
    return addresses


def result_in(folder: Path) -> tuple[int, int]:
    """The number of rows, and a digest that ignores their order."""
    rows = digest = 0
    for path in folder.rglob("[!.]*.csv"):
        with path.open("rb") as file:
            while lines := file.readlines(1 << 20):
                rows += len(lines)
                digest += sum(map(hash, lines))
    return rows, digest


def warm(folder: Path) -> None:
    """Reads its files: the system may have evicted them from the page cache by now."""
    for path in folder.iterdir():
        with path.open("rb") as file:
            while file.read(1 << 20):
                pass


def execute(commands: Sequence[Sequence[object]], folder: Path, first_dies: bool = False) -> Run:
    """Starts all commands at once. Each must succeed, or the first end by SIGKILL if it is to."""
    processes: list[subprocess.Popen[bytes]] = []
    usages: list[resource.struct_rusage] = []
    sent, start = loopback_bytes(), time.monotonic()
    try:
        for i, command in enumerate(commands):
            with (folder / f"{i}.out").open("w") as out, (folder / f"{i}.err").open("w") as err:
                processes.append(subprocess.Popen(list(map(str, command)), stdout=out, stderr=err))
        while len(usages) < len(processes):
            time.sleep(0.01)
            for i, each in enumerate(processes):
                if each.returncode is not None:
                    continue
                ended, status, usage = os.wait4(each.pid, os.WNOHANG)
                if ended:
                    each.returncode = os.waitstatus_to_exitcode(status)
                    usages.append(usage)
                    if each.returncode == (-signal.SIGKILL if first_dies and i == 0 else 0):
                        continue
                elif time.monotonic() - start < PATIENCE:
                    continue
                how = f"ended with {each.returncode}" if ended else f"runs for {PATIENCE} s"
                log = (folder / f"{i}.err").read_text(errors="replace")
                raise Failure(f"{commands[i][0]} {how}:\n{log[-8000:]}")
    finally:
        for each in processes:
            each.kill()
            each.wait()
    return Run(
        cpu=sum(each.ru_utime + each.ru_stime for each in usages),
        wall=time.monotonic() - start,
        peak=sum(1024 * each.ru_maxrss for each in usages),
        written=sum(512 * each.ru_oublock for each in usages),
        sent=loopback_bytes() - sent,
        output=folder / "out",
        printed=tuple((folder / f"{i}.out").read_text() for i in range(len(processes))),
    )


@dataclass
class Series:
    """The value of a row in each round."""

    measure: Callable[[], float]
    values: list[float] = field(default_factory=list)
    failure: Unmeasurable | None = None

    def add_round(self) -> None:
        try:
            if not self.failure:
                self.values.append(self.measure())
        except Unmeasurable as why:
            self.failure = why

    def median(self) -> float:
        if self.failure:
            raise self.failure
        print("  rounds:", *(f"{each:.4g}" for each in self.values))
        return median(self.values)


class Bench:
    """Makes each input when a row first needs it, and each run once in a round.

    Programs write their result as lines into *.csv files. All runs that answer the same `question`
    about the same input must write the same lines, in any order. If `question` is None, the output
    stays for the caller to check and to delete.
    """

    def __init__(self, build: Path, folder: Path, lines: int, table: Table) -> None:
        self.build = build
        self.folder = folder
        self.small = lines
        self.large = 4 * lines
        self.round = 0  # counts those of all comparisons
        self._table = table
        self._rows: list[tuple[Series, Callable[[], None]]] = []
        self._runs: dict[str, Run] = {}
        self._results: dict[tuple[Path, str], tuple[str, tuple[int, int]]] = {}

    @contextmanager
    def in_turns(self) -> Iterator[None]:
        """The rows that are named within form one comparison. Each round measures all of them, so
        their programs take turns, and a row is the median of its rounds."""
        yield
        for _ in range(ROUNDS):
            self.round += 1
            self._runs.clear()
            for series, _report in self._rows:
                series.add_round()
        for _series, report in self._rows:
            report()
        self._rows.clear()

    def row(
        self,
        name: str,
        unit: str,
        measure: Callable[[], float],
        bar: float | None = None,
        goal: float | None = None,
        better: Better = "more",
    ) -> None:
        """As Table.row, for use within in_turns(). `measure` gives the value of one round."""
        if self._table.wants(name):
            series = Series(measure)
            report = partial(self._table.row, name, unit, series.median, bar, goal, better)
            self._rows.append((series, report))

    def program(self, name: str) -> Path:
        return self.build / "flink" / f"joinery_bench_flink_{name}"

    def sales(self, lines: int, keys: int, keyed: bool = False) -> Path:
        """The folder of an input. The plain loop says what its result is."""
        layout = "keyed" if keyed else "spread"
        folder = self.folder / f"{lines}-{keys}-{layout}"
        if not folder.exists():
            generate = self.program("generate")
            subprocess.run([generate, folder, str(lines), str(keys), layout], check=True)
            for path in folder.iterdir():
                with path.open("rb") as file:
                    os.fsync(file)  # or the first program that syncs would wait for it
            self.plain(folder)
        return folder

    def plain(self, source: Path) -> Run:
        return self._run("plain", source, lambda at: [[self.program("plain"), source, at / "out"]])

    def worker(
        self, name: str, source: Path, *options: object, question: str | None = "sales"
    ) -> Run:
        """One process of a program with extras::host, --input and --output."""
        return self.workers(name, source, [options], question=question)

    def workers(
        self,
        name: str,
        source: Path,
        options: Sequence[Sequence[object]],
        question: str | None = "sales",
        first_dies: bool = False,
    ) -> Run:
        """A cluster, with one process for each list of options."""

        def commands(at: Path) -> list[list[object]]:
            addresses = free_addresses(len(options))
            return [
                [self.program(name), "--input", source, "--output", at / "out"]
                + ["--name", f"worker-{i}", "--data", at / "data", "--listen", addresses[i]]
                + [word for seed in addresses if seed != addresses[i] for word in ("--seed", seed)]
                + ["--expect", len(options), *own]
                for i, own in enumerate(options)
            ]

        label = name + "".join(f" [{' '.join(map(str, own))}]" for own in options if own)
        return self._run(label, source, commands, question, first_dies)

    def flink(
        self,
        main: str,
        source: Path,
        *arguments: object,
        question: str | None = "sales",
        heap: str = HEAP,
    ) -> Run:
        """A class below joinery.bench, whose main takes the input, a folder and the arguments."""
        java = self.build / "java"
        classes = f"{java / 'classes'}:{(java / 'classpath').read_text()}"

        def commands(at: Path) -> list[list[object]]:
            options = [f"-Xms{heap}", f"-Xmx{heap}", "-XX:+UseParallelGC", f"-Djava.io.tmpdir={at}"]
            main_class = f"joinery.bench.{main}"
            return [["java", *options, "-cp", classes, main_class, source, at, *arguments]]

        label = " ".join(map(str, ["Flink", main, *arguments, f"[heap {heap}]"]))
        return self._run(label, source, commands, question)

    def rate(
        self,
        run: Callable[[int], Run],
        seconds: Callable[[Run], float] = lambda run: run.cpu,
        times: int = 4,
    ) -> float:
        """Records a second between two sizes, which leaves out start, warm-up and output."""
        small, large = seconds(run(self.small)), seconds(run(times * self.small))
        if large <= small:
            raise Unmeasurable("the larger input took no longer; use more --lines")
        return (times - 1) * self.small / (large - small)

    def local_rate(self, main: str, keys: int, *arguments: object) -> float:
        """Of a Flink job without a shuffle."""
        return self.rate(
            lambda lines: self.flink(main, self.sales(lines, keys), *arguments),
            times=long_slope(keys),
        )

    def _run(
        self,
        label: str,
        source: Path,
        commands: Commands,
        question: str | None = "sales",
        first_dies: bool = False,
    ) -> Run:
        label = f"{source.name}: {label}"
        if label in self._runs:
            return self._runs[label]
        warm(source)
        at = Path(tempfile.mkdtemp(dir=self.folder))
        run = self._runs[label] = execute(commands(at), at, first_dies)
        if question is not None:
            self._compare(label, source, question, result_in(run.output))
            shutil.rmtree(at)
        print(
            f"  {label}: {run.cpu:.2f} CPU s in {run.wall:.1f} s, peak {run.peak / 1e6:.0f} MB,"
            f" {run.written / 1e6:.0f} MB written",
            flush=True,
        )
        return run

    def _compare(self, label: str, source: Path, question: str, result: tuple[int, int]) -> None:
        if result[0] == 0:
            raise Failure(f"NO RESULT: {label} has written no rows")
        first, expected = self._results.setdefault((source, question), (label, result))
        if result != expected:
            raise Failure(
                f"RESULTS DIFFER: the {result[0]} rows of {label} are not the {expected[0]} rows"
                f" of {first}"
            )
