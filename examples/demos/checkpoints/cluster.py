# SPDX-License-Identifier: Apache-2.0
"""The processes of examples/processor, and what they print."""
import signal
import sqlite3
import time
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

from processes import Process, Processes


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


class Worker(Process):
    def __init__(self, name: str, command: list[str], folder: Path) -> None:
        super().__init__(name, command, folder)
        self.address = ""
        self.events: list[Event] = []
        self.lines_read = 0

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


class Cluster(Processes[Worker]):
    def __init__(self, command: list[str], store: str, folder: Path) -> None:
        self.folder = folder
        self.sink = folder / "counts.db"
        self.command = [*command, "--store", store, "--output", str(self.sink),
                        "--data", str(folder / "data"), "--listen", "127.0.0.1:0"]
        stores = [Path(store.removeprefix("sqlite:"))] if store.startswith("sqlite:") else []
        super().__init__([self.sink, *stores])

    def events(self) -> list[Event]:
        return [event for worker in self.started for event in worker.events]

    def start(self, count: int, rate: int) -> None:
        for _ in range(count):
            seeds = [word for peer in self.running for word in ("--seed", peer.address)]
            self.track(Worker(f"worker{len(self.started) + 1}",
                              [*self.command, *seeds, "--rate", str(rate)], self.folder))
            self.wait_for("its start", lambda: self.running[-1].address)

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
