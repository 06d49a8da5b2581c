# SPDX-License-Identifier: Apache-2.0
"""Runs extras::consumer on a real broker: seeded faults, and scenes with single workers."""
import argparse
import os
import shutil
import signal
import sys
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, nullcontext
from functools import partial
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "examples/demos/checkpoints"))

import consumer_faults
import consumer_records
import consumer_resources
import consumer_topics
import servers
from consumer_rig import Scene
from processes import play_in_folder
from sessions.connectors import Broker

SKIPPED = 77
SCENES_AT_ONCE = 14
Task = Callable[[Callable[[], None], Path], None]


def play_together(broker: Broker, tasks: list[Task]) -> int:
    """Returns how many are right. The broker restarts once each has asked for it or ended."""
    if not tasks:
        return 0
    barrier = threading.Barrier(len(tasks), action=broker.restart)

    def play(task: Task) -> bool:
        has_asked = False

        def restart_broker() -> None:
            nonlocal has_asked
            if not has_asked:
                has_asked = True
                barrier.wait()

        try:
            return play_in_folder(partial(task, restart_broker), keep=False) == 0
        finally:
            restart_broker()

    with ThreadPoolExecutor(len(tasks)) as pool:
        return sum(pool.map(play, tasks))


def scene_tasks(program: str, broker: Broker) -> list[Task]:
    """Only the first scenes come before the restart: a run's input would not last for them all."""
    places = threading.Semaphore(SCENES_AT_ONCE)

    def play(scene: Scene, is_early: bool, restart_broker: Callable[[], None],
             folder: Path) -> None:
        if not is_early:
            restart_broker()
        with places:
            scene.run(program, broker, folder)

    return [partial(play, scene, index < SCENES_AT_ONCE)
            for index, scene in enumerate(consumer_topics.SCENES + consumer_records.SCENES)]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("worker", type=os.path.abspath)
    parser.add_argument("kafka_tool")
    parser.add_argument("--postgres", action="store_true", help="the sink; otherwise Kafka")
    parser.add_argument("--seed", type=int, default=1, help="of the first run")
    parser.add_argument("--runs", type=int, default=1)
    parser.add_argument("--parallel", type=int, default=1)
    parser.add_argument("--topics", action="store_true", help="also play the scenes")
    parser.add_argument("--three-brokers", action="store_true",
                        help="three replicas; one broker restarts, and no input may stop")
    parser.add_argument("--pushed", action="store_true",
                        help="the runs poll a client of their own, through kafka_pushed_source")
    parser.add_argument("--other-worker", type=os.path.abspath,
                        help="every second worker of a run; see consumer_worker.cpp for one of 0.6")
    parser.add_argument("--resources", choices=["shared", "per-group"], action="append", default=[],
                        help="first count a worker's threads and files, with such transactions")
    given = parser.parse_args()
    if not shutil.which("java") or not (ROOT / "build/kafka").exists():
        print("SKIPPED: it needs Java, and Kafka in build/kafka: scripts/setup --kafka")
        return SKIPPED

    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with servers.postgres() if given.postgres else nullcontext([""]) as postgres:
        if not postgres:
            return SKIPPED
        with closing(Broker(given.kafka_tool, given.three_brokers)) as broker:
            worker = [given.worker, "--client", "pushed" if given.pushed else "source"]
            for kind in given.resources:
                count = partial(consumer_resources.count, given.worker, broker, kind == "shared")
                if play_in_folder(count, keep=False) != 0:
                    return 1
            programs = [worker, [given.other_worker]] if given.other_worker else [worker]
            runs: list[Task] = [partial(consumer_faults.run, programs, broker, *postgres, seed)
                                for seed in range(given.seed, given.seed + given.runs)]
            scenes = scene_tasks(given.worker, broker) if given.topics else []
            right = play_together(broker, runs[:given.parallel] + scenes)
            for first in range(given.parallel, given.runs, given.parallel):
                right += play_together(broker, runs[first:first + given.parallel])
    print(f"{right} of {len(runs) + len(scenes)} are right")
    return 0 if right == len(runs) + len(scenes) else 1


if __name__ == "__main__":
    sys.exit(main())
