# SPDX-License-Identifier: Apache-2.0
"""Runs examples/26_totals through faults. Exit status 1 unless its output is right."""
import argparse
import os
import random
import signal
import sys
import time
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

from processes import Failure, play_in_folder
from sessions.connectors import Broker
from sessions.job import Narrator
from totals.connectors import Connectors, Files, Topics
from totals.sequential import Answer, compare, count_clicks
from totals.service import Service, user_path
from totals.traffic import USERS, Line, Traffic, partition_of

SPEEDUP = 40  # seconds of clicks in a second of the demo
QUERIED_USERS = [*USERS[:50], "nobody"]


class Story:
    """Clicks arrive all the time, so each fault hits open windows."""

    def __init__(self, service: Service, connectors: Connectors, seed: int) -> None:
        self.service = service
        self.connectors = connectors
        self.chance = random.Random(seed)
        self.traffic = Traffic(seed)
        self.lines: list[Line] = []  # all that were written
        self.minutes_shown = 0
        self.say = Narrator()

    def play_faults(self) -> None:
        service = self.service
        self.say("START", "three workers")
        service.add_workers(3)
        self.expect_recovery()

        in_group_0 = next(user for user in USERS if partition_of(user) == 0)
        victim = service.await_reply(service.running[0], user_path(in_group_0)).worker
        self.say("KILL", f"{victim.name}, which merges and emits the windows, with SIGKILL")
        service.send([victim], signal.SIGKILL)
        self.expect_recovery()

        self.say("SCALE UP", "from two workers to four")
        service.add_workers(2)
        self.expect_recovery()

        victim = self.chance.choice(service.running)
        self.say("KILL", f"{victim.name}, with SIGKILL")
        service.send([victim], signal.SIGKILL)
        self.expect_recovery()

    def expect_recovery(self) -> None:
        """A new generation of exactly the running workers must emit windows, and answer."""
        service = self.service
        self.feed_until("a new generation", service.is_settled)
        self.say("", f"generation {service.status.generation}, {len(service.running)} workers")
        open_minute = self.traffic.second // 60
        self.feed_until("a further minute", lambda: self.minutes_shown > open_minute)

        owner = service.await_reply(service.running[0], user_path("anna")).worker
        asked = self.chance.choice([each for each in service.running if each is not owner])
        for path in ["/total", user_path("anna")]:
            reply = service.await_reply(asked, path)
            route = "" if reply.worker is asked else f", redirected to {reply.worker.name}"
            self.say("", f"GET {path} on {asked.name}{route}: {reply.number:,} clicks")
        moment = time.monotonic() + self.chance.random()  # any moment of an epoch
        self.feed_until("the next fault", lambda: time.monotonic() > moment)

    def feed_until(self, what: str, condition: Callable[[], bool]) -> None:
        def feed() -> bool:
            self.write(self.traffic.until(int(SPEEDUP * (time.monotonic() - self.say.began))))
            self.show_minutes()
            return condition()

        self.service.wait_for(what, feed)

    def write(self, lines: list[Line]) -> None:
        self.connectors.append(lines)
        self.lines += lines

    def show_minutes(self) -> int:
        for minute in self.connectors.minutes()[self.minutes_shown:]:
            pages = ", ".join(f"{page} {count}" for page, count in minute.top_pages)
            self.say(f"  {minute.start:%H:%M}",
                     f"{minute.clicks:,} clicks, about {minute.users:,} users; {pages}")
            self.minutes_shown += 1
        return self.minutes_shown

    def finish(self) -> list[tuple[bool, str]]:
        """Ends the clicks, and compares the result with that of the sequential program."""
        service = self.service
        self.write(self.traffic.finish())
        expected = count_clicks(self.lines)
        service.wait_for("the last minute", lambda: self.show_minutes() >= len(expected.minutes))

        # The commit that closed the last minute had all clicks, so these answers are final.
        totals = {service.await_reply(each, "/total").number for each in service.running}
        counts = {}
        for user in QUERIED_USERS:
            path = user_path(user)
            numbers = {service.await_reply(each, path).number for each in service.running}
            if len(numbers) != 1:
                raise Failure(f"the workers do not agree on the count of {user}")
            counts[user] = numbers.pop()
        service.stop(service.running)

        found = Answer(self.connectors.minutes(), self.connectors.dead_letters(), counts)
        total = sum(expected.clicks_by_user.values())
        return [*compare(found, expected),
                (totals == {total}, f"GET /total is exactly {total:,}, on every worker")]


def play(command: list[str], connectors: Connectors, seed: int, folder: Path) -> None:
    print(f"Clicks arrive in four partitions, a minute of them in {60 / SPEEDUP} seconds\n")
    with closing(Service(command, folder)) as service:
        story = Story(service, connectors, seed)
        story.play_faults()
        results = story.finish()

    print(f"\nBeside a sequential program that reads the same {len(story.lines):,} records:")
    for holds, text in results:
        print(f"  {'ok' if holds else 'WRONG':6}  {text}")
    if not all(holds for holds, _ in results):
        raise Failure("the result is wrong")


def run(program: str, tool: str, seed: int, folder: Path) -> None:
    if not tool:
        play([program], Files(folder), seed, folder)
        return
    print("Starting Kafka\n", flush=True)
    with closing(Broker(tool)) as broker, closing(Topics(broker, folder)) as topics:
        play([program, "--kafka", broker.address], topics, seed, folder)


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
