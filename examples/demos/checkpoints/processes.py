# SPDX-License-Identifier: Apache-2.0
"""The worker processes of a demo, and the folder that they run in."""
from __future__ import annotations

import os
import shutil
import signal
import sqlite3
import subprocess
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack, closing
from pathlib import Path

PATIENCE_SECONDS = 120


class Failure(Exception):
    pass


class Process:
    def __init__(self, name: str, command: list[str], folder: Path,
                 cwd: Path | None = None) -> None:
        self.name = name
        self.output = folder / f"{name}.out"
        self.log = folder / f"{name}.log"
        with self.output.open("w") as out, self.log.open("w") as log:
            self.process = subprocess.Popen([*command, "--name", name], stdout=out, stderr=log,
                                            cwd=cwd)

    def read(self) -> None:
        """Takes in what it has printed."""


class Processes[P: Process]:
    def __init__(self, databases: list[Path]) -> None:
        self.databases = databases  # of SQLite, which they share
        self.started: list[P] = []
        self.running: list[P] = []

    def close(self) -> None:
        for worker in self.started:
            worker.process.kill()
            worker.process.wait()

    def track(self, worker: P) -> None:
        self.started.append(worker)
        self.running.append(worker)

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

    def send(self, workers: list[P], number: signal.Signals) -> None:
        """Takes these workers out of the job with a signal."""
        for worker in workers:
            worker.process.send_signal(number)
        self.running = [worker for worker in self.running if worker not in workers]

    def stop(self, workers: list[P]) -> None:
        self.send(workers, signal.SIGTERM)
        self.expect_clean_exit(workers)

    def expect_clean_exit(self, workers: list[P]) -> None:
        self.running = [worker for worker in self.running if worker not in workers]
        self.wait_for("an exit", lambda: all(each.process.poll() is not None for each in workers))
        for worker in workers:
            worker.read()
            if worker.process.returncode != 0:
                raise Failure(f"{worker.name} exited with status {worker.process.returncode}")

    def freeze(self, worker: P) -> None:
        """Holds SQLite's write locks meanwhile: a worker frozen with one would block all others."""
        with ExitStack() as locks:
            for file in self.databases:
                database = locks.enter_context(closing(sqlite3.connect(file, timeout=60)))
                database.execute("BEGIN IMMEDIATE")
            self.send([worker], signal.SIGSTOP)
            os.waitid(os.P_PID, worker.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def thaw(self, worker: P) -> None:
        worker.process.send_signal(signal.SIGCONT)
        self.running.append(worker)


def play_in_folder(run: Callable[[Path], None], keep: bool) -> int:
    """Returns the exit status. The temporary folder stays after a failure."""
    folder = Path(tempfile.mkdtemp(prefix="joinery-checkpoints-"))
    try:
        run(folder)
        return 0
    except (Failure, OSError) as failure:
        for log in sorted(folder.rglob("*.log")):
            keep = True
            print(f"\n{log.name}:", *log.read_text().splitlines()[-10:], sep="\n  ")
        print(f"FAILED: {failure}")
        return 1
    except KeyboardInterrupt:
        return 130
    finally:
        if keep:
            print(f"The databases and logs are in {folder}")
        else:
            shutil.rmtree(folder)
