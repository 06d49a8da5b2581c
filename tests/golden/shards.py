# SPDX-License-Identifier: Apache-2.0
"""The messages and the log of shards, of docs/internals/shard-format.md."""
import digests
from lattices import U8, U64, Context, Dot, ReplicaId
from messages import Row
from primitives import Bool, Bytes, Integer, List, Reader, String, Writer, require

U32 = Integer(32, False)
CHANGE = (U32, Dot(), Context(), String(), U8, Bytes())
ANSWER = (U32, Context(), Context(), Bytes())


class Token:
    """[shard, id, number], and a list of further dots if there are any."""
    first = Row(U32, ReplicaId(), U64)

    def read(self, r):
        head, writer, number = self.first.read(r)
        more = [Dot().read(r) for _ in range(head >> 29)]
        return [head % 2**29, writer, number] + ([more] if more else [])

    def write(self, w, value):
        more = value[3] if len(value) > 3 else []
        self.first.write(w, [value[0] + (len(more) << 29), value[1], value[2]])
        for each in more:
            Dot().write(w, each)


REQUEST = (U64, U8, List(U32), String(), U32, Bytes(), U8, Token(), U8, Bool(), U32)


class Item:
    """A message or an entry: its kind, a length and its parts."""

    def __init__(self, kind, *parts):
        self.kind, self.parts = kind, Row(*parts)

    def decode(self, data):
        r = Reader(data)
        require(r.u8() == self.kind and r.varint() == r.left(), "wrong kind or length")
        value = self.parts.read(r)
        require(r.left() == 0, "trailing bytes")
        return value

    def encode(self, value):
        body, w = Writer(), Writer()
        self.parts.write(body, value)
        Row(U8, Bytes()).write(w, [self.kind, body.out.hex()])
        return bytes(w.out)


class Segment:
    """Number 1, with one block: [kind, body] of each entry."""
    entry = Row(U8, Bytes())

    def decode(self, data):
        outer = Reader(data)
        r = Reader(outer.raw(outer.varint())[5:])
        value = []
        while r.left() > 0:
            value.append(self.entry.read(r))
        require(self.encode(value) == data, "wrong check or link")
        return value

    def encode(self, value):
        entries, block, w = Writer(), Writer(), Writer()
        for each in value:
            self.entry.write(entries, each)
        block.u8(1)
        block.fixed(digests.mix2(1, len(entries.out)) & 0xFFFFFFFF, 4)
        block.raw(entries.out)
        w.varint(len(block.out))
        w.raw(block.out)
        w.fixed(digests.mix2(1, digests.content64(bytes(block.out))), 8)
        return bytes(w.out)


CODECS = {
    "ping": Item(1), "pong": Item(2), "goodbye": Item(3),
    "request": Item(4, *REQUEST),
    "reply": Item(5, U64, U8, U8, U8, Token(), Bytes(), Bytes()),
    "push": Item(6, U64, Bytes()),
    "ack": Item(7, U64, U8),
    "report": Item(8, U32, Context(), U64, U64),
    "confirm": Item(9, U32, U64),
    "pull": Item(10, U32, Context()),
    "answer": Item(11, *ANSWER),
    "digest": Item(12, U32, U64, U64),
    "hello": Item(14, U64),
    "extended_request": Item(15, *REQUEST, List(Dot()), U64),
    "missed": Item(16), "refresh": Item(17, U64), "refreshed": Item(18, U64),
    "load": Item(19, U32, U32, U32),
    "spare": Item(20, U32, Dot()),
    "log.header": Item(1, U8, Row(U32, U32, U32), U64, U64),
    "log.life": Item(2, ReplicaId()),
    "log.change": Item(3, *CHANGE),
    "log.own_change": Item(4, *CHANGE),
    "log.answer": Item(5, *ANSWER),
    "log.image": Item(6, ReplicaId(), U64, *ANSWER),
    "log.drop": Item(7, U32, Context()),
    "segment": Segment(),
}
