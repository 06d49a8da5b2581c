# SPDX-License-Identifier: Apache-2.0
"""The reference answer. It shares no code with the example or with Joinery."""
from collections import Counter
from collections.abc import Iterator
from datetime import datetime, timedelta
from typing import NamedTuple

from .traffic import Line


class Session(NamedTuple):
    user: str
    country: str
    first: str
    last: str
    clicks: int


class Answer(NamedTuple):
    sessions: list[Session]
    dead_letters: list[str]


def is_near(earlier: str, later: str) -> bool:
    gap = datetime.fromisoformat(later[:-1]) - datetime.fromisoformat(earlier[:-1])
    return gap < timedelta(minutes=30)


def find_sessions(lines: list[Line]) -> Answer:
    records = [(each.topic, *each.text.split(",")) for each in lines if "," in each.text]
    records.sort(key=lambda each: (each[1], each[0] == "clicks"))
    countries: dict[str, str] = {}
    seen: set[str] = set()
    sessions: dict[str, list[Session]] = {}
    for topic, at, user, value in records:
        if topic == "profiles":
            countries[user] = value
        elif value not in seen:
            seen.add(value)
            own = sessions.setdefault(user, [])
            if own and is_near(own[-1].last, at):
                own[-1] = own[-1]._replace(last=at, clicks=own[-1].clicks + 1)
            else:
                own.append(Session(user, countries.get(user, "unknown"), at, at, 1))
    return Answer([each for own in sessions.values() for each in own],
                  [each.text for each in lines if "," not in each.text])


def compare(found: Answer, expected: Answer) -> Iterator[tuple[bool, str]]:
    got, wanted = Counter(found.sessions), Counter(expected.sessions)
    yield got == wanted, (f"the sink has each session once: {sum((wanted - got).values())} lost, "
                          f"{sum((got - wanted).values())} repeated or wrong")
    yield (sorted(found.sessions, key=lambda each: each.user) == sorted(
        expected.sessions, key=lambda each: each.user), "each user's sessions are in order")
    yield (sorted(found.dead_letters) == sorted(expected.dead_letters),
           f"each of the {len(expected.dead_letters)} damaged clicks is one dead letter")
