# SPDX-License-Identifier: Apache-2.0
"""Compares the sink, and the summaries that the workers printed, with the sequential answer."""
import sqlite3
from collections import Counter
from collections.abc import Iterator

from cluster import Event

Check = tuple[bool, str]


def check_sink(sink: sqlite3.Connection, expected: Counter[str],
               generation: int) -> Iterator[Check]:
    counts: Counter[str] = Counter()
    breaks = 0
    for word, count, total in sink.execute("SELECT word, count, total FROM counts ORDER BY total"):
        counts[word] += count
        breaks += counts[word] != total
    lost, repeated = sum((expected - counts).values()), sum((counts - expected).values())
    yield counts == expected, f"the sink has each word's count: {lost} lost, {repeated} repeated"
    yield breaks == 0, f"each row's total continues the word's previous row: {breaks} do not"

    [[left]] = sink.execute("SELECT count(*) FROM staging WHERE generation <= ?", [generation])
    yield left == 0, f"the faults have left {left} rows in the staging table"


def check_summaries(sink: sqlite3.Connection, expected: Counter[str],
                    events: list[Event]) -> Iterator[Check]:
    final = {(event.words, event.distinct) for event in events if event.kind == "finished"}
    yield final == {(sum(expected.values()), len(expected))}, "the final summary has both numbers"

    summaries = {(event.epoch, event.words, event.distinct, event.rows) for event in events}
    epochs = {event.epoch for event in events}
    yield len(summaries) == len(epochs), f"all workers agree on all {max(epochs)} summaries"

    written = sink.execute("SELECT epoch, count(*) FROM counts GROUP BY epoch").fetchall()
    yield (all(event.rows == sum(rows for epoch, rows in written if epoch <= event.epoch)
               for event in events), "each summary counts exactly the sink's rows up to its epoch")

    restores = [event for event in events if event.kind == "restored"]
    commits = [event for event in events if event.kind == "committed"]
    yield (all(restore.epoch >= commit.epoch for restore in restores for commit in commits
               if restore.generation > commit.generation), "no restore went behind a commit")
