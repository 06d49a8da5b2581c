# SPDX-License-Identifier: Apache-2.0
"""A PostgreSQL primary with an asynchronous standby. Both listen only in their folder."""
from __future__ import annotations

import os
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from members import wait_until

PORTS = {"primary": 5432, "standby": 5433}
USER = "postgres" if os.getuid() == 0 else None  # it refuses root


class Pair:
    def __init__(self, programs: Path, folder: str) -> None:
        self.programs, self.folder = programs, folder
        self.servers: dict[str, subprocess.Popen] = {}
        self.url = (f"postgresql://?host={folder},{folder}&user=joinery&dbname=postgres"
                    f"&port={PORTS['primary']},{PORTS['standby']}")

    def run(self, program: str, *arguments: str, check: bool = True) -> str:
        return subprocess.run([self.programs / program, *arguments], check=check, cwd=self.folder,
                              user=USER, capture_output=True, text=True).stdout.strip()

    def where(self, name: str) -> str:
        return f"host={self.folder} port={PORTS[name]} user=joinery dbname=postgres"

    def sql(self, name: str, text: str) -> str:
        return self.run("psql", "-XAt", self.where(name), "-c", text, check=False)

    def launch(self, name: str) -> None:
        self.servers[name] = subprocess.Popen(
            [self.programs / "postgres", "-D", name, "-k", self.folder, "-h", "", "-p",
             str(PORTS[name]), "-c", "log_min_messages=panic"], cwd=self.folder, user=USER)
        wait_until(f"the {name} answers", lambda: self.sql(name, "SELECT 1") == "1")

    def start(self) -> None:
        self.run("initdb", "--no-sync", "-A", "trust", "-U", "joinery", "-E", "UTF8", "--locale=C",
                 "-D", "primary")
        self.launch("primary")
        self.run("pg_basebackup", "--no-sync", "--write-recovery-conf", "--checkpoint=fast",
                 "-d", self.where("primary"), "-D", "standby")
        self.launch("standby")

    def crash(self, name: str) -> None:
        self.servers[name].send_signal(signal.SIGQUIT)
        self.servers[name].wait()

    def close(self) -> None:
        for name in self.servers:
            self.crash(name)

    def cut_replication(self) -> None:
        self.sql("standby", "ALTER SYSTEM SET primary_conninfo = ''")
        self.sql("standby", "SELECT pg_reload_conf()")
        wait_until("the standby is cut off",
                   lambda: self.sql("primary", "SELECT count(*) FROM pg_stat_replication") == "0")

    def fail_over(self) -> None:
        self.crash("primary")
        assert self.sql("standby", "SELECT pg_promote()") == "t"


@contextmanager
def temporary_pair() -> Iterator[Pair | None]:
    """None if PostgreSQL is not installed."""
    initdb = max(Path("/usr/lib/postgresql").glob("*/bin/initdb"), default=None)
    if not initdb:
        print("SKIPPED: it needs PostgreSQL, see scripts/setup", flush=True)
        yield None
        return
    with ExitStack() as undo:
        folder = undo.enter_context(tempfile.TemporaryDirectory(prefix="joinery-postgres-"))
        if USER:
            shutil.chown(folder, USER)
        pair = Pair(initdb.parent, folder)
        undo.callback(pair.close)
        pair.start()
        yield pair
