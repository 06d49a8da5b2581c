# SPDX-License-Identifier: Apache-2.0
"""The figures of a scene over its seeds, and when one is worse than that of another release."""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from statistics import median
from typing import Any

Histogram = Counter[float]  # how often each time in ms has occurred

SAMPLES_FOR_P99 = 1000
PERCENTILES = {"p50": 50, "p99": 99, "max": 100}
VIOLATIONS = ("diverged", "lost", "undead", "returned", "vanished", "premature")


@dataclass(frozen=True)
class Tolerance:
    """A figure is worse if it exceeds factor * the other's + slack."""

    factor: float
    slack: float
    unit: str = "ms"


TOLERANCES = {
    "delay_p50": Tolerance(1.25, 5),
    "delay_p99": Tolerance(1.25, 20),
    "delay_max": Tolerance(1.5, 500),
    "local_p99": Tolerance(1.25, 20),
    "local_max": Tolerance(1.5, 500),
    "impaired_p99": Tolerance(1.5, 200),
    "impaired_max": Tolerance(1.5, 500),
    "ack_p50": Tolerance(1.25, 2),
    "ack_p99": Tolerance(1.25, 10),
    "ack_max": Tolerance(1.5, 20),
    "ready_max": Tolerance(1.5, 200),
    "leave_max": Tolerance(1.5, 200),
    "detect_max": Tolerance(1.1, 0),
    "false_deaths": Tolerance(1.25, 5, ""),
    "settle": Tolerance(1.5, 400),
    "bytes": Tolerance(1.1, 0, "B"),
    "cross_zone_bytes": Tolerance(1.1, 0, "B"),
}


def percentile(samples: Histogram, percent: int) -> float | None:
    """None if there are too few samples."""
    size, seen = samples.total(), 0
    if size < (SAMPLES_FOR_P99 if percent == 99 else 1):
        return None
    for time in sorted(samples):
        seen += samples[time]
        if seen > size * percent // 100:
            return time
    return max(samples)


@dataclass(frozen=True)
class Run:
    """The result of one seed."""

    totals: dict[str, float]
    latencies: dict[str, Histogram]
    statistics: dict[str, float]

    @staticmethod
    def from_json(data: dict[str, Any]) -> Run:
        latencies = {name: Counter(dict(pairs)) for name, pairs in data["latencies"].items()}
        return Run(data["totals"], latencies, data["statistics"])

    def figure(self, name: str) -> float | None:
        if name in self.totals:
            return self.totals[name]
        latency, _, which = name.rpartition("_")
        return percentile(self.latencies[latency], PERCENTILES[which])


@dataclass(frozen=True)
class Row:
    """One figure of a scene: its median over the seeds, and its worst seed."""

    figure: str
    ours: dict[str, float]  # by "median" and "worst", or by "pooled"
    theirs: dict[str, float]

    def bar(self, measure: str) -> float | None:
        if measure not in self.theirs:
            return None
        tolerance = TOLERANCES[self.figure]
        return tolerance.factor * self.theirs[measure] + tolerance.slack

    def worse_by(self) -> list[str]:
        bars = {measure: self.bar(measure) for measure in self.ours}
        return [each for each, bar in bars.items() if bar is not None and self.ours[each] > bar]


def over_seeds(runs: list[Run], figure: str) -> dict[str, float]:
    values = [value for run in runs if (value := run.figure(figure)) is not None]
    if not values or (figure.endswith("_p99") and len(values) < len(runs)):
        return {}
    return {"median": median(values), "worst": max(values)}


def pooled_p99(runs: list[Run], figure: str) -> dict[str, float]:
    samples: Histogram = Counter()
    for run in runs:
        samples.update(run.latencies[figure.removesuffix("_p99")])
    value = percentile(samples, 99)
    return {} if value is None else {"pooled": value}


def compare(ours: list[Run], theirs: list[Run]) -> Iterator[Row]:
    """A p99 is pooled if a seed has too few samples, and left out if all together have."""
    has_zones = any(run.totals["cross_zone_bytes"] for run in ours)
    for figure in TOLERANCES:
        if figure.startswith(("local_", "cross_zone_")) and not has_zones:
            continue
        if figure == "false_deaths" and not any(run.totals[figure] for run in ours + theirs):
            continue
        row = Row(figure, over_seeds(ours, figure), over_seeds(theirs, figure))
        if figure.endswith("_p99") and (not row.ours or (theirs and not row.theirs)):
            row = Row(figure, pooled_p99(ours, figure), pooled_p99(theirs, figure))
        if row.ours or row.theirs:
            yield row


def violations(runs: list[Run], names: tuple[str, ...] = VIOLATIONS) -> list[str]:
    """Each count that is not 0, with its seed."""
    return [
        f"{name} {run.totals[name]:.0f} with seed {seed}"
        for name in names
        for seed, run in enumerate(runs, 1)
        if run.totals.get(name)
    ]
