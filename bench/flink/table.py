# SPDX-License-Identifier: Apache-2.0
"""The rows of a subject, printed and stored as ../rows.hpp does it."""

import json
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

Better = Literal["less", "more"]


class Unmeasurable(Exception):
    """A row cannot be measured here; the message says why."""


@dataclass(frozen=True)
class Row:
    name: str
    unit: str
    value: float | None
    bar: float | None
    goal: float | None
    better: Better

    def reaches(self, mark: float | None) -> bool:
        if self.value is None or mark is None:
            return self.value is not None
        return self.value <= mark if self.better == "less" else self.value >= mark

    def text(self) -> str:
        return "not measured" if self.value is None else f"{self.value:.4g} {self.unit}"


class Table:
    def __init__(self, subject: str, only: str) -> None:
        self._subject = subject
        self._only = only
        self._rows: list[Row] = []
        print(f"{subject:<72} {'value':>12} {'bar':>8} {'goal':>8}", flush=True)

    def wants(self, name: str) -> bool:
        return any(part in name for part in self._only.split("|"))

    def row(
        self,
        name: str,
        unit: str,
        measure: Callable[[], float],
        bar: float | None = None,
        goal: float | None = None,
        better: Better = "more",
    ) -> None:
        """Measures a row if it is wanted. One without a bar is there to compare with."""
        if not self.wants(name):
            return
        try:
            value = measure()
        except Unmeasurable as why:
            value = None
            print(f"  {why}")
        row = Row(name, unit, value, bar, goal, better)
        self._rows.append(row)
        marks = "".join(f" {each:>8g}" for each in (bar, goal) if each is not None)
        word = (
            "  BELOW BAR" if not row.reaches(bar) else "" if row.reaches(goal) else "  below goal"
        )
        print(f"{name:<72} {row.text():>12}{marks}{word}", flush=True)

    def finish(self, file: Path | None) -> None:
        """Says which rows fall short, and writes all of them to the file."""
        below = [row for row in self._rows if not row.reaches(row.bar)]
        between = [row for row in self._rows if row.reaches(row.bar) and not row.reaches(row.goal)]
        for row in below:
            print(f"BELOW BAR   {row.name}: {row.text()}")
        print(
            f"{self._subject}: {len(self._rows)} rows, {len(below)} below the bar,"
            f" {len(between)} between bar and goal"
        )
        if file:
            lines = ",\n".join(f"  {self._as_json(row)}" for row in self._rows)
            file.write_text(f"[\n{lines}\n]\n" if lines else "[\n]\n")

    def _as_json(self, row: Row) -> str:
        return json.dumps(
            {
                "subject": self._subject,
                "name": row.name,
                "value": float(f"{row.value or 0:.6g}"),
                "unit": row.unit,
                "bar": row.bar,
                "better": row.better,
                "holds": row.reaches(row.bar),
            }
        )
