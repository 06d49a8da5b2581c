# SPDX-License-Identifier: Apache-2.0
"""Texts and lists of docs/internals/wire-format.md: runs of [path, first index, elements], a path being a list
of steps [at, side, rank, birth, owner]; side is 1 on the right."""
from lattices import Context
from primitives import M64, MAX_COUNT, Plain, String, ascending, require, schema_id


class Sequence(Plain):
    """{"context": [...], "runs": [...]}; elements are a string in a text, an array elsewhere."""

    def __init__(self, id, element=None):
        self.id, self.element = id, element

    def bottom(self):
        return {"context": [], "runs": []}

    def read(self, r):
        context = Context().read(r)
        return {"context": context, "runs": self.read_runs(r, context)}

    def write(self, w, value):
        Context().write(w, value["context"])
        self.write_runs(w, value["context"], value["runs"])

    def read_runs(self, r, context):
        owners = replicas(context)
        others = [r.fixed(8) for _ in range(r.count(8))]
        ascending(others)
        require(not set(others) & set(owners), "not canonical: owner is in the context")
        owners += others
        paths = []
        for i in range(r.count(2)):
            paths.append(read_bunch(r, paths, owners, i))
        runs, before, expected = [], 0, {}
        for _ in range(r.count(2)):
            code = r.varint()
            before += unzigzag(code >> 1)
            require(0 <= before < len(paths), "bad value: bunch")
            path = paths[before]
            jump = r.svarint() if code & 1 else 0
            first = signed(expected.get(before, path[-1][3]) + jump)
            length = r.varint() + 1
            require(length <= r.left(), "truncated")
            expected[before] = first + length
            runs.append([path, first, length])
        total = sum(length for _, _, length in runs)
        all = String().read(r) if self.element is None else self.element.read_column(r, total)
        require(len(all) == total, "bad value: number of elements")
        for run in runs:
            run[2], all = all[:run[2]], all[run[2]:]
        return runs

    def write_runs(self, w, context, runs):
        paths = []
        for path, _, _ in runs:
            paths += [path[:n] for n in range(1, len(path) + 1) if path[:n] not in paths]
        owners = replicas(context)
        others = sorted({path[-1][4] for path in paths} - set(owners))
        owners += others
        w.varint(len(others))
        for owner in others:
            w.fixed(owner, 8)
        w.varint(len(paths))
        for i in range(len(paths)):
            write_bunch(w, paths, owners, i)
        w.varint(len(runs))
        before, expected = 0, {}
        for path, first, elements in runs:
            bunch = paths.index(path)
            jump = first - expected.get(bunch, path[-1][3])
            w.varint(zigzag(bunch - before) << 1 | (jump != 0))
            if jump:
                w.svarint(signed(jump))
            w.varint(len(elements) - 1)
            before, expected[bunch] = bunch, first + len(elements)
        if self.element is None:
            String().write(w, "".join(run[2] for run in runs))
        else:
            self.element.write_column(w, [each for run in runs for each in run[2]])


def replicas(context):
    return sorted({row[0] for row in context})


def zigzag(n):
    return n << 1 if n >= 0 else (-n << 1) - 1


def unzigzag(n):
    return n >> 1 if n % 2 == 0 else -(n >> 1) - 1


def signed(n):
    n &= M64
    return n - (1 << 64) if n > MAX_COUNT else n


def read_bunch(r, paths, owners, i):
    first = r.u8()
    head = first & 0x7F | (r.varint() << 7 if first & 0x80 else 0)
    back = r.varint() + 2 if head & 2 else 1
    require(back <= i + 1, "bad value: parent")
    above = paths[i - back] if back <= i else []
    birth, owner = (above[-1][3], above[-1][4]) if above else (0, owners[0] if owners else None)
    more = r.u8() if head & 1 else 0
    at = (head >> 3) + birth
    rank = r.svarint() if more & 2 else 0
    if more & 4:
        which = r.varint()
        require(which < len(owners), "bad value: owner")
        owner, birth = owners[which], r.varint()
    else:
        birth = r.varint() + at + 1
    require(owner is not None and (above or head >> 2 == 1), "bad value: bunch")
    return above + [[-at if more & 1 else at, head >> 2 & 1, rank, birth, owner]]


def write_bunch(w, paths, owners, i):
    *above, (at, side, rank, birth, owner) = paths[i]
    back = i - paths.index(above) if above else i + 1
    parent, inherited = (above[-1][3], above[-1][4]) if above else (0, owners[0])
    other = owner != inherited or birth <= abs(at)
    more = (at < 0) + 2 * (rank != 0) + 4 * other
    head = abs(at) - parent << 3 | side << 2 | (back > 1) << 1 | (more != 0)
    w.u8(head & 0x7F | (head > 0x7F) << 7)
    if head > 0x7F:
        w.varint(head >> 7)
    if back > 1:
        w.varint(back - 2)
    if more:
        w.u8(more)
    if rank:
        w.svarint(rank)
    if other:
        w.varint(owners.index(owner))
        w.varint(birth)
    else:
        w.varint(birth - abs(at) - 1)


class SequenceMap(Plain):
    """{"context": [...], "keys": [[key, runs], ...]}"""

    def __init__(self, key, value):
        self.id, self.key, self.value = schema_id("or_map", key, value), key, value

    def bottom(self):
        return {"context": [], "keys": []}

    def read(self, r):
        context = Context().read(r)
        keys = self.key.read_column(r, r.count())
        ascending([self.key.key(key) for key in keys])
        return {"context": context,
                "keys": [[key, self.value.read_runs(r, context)] for key in keys]}

    def write(self, w, value):
        Context().write(w, value["context"])
        w.varint(len(value["keys"]))
        self.key.write_column(w, [key for key, _ in value["keys"]])
        for _, runs in value["keys"]:
            self.value.write_runs(w, value["context"], runs)


def sequence(element):
    return Sequence(schema_id("sequence", element), element)


PLAIN = {"text": Sequence(schema_id("text"))}
GENERIC = {"sequence": sequence}
