# SPDX-License-Identifier: Apache-2.0
"""One seeded run of the sessions example on a real broker, through all kinds of faults."""
import itertools
import random
import signal
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

from live_jobs import psql
from processes import Failure
from sessions.connectors import Broker, Sink, Topics
from sessions.job import Job, Narrator, Worker
from sessions.sequential import Answer, Session, compare, find_sessions
from sessions.traffic import USERS, Line, line, traffic

CLICKS = 16_000  # at the rates below, several times what the faults take
PAUSE_MS = 40
LINES_AT_ONCE = 40
PARTITIONS = 12  # so that each worker has several in a transaction


def spread(lines: list[Line]) -> list[Line]:
    """Over PARTITIONS, by user. A damaged click has none, and stays."""
    return [each._replace(partition=int(each.text.split(",")[1].removeprefix("user")) % PARTITIONS)
            if "," in each.text else each for each in lines]


class WideTopics(Topics):
    def __init__(self, broker: Broker, folder: Path, prefix: str) -> None:
        super().__init__(broker, folder, prefix)
        for topic in ("clicks", "profiles"):
            broker.run("grow", prefix + topic, PARTITIONS)

    def has_lag(self, lines: list[Line]) -> bool:
        clicks = [each.partition for each in lines if each.topic == "clicks"]
        offsets = self.broker.run("offsets", self.prefix + "clicks", self.prefix + "sessions")
        return offsets != [str(clicks.count(each)) for each in range(PARTITIONS)]


class MixedJob(Job):
    """Its workers take the programs in turns."""

    def __init__(self, programs: list[list[str]], options: list[str], folder: Path) -> None:
        super().__init__([], folder, [])
        self.commands = itertools.cycle([[*each, *options] for each in programs])

    def start(self, count: int, *options: str) -> None:
        for _ in range(count):
            self.command = next(self.commands)
            super().start(1, *options)


class Postgres:
    def __init__(self, server: str, schema: str) -> None:
        self.where = f"{server} options=-csearch_path={schema}"
        psql(self.where, f"CREATE SCHEMA {schema}; CREATE TABLE sessions (name TEXT, country TEXT,"
                         " first TIMESTAMP, last TIMESTAMP, clicks BIGINT, position SERIAL)")

    def count(self) -> int:
        return int(psql(self.where, "SELECT count(*) FROM sessions"))

    def read(self) -> Answer:
        iso = """'YYYY-MM-DD"T"HH24:MI:SS.MS"Z"'"""
        text = psql(self.where, f"SELECT name, country, to_char(first, {iso}), "
                                f"to_char(last, {iso}), clicks FROM sessions ORDER BY position")
        rows = [each.split("|") for each in text.splitlines()]
        letters = psql(self.where, "SELECT encode(record, 'escape') FROM joinery_dead_letters")
        return Answer([Session(*each[:4], int(each[4])) for each in rows], letters.splitlines())


@contextmanager
def live_feed(topics: Topics, clicks: list[Line]) -> Iterator[None]:
    """Writes slowly while it is open, and then the rest."""
    hurry = threading.Event()

    def write() -> None:
        first = 2000  # by then users come back, so that sessions end
        topics.write(clicks[:first])
        while not hurry.wait(0.5):
            if first + LINES_AT_ONCE >= len(clicks):
                raise Failure("the input has ended before the last fault")
            topics.write(clicks[first:first + LINES_AT_ONCE])
            first += LINES_AT_ONCE
        topics.write(clicks[first:])

    with ThreadPoolExecutor(1) as pool:
        writer = pool.submit(write)
        try:
            yield
        finally:
            hurry.set()
            writer.result()


class Faults:
    def __init__(self, job: Job, sink: Sink, sessions: int, seed: int, options: list[str]) -> None:
        self.job, self.sink, self.sessions, self.options = job, sink, sessions, options
        self.chance = random.Random(seed)
        self.hits = 0  # of an open transaction
        self.say = Narrator(f"seed {seed}: ")

    def play(self, restart_broker: Callable[[], None]) -> None:
        faults = [self.kill, self.kill_all, self.freeze, self.scale_up, self.scale_down]
        self.chance.shuffle(faults)
        self.say("START", "three workers")
        self.job.start(3, *self.options)
        self.recover()
        for fault in faults[:3]:
            fault()
        self.say("BROKER", "SIGKILL, once all runs are here, and a restart")
        restart_broker()
        self.recover(is_new=False)
        for fault in faults[3:]:
            fault()

    def recover(self, is_new: bool = True) -> None:
        self.say("", self.job.expect_progress(self.sink, self.sessions, is_new))
        time.sleep(self.chance.uniform(0, 0.3))

    @contextmanager
    def victim(self) -> Iterator[Worker]:
        """The next worker that writes a row. It waits inside that row's transaction."""
        def marks() -> list[Path]:
            return list(self.job.folder.glob("held-*"))

        (self.job.folder / "hold").touch()
        self.job.wait_for("a worker inside a transaction", marks)
        [mark] = marks()
        self.hits += 1
        yield next(each for each in self.job.running if mark.name == f"held-{each.process.pid}")
        mark.unlink()

    def keep_two(self) -> None:
        if len(self.job.running) < 2:
            self.scale_up()

    def kill(self) -> None:
        self.keep_two()
        with self.victim() as victim:
            self.job.send([victim], signal.SIGKILL)
        self.say("KILL", victim.name)
        self.recover()

    def kill_all(self) -> None:
        with self.victim():
            self.job.send(self.job.running, signal.SIGKILL)
        self.say("KILL ALL", "and three new workers start")
        self.job.start(3, *self.options)
        self.recover()

    def freeze(self) -> None:
        self.keep_two()
        with self.victim() as victim:
            self.job.freeze(victim)
        self.say("FREEZE", victim.name)
        self.recover()
        self.say("THAW", victim.name)
        self.job.thaw(victim)
        self.recover()

    def scale_up(self) -> None:
        self.say("SCALE UP", "by one")
        self.job.start(1, *self.options)
        self.recover()

    def scale_down(self) -> None:
        self.keep_two()
        leaver = self.chance.choice(self.job.running)
        self.say("SCALE DOWN", f"SIGTERM for {leaver.name}")
        self.job.stop([leaver])
        self.recover()


def run(programs: list[list[str]], broker: Broker, postgres: str, seed: int,
        restart_broker: Callable[[], None], folder: Path) -> None:
    """With an even seed the topics are complete, and the workers slow. With an odd one the clicks
    are written meanwhile; then nobody moves, as the join would depend on which topic is faster."""
    is_live = seed % 2 == 1
    lines = spread(traffic(seed, CLICKS, users_move=not is_live))
    expected = find_sessions(lines)
    sessions = len(expected.sessions)
    with ExitStack() as held:
        topics = held.enter_context(closing(WideTopics(broker, folder, f"run{seed}.")))
        options = ["--kafka", broker.address, "--prefix", topics.prefix,
                   "--complete", str(int(not is_live))]
        database = Postgres(postgres, f"run{seed}") if postgres else None
        options += ["--postgres", database.where] if database else []
        sink: Sink = database or topics
        job = held.enter_context(closing(MixedJob(programs, options, folder)))
        faults = Faults(job, sink, sessions, seed, [] if is_live else ["--pause-ms", str(PAUSE_MS)])

        def has_finished() -> bool:
            return not is_live and all(each.process.poll() is not None for each in job.running)

        if is_live:
            topics.write([each for each in lines if each.topic == "profiles"])
            with live_feed(topics, [each for each in lines if each.topic == "clicks"]):
                faults.play(restart_broker)
            next_year = spread([line(topic, USERS + each, 366 * 86_400, "end")
                                for topic in ("clicks", "profiles") for each in range(PARTITIONS)])
            topics.write(next_year)
            lines += next_year
        else:
            topics.write(lines)
            faults.play(restart_broker)
            job.send(job.running, signal.SIGKILL)
            job.start(1)
        # Each epoch is a transaction, so after the outage a slow broker needs long for the rest.
        while (count := sink.count()) < sessions and not has_finished():
            job.wait_for("further output",
                         lambda before=count: sink.count() > before or has_finished())
        if not is_live:
            job.expect_clean_exit(job.running)
        # Kafka acknowledges a commit before it can be read.
        job.wait_for("the last output", lambda: sink.count() >= sessions)
        job.wait_for("a consumer group without lag", lambda: not topics.has_lag(lines))
        job.stop(job.running)
        if broker.is_cluster and any("input_stopped" in each.log.read_text()
                                     for each in job.started):
            raise Failure(f"seed {seed}: an input has stopped, although two brokers stayed up")
        if wrong := [text for holds, text in compare(sink.read(), expected) if not holds]:
            raise Failure(f"seed {seed}: it is not true that " + ", or that ".join(wrong))

    written = sum(each.output.read_text().count("\n") for each in job.started)
    if written - sessions < faults.hits:
        raise Failure(f"seed {seed}: a fault has not hit a transaction")
    print(f"seed {seed}: {sessions:,} sessions are exact; "
          f"{written - sessions} more were written in transactions that failed", flush=True)
