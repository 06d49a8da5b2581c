# SPDX-License-Identifier: Apache-2.0
"""Where the example reads and writes: files and SQLite, or the topics of a broker."""
import csv
import json
import sqlite3
import subprocess
from contextlib import closing
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any, Protocol

from sessions.connectors import Broker

from .sequential import Minute
from .traffic import PARTITIONS, Line


class Connectors(Protocol):
    def append(self, lines: list[Line]) -> None: ...

    def minutes(self) -> list[Minute]:
        """The output so far, in the order of its delivery."""

    def dead_letters(self) -> list[str]: ...


def parse_pages(text: str) -> list[tuple[str, int]]:
    return [(page, count) for page, count in json.loads(text)]


class Files:
    def __init__(self, folder: Path) -> None:
        self.database = folder / "totals.db"
        self.files = [folder / f"clicks-{partition}.csv" for partition in range(PARTITIONS)]
        for file in self.files:
            file.write_text("at,user,page\n")

    def append(self, lines: list[Line]) -> None:
        for partition, file in enumerate(self.files):
            with file.open("a", encoding="utf-8") as out:
                out.writelines(each.text + "\n" for each in lines if each.partition == partition)

    def minutes(self) -> list[Minute]:
        return [Minute(datetime.fromisoformat(start[:-1]), clicks, users, parse_pages(pages))
                for start, clicks, users, pages in self.select("*", "minutes")]

    def dead_letters(self) -> list[str]:
        return [record.decode() for [record] in self.select("record", "joinery_dead_letters")]

    def select(self, columns: str, table: str) -> list[Any]:
        """Nothing, until a worker has created the table."""
        with closing(sqlite3.connect(self.database, timeout=60)) as database:
            if not database.execute(f"PRAGMA table_info({table})").fetchall():
                return []
            return database.execute(f"SELECT {columns} FROM {table} ORDER BY rowid").fetchall()


class Topics:
    """A producer writes the clicks, and a read_committed consumer follows the output."""

    def __init__(self, broker: Broker, folder: Path) -> None:
        self.broker = broker
        for topic in ["clicks", "minutes"]:
            broker.run("make", topic, PARTITIONS)
        self.producer = subprocess.Popen(broker.command("write", "clicks"), stdin=subprocess.PIPE,
                                         encoding="utf-8")
        self.output = folder / "minutes.txt"
        with self.output.open("w") as out:
            self.follower = subprocess.Popen(broker.command("follow", "minutes"), stdout=out,
                                             encoding="utf-8")

    def close(self) -> None:
        for process in [self.producer, self.follower]:
            process.kill()
            process.communicate()

    def append(self, lines: list[Line]) -> None:
        assert self.producer.stdin
        self.producer.stdin.writelines(f"{each.partition} {each.text}\n" for each in lines)
        self.producer.stdin.flush()

    def minutes(self) -> list[Minute]:
        whole_lines = self.output.read_text().split("\n")[:-1]
        return [Minute(datetime(1970, 1, 1) + timedelta(milliseconds=int(start)), int(clicks),
                       int(users), parse_pages(pages))
                for start, clicks, users, pages in csv.reader(whole_lines)]

    def dead_letters(self) -> list[str]:
        return self.broker.run("read", "totals.dead-letters")
