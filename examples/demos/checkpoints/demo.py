# SPDX-License-Identifier: Apache-2.0
"""Runs examples/processor through faults. Exit status 1 unless its output is exact."""
import argparse
import signal
import sqlite3
import subprocess
import sys
from contextlib import closing
from pathlib import Path

from checks import check_sink, check_summaries
from cluster import Cluster
from processes import Failure, play_in_folder
from sequential import count_words, files_in
from story import INTERVAL_MS, Story

INPUT_SECONDS = 90  # for four throttled workers: several times what the faults take
MIN_WORDS = 2000


def run(program: str, source: Path, store: str, seed: int, folder: Path) -> None:
    expected = count_words(source)
    words = sum(expected.values())
    if words < MIN_WORDS:
        raise Failure(f"{source} must be a folder with at least {MIN_WORDS:,} words")
    sizes = [path.stat().st_size for path in files_in(source)]
    print(f"Counting the words of {source}: {len(sizes):,} files, {sum(sizes):,} bytes\n")

    job = folder.name
    command = [program, "--input", str(source), "--job", job, "--min-members", "3",
               "--interval-ms", str(INTERVAL_MS), "--timer-ms", "300",
               "--head-timeout-ms", "3000", "--join-delay-ms", "300"]
    with closing(Cluster(command, store, folder)) as cluster:
        story = Story(cluster, words, seed)
        story.play(rate=sum(sizes) // (4 * INPUT_SECONDS))

    with closing(sqlite3.connect(cluster.sink)) as sink:
        results = [*check_sink(sink, expected, story.generation),
                   *check_summaries(sink, expected, cluster.events())]
    verify = subprocess.run([program, "checkpoints", store, job, "verify"], stdout=subprocess.PIPE)
    results.append((verify.returncode == 0, "the last checkpoint is intact in the store"))

    print(f"\nA sequential program counts {words:,} words, {len(expected):,} of them distinct:")
    for holds, text in results:
        print(f"  {'ok' if holds else 'WRONG':6}  {text}")
    if not all(holds for holds, _ in results):
        raise Failure("the result is wrong")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("input", type=Path)
    parser.add_argument("--store", help="a URL; the default is a temporary SQLite file")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--keep", action="store_true", help="keep the databases and logs")
    given = parser.parse_args()

    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the workers end too
    return play_in_folder(
        lambda folder: run(given.program, given.input, given.store or f"sqlite:{folder}/store.db",
                           given.seed, folder), given.keep)


if __name__ == "__main__":
    sys.exit(main())
