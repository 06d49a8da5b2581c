# SPDX-License-Identifier: Apache-2.0
"""The workers of one job, as their status pages show them."""
import itertools
import json
import os
import time
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import NamedTuple

from processes import Failure, Process, Processes

from .connectors import Sink

GOSSIP_PORT, STATUS_PORT = 27117, 29117
worker_numbers = itertools.count(1)


class Status(NamedTuple):
    generation: int = 0
    members: frozenset[str] = frozenset()
    epoch: int = 0


class Worker(Process):
    def __init__(self, name: str, command: list[str], folder: Path) -> None:
        # Each has a loopback address of its own, so that nothing competes for its ports.
        number = os.getpid() % 2**12 * 2**11 + next(worker_numbers) % 2**11
        self.host = f"127.{128 + (number >> 16)}.{number >> 8 & 255}.{number & 255}"
        super().__init__(name, [*command, "--listen", f"{self.host}:{GOSSIP_PORT}", "--status",
                                f"{self.host}:{STATUS_PORT}", "--log-format", "text"],
                         folder, cwd=folder)

    def status(self) -> Status:
        page = HTTPConnection(self.host, STATUS_PORT, timeout=5)
        try:
            page.request("GET", "/status")
            found = json.load(page.getresponse())["checkpointer"]
            return Status(found["generation"], frozenset(found["members"]), found["epoch"])
        except (OSError, HTTPException):  # it does not serve yet
            return Status()
        finally:
            page.close()


class Job(Processes[Worker]):
    def __init__(self, command: list[str], folder: Path, databases: list[Path]) -> None:
        super().__init__([folder / "checkpoints.db", *databases])
        self.command = command
        self.folder = folder
        self.status = Status()  # the last that was seen to work

    def start(self, count: int, *options: str) -> None:
        for _ in range(count):
            seeds = [word for peer in self.running
                     for word in ("--seed", f"{peer.host}:{GOSSIP_PORT}")]
            self.track(Worker(f"worker{len(self.started) + 1}", [*self.command, *seeds, *options],
                              self.folder))

    def expect_progress(self, sink: Sink, sessions: int, is_new: bool = True) -> str:
        """Proves that a fault took effect, and that input remained even after the recovery: a new
        generation of exactly the running workers commits and delivers more, but not all."""
        names = {worker.name for worker in self.running}
        least = self.status.generation + is_new

        def works(epoch: int) -> bool:
            seen = [worker.status() for worker in self.running]
            self.status = min(seen, key=lambda each: each.epoch)
            return all(each.members == names and each.epoch >= epoch
                       and each.generation == self.status.generation >= least for each in seen)

        self.wait_for(f"a generation of {', '.join(sorted(names))}", lambda: works(0))
        first = self.status.epoch
        self.wait_for("two commits", lambda: works(first + 2))
        before = sink.count()
        self.wait_for("further output", lambda: sink.count() > before)
        count = sink.count()
        if count > 0.9 * sessions:
            raise Failure("the input has ended before the last fault")
        return (f"generation {self.status.generation}, {len(names)} workers, epoch "
                f"{self.status.epoch}: {count:,} sessions, {1 - count / sessions:.0%} remain")


class Narrator:
    def __init__(self, prefix: str = "") -> None:
        self.prefix = prefix
        self.began = time.monotonic()

    def __call__(self, label: str, text: str) -> None:
        seconds = time.monotonic() - self.began
        print(f"{self.prefix}{seconds:5.1f} s  {label:10}  {text}\n", end="", flush=True)
