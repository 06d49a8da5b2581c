# SPDX-License-Identifier: Apache-2.0
"""Three workers run each query, one is killed on the way, and the table equals a sequential pass.

usage: test.py NEXMARK SEQUENTIAL [SEED]
"""

import contextlib
import pathlib
import random
import socket
import sqlite3
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

QUERIES = ["q1", "q5", "q7", "q8", "q17"]
EVENTS, DENSITY, RATE = 20_000, 200, 4_000


def free_ports(count: int) -> list[int]:
    with contextlib.ExitStack() as stack:
        sockets = [stack.enter_context(socket.socket(type=socket.SOCK_DGRAM)) for _ in range(count)]
        for each in sockets:
            each.bind(("127.0.0.1", 0))
        return [each.getsockname()[1] for each in sockets]


def table(database: pathlib.Path, query: str) -> list[str]:
    with contextlib.closing(sqlite3.connect(f"file:{database}?mode=ro", uri=True)) as db:
        return sorted("|".join(map(str, row)) for row in db.execute(f"SELECT * FROM {query}"))


def wait_for_rows(database: pathlib.Path, query: str, count: int) -> None:
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline:
        with contextlib.suppress(sqlite3.OperationalError):  # no table yet
            if len(table(database, query)) >= count:
                return
        time.sleep(0.05)
    raise TimeoutError(f"{query}: fewer than {count} rows")


def check(query: str, ports: list[int], seed: int) -> None:
    nexmark, sequential = sys.argv[1:3]
    printed = subprocess.check_output([sequential, query, str(EVENTS), str(DENSITY)], text=True)
    expected = printed.splitlines()
    draw = random.Random(f"{seed} {query}")
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        database = pathlib.Path(folder, "results.db")
        common = f"--query {query} --events {EVENTS} --density {DENSITY} --rate {RATE} --copies 2"
        common += " --expect 3 --emit-every 100 --checkpoint-every 500"
        common += f" --start {int(time.time() * 1000) + 500}"
        common += "".join(f" --seed 127.0.0.1:{port}" for port in ports)
        workers = []
        for port in ports:
            own = f"--name {query}-{port} --listen 127.0.0.1:{port} --database {database.name}"
            worker = subprocess.Popen([nexmark, *common.split(), *own.split()], cwd=folder)
            stack.callback(worker.wait)
            stack.callback(worker.kill)
            workers.append(worker)
        wait_for_rows(database, query, 1 + draw.randrange(len(expected) // 3))
        victim = workers.pop(draw.randrange(3))
        victim.kill()
        assert victim.wait() == -9, f"{query}: a worker ended before it was killed"
        assert all(worker.wait(120) == 0 for worker in workers), f"{query}: a worker failed"
        found = table(database, query)
    odd = sorted(set(found) ^ set(expected))[:5]
    assert found == expected, f"{query}: {len(found)} rows for {len(expected)}, such as {odd}"
    print(f"{query}: {len(found)} rows, as in the sequential pass")


def main() -> None:
    sys.argv[1:3] = [str(pathlib.Path(each).resolve()) for each in sys.argv[1:3]]
    seed = int(sys.argv[3]) if len(sys.argv) > 3 else 1
    print(f"seed {seed}", flush=True)
    ports = free_ports(3 * len(QUERIES))
    with ThreadPoolExecutor(len(QUERIES)) as pool:
        runs = [pool.submit(check, q, ports[3 * i :][:3], seed) for i, q in enumerate(QUERIES)]
    failures = [run.exception() for run in runs if run.exception()]
    sys.exit("\n".join(map(repr, failures)) or 0)


if __name__ == "__main__":
    if len(sys.argv) not in (3, 4):
        sys.exit(__doc__)
    main()
