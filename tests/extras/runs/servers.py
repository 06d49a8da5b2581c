# SPDX-License-Identifier: Apache-2.0
"""The servers that all runs of a live job share. Only this machine can reach them."""
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from pathlib import Path


@contextmanager
def kafka(tool: Path) -> Iterator[list[str]]:
    broker = subprocess.Popen([tool, "broker"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              text=True)
    try:
        address = broker.stdout.readline().strip()
        if not address:
            sys.exit(broker.wait())
        yield [address]
    finally:
        broker.stdin.close()
        broker.wait()


@contextmanager
def postgres() -> Iterator[list[str]]:
    """Nothing if it is not installed."""
    initdb = max(Path("/usr/lib/postgresql").glob("*/bin/initdb"), default=None)
    if not initdb:
        print("SKIPPED: it needs PostgreSQL, see scripts/setup", flush=True)
        yield []
        return
    with tempfile.TemporaryDirectory(prefix="joinery-postgres-") as folder:
        how = {"cwd": folder, "user": "postgres" if os.getuid() == 0 else None}  # it refuses root
        if how["user"]:
            shutil.chown(folder, how["user"])
        subprocess.run([initdb, "--no-sync", "-A", "trust", "-U", "joinery", "-E", "UTF8",
                        "--locale=C", "-D", "data"], check=True, stdout=subprocess.DEVNULL, **how)
        server = subprocess.Popen([initdb.with_name("postgres"), "-D", "data", "-k", folder, "-h",
                                   "", "-c", "log_min_messages=panic"], **how)
        where = f"host={folder} user=joinery dbname=postgres"
        try:
            while subprocess.run([initdb.with_name("pg_isready"), "-qd", where]).returncode != 0:
                if server.poll() is not None:
                    sys.exit("PostgreSQL does not start")
                time.sleep(0.1)
            yield [where]
        finally:
            server.send_signal(signal.SIGQUIT)
            server.wait()


def servers_for(kind: str, programs: list[Path]) -> AbstractContextManager[list[str]]:
    """Their addresses, which the job gets behind its programs."""
    if kind == "live_kafka":
        return kafka(programs[-1])
    return postgres() if kind == "live_logs" else nullcontext([])
