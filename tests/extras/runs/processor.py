# SPDX-License-Identifier: Apache-2.0
"""Runs the faults of scripts/demo --checkpoints on a server of its own."""
import argparse
import os
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import servers

ROOT = Path(__file__).resolve().parents[3]
SKIPPED = 77


@contextmanager
def store_options(kind: str, s3_tool: str) -> Iterator[list[str]]:
    if kind == "postgres":
        with servers.postgres() as where:
            if not where:
                sys.exit(SKIPPED)
            yield ["--store", "postgresql://?" + where[0].replace(" ", "&")]
    elif kind == "s3":
        with subprocess.Popen([s3_tool], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              text=True) as server:
            assert server.stdout
            url, key, secret = server.stdout.readline().split() or sys.exit(server.wait())
            for name in [name for name in os.environ if name.startswith("AWS_")]:
                del os.environ[name]
            os.environ.update(AWS_ACCESS_KEY_ID=key, AWS_SECRET_ACCESS_KEY=secret, no_proxy="*")
            yield ["--store", url]
    else:
        yield []


def run(command: list[str], seed: int) -> bool:
    done = subprocess.run([*command, "--seed", str(seed)], stdout=subprocess.PIPE, text=True)
    print(f"seed {seed}: {done.stdout}", flush=True)
    return done.returncode == 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("store", choices=["sqlite", "postgres", "s3"])
    parser.add_argument("processor")
    parser.add_argument("s3_tool", nargs="?", default="joinery_s3_tool")
    parser.add_argument("--runs", type=int, default=1)
    parser.add_argument("--parallel", type=int, default=1)
    given = parser.parse_args()

    demo = [sys.executable, "-B", str(ROOT / "examples/demos/checkpoints/demo.py"),
            given.processor, str(ROOT / "docs/extras")]
    with store_options(given.store, given.s3_tool) as store:
        with ThreadPoolExecutor(given.parallel) as pool:
            right = sum(pool.map(lambda seed: run(demo + store, seed), range(1, given.runs + 1)))
    print(f"{right} of {given.runs} runs are right")
    return 0 if right == given.runs else 1


if __name__ == "__main__":
    sys.exit(main())
