# SPDX-License-Identifier: Apache-2.0
"""The rows of a C++ job inside Flink."""

from functools import partial

from harness import Bench

AT_THE_END, EACH_CHECKPOINT = 86_400, 0  # seconds between two emissions


def over_java(bench: Bench, keys: int, emit_every: int) -> float:
    """Of records a CPU second. The plan in Java emits at the end only."""
    inside = bench.local_rate("InsideSums", keys, bench.program("inside").parent, emit_every)
    return inside / bench.local_rate("LocalSums", keys)


def add_rows(bench: Bench) -> None:
    def at_the_end(keys: int) -> None:
        name = f"C++ inside Flink over the same plan in Java, {keys:,} keys"
        bench.row(name, "x", partial(over_java, bench, keys, AT_THE_END), bar=0.7, goal=1)

    with bench.in_turns():
        at_the_end(1_000)
    with bench.in_turns():
        at_the_end(100_000)
        name = "C++ inside Flink, merged after each checkpoint, 100,000 keys"
        bench.row(name, "x", partial(over_java, bench, 100_000, EACH_CHECKPOINT))
