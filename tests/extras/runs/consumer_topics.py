# SPDX-License-Identifier: Apache-2.0
"""What a consumer does about its group's offsets, and about topics that change."""
import time
from collections.abc import Callable
from contextlib import ExitStack, closing
from pathlib import Path

from processes import Failure
from sessions.connectors import Broker
from sessions.job import Job


def expect(found: object, expected: object, what: str) -> None:
    if found != expected:
        raise Failure(f"{what}: {found}, and not {expected}")


class Topic:
    """Its records are numbers that count up. Its consumer group has the same name."""

    def __init__(self, program: str, broker: Broker, name: str, folder: Path) -> None:
        self.program, self.broker, self.name, self.folder = program, broker, name, folder
        self.written = 0
        self.jobs = ExitStack()
        self.run("make", 1)

    def close(self) -> None:
        self.jobs.close()

    def run(self, verb: str, *words: object) -> list[str]:
        return self.broker.run(verb, self.name, *words)

    def write(self, count: int, partition: int = 0, verb: str = "write") -> None:
        values = range(self.written, self.written + count)
        self.broker.run(verb, self.name, given="".join(f"{partition} {n}\n" for n in values))
        self.written += count

    def offsets(self) -> list[str]:
        return self.run("offsets", self.name)


class Copy(Job):
    """A job of one worker that copies a topic."""

    def __init__(self, topic: Topic, name: str = "copy") -> None:
        self.topic = topic
        self.to = f"{topic.name}.{name}"
        topic.broker.run("make", self.to, 1)
        (topic.folder / name).mkdir()
        super().__init__([topic.program, "--kafka", topic.broker.address, "--copy", topic.name,
                          "--to", self.to], topic.folder / name, [])
        topic.jobs.enter_context(closing(self))

    def output(self) -> list[int]:
        return [int(each) for each in self.topic.broker.run("read", self.to)]

    def dead_letters(self, header: str) -> list[str]:
        return self.topic.broker.run("read", self.to + ".dead-letters", header)

    def has_logged(self, text: str) -> bool:
        return text in self.started[-1].log.read_text()

    def await_epochs(self, count: int) -> None:
        epoch = self.running[0].status().epoch
        self.wait_for("commits", lambda: self.running[0].status().epoch >= epoch + count)

    def await_offsets(self, *offsets: int) -> None:
        self.wait_for(f"the offsets {offsets}",
                      lambda: self.topic.offsets() == [str(each) for each in offsets])

    def copy_until(self, offset: int, *options: str) -> list[int]:
        self.start(1, *options)
        self.wait_for(f"the record {offset - 1}", lambda: offset - 1 in self.output())
        self.stop(self.running)
        expect(self.topic.offsets(), [str(offset)], "the offsets after a clean stop")
        return self.output()

    def expect_stopped_input(self, cause: str, output: list[int]) -> None:
        self.wait_for("the input to stop", lambda: self.has_logged("input/0 has stopped"))
        expect(self.has_logged(cause), True, f"the log says '{cause}'")
        self.await_epochs(3)
        self.stop(self.running)
        expect(self.output(), output, "the output of a stopped input")


def offsets_follow_delivery_and_new_partitions(topic: Topic) -> None:
    job = Copy(topic)
    topic.write(3)
    job.start(1)
    job.await_offsets(3)
    (job.folder / "hold").touch()
    topic.write(2)
    time.sleep(3)  # several intervals
    expect(topic.offsets(), ["3"], "the offsets while the sink is held up")
    (job.folder / "hold").unlink()
    job.await_offsets(5)
    expect(job.output(), [0, 1, 2, 3, 4], "the output once the group has its offsets")

    topic.run("grow", 2)
    topic.write(2, partition=1)
    job.await_offsets(5, 2)
    expect(job.output(), [0, 1, 2, 3, 4, 5, 6], "the output with a new partition")
    expect(job.has_logged("from 1 to 2 partitions: keys have moved"), True, "it has warned")


def only_a_new_job_starts_at_the_group(topic: Topic) -> None:
    old, asked = Copy(topic, "old"), ("--starts-at-group", "1")
    topic.write(3)
    expect(old.copy_until(3, *asked), [0, 1, 2], "a new job, with an empty group")
    topic.write(2)
    expect(Copy(topic, "new").copy_until(5, *asked), [3, 4], "a new job")
    topic.write(1)
    expect(old.copy_until(6, *asked), [0, 1, 2, 3, 4, 5], "a job with a checkpoint")
    expect(Copy(topic, "plain").copy_until(6), [0, 1, 2, 3, 4, 5], "a new job that does not ask")


def deleted_records_need_accept_loss(topic: Topic) -> None:
    job = Copy(topic)
    topic.write(2)
    job.copy_until(2)
    topic.write(1)
    topic.run("trim", 2)
    expect(job.copy_until(3), [0, 1, 2], "after the deletion of records that were read")
    topic.write(4)
    topic.run("trim", 5)
    job.start(1)
    job.expect_stopped_input("offsets 3 to 4", [0, 1, 2])
    expect(job.dead_letters("reason"), [], "the dead letters without accept_loss")
    expect(job.copy_until(7, "--accept-loss", "1"), [0, 1, 2, 5, 6], "with accept_loss")
    expect(job.dead_letters("reason"), ["lost"], "the dead letters")
    expect(job.dead_letters("detail"), ["offsets 3 to 4"], "what is lost")


def a_deleted_marker_is_no_loss(topic: Topic) -> None:
    job = Copy(topic)
    topic.write(2, verb="commit")
    job.start(1)
    job.await_offsets(3)  # behind the transaction's marker, or monitors would show a lag
    job.stop(job.running)
    topic.run("trim", 3)
    topic.write(1)
    job.start(1)
    job.wait_for("a record", lambda: 2 in job.output() or job.has_logged("has stopped"))
    expect(job.output(), [0, 1, 2], "the output")


def a_recreated_topic_stops_the_input(topic: Topic) -> None:
    job = Copy(topic)
    topic.write(3)
    job.start(1, "--accept-loss", "1")
    job.await_offsets(3)
    topic.run("remove")
    topic.run("make", 1)
    # Without topic ids, a running client sees only that the topic has become shorter.
    job.wait_for("the input to stop", lambda: job.has_logged("input/0 has stopped"))
    topic.write(5)
    job.expect_stopped_input("input/0", [0, 1, 2])
    job.start(1, "--accept-loss", "1")
    job.expect_stopped_input("made anew", [0, 1, 2])


SCENES = [offsets_follow_delivery_and_new_partitions, only_a_new_job_starts_at_the_group,
          deleted_records_need_accept_loss, a_deleted_marker_is_no_loss,
          a_recreated_topic_stops_the_input]


def run(program: str, broker: Broker, scene: Callable[[Topic], None], folder: Path) -> None:
    with closing(Topic(program, broker, scene.__name__, folder)) as topic:
        scene(topic)
    print("ok:", scene.__name__.replace("_", " "), flush=True)
