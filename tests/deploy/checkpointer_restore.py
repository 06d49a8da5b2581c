# SPDX-License-Identifier: Apache-2.0
"""checkpointer_restore.py PROCESSOR backup|failover: the runbook's steps for a store that has gone
back, on SQLite with a backup and on PostgreSQL with an asynchronous standby."""
import shutil
import sqlite3
import sys
import time
from contextlib import closing

from postgres_pair import temporary_pair
from workers import Job, temporary_job

SKIPPED = 77


def renumber_and_start(job: Job) -> None:
    earlier = job.commits()
    job.tool("renumber")
    job.grow_to(2)
    restore = job.running[0].restored()[0]
    assert all(restore.generation > each.generation and restore.epoch > each.epoch
               for each in earlier), "a name has returned"


def expect_only_repeats(job: Job) -> None:
    job.finish()
    lost, repeated = job.lost_and_repeated()
    print(f"{lost} words are lost, {repeated} repeated")
    assert lost == 0 and repeated > 0


def backup(program: str) -> None:
    """The same backup is restored twice."""
    with temporary_job(program, "--interval-ms", "400", "--join-delay-ms", "300") as job:
        job.grow_to(1)
        store, copy = job.folder / "store.db", job.folder / "backup.db"
        with closing(sqlite3.connect(store, timeout=60)) as database:
            database.execute("VACUUM INTO ?", [str(copy)])
        job.grow_to(2)
        for _ in range(2):
            job.stop(job.running)
            for file in job.folder.glob("store.db*"):
                file.unlink()
            shutil.copy(copy, store)
            renumber_and_start(job)
        expect_only_repeats(job)


def failover(program: str) -> None:
    """The primary dies just after a commit that the standby lacks."""
    def next_commit() -> None:
        epoch = max(each.epoch for each in job.commits())
        job.wait_for("a commit", lambda: all(worker.events[-1].epoch > epoch for worker in workers))

    def refuses_to_go_on() -> bool:
        pages = [job.page(worker, "readyz") for worker in workers]
        return all(status == 503 and "the store has lost epoch" in body for status, body in pages)

    with temporary_pair() as servers:
        if not servers:
            sys.exit(SKIPPED)
        with temporary_job(program, "--interval-ms", "2000", store=servers.url) as job:
            job.grow_to(3)
            workers = list(job.running)
            servers.cut_replication()
            next_commit()
            servers.fail_over()
            job.wait_for("all are unready", refuses_to_go_on)

            events = len(job.events())
            end = time.monotonic() + 15  # longer than head_timeout
            job.wait_for("the time has passed", lambda: time.monotonic() > end)
            assert len(job.events()) == events and refuses_to_go_on()
            assert all("commit_lost" in {entry["event"] for entry in job.log(worker)}
                       for worker in workers)

            job.stop(workers)
            renumber_and_start(job)
            expect_only_repeats(job)


if __name__ == "__main__":
    {"backup": backup, "failover": failover}[sys.argv[2]](sys.argv[1])
