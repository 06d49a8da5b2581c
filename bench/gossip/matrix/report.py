# SPDX-License-Identifier: Apache-2.0
"""Prints the rows of the matrix, and writes them as those of any other benchmark."""

import json
from pathlib import Path

from comparison import PERCENTILES, TOLERANCES, VIOLATIONS, Row, Run, percentile, violations

IS_WORSE, IS_WRONG = 1, 3  # exit statuses
ON_OTHER = ("returned_on_other", "vanished_on_other", "premature_on_other")


def number(value: float | None) -> str:
    if value is None:
        return "-"
    return f"{value:.1f}" if value < 10 and value % 1 else f"{value:.0f}"


def print_run(title: str, run: Run) -> None:
    print(title)
    for name, samples in run.latencies.items():
        if samples:
            cells = [f"{k} {number(percentile(samples, p)):>6}" for k, p in PERCENTILES.items()]
            print(f"  {name:26}{'   '.join(cells)}   ms, of {samples.total()}")
    for name, value in (run.totals | run.statistics).items():
        print(f"  {name:26}{number(value)}")


class Report:
    """`ours` is judged: main, or a mixed cluster."""

    def __init__(self, ours: str, theirs: str | None = None) -> None:
        self._ours, self._theirs = ours, theirs
        self._json: list[dict[str, object]] = []
        self._worse: list[str] = []
        self._wrong: list[str] = []
        self._scenes = 0
        names = [(theirs or "")[:8], ours]
        print(f"{'':40}{'median of the seeds':>20}{'worst seed':>20}")
        print(self._line("scene", "figure", names * 2))

    def add_row(self, scene: str, row: Row) -> None:
        measures = ["pooled"] if "pooled" in row.ours | row.theirs else ["median", "worst"]
        cells = [number(side.get(each)) for each in measures for side in (row.theirs, row.ours)]
        line = self._line(scene, row.figure, cells if len(cells) == 4 else [*cells, "", "pooled"])
        if worse_by := row.worse_by():
            line += "  WORSE: " + ", ".join(worse_by)
            self._worse.append(line)
        print(line)
        for measure, value in row.ours.items():
            name = f"{scene}: {row.figure}, {measure}"
            self._add_json(name, value, TOLERANCES[row.figure].unit, row.bar(measure))
            self._json[-1]["against"] = row.theirs.get(measure)

    def add_counts(self, scene: str, ours: list[Run], theirs: list[Run]) -> None:
        """What the other release's members do wrong is shown, but is no failure."""
        self._scenes += 1
        for each in violations(theirs) + violations(ours, ON_OTHER):
            print(f"{scene:23}the other release: {each}")
        for each in violations(ours):
            self._add_wrong(scene, each)
        for name in VIOLATIONS:
            self._add_json(f"{scene}: {name}", max(run.totals[name] for run in ours), "", 0)

    def add_failed_run(self, scene: str, message: str) -> None:
        self._scenes += 1
        self._add_wrong(scene, message)
        self._add_json(f"{scene}: failed runs", 1, "", 0)

    def finish(self, json_file: Path | None) -> int:
        """Repeats what is marked, and returns the exit status."""
        print("", *self._worse, *self._wrong, sep="\n")
        worse, wrong = ({line.split()[0] for line in each} for each in (self._worse, self._wrong))
        compared = f", {len(worse)} worse than on {self._theirs}" if self._theirs else ""
        print(f"{self._ours}: {self._scenes} scenes{compared}, {len(wrong)} wrong")
        if json_file:
            rows = ",\n".join("  " + json.dumps(each) for each in self._json)
            json_file.write_text(f"[\n{rows}\n]\n", encoding="utf-8")
        return IS_WRONG if wrong else IS_WORSE if worse else 0

    @staticmethod
    def _line(scene: str, figure: str, cells: list[str]) -> str:
        return f"{scene:22} {figure:17}" + "".join(f"{each:>10}" for each in cells)

    def _add_wrong(self, scene: str, message: str) -> None:
        self._wrong.append(f"{scene:22} WRONG: {message}")
        print(self._wrong[-1])

    def _add_json(self, name: str, value: float, unit: str, bar: float | None) -> None:
        holds = bar is None or value <= bar
        row = {"subject": "gossip", "name": name, "value": value, "unit": unit}
        self._json.append(row | {"bar": bar, "better": "less", "holds": holds})
