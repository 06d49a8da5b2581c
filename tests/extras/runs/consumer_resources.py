# SPDX-License-Identifier: Apache-2.0
"""Counts the threads and files of a worker with many partitions, under the usual limit of files."""
import os
import resource
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import NamedTuple

from consumer_rig import Copy, Stage, Topic, expect
from sessions.connectors import Broker

PARTITIONS = 128
FILE_LIMIT = 1024
MAX_THREADS, MAX_FILES = 150, 512


class Usage(NamedTuple):
    threads: int
    files: int

    def __str__(self) -> str:
        return f"{self.threads} threads and {self.files} files"


def usage_of(pid: int) -> Usage:
    return Usage(len(os.listdir(f"/proc/{pid}/task")), len(os.listdir(f"/proc/{pid}/fd")))


def peak_of(samples: list[Usage]) -> Usage:
    return Usage(max(each.threads for each in samples), max(each.files for each in samples))


@contextmanager
def sampling(pid: int) -> Iterator[list[Usage]]:
    samples = [usage_of(pid)]
    is_over = threading.Event()

    def sample() -> None:
        while not is_over.wait(0.01):
            samples.append(usage_of(pid))

    with ThreadPoolExecutor(1) as pool:
        sampler = pool.submit(sample)
        try:
            yield samples
        finally:
            is_over.set()
            sampler.result()


def copy_through_restores(job: Copy) -> None:
    """A second worker joins and leaves, so the first loses groups and regains them."""
    def copy_row_of_each_partition(members: int) -> None:
        job.wait_for(f"{members} members", lambda: len(job.running[0].status().members) == members)
        first = job.topic.written
        rows = "".join(f"{each} {first + each}\n" for each in range(PARTITIONS))
        job.topic.stage.broker.run("write", job.topic.name, given=rows)
        job.topic.written += PARTITIONS
        expect(sorted(map(int, job.await_rows(job.topic.written))),
               list(range(job.topic.written)), "the output")

    copy_row_of_each_partition(members=1)
    job.start(1)
    copy_row_of_each_partition(members=2)
    job.stop(job.running[1:])
    copy_row_of_each_partition(members=1)


def count(program: str, broker: Broker, shares: bool, folder: Path) -> None:
    """Without shared transactions, three brokers take more files than the worker may open."""
    with ExitStack() as held:
        topic = Topic(Stage(program, broker, "source", folder, held), f"resources{int(shares)}")
        topic.run("grow", PARTITIONS)
        job = Copy(topic, "--connections", "4", "--shares-transactions", str(int(shares)))
        job.start(1)
        pid = job.running[0].process.pid
        _, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.prlimit(pid, resource.RLIMIT_NOFILE, (FILE_LIMIT, hard_limit))
        with sampling(pid) as samples:
            if shares:
                copy_through_restores(job)
            else:
                job.wait_for("a warning that names the option",
                             lambda: job.has_logged("shares_transactions"))
        peak = peak_of(samples)
        print(f"{'shared transactions' if shares else 'a transaction for each group'}: "
              f"at most {peak}, in the end {samples[-1]}", flush=True)
        if shares:
            expect(peak.threads <= MAX_THREADS and peak.files <= MAX_FILES, True,
                   f"the worker stays within {Usage(MAX_THREADS, MAX_FILES)}")
