# SPDX-License-Identifier: Apache-2.0
"""What live_windows.cpp has to emit, by one sequential pass over its input."""
from collections import defaultdict
from typing import NamedTuple

START = 1_600_000_000_000  # milliseconds, on a past day
FUTURE = 10**13


class Options(NamedTuple):
    size: int
    slide: int
    delay: int


class Record(NamedTuple):
    partition: int
    id: int  # its offset
    at: int
    key: str
    value: int | None  # None: a bad record

    def text(self) -> str:
        return ",".join(map(str, self))


class Output(NamedTuple):
    records: list[tuple]  # partition, id
    windows: list[tuple]  # key, start, count, sum, min, max
    dead_letters: list[tuple]  # partition, offset, reason


def sequential(partitions: list[list[Record]], options: Options) -> Output:
    out = Output([], [], [])
    values = defaultdict(list)
    watermarks = []
    for p, records in enumerate(partitions):
        watermark = previous = 0
        for record in records:
            pane_end = record.at - record.at % options.slide + options.slide
            reason = ("bad" if record.value is None else "future" if record.at > FUTURE else
                      "late" if pane_end <= watermark else None)
            if reason != "bad":
                out.records.append((p, record.id))
            if reason:
                out.dead_letters.append((p, record.id, reason))
                continue
            watermark = max(watermark, min(previous, record.at) - options.delay)
            previous = record.at
            for start in range(pane_end - options.size, pane_end, options.slide):
                values[record.key, start].append(record.value)
        watermarks.append(watermark)
    out.windows.extend((key, start, len(each), sum(each), min(each), max(each))
                       for (key, start), each in sorted(values.items())
                       if start + options.size <= min(watermarks))
    return out
