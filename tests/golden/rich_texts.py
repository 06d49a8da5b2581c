# SPDX-License-Identifier: Apache-2.0
"""Rich texts of docs/internals/wire-format.md. An element is a letter, None for a closing bracket,
or {name, value, grows, turn} for an opening one."""
from collections import namedtuple

from primitives import String, require, schema_id
from sequences import Sequence, replicas

BEFORE, AFTER = 0, 1
RANK = {BEFORE: 1 << 19, AFTER: -(1 << 19)}
CLOSING, NEW_STYLE, FIRST_NUMBER = 0, 1, 2

Placed = namedtuple("Placed", "path index element")


def is_letter(element):
    return isinstance(element, str)


def gets_number(style):
    return len((style["name"] + (style["value"] or "")).encode()) <= 128


class Brackets:
    """One list of brackets, with the styles that have a number in it."""

    def __init__(self):
        self.styles = []

    def read(self, r):
        code = r.varint()
        if code == CLOSING:
            return None
        style = self.read_style(r) if code == NEW_STYLE else self.styles[code - FIRST_NUMBER]
        return {**style, "turn": r.varint()}

    def read_style(self, r):
        flags = r.u8()
        require(flags < 4, "bad value: flags of a style")
        name = String().read(r)
        value = String().read(r) if flags & 2 else None
        style = {"name": name, "value": value, "grows": bool(flags & 1)}
        require(style not in self.styles, "not canonical: the style has a number")
        if gets_number(style):
            self.styles.append(style)
        return style

    def write(self, w, bracket):
        if bracket is None:
            return w.varint(CLOSING)
        style = {key: bracket[key] for key in ("name", "value", "grows")}
        if style in self.styles:
            w.varint(FIRST_NUMBER + self.styles.index(style))
        else:
            self.write_style(w, style)
        w.varint(bracket["turn"])

    def write_style(self, w, style):
        w.varint(NEW_STYLE)
        w.u8(style["grows"] + 2 * (style["value"] is not None))
        String().write(w, style["name"])
        if style["value"] is not None:
            String().write(w, style["value"])
        if gets_number(style):
            self.styles.append(style)


class Elements:
    """The letters and brackets of the runs."""

    def read_column(self, r, n):
        text = String().read(r)
        rest, elements, brackets = text.encode(), [], Brackets()
        for _ in range(n - len(text)):
            skipped = r.varint()
            require(skipped <= len(rest), "bad value: a bracket behind the letters")
            elements += [*rest[:skipped].decode(), brackets.read(r)]
            rest = rest[skipped:]
        return [*elements, *rest.decode()]

    def write_column(self, w, elements):
        String().write(w, "".join(filter(is_letter, elements)))
        skipped, brackets = 0, Brackets()
        for each in elements:
            if is_letter(each):
                skipped += len(each.encode())
                continue
            w.varint(skipped)
            brackets.write(w, each)
            skipped = 0


def placed_of(runs):
    return [Placed(path, first + i, element)
            for path, first, elements in runs for i, element in enumerate(elements)]


def runs_of(placed):
    runs = []
    for path, index, element in placed:
        if runs and runs[-1][0] == path and runs[-1][1] + len(runs[-1][2]) == index:
            runs[-1][2].append(element)
        else:
            runs.append([path, index, [element]])
    return runs


def attached_path(rest, offset, side, owner, counter):
    """The path of an attached bracket that stands behind `offset` elements of the rest."""
    neighbour = offset - 1 if side == AFTER else offset
    if not 0 <= neighbour < len(rest):
        return [[0, 1, RANK[side], counter, owner]]
    return rest[neighbour].path + [[rest[neighbour].index, side, RANK[side], counter, owner]]


def attached_sides(placed):
    """The side of each attached bracket, by its position among all elements."""
    sides = {}
    for side, order in ((AFTER, enumerate(placed)), (BEFORE, reversed([*enumerate(placed)]))):
        nearest = []
        for i, each in order:
            owner = each.path[-1][4]
            path = attached_path(nearest, int(side == AFTER), side, owner, each.index)
            may_carry = all(is_letter(base.element) for base in nearest)
            if may_carry and not is_letter(each.element) and each.path == path:
                sides[i] = side
            if i not in sides:
                nearest = [each]
    return sides


class RichText(Sequence):
    """A sequence without the attached brackets, and then those."""

    def __init__(self):
        super().__init__(schema_id("rich_text"), Elements())

    def read_runs(self, r, context):
        rest = placed_of(super().read_runs(r, context))
        owners, brackets = replicas(context), Brackets()
        placed, offset, owner, counter = [], 0, 0, 0
        for _ in range(r.count(3)):
            head = r.varint()
            if head & 2:
                owner = r.varint()
            counter += r.svarint()
            placed += rest[offset:offset + (head >> 2)]
            offset += head >> 2
            require(offset <= len(rest), "bad value: a bracket behind the elements")
            path = attached_path(rest, offset, head & 1, owners[owner], counter)
            placed.append(Placed(path, counter, brackets.read(r)))
        return runs_of(placed + rest[offset:])

    def write_runs(self, w, context, runs):
        placed = placed_of(runs)
        sides = attached_sides(placed)
        rest = [each for i, each in enumerate(placed) if i not in sides]
        super().write_runs(w, context, runs_of(rest))
        owners, brackets = replicas(context), Brackets()
        position, owner, counter = -1, 0, 0
        w.varint(len(sides))
        for i, side in sorted(sides.items()):
            path, index, bracket = placed[i]
            next_owner = owners.index(path[-1][4])
            w.varint((i - position - 1) << 2 | (next_owner != owner) << 1 | side)
            if next_owner != owner:
                w.varint(next_owner)
            w.svarint(index - counter)
            brackets.write(w, bracket)
            position, owner, counter = i, next_owner, index


PLAIN = {"rich_text": RichText()}
