# SPDX-License-Identifier: Apache-2.0
"""Workers of examples/processor with status pages. It builds on examples/demos/checkpoints."""
import json
import signal
import sqlite3
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from cluster import Cluster, Event, Worker
from members import DEPLOY, ask, free_addresses
from sequential import count_words, files_in

INPUT = DEPLOY.parent / "docs/extras"
RATE = sum(path.stat().st_size for path in files_in(INPUT)) // 2000  # it outlasts any test


class Job(Cluster):
    def __init__(self, program: str, options: list[str], store: str, folder: Path,
                 source: Path = INPUT) -> None:
        self.source = source
        self.store = store or f"sqlite:{folder}/store.db"
        super().__init__([program, "--input", str(source), "--timer-ms", "300", *options],
                         self.store, folder)
        self.program = program
        self.status_addresses: dict[str, str] = {}

    def add(self, rate: int = RATE) -> Worker:
        [address] = free_addresses(1)
        seeds = [word for peer in self.running for word in ("--seed", peer.address)]
        worker = Worker(f"worker{len(self.started) + 1}",
                        [*self.command, *seeds, "--rate", str(rate), "--status", address,
                         "--log-format", "json"], self.folder)
        self.status_addresses[worker.name] = address
        self.started.append(worker)
        self.running.append(worker)
        self.wait_for("its start", lambda: worker.address)
        return worker

    def grow_to(self, count: int) -> None:
        """Returns when a generation of that many has committed twice."""
        def has_committed(worker: Worker) -> bool:
            restores = worker.restored()
            return (bool(restores) and restores[-1].members == count and
                    worker.events[-1].epoch >= restores[-1].epoch + 2)

        while len(self.running) < count:
            self.add()
        self.wait_for("two commits", lambda: all(map(has_committed, self.running)))

    def finish(self) -> None:
        """Suspends the job, and reads the rest of its input at full speed."""
        self.stop(self.running)
        self.expect_clean_exit([self.add(rate=0)])

    def page(self, worker: Worker, path: str) -> tuple[int, str]:
        return ask(f"http://{self.status_addresses[worker.name]}/{path}")

    def log(self, worker: Worker) -> list[dict]:
        lines = (self.folder / f"{worker.name}.log").read_text().split("\n")[:-1]
        return [json.loads(line) for line in lines]

    def commits(self) -> list[Event]:
        return [event for event in self.events() if event.kind == "committed"]

    def tool(self, *arguments: str) -> None:
        subprocess.run([self.program, "checkpoints", self.store, "words", *arguments], check=True)

    def lost_and_repeated(self) -> tuple[int, int]:
        """Words in the sink, against a sequential count."""
        with closing(sqlite3.connect(self.sink)) as sink:
            found = Counter(dict(sink.execute("SELECT word, sum(count) FROM counts GROUP BY 1")))
        expected = count_words(self.source)
        return sum((expected - found).values()), sum((found - expected).values())


@contextmanager
def temporary_job(program: str, *options: str, store: str = "",
                  source: Path = INPUT) -> Iterator[Job]:
    """All its processes are killed at the end; after a failure their logs are shown."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with tempfile.TemporaryDirectory() as folder:
        with closing(Job(program, list(options), store, Path(folder), source)) as job:
            try:
                yield job
            except Exception:
                for log in sorted(job.folder.glob("*.log")):
                    print(log.name, log.read_text()[-3000:], sep="\n")
                raise
