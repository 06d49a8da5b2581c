# SPDX-License-Identifier: Apache-2.0
"""What a consumer does with records on a real broker: joins, event times and dead letters."""
import time

from consumer_rig import Copy, Scene, Topic, expect, now, with_each_client

HOUR = 3_600_000  # ms


def a_backlog_is_joined_in_order(topic: Topic) -> None:
    table, start, keys = topic.sibling("table"), now() - HOUR, 400
    job, rows, records = Copy(topic, "--table", table.name), table.producer(), topic.producer()
    for key in range(keys):  # 8 MB take several fetches
        rows.send("row".ljust(20_000, "."), key=str(key), timestamp=start + key)
    rows.flush()
    records.send("record", key=str(keys - 1), timestamp=start + keys)
    records.flush()
    job.start(1)
    expect(job.await_rows(1), ["record=row......."], "the output")


def a_join_goes_on_behind_one_transaction_after_another(topic: Topic) -> None:
    table = topic.sibling("table")
    job, rows = Copy(topic, "--table", table.name, "--is-table", "1"), table.producer()
    records = topic.producer()

    def open_transaction() -> None:
        rows.begin()
        rows.send("row", timestamp=now() - HOUR)
        rows.flush()

    def has_joined() -> bool:
        time.sleep(0.5)
        if job.written():
            return True
        rows.commit()
        open_transaction()
        return False

    open_transaction()
    rows.commit()
    open_transaction()
    job.start(1)
    job.wait_for("the table", lambda: job.metric("records_total", "table"))
    records.send("record")
    records.flush()
    job.wait_for("a row while a transaction is open", has_joined)
    expect(job.await_rows(1), ["record=row"], "the output")


def a_record_sees_each_row_that_was_acknowledged_before_it(topic: Topic) -> None:
    table, count = topic.sibling("table"), 10
    slow = ["--slow-table", "1"] if topic.stage.client == "source" else []
    job = Copy(topic, "--table", table.name, *slow)
    rows, records = table.producer(), topic.producer()
    job.start(1)
    job.wait_for("the end of the table", lambda: job.metric("lag_offsets", "table") == 0)
    for number in range(count):
        rows.send(number)
        rows.flush()
        records.send(number)
        records.flush()
        time.sleep(0.3)
    expect(job.await_rows(count), [f"{number}={number}" for number in range(count)], "the output")


def a_tombstone_passes_the_format_and_deletes_its_row(topic: Topic) -> None:
    table = topic.sibling("table", "compact")
    job, rows = Copy(topic, "--table", table.name), table.producer()
    records = topic.producer()
    rows.send("row")
    rows.flush()
    records.send("before")
    records.flush()
    rows.delete("key")
    rows.flush()
    records.send("after")
    records.flush()
    job.start(1)
    expect(job.await_rows(2), ["before=row", "after=none"], "the output")


def a_quiet_table_holds_back_no_timer(topic: Topic) -> None:
    table, start = topic.sibling("table"), now() - HOUR
    job = Copy(topic, "--table", table.name, "--is-table", "1")
    rows, records = table.producer(), topic.producer()
    rows.send("row", timestamp=start - HOUR)
    rows.flush()
    records.send("timer", timestamp=start)
    records.send("next", timestamp=start + 2000)
    records.flush()
    job.start(1)
    expect(job.await_rows(2)[:2], ["timer=row", "fired"], "the output")
    records.send("last", timestamp=start + 3000)
    records.flush()
    expect(job.await_rows(4)[2:], ["next=row", "last=row"], "the later output")


def the_clock_fires_a_timer_of_an_idle_partition(topic: Topic) -> None:
    job = Copy(topic, "--idle-ms", "500")
    topic.send("timer")
    job.start(1)
    expect(job.await_rows(2), ["timer", "fired"], "the output")


def chained_jobs_keep_their_event_times(topic: Topic) -> None:
    first, records, start = Copy(topic), topic.producer(), now() - HOUR
    second = Copy(first.to, name="second")
    records.send("timer", timestamp=start)
    records.send("next", timestamp=start + 2000)
    records.flush()
    first.start(1)
    second.start(1)
    expect(second.await_rows(3)[:3], ["timer", "fired", "fired"], "the output of the second job")
    second.wait_for("the last event time",
                    lambda: second.metric("watermark_seconds") == (start + 2000) / 1000)


def a_dead_letter_has_the_key_time_and_headers_of_its_record(topic: Topic) -> None:
    job, records, start = Copy(topic), topic.producer(), now() - HOUR
    records.send("bad", key="anna", timestamp=start)
    records.send("good")
    records.flush()
    job.start(1)
    expect(job.await_rows(1), ["good"], "the output")
    for header, value in {"key": "anna", "timestamp": str(start), "header.trace": "trace"}.items():
        expect(job.dead_letters(header), [value], f"the dead letter's {header}")


SCENES = [
    *with_each_client(a_join_goes_on_behind_one_transaction_after_another,
                      a_record_sees_each_row_that_was_acknowledged_before_it,
                      a_tombstone_passes_the_format_and_deletes_its_row),
    Scene(a_backlog_is_joined_in_order, "pushed"),
    Scene(the_clock_fires_a_timer_of_an_idle_partition, "pushed"),
    Scene(a_quiet_table_holds_back_no_timer),
    Scene(chained_jobs_keep_their_event_times),
    Scene(a_dead_letter_has_the_key_time_and_headers_of_its_record),
]
