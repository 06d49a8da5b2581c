# SPDX-License-Identifier: Apache-2.0
"""The reference answer, without sketches. It shares no code with the example or with Joinery."""
from collections import Counter, defaultdict
from collections.abc import Iterator
from datetime import datetime, timedelta
from typing import NamedTuple

from .traffic import Line

DELAY = timedelta(seconds=5)
MINUTE = timedelta(minutes=1)
# A hyperloglog's standard error is 0.8 %.
USERS_TOLERANCE = 0.03


class Minute(NamedTuple):
    start: datetime
    clicks: int
    users: int
    top_pages: list[tuple[str, int]]


class Answer(NamedTuple):
    minutes: list[Minute]
    dead_letters: list[str]
    clicks_by_user: dict[str, int]


def count_clicks(lines: list[Line]) -> Answer:
    watermarks: dict[int, datetime] = defaultdict(lambda: datetime.min)
    previous: dict[int, datetime] = {}
    clicks: dict[datetime, list[tuple[str, str]]] = defaultdict(list)
    dead_letters = []
    for partition, text in lines:
        if "," not in text:
            dead_letters.append(text)
            continue
        at, user, page = text.split(",")
        time = datetime.fromisoformat(at[:-1])
        if partition in previous:
            reached = min(previous[partition], time) - DELAY
            watermarks[partition] = max(watermarks[partition], reached)
        previous[partition] = time
        start = time.replace(second=0)
        if start + MINUTE <= watermarks[partition]:
            dead_letters.append(text)
        else:
            clicks[start].append((user, page))

    closed = [start for start in sorted(clicks) if start + MINUTE <= min(watermarks.values())]
    return Answer([summarise(start, clicks[start]) for start in closed], dead_letters,
                  Counter(user for minute in clicks.values() for user, _ in minute))


def summarise(start: datetime, clicks: list[tuple[str, str]]) -> Minute:
    pages = Counter(page for _, page in clicks)
    ranking = sorted(pages.items(), key=lambda each: (-each[1], each[0]))
    return Minute(start, len(clicks), len({user for user, _ in clicks}), ranking[:3])


def compare(found: Answer, expected: Answer) -> Iterator[tuple[bool, str]]:
    """`found` has the counts of only some users."""
    yield ([each.start for each in found.minutes] == [each.start for each in expected.minutes],
           f"each of the {len(expected.minutes)} minutes is there once, and in order")
    by_start = {each.start: each for each in expected.minutes}
    pairs = [(got, by_start[got.start]) for got in found.minutes if got.start in by_start]
    yield all(got.clicks == wanted.clicks for got, wanted in pairs), "their clicks are exact"
    yield (all(got.top_pages == wanted.top_pages for got, wanted in pairs),
           "their top pages are exact, as they must be for so few pages")
    error = max((abs(got.users / wanted.users - 1) for got, wanted in pairs), default=1)
    yield (error <= USERS_TOLERANCE,
           f"their users are estimates, at most {error:.1%} off; {USERS_TOLERANCE:.0%} is allowed")
    yield (sorted(found.dead_letters) == sorted(expected.dead_letters),
           f"each of the {len(expected.dead_letters)} late or damaged clicks is one dead letter")
    yield (all(count == expected.clicks_by_user.get(user, 0)
               for user, count in found.clicks_by_user.items()),
           f"GET /users/NAME is exact for {len(found.clicks_by_user)} names, on every worker")
