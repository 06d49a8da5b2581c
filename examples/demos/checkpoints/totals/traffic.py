# SPDX-License-Identifier: Apache-2.0
"""Makes up clicks, second by second."""
import random
from datetime import datetime, timedelta
from typing import NamedTuple

PARTITIONS = 4
START = datetime(2024, 5, 1, 12)
# A name is text: these are not one number, nor parts of a URL.
ODD_USERS = ["007", "7", "7.0", "zoë b/c?d=100%"]
USERS = ["anna", *ODD_USERS, *(f"user{number}" for number in range(5000))]
# The job's sketch has more counters than that, so it counts the pages exactly.
PAGES = ["/", "/cart", "/search", *(f"/item/{number}" for number in range(27))]


class Line(NamedTuple):
    partition: int
    text: str


def partition_of(user: str) -> int:
    """As Kafka's Java client chooses it, with MurmurHash2."""
    key = user.encode()
    multiplier, modulus = 0x5BD1E995, 2**32
    digest = 0x9747B28C ^ len(key)
    while len(key) >= 4:
        word = int.from_bytes(key[:4], "little") * multiplier % modulus
        digest = (digest * multiplier ^ (word ^ word >> 24) * multiplier) % modulus
        key = key[4:]
    if key:
        digest = (digest ^ int.from_bytes(key, "little")) * multiplier % modulus
    digest = (digest ^ digest >> 13) * multiplier % modulus
    return (digest ^ digest >> 15) % 2**31 % PARTITIONS


def click(second: int, user: str, page: str) -> Line:
    at = (START + timedelta(seconds=second)).isoformat()
    return Line(partition_of(user), f"{at}.000Z,{user},{page}")


class Traffic:
    """Clicks are a little out of order. A few are minutes late, and a few are damaged."""

    def __init__(self, seed: int) -> None:
        self.chance = random.Random(seed)
        self.second = 0

    def until(self, end: int) -> list[Line]:
        seconds = range(self.second, end)
        self.second = max(self.second, end)
        return [self.line_at(second) for second in seconds
                for _ in range(self.chance.randrange(10, 50))]

    def line_at(self, second: int) -> Line:
        chance = self.chance
        user = chance.choice(USERS if chance.random() < 0.8 else USERS[:20])
        page = chance.choice(PAGES if chance.random() < 0.6 else PAGES[:5])
        if chance.random() < 0.001:
            return Line(partition_of(user), f"damaged at {second}")
        is_late = second > 120 and chance.random() < 0.001
        return click(max(0, second - (120 if is_late else chance.randrange(4))), user, page)

    def finish(self) -> list[Line]:
        """The rest of this minute, and in each partition two later clicks that close it."""
        end = (self.second // 60 + 1) * 60
        one_of_each = {partition_of(user): user for user in USERS}.values()
        later = [click(end + 30, user, "/") for user in one_of_each]
        return [*self.until(end), *later, *later]
