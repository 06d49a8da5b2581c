# SPDX-License-Identifier: Apache-2.0
"""Makes up clicks and profiles."""
import random
from datetime import datetime, timedelta
from typing import NamedTuple

PARTITIONS = 4
USERS = 400
COUNTRIES = ["BR", "DE", "IN", "JP", "KE", "US"]
START = datetime(2024, 1, 1)


class Line(NamedTuple):
    topic: str
    partition: int
    text: str


def line(topic: str, user: int, second: int, value: str) -> Line:
    at = (START + timedelta(seconds=second)).isoformat()
    return Line(topic, user % PARTITIONS, f"{at}.000Z,user{user},{value}")


def traffic(seed: int, clicks: int, users_move: bool = True) -> list[Line]:
    """Sorted by time. Some clicks are sent again, some are damaged, and some users are unknown."""
    chance = random.Random(seed)
    timed = [(0, line("profiles", user, 0, chance.choice(COUNTRIES)))
             for user in range(USERS) if chance.random() < 0.9]
    begin = made = 0
    while made < clicks:
        begin += chance.randrange(120)
        user, second = chance.randrange(USERS), begin
        for _ in range(chance.randint(1, 12)):
            made += 1
            timed.append((second, line("clicks", user, second, f"click{made}")))
            if chance.random() < 0.1:
                again = second + chance.randrange(600)
                timed.append((again, line("clicks", user, again, f"click{made}")))
            if chance.random() < 0.002:
                timed.append((second, Line("clicks", user % PARTITIONS, f"damaged{made}")))
            if users_move and chance.random() < 0.02:
                timed.append((second, line("profiles", user, second, chance.choice(COUNTRIES))))
            second += chance.choices([chance.randrange(90), 1799, 1800], [48, 1, 1])[0]
    return [each for _, each in sorted(timed, key=lambda pair: pair[0])]
