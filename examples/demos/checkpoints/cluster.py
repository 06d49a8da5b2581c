# SPDX-License-Identifier: Apache-2.0
"""The processes of examples/processor, and what they print."""
import os
import signal
import sqlite3
import subprocess
import time
from collections.abc import Callable
from contextlib import ExitStack, closing
from dataclasses import dataclass
from pathlib import Path

PATIENCE_SECONDS = 120


class Failure(Exception):
    pass


@dataclass
class Event:
    kind: str  # restored, committed or finished
    generation: int
    epoch: int
    words: int
    distinct: int
    rows: int
    members: int = 0
    index: int = 0


class Worker:
    def __init__(self, name: str, command: list[str], folder: Path) -> None:
        self.name = name
        self.address = ""
        self.events: list[Event] = []
        self.output = folder / f"{name}.out"
        self.lines_read = 0
        with self.output.open("w") as out, (folder / f"{name}.log").open("w") as log:
            self.process = subprocess.Popen([*command, "--name", name], stdout=out, stderr=log)

    def restored(self) -> list[Event]:
        return [event for event in self.events if event.kind == "restored"]

    def read(self) -> None:
        for line in self.output.read_text().split("\n")[self.lines_read:-1]:
            self.lines_read += 1
            kind, *fields = line.split()
            if kind == "listening":
                self.address = fields[0]
            else:
                pairs = (field.split("=") for field in fields)
                self.events.append(Event(kind, **{key: int(value) for key, value in pairs}))


class Cluster:
    def __init__(self, command: list[str], store: str, folder: Path) -> None:
        self.folder = folder
        self.store = store
        self.sink = folder / "counts.db"
        self.command = [*command, "--store", store, "--output", str(self.sink),
                        "--data", str(folder / "data"), "--listen", "127.0.0.1:0"]
        self.started: list[Worker] = []
        self.running: list[Worker] = []

    def close(self) -> None:
        for worker in self.started:
            worker.process.kill()
            worker.process.wait()

    def events(self) -> list[Event]:
        return [event for worker in self.started for event in worker.events]

    def wait_for(self, what: str, condition: Callable[[], object]) -> None:
        deadline = time.monotonic() + PATIENCE_SECONDS
        while True:
            exited = [worker for worker in self.running if worker.process.poll() is not None]
            for worker in self.started:
                worker.read()
            if condition():
                return
            if exited:
                raise Failure(f"{exited[0].name} exited before {what}")
            if time.monotonic() > deadline:
                raise Failure(f"timed out waiting for {what}")
            time.sleep(0.1)

    def start(self, count: int, rate: int) -> None:
        for _ in range(count):
            seeds = [word for peer in self.running for word in ("--seed", peer.address)]
            worker = Worker(f"worker{len(self.started) + 1}",
                            [*self.command, *seeds, "--rate", str(rate)], self.folder)
            self.started.append(worker)
            self.running.append(worker)
            self.wait_for("its start", lambda: self.running[-1].address)

    def send(self, workers: list[Worker], number: signal.Signals) -> None:
        """Takes these workers out of the job with a signal."""
        for worker in workers:
            worker.process.send_signal(number)
        self.running = [worker for worker in self.running if worker not in workers]

    def kill(self, workers: list[Worker], query: str, may_miss: bool = False) -> int:
        """Aims for a moment when the query counts rows in the sink, and returns that count.
        If none comes, the workers survive only with may_miss."""
        deadline = time.monotonic() + (1 if may_miss else 5)
        with closing(sqlite3.connect(self.sink, timeout=60)) as sink:
            while True:
                sink.execute("BEGIN IMMEDIATE")
                [[rows]] = sink.execute(query)
                if rows or time.monotonic() > deadline:
                    if rows or not may_miss:
                        self.send(workers, signal.SIGKILL)
                    return int(rows)
                sink.rollback()
                time.sleep(0.002)

    def stop(self, workers: list[Worker]) -> None:
        self.send(workers, signal.SIGTERM)
        self.expect_clean_exit(workers)

    def expect_clean_exit(self, workers: list[Worker]) -> None:
        self.running = [worker for worker in self.running if worker not in workers]
        self.wait_for("an exit", lambda: all(each.process.poll() is not None for each in workers))
        for worker in workers:
            worker.read()
            if worker.process.returncode != 0:
                raise Failure(f"{worker.name} exited with status {worker.process.returncode}")

    def freeze(self, worker: Worker) -> None:
        """Holds SQLite's write locks meanwhile: a worker frozen with one would block all others."""
        files = [self.sink]
        if self.store.startswith("sqlite:"):
            files.append(Path(self.store.removeprefix("sqlite:")))
        with ExitStack() as locks:
            for file in files:
                database = locks.enter_context(closing(sqlite3.connect(file, timeout=60)))
                database.execute("BEGIN IMMEDIATE")
            self.send([worker], signal.SIGSTOP)
            os.waitid(os.P_PID, worker.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def thaw(self, worker: Worker) -> None:
        worker.process.send_signal(signal.SIGCONT)
        self.running.append(worker)
