# SPDX-License-Identifier: Apache-2.0
"""Runs extras::consumer on a real broker: seeded faults, and then topics that change."""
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
import consumer_topics
import servers
from processes import play_in_folder
from sessions.connectors import Broker

SKIPPED = 77
Task = Callable[[Callable[[], None], Path], None]


def play_together(broker: Broker, tasks: list[Task]) -> int:
    """Returns how many are right. The broker restarts once each has asked for it or ended."""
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


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("worker", type=os.path.abspath)
    parser.add_argument("kafka_tool")
    parser.add_argument("--postgres", action="store_true", help="the sink; otherwise Kafka")
    parser.add_argument("--seed", type=int, default=1, help="of the first run")
    parser.add_argument("--runs", type=int, default=1)
    parser.add_argument("--parallel", type=int, default=1)
    parser.add_argument("--topics", action="store_true", help="also play consumer_topics.py")
    given = parser.parse_args()
    if not shutil.which("java") or not (ROOT / "build/kafka").exists():
        print("SKIPPED: it needs Java, and Kafka in build/kafka: scripts/setup --kafka")
        return SKIPPED

    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with servers.postgres() if given.postgres else nullcontext([""]) as postgres:
        if not postgres:
            return SKIPPED
        with closing(Broker(given.kafka_tool)) as broker:
            runs: list[Task] = [partial(consumer_faults.run, given.worker, broker, *postgres, seed)
                                for seed in range(given.seed, given.seed + given.runs)]
            scenes: list[Task] = [
                lambda _, folder, scene=scene: consumer_topics.run(given.worker, broker, scene,
                                                                   folder)
                for scene in consumer_topics.SCENES if given.topics]
            right = play_together(broker, runs[:given.parallel] + scenes)
            for first in range(given.parallel, given.runs, given.parallel):
                right += play_together(broker, runs[first:first + given.parallel])
    print(f"{right} of {len(runs) + len(scenes)} are right")
    return 0 if right == len(runs) + len(scenes) else 1


if __name__ == "__main__":
    sys.exit(main())
