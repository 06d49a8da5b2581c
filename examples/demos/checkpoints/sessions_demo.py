# SPDX-License-Identifier: Apache-2.0
"""Runs examples/25_sessions.cpp through faults. Exit status 1 unless its output is exact."""
import argparse
import os
import random
import signal
import sys
import time
from contextlib import closing
from pathlib import Path

from processes import Failure, play_in_folder
from sessions.connectors import Broker, Files, Sink, Topics
from sessions.job import Job, Narrator
from sessions.sequential import Answer, compare, find_sessions
from sessions.traffic import Line, traffic

CLICKS = 30_000
THROTTLE = ("--pause-ms", "4")  # for each click: several times what the faults take


def play_faults(job: Job, sink: Sink, sessions: int, seed: int) -> None:
    chance = random.Random(seed)
    say = Narrator()

    def recover() -> None:
        say("", job.expect_progress(sink, sessions))
        time.sleep(chance.random())  # any moment of an epoch

    say("START", "three workers")
    job.start(3, *THROTTLE)
    recover()

    victim = chance.choice(job.running)
    say("KILL", f"{victim.name}, with SIGKILL")
    job.send([victim], signal.SIGKILL)
    recover()

    say("SCALE UP", "from two workers to four")
    job.start(2, *THROTTLE)
    recover()

    say("KILL ALL", "and two new workers start")
    job.send(job.running, signal.SIGKILL)
    job.start(2, *THROTTLE)
    recover()

    say("REDEPLOY", "both get SIGTERM, and a new worker reads the rest at full speed")
    job.stop(job.running)
    job.start(1)


def from_files(program: str, lines: list[Line], sessions: int, seed: int, folder: Path) -> Answer:
    files = Files(folder)
    files.write(lines)
    with closing(Job([program], folder, [files.database])) as job:
        play_faults(job, files, sessions, seed)
        job.expect_clean_exit(job.running)
    return files.read()


def from_kafka(program: str, tool: str, lines: list[Line], sessions: int, seed: int,
               folder: Path) -> Answer:
    print("Starting Kafka\n", flush=True)
    with closing(Broker(tool)) as broker, closing(Topics(broker, folder)) as topics:
        topics.write(lines)
        with closing(Job([program, "--kafka", broker.address], folder, [])) as job:
            play_faults(job, topics, sessions, seed)
            job.wait_for("the last session", lambda: topics.count() >= sessions)
            job.wait_for("a consumer group without lag", lambda: not topics.has_lag(lines))
            job.stop(job.running)
        return topics.read()


def run(program: str, tool: str, seed: int, folder: Path) -> None:
    lines = traffic(seed, CLICKS)
    expected = find_sessions(lines)
    sessions = len(expected.sessions)
    print(f"Finding the sessions in {len(lines):,} clicks and profiles\n")
    found = (from_kafka(program, tool, lines, sessions, seed, folder) if tool
             else from_files(program, lines, sessions, seed, folder))

    print(f"\nA sequential program finds {sessions:,} sessions:")
    results = list(compare(found, expected))
    for holds, text in results:
        print(f"  {'ok' if holds else 'WRONG':6}  {text}")
    if not all(holds for holds, _ in results):
        raise Failure("the result is wrong")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--kafka", metavar="KAFKA_TOOL", default="")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--keep", action="store_true", help="keep the databases and logs")
    given = parser.parse_args()

    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the workers end too
    program = os.path.abspath(given.program)  # the workers run in the folder
    return play_in_folder(lambda folder: run(program, given.kafka, given.seed, folder), given.keep)


if __name__ == "__main__":
    sys.exit(main())
