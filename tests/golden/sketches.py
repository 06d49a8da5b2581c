# SPDX-License-Identifier: Apache-2.0
"""The sketches of docs/internals/wire-format.md that add up, on the JSON shapes of check.py."""

import struct
from typing import Any

from lattices import U8, U64, GMap, Record, ReplicaId
from primitives import Array, Plain, Reader, String, Writer, ascending, require, schema_id

LAST_KEY = 131007


class QuantileSketch(Plain):
    """[[number, count], ...]"""

    id = schema_id("quantile_sketch")

    def bottom(self) -> list[Any]:
        return []

    def read(self, r: Reader) -> list[Any]:
        rows, floor = [], -LAST_KEY
        for _ in range(r.count(2)):
            key, count = floor + r.varint(), r.varint()
            require(key <= LAST_KEY and count > 0 and len(rows) < 4096, "bad value: bucket")
            (magnitude,) = struct.unpack("<d", struct.pack("<Q", abs(key) << 46))
            rows.append([-magnitude if key < 0 else magnitude, count])
            floor = key + 1
        return rows

    def write(self, w: Writer, value: list[Any]) -> None:
        w.varint(len(value))
        floor = -LAST_KEY
        for number, count in value:
            (bits,) = struct.unpack("<Q", struct.pack("<d", abs(number)))
            key = min((bits + 2**45) >> 46, LAST_KEY) * (-1 if number < 0 else 1)
            w.varint(key - floor)
            w.varint(count)
            floor = key + 1


class TopSketch(Plain):
    """{"error": n, "counts": [[string, count], ...]}, and "counters" if their number is chosen"""

    def __init__(self, k: int) -> None:
        self.k = k
        self.most = 10 * k
        self.id = schema_id("top_sketch", Array(k, U8))

    def bottom(self) -> dict[str, Any]:
        return {"error": 0, "counts": []}

    def read(self, r: Reader) -> dict[str, Any]:
        error, size = r.varint(), r.varint()
        chosen = max(0, size - self.most)
        if chosen:
            size = r.varint()
            require(self.k <= chosen <= 16384 and size <= chosen, "bad value: counters")
        counts = [[String().read(r), r.varint()] for _ in range(size)]
        require(all(n for _, n in counts), "bad value: counter")
        ascending([text.encode() for text, _ in counts])
        return {"error": error, "counts": counts} | ({"counters": chosen} if chosen else {})

    def write(self, w: Writer, value: dict[str, Any]) -> None:
        w.varint(value["error"])
        if "counters" in value:
            w.varint(self.most + value["counters"])
        w.varint(len(value["counts"]))
        for text, count in value["counts"]:
            String().write(w, text)
            w.varint(count)


def by_replica(type_id: int, sketch: Plain) -> GMap:
    def check(slot: dict[str, Any]) -> None:
        require(1 <= slot["version"] < 2**63, "bad value: version")

    codec = GMap(ReplicaId(), Record("", [("version", U64), ("sketch", sketch)], check))
    codec.id = type_id
    return codec


PLAIN = {
    "quantile_sketch": QuantileSketch(),
    "quantiles": by_replica(schema_id("quantiles"), QuantileSketch()),
}
GENERIC = {
    "top_sketch": TopSketch,
    "top": lambda k: by_replica(schema_id("top", Array(k, U8)), TopSketch(k)),
}
