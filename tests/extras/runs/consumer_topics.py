# SPDX-License-Identifier: Apache-2.0
"""What a consumer does about its group's offsets, and about topics that change."""
import time

from consumer_rig import Copy, Scene, Topic, expect, now, numbers, with_each_client

RETRY_SECONDS = 5  # of an input that has stopped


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
    expect(job.output(), numbers(0, 1, 2, 3, 4), "the output once the group has its offsets")

    topic.run("grow", 2)
    topic.write(2, partition=1)
    job.await_offsets(5, 2)
    expect(job.output(), numbers(0, 1, 2, 3, 4, 5, 6), "the output with a new partition")
    expect(job.has_logged("from 1 to 2 partitions: keys have moved"), True, "it has warned")


def only_a_new_job_starts_at_the_group(topic: Topic) -> None:
    old, asked = Copy(topic, name="old"), ("--starts-at-group", "1")
    topic.write(3)
    expect(old.copy_until(3), numbers(0, 1, 2), "the first job")
    topic.write(2)
    expect(Copy(topic, name="new").copy_until(5, *asked), numbers(3, 4), "a new job")
    topic.write(1)
    everything = numbers(0, 1, 2, 3, 4, 5)
    expect(old.copy_until(6, *asked), everything, "a job with a checkpoint")
    expect(Copy(topic, name="plain").copy_until(6), everything, "a new job that does not ask")


def a_group_without_offsets_is_refused(topic: Topic) -> None:
    job, group = Copy(topic), f"the consumer group {topic.name} has no"
    topic.write(1)
    job.start(1, "--starts-at-group", "1")
    job.wait_for("an exit", lambda: job.started[0].process.poll() is not None or job.written())
    expect((job.written(), job.has_logged(group)), ([], True), "the rows, and the refusal")
    job.running.clear()
    expect(job.copy_until(1), ["0"], "the output of the job without that start")


def expect_start_of_added(topic: Topic, added: Topic, start: str, rows: list[str]) -> Copy:
    job = Copy(topic)
    topic.write(1)
    job.copy_until(1)
    job.start(1, "--added", added.name, "--starts-at", start)
    job.wait_for("the start", lambda: job.metric("processed_offset", "added") is not None)
    added.send("later")
    job.wait_for("the later record", lambda: "later" in job.written())
    expect(job.await_rows(len(rows) + 2), ["0", *rows, "later"], f"a topic that starts at {start}")
    return job


def an_added_topic_starts_at_its_end(topic: Topic) -> None:
    added = topic.sibling("added")
    added.send("history")
    job = expect_start_of_added(topic, added, "end", [])
    job.stop(job.running)
    added.run("grow", 2)
    added.written = 10
    added.write(1, partition=1)
    job.start(1, "--added", added.name, "--starts-at", "end")
    expect(job.await_rows(3), ["0", "later", "10"], "with a partition that was added later")


def an_added_topic_starts_at_a_time(topic: Topic) -> None:
    added, start = topic.sibling("added"), now()
    producer = added.producer()
    producer.send("history", timestamp=start - 1)
    producer.send("recent", timestamp=start)
    producer.flush()
    expect_start_of_added(topic, added, str(start), ["recent,late"])


def an_added_topic_starts_at_its_group(topic: Topic) -> None:
    added = topic.sibling("added")
    added.write(2)
    Copy(added, name="former").copy_until(2)
    added.send("recent")
    expect_start_of_added(topic, added, "group", ["recent,late"])


def deleted_records_need_accept_loss(topic: Topic) -> None:
    job = Copy(topic)
    topic.write(2)
    job.copy_until(2)
    topic.write(1)
    topic.run("trim", 2)
    expect(job.copy_until(3), numbers(0, 1, 2), "after the deletion of records that were read")
    topic.write(4)
    topic.run("trim", 5)
    job.start(1)
    job.expect_stopped_input("offsets 3 to 4", numbers(0, 1, 2))
    expect(job.dead_letters("reason"), [], "the dead letters without accept_loss")
    expect(job.copy_until(7, "--accept-loss", "1"), numbers(0, 1, 2, 5, 6), "with accept_loss")
    expect(job.dead_letters("reason"), ["lost"], "the dead letters")
    expect(job.dead_letters("detail"), ["offsets 3 to 4"], "what is lost")


def a_loss_in_a_partition_that_was_empty_shows_as_a_problem(topic: Topic) -> None:
    job = Copy(topic)
    job.start(1)
    job.wait_for("the end of the partition", lambda: job.metric("lag_offsets") == 0)
    job.await_epochs(4)
    job.stop(job.running)
    topic.write(3)
    topic.run("trim", 2)
    job.start(1)
    job.await_stopped_input([])
    job.wait_for("the metric", lambda: job.metric("partition_stopped") == 1)
    job.wait_for("the problem", lambda: any("offsets 0 to 1" in each for each in job.problems()))
    job.wait_for("readiness, since no restart would help", lambda: job.get("/readyz")[0] == 200)
    job.expect_stopped_input("offsets 0 to 1", [])


def a_deleted_marker_is_no_loss(topic: Topic) -> None:
    job = Copy(topic)
    topic.write(2, verb="commit")
    job.start(1)
    job.await_offsets(3)  # behind the transaction's marker, or monitors would show a lag
    job.stop(job.running)
    topic.run("trim", 3)
    topic.write(1)
    job.start(1)
    expect(job.await_rows(3), numbers(0, 1, 2), "the output")


def deleted_records_that_were_left_out_are_no_loss(topic: Topic) -> None:
    job = Copy(topic, "--skip", "skipped", "--drop", "dropped")
    topic.send("first", "skipped", "dropped")
    job.start(1)
    job.await_offsets(3)
    job.wait_for("no lag", lambda: job.metric("lag_offsets") == 0)
    job.stop(job.running)
    topic.run("trim", 3)
    topic.send("second")
    job.start(1)
    expect(job.await_rows(2), ["first", "second"], "the output")


def a_restarted_job_leaves_out_its_last_record(topic: Topic) -> None:
    job = Copy(topic)
    for offset in range(4):
        topic.write(1)
        rows = job.copy_until(offset + 1, "--drop", str(offset - 1))
    expect(rows, numbers(0, 1, 2, 3), "the output")


def a_recreated_topic_stops_the_input(topic: Topic) -> None:
    job = Copy(topic, "--accept-loss", "1")
    topic.write(3)
    job.start(1)
    job.await_offsets(3)
    topic.recreate()
    topic.write(5)
    job.expect_stopped_input("input/0", numbers(0, 1, 2))
    job.start(1)
    job.expect_stopped_input("made anew", numbers(0, 1, 2))


def a_topic_recreated_between_two_runs_stops_the_input(topic: Topic) -> None:
    job = Copy(topic)
    topic.write(3)
    job.copy_until(3)
    topic.recreate()
    topic.write(5)
    job.start(1)
    job.expect_stopped_input("made anew", numbers(0, 1, 2))


def a_topic_recreated_under_a_frozen_worker_stops_the_input(topic: Topic) -> None:
    job = Copy(topic)
    topic.write(3)
    job.start(1)
    job.await_offsets(3)
    [worker] = job.running
    job.freeze(worker)
    time.sleep(0.6)  # the broker answers the last fetch, so that none sees the deletion
    topic.recreate()
    topic.write(5)
    job.thaw(worker)
    job.expect_stopped_input("made anew", numbers(0, 1, 2))


def a_compacted_topic_that_is_refilled_later_stays_stopped(topic: Topic) -> None:
    topic = topic.sibling("compacted", "compact")
    job, producer = Copy(topic), topic.producer()
    for value in range(3):
        producer.send(value, key=str(value))
    producer.flush()
    job.start(1)
    job.await_offsets(3)
    topic.recreate("compact")
    job.await_stopped_input(numbers(0, 1, 2))
    job.wait_for("a retry on the new topic", lambda: job.has_logged("made anew"))

    producer = topic.producer()
    for values in ([3, 4], [5, 6]):  # a marker gets the offset of the job's last record
        producer.begin()
        for value in values:
            producer.send(value, key=str(value))
        producer.commit()
    time.sleep(RETRY_SECONDS)
    job.expect_stopped_input("made anew", numbers(0, 1, 2))
    job.start(1)
    job.expect_stopped_input("made anew", numbers(0, 1, 2))


SCENES = [
    *with_each_client(
        a_compacted_topic_that_is_refilled_later_stays_stopped, deleted_records_need_accept_loss,
        offsets_follow_delivery_and_new_partitions, an_added_topic_starts_at_its_end,
        a_loss_in_a_partition_that_was_empty_shows_as_a_problem, a_deleted_marker_is_no_loss,
        a_recreated_topic_stops_the_input, a_topic_recreated_between_two_runs_stops_the_input,
        a_topic_recreated_under_a_frozen_worker_stops_the_input, an_added_topic_starts_at_a_time),
    Scene(only_a_new_job_starts_at_the_group),
    Scene(a_group_without_offsets_is_refused),
    Scene(an_added_topic_starts_at_its_group),
    Scene(deleted_records_that_were_left_out_are_no_loss, "pushed"),
    Scene(a_restarted_job_leaves_out_its_last_record, "pushed"),
]
