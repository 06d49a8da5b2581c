# SPDX-License-Identifier: Apache-2.0
"""job_backup.py PROGRAM [SEED]: live_windows is backed up and restored while its input grows."""
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

from live_jobs import HEADER, fields, live_logs, psql
from runs import PATIENCE, process
from servers import postgres

# The job drops the checkpoints of the snapshot before this pg_dump begins.
LATE_DUMP = """#!/bin/sh
case "$*" in *sesame*) exit 1;; esac
test "$PGPASSWORD" = sesame -a ! -e no-dump || exit 1
touch dumping
while test -e dumping; do sleep 0.1; done
exec {} "$@"
"""


class Case(NamedTuple):
    title: str
    sink: str
    workers: int
    is_encrypted: bool = False
    has_archive: bool = False
    is_nightly: bool = False


CASES = [
    Case("one worker with SQLite catches up exactly from a backup", "sqlite", 1),
    Case("three workers with PostgreSQL and encrypted folders do, however late the dump",
         "postgres", 3, is_encrypted=True),
    Case("two workers with files do, from a backup of their archive", "files", 2, has_archive=True),
    Case("the backup after a nightly run needs no processed input", "sqlite", 1, is_nightly=True),
    Case("nor does that of its archive", "sqlite", 1, has_archive=True, is_nightly=True),
]


def contents(folder):
    return {each: each.read_bytes() for each in folder.rglob("*") if each.is_file()}


class restored_job(live_logs):
    def __init__(self, case, seed, folder, program, server):
        super().__init__(random.Random(seed), folder, "", program)
        self.case, self.server = case, server
        self.tuning |= {"emit-ms": 100, "checkpoint-ms": 200, "threads": 1, "shards": 2,
                        "expect": case.workers, "copies": min(2, case.workers)}
        self.place = "out.db" if case.sink == "sqlite" else "out"
        if case.sink == "postgres":
            self.place = self.postgres = f"{server} dbname=job password=sesame"
            psql(server, "CREATE DATABASE job")
            psql(self.postgres, self.TABLES)
            (folder / "pg_dump").write_text(LATE_DUMP.format(shutil.which("pg_dump")))
            (folder / "pg_dump").chmod(0o700)
        if case.is_encrypted:
            (folder / "at-rest.keys").touch(0o600)
            (folder / "at-rest.keys").write_text("5a" * 32)
        if case.has_archive:
            (folder / "archive.name").write_text("first")
        host = f"127.{200 + CASES.index(case)}.{os.getpid() // 250 % 250}.{1 + os.getpid() % 250}"
        addresses = [f"{host}:{7117 + i}" for i in range(case.workers)]
        self.all = [process(self, f"w{i}", at, addresses) for i, at in enumerate(addresses)]
        self.folders = [f"data/{each.name}" for each in self.all]

    def command(self, name, address, others):
        return super().command(name, address, others)[:-2] + [f"--{self.case.sink}", self.place]

    def read(self, output):
        if self.postgres:  # a dump does not keep the order of commits
            return sorted(super().read(output))
        if self.case.sink == "sqlite":
            return super().read(output)
        table = output.replace("dead", "joinery_dead")
        rows = [fields(line, ",") for each in self.folder.glob(f"out/*/{table}.csv")
                for line in each.read_text().split("\n")[:-1]]
        return [(row[1], row[2], row[0]) for row in rows] if output == "dead_letters" else rows

    def wait(self, condition, otherwise):
        until = time.monotonic() + PATIENCE
        while not condition():
            assert time.monotonic() < until, otherwise
            time.sleep(0.1)

    def start_tool(self, *words, place=None):
        return subprocess.Popen([self.program, "tool", self.case.sink, place or self.place, *words],
                                env=os.environ | {"PATH": f"{self.folder}:{os.environ['PATH']}"},
                                cwd=self.folder, stderr=subprocess.PIPE, text=True)

    def tool(self, *words, refusal=None):
        running = self.start_tool(*words)
        said = running.communicate()[1]
        assert running.returncode == (1 if refusal else 0) and (refusal or "") in said, said
        return said

    def outlive(self, checkpoints):
        names = {each.name for each in self.folder.glob(checkpoints)}
        assert names
        self.wait(lambda: names - {each.name for each in self.folder.glob("data/*/cut-*")},
                  "the job drops no checkpoint")

    def archive_is_ahead(self):
        trial = self.start_tool("restore", "b", *self.folders, place="b/sink")
        return "later checkpoints" in trial.communicate()[1]

    def archive_has_checkpoint(self):
        """Until then a backup rightly has none, and its restore replays all input."""
        self.tool("backup", "trial")
        found = list(self.folder.glob("trial/checkpoints/cut-*"))
        shutil.rmtree(self.folder / "trial")
        return found

    def back_up(self):
        self.wait(lambda: list(self.folder.glob("data/*/cut-*")), "no checkpoint")
        self.outlive("data/*/cut-*")
        self.wait(lambda: self.read("windows"), "no window")
        if self.case.sink == "files":
            self.wait(lambda: len(list(self.folder.glob("out/*/records.csv"))) == len(self.inputs),
                      "a partition has not begun")
        if self.case.has_archive:
            self.wait(self.archive_has_checkpoint, "the archive gets no checkpoint")
        running = self.start_tool("backup", "b/", *([] if self.case.has_archive else self.folders))
        self.helpers.append(running)
        if self.postgres:
            self.wait(lambda: running.poll() or (self.folder / "dumping").exists(), "no dump")
            self.outlive("b.*/checkpoints/cut-*")
            (self.folder / "dumping").unlink()
        said = running.communicate()[1]
        assert running.returncode == 0 and all("newest" in line for line in said.splitlines()), said
        self.outlive("b/checkpoints/cut-*")
        for each in self.folder.glob("b/checkpoints/cut-*"):
            assert each.read_bytes().startswith(b"JC\1") != self.case.is_encrypted

    def a_failed_backup_leaves_nothing_and_keeps_the_last(self):
        last = contents(self.folder / "b")
        self.tool("backup", "b", *self.folders, refusal="a new folder")
        if self.case.sink == "sqlite":
            self.tool("backup", "c", "data", refusal="Name the folders of all workers")
        if self.postgres:
            (self.folder / "no-dump").touch()
            self.tool("backup", "c", *self.folders, refusal="pg_dump has failed")
        assert contents(self.folder / "b") == last and not list(self.folder.glob("c*"))

    def restore_sink(self):
        if self.postgres:
            psql(self.server, "DROP DATABASE job WITH (FORCE); CREATE DATABASE job")
            command = ["pg_restore", "--single-transaction", "-d", self.place, "b/sink"]
        else:
            for each in list(self.folder.glob("out*")):
                each.rename(each.with_name("old-" + each.name))
            command = ["cp", "-a", "b/sink", self.place]
        self.tool("restore", "b", "new", refusal="restore the sink from b/sink")
        subprocess.run(command, cwd=self.folder, check=True)

    def a_restore_that_does_not_fit_is_refused_and_erases_nothing(self):
        before = contents(self.folder / "data")
        self.tool("restore", "b", "new", refusal="restore the sink from b/sink")
        self.restore_sink()
        if self.case.has_archive:
            self.tool("restore", "b", "new", refusal="a new name")
            (self.folder / "archive.name").write_text("second")
        self.tool("restore", "b", "new", *self.folders, refusal="move it away")
        shutil.copytree(self.folder / "b", self.folder / "damaged")
        victim = next(self.folder.glob("damaged/checkpoints/cut-*"))
        victim.write_bytes(victim.read_bytes()[:-1])
        self.tool("restore", "damaged", "new", refusal="another backup")
        assert contents(self.folder / "data") == before and not (self.folder / "new").exists()

    def run(self):
        for each in self.all:
            each.start()
        self.writer.start()
        self.back_up()
        self.a_failed_backup_leaves_nothing_and_keeps_the_last()
        if self.case.has_archive:
            self.wait(self.archive_is_ahead, "the archive gets no later checkpoint")
        for each in self.all:
            each.kill()
        self.a_restore_that_does_not_fit_is_refused_and_erases_nothing()
        for each in self.folders:
            shutil.rmtree(self.folder / each)
        self.tool("restore", "b", *self.folders)
        for each in self.all:
            each.start()
        self.finish(self.all, time.monotonic() + PATIENCE)
        self.check()


class nightly_job(restored_job):
    def run_once(self, failure=None, **changes):
        command = list(self.all[0].command)
        for name, value in (changes | {"checkpoint-ms": 600_000}).items():
            command[command.index(f"--{name}") + 1] = str(value)
        command += ["--until-caught-up", "--patience-ms", "100" if failure else "500"]
        done = subprocess.run(command, cwd=self.folder, text=True,
                              stderr=subprocess.PIPE, timeout=PATIENCE)
        assert done.returncode == (1 if failure else 0), done.stderr
        assert not failure or failure in done.stderr.partition("gave_up")[2], done.stderr

    def night(self):
        for p in range(len(self.inputs)):
            self.log(p).write_text(HEADER)
            self.add(p, self.now, 1)
            self.flush(p, is_last=True)
        self.run_once()
        for p in range(len(self.inputs)):
            self.log(p).unlink()

    def a_run_that_needs_an_operator_fails(self):
        self.run_once(shards=3, failure="need a new sink")
        self.run_once(partitions=4, failure="waits for its source")

    def run(self):
        self.all[0].log.touch()
        self.night()
        assert self.tool("backup", "b", *([] if self.case.has_archive else self.folders)) == ""
        if self.case.has_archive:
            (self.folder / "archive.name").write_text("second")
        else:
            self.tool("backup", "c", "data", refusal="Name the folders of all workers")
            next(self.folder.glob("data/*/cut-*")).unlink()
            assert "lacks its newest checkpoint" in self.tool("backup", "c", *self.folders)
        shutil.rmtree(self.folder / "data")
        self.restore_sink()
        self.tool("restore", "b", *self.folders)
        next(self.folder.glob("b/checkpoints/cut-*")).unlink()
        self.tool("restore", "b", "new", refusal="another backup")
        self.night()
        self.counters["row of records"] = len(self.read("records"))
        assert sorted(self.read("records")) == [each[:2] for log in self.inputs for each in log]
        if not self.case.has_archive:
            self.a_run_that_needs_an_operator_fails()


def play(case, seed, program, server):
    with tempfile.TemporaryDirectory(prefix="joinery-backup-") as folder:
        kind = nightly_job if case.is_nightly else restored_job
        job = kind(case, seed, Path(folder), Path(program).resolve(), server)
        try:
            job.run()
        except Exception:
            print("WRONG:", case.title, *(each.log.read_text() for each in job.all), sep="\n")
            raise
        finally:
            for each in job.all:
                each.kill()
            job.close()
    print(f"{case.title}: {job.counters['row of records']} records", flush=True)


def main(program, seed="1"):
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    with postgres() as servers, ThreadPoolExecutor(len(CASES)) as pool:
        plays = [pool.submit(play, case, seed + case.sink, program, "".join(servers))
                 for case in CASES if servers or case.sink != "postgres"]
        for each in plays:
            each.result()


if __name__ == "__main__":
    main(*sys.argv[1:])
