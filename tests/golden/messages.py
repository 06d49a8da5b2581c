# SPDX-License-Identifier: Apache-2.0
"""The engine's messages and datagrams of docs/internals/gossip-format.md."""
import digests
import siphash
from lattices import U8, U64, Digest, Fixed64, Record, ReplicaId
from primitives import Bool, Bytes, Plain, Reader, String, Writer, require


class Fixed32(Plain):
    def read(self, r):
        return r.fixed(4)

    def write(self, w, value):
        w.fixed(value, 4)


class Fixed16(Plain):
    def read(self, r):
        return r.fixed(2)

    def write(self, w, value):
        w.fixed(value, 2)


class Ranges(Plain):
    """[replica, lo, hi]; on the wire hi is told by its distance."""
    least = 10

    def read(self, r):
        replica, low = r.fixed(8), r.varint()
        high = low + r.varint()
        require(high < 1 << 64, "bad value: range")
        return [replica, low, high]

    def write(self, w, value):
        w.fixed(value[0], 8)
        w.varint(value[1])
        w.varint(value[2] - value[1])


class Row(Plain):
    """Members one after the other, a list in JSON."""

    def __init__(self, *members):
        self.members = members

    def read(self, r):
        return [m.read(r) for m in self.members]

    def write(self, w, value):
        for m, v in zip(self.members, value):
            m.write(w, v)


class Rows(Plain):
    """A number and then the elements one by one, integers included."""

    def __init__(self, element):
        self.element = element

    def read(self, r):
        return [self.element.read(r) for _ in range(r.count())]

    def write(self, w, value):
        w.varint(len(value))
        for each in value:
            self.element.write(w, each)


class Name(String):
    """A string of at most 255 bytes."""

    def read(self, r):
        text = super().read(r)
        require(len(text.encode()) <= 255, "too large: text")
        return text


class Message:
    def __init__(self, kind, *members):
        self.kind = kind
        self.body = Record("", list(members))

    def decode(self, data):
        r = Reader(data)
        require(r.u8() == self.kind, "wrong kind")
        value = self.body.read(r)
        require(r.left() == 0, "trailing bytes")
        return value

    def encode(self, value):
        w = Writer()
        w.u8(self.kind)
        self.body.write(w, value)
        return bytes(w.out)


class AskByEntry(Message):
    """The ids, a delta without bytes, a delta for each id, and a limit."""

    def __init__(self):
        self.kind, self.body = 7, self

    def read(self, r):
        ids = Rows(Fixed64()).read(r)
        require(r.varint() == 0, "bad value: held")
        return {"ids": ids, "held": [Bytes().read(r) for _ in ids], "max_blob": r.varint()}

    def write(self, w, value):
        Rows(Fixed64()).write(w, value["ids"])
        for dots in ["", *value["held"]]:
            Bytes().write(w, dots)
        w.varint(value["max_blob"])


VERSION = Row(Fixed64(), Fixed32())


class OwnWords(Plain):
    """Preceded by their length; what is left of them when all is read is from a later version."""
    rest = [("incarnation", U64), ("schema", Fixed64()), ("name", Name()), ("zone", Name()),
            ("metadata", Bytes())]

    def read(self, r):
        inner = Reader(r.raw(r.varint()))
        value, flags = {"version": inner.fixed(4)}, inner.u8()
        value.update(left=bool(flags & 1), waits=bool(flags & 2))
        value.update((name, codec.read(inner)) for name, codec in self.rest)
        require(value["name"] and value["version"], "bad value: words")
        return value

    def write(self, w, value):
        inner = Writer()
        inner.fixed(value["version"], 4)
        inner.u8(value["left"] + 2 * value["waits"])
        for name, codec in self.rest:
            codec.write(inner, value[name])
        w.varint(len(inner.out))
        w.raw(inner.out)


class Probe:
    """A ping or an ack, whose first flag says that words follow, and what others have added."""
    head = [("flags", U8), ("nonce", Fixed32()), ("has", Fixed16()), ("roster", Fixed32())]

    def __init__(self, kind, *borne):
        self.head, self.words = Message(kind, *self.head), [("words", OwnWords())]
        self.borne = list(borne)

    def rest(self, flags):
        return (self.words if flags & 1 else []) + self.borne

    def decode(self, data):
        value = self.head.decode(data[:12])
        r = Reader(data[12:])
        value.update((name, codec.read(r)) for name, codec in self.rest(value["flags"]))
        require(r.left() == 0, "trailing bytes")
        return value

    def encode(self, value):
        w = Writer()
        for name, codec in self.rest(value["flags"]):
            codec.write(w, value[name])
        return self.head.encode(value) + bytes(w.out)


class Sums(Plain):
    def read(self, r):
        return [r.fixed(4) for _ in range(32)]

    def write(self, w, value):
        for each in value:
            w.fixed(each, 4)


STANDING = ("standing", Record("", [("flags", U8), ("root", Fixed64()), ("context", Fixed64())]))
ADVERTS = ("adverts", Rows(Ranges()))
HINTS = ("hints", Rows(Row(Fixed64(), U8, Name())))
MESSAGES = {
    "digest": Message(1, STANDING, ADVERTS),
    "pull": Message(2, ("tries", U8), ("ranges", Rows(Ranges()))),
    "items": Message(3, ("items", Rows(Row(ReplicaId(), U64, Bytes())))),
    "question": Message(4, ("field", Fixed32()), ("frame", Bytes())),
    "reply": Message(5, ("field", Fixed32()), ("frame", Bytes())),
    "differences": Message(6, ("field", Fixed32()), ("salt", Fixed64()),
                           ("entries", Rows(VERSION))),
    "ask": Message(7, ("ids", Rows(Fixed64())), ("held", Bytes())),
    "answer": Message(8, ("part", Bytes())),
    "ask_by_entry": AskByEntry(),
    "guarded_answer": Message(8, ("part", Bytes()), ("guard", Bytes())),
    "context": Message(9, ("field", Fixed32()), ("root", Digest()), ("part", Bytes())),
    "offer": Message(10, ("digest", Digest()), ("length", U64)),
    "want": Message(11, ("digest", Digest()), ("ranges", Rows(Row(U64, U64)))),
    "piece": Message(12, ("digest", Digest()), ("offset", U64), ("bytes", Bytes())),
    "ping": Probe(13),
    "ack": Probe(14, STANDING),
    "carry": Message(15, ("run", Fixed64()), ("address", Name()), ("datagram", Bytes())),
    "carried": Message(16, ("datagram", Bytes())),
    "hints": Message(17, HINTS),
    "sync": Message(18, ("from", U8), ("after", Fixed64()), ("sums", Sums())),
    "page": Message(19, ("next", U8), ("after", Fixed64()), HINTS),
    "fields": Message(21, ("salt", Fixed64()),
                      ("fields", Rows(Row(Fixed32(), Fixed64(), Fixed64())))),
    "advert": Message(22, ADVERTS),
    "about_me": Message(23, ("nonce", Fixed64()), ("id", ReplicaId()), ("first", Fixed64()),
                        ("last", Fixed64())),
    "about_you": Message(24, ("nonce", Fixed64()), ("number", U64), ("missing", U64)),
    "flow_probe": Message(29, ("sent", U64), ("time", Fixed32())),
    "flow_report": Message(30, ("sent", U64), ("time", Fixed32()), ("missing", U64)),
    "state_request": Message(31, ("nonce", Fixed32()), ("idle", U8), ("max_record", U64),
                             ("next", U64), ("seen", U64), ("missing", Rows(Row(U64, U64)))),
    "state_chunk": Message(32, ("nonce", Fixed32()), ("serial", U64), ("number", U64),
                           ("index", U64), ("count", U64), ("bytes", Bytes())),
}


class Datagram:
    """Some bytes and the first half of their code; the cluster's secret is in the JSON."""

    def __init__(self, cluster, secret):
        self.known = {"cluster": cluster, "secret": secret}
        label = digests.content64(cluster.encode())
        self.key = siphash.code128(siphash.key(label, ~label & (1 << 64) - 1),
                                   bytes.fromhex(secret))

    @staticmethod
    def opened(data, key, prefix=b""):
        require(len(data) >= 8 and data[-8:] == siphash.code128(key, prefix + data[:-8])[:8],
                "wrong code")
        return Reader(data[:-8])

    @staticmethod
    def closed(w, key, prefix=b""):
        return bytes(w.out) + siphash.code128(key, prefix + bytes(w.out))[:8]


class Greeting(Datagram):
    """hello, welcome or rekeyed, filled up with zeros."""
    first = [("kind", U8), ("least", U8), ("greatest", U8), ("run", Fixed64()),
             ("nonce", Fixed64())]
    welcome = [("cookie", Fixed64()), ("next", Fixed64())]
    names = ("state", "accepted_state", "own_label")

    def members(self, kind):
        return self.first + (self.welcome if kind == 26 else []) + [("address", Name())]

    def decode(self, data):
        require(data[0] in (20, 25, 26), "no greeting")
        r = self.opened(data, self.key)
        value = {name: codec.read(r) for name, codec in self.members(data[0])}
        rest = bytes(r.raw(r.left()))
        for name in self.names:
            if len(rest) >= 4 and any(rest):
                value[name], rest = int.from_bytes(rest[:4], "little"), rest[4:]
        require(not any(rest), "more than zeros")
        return dict(self.known, **value, length=len(data))

    def encode(self, value):
        w = Writer()
        for name, codec in self.members(value["kind"]):
            codec.write(w, value[name])
        w.raw(b"".join(value[name].to_bytes(4, "little") for name in self.names if name in value))
        w.raw(bytes(value["length"] - len(w.out) - 8))
        return self.closed(w, self.key)


class Linked(Datagram):
    """A datagram between two that have given each other the cookies which the JSON names."""
    cookies = {"sender_cookie": 0x0123456789ABCDEF, "receiver_cookie": 0xFEDCBA9876543210}

    def __init__(self, cluster, secret):
        super().__init__(cluster, secret)
        self.key = siphash.code128(self.key, digests.words(self.cookies["receiver_cookie"],
                                                           self.cookies["sender_cookie"]))
        self.known.update(self.cookies)


class Introduction(Linked):
    """To somebody who may not know the sender yet; the kind has its highest bit set."""

    def decode(self, data):
        r = Reader(data)
        kind, high, end, low = r.u8(), r.fixed(4), r.fixed(2), r.fixed(4)
        count, cookie, address = r.fixed(8), r.fixed(8), r.raw(r.u8()).decode()
        require(kind >= 128 and count % 65536 == end, "no introduction")
        require(cookie == self.cookies["sender_cookie"], "foreign cookie")
        self.opened(data, self.key, digests.words(count))
        message = bytes([kind - 128]) + data[r.at:-8]
        return dict(self.known, run=high << 32 | low, address=address, count=count,
                    message=message.hex())

    def encode(self, value):
        w, message, count = Writer(), bytes.fromhex(value["message"]), value["count"]
        w.u8(message[0] + 128)
        w.fixed(value["run"] >> 32, 4)
        w.fixed(count % 65536, 2)
        w.fixed(value["run"] % (1 << 32), 4)
        w.fixed(count, 8)
        w.fixed(self.cookies["sender_cookie"], 8)
        w.u8(len(value["address"]))
        w.raw(value["address"].encode() + message[1:])
        return self.closed(w, self.key, digests.words(count))


class Short(Linked):
    """To somebody who knows the sender, and expects its datagram of that count next."""
    expected = 70000

    def decode(self, data):
        r = Reader(data)
        kind, sender, end = r.u8(), r.fixed(4), r.fixed(2)
        require(kind < 128, "an introduction")
        count = self.expected + (end - self.expected + 32768) % 65536 - 32768
        self.opened(data, self.key, digests.words(count))
        message = bytes([kind]) + data[r.at:-8]
        return dict(self.known, sender=sender, expected=self.expected, count=count,
                    message=message.hex())

    def encode(self, value):
        w, message = Writer(), bytes.fromhex(value["message"])
        w.u8(message[0])
        w.fixed(value["sender"], 4)
        w.fixed(value["count"] % 65536, 2)
        w.raw(message[1:])
        return self.closed(w, self.key, digests.words(value["count"]))


DATAGRAMS = {"greeting": Greeting("golden", "010203"),
             "introduction": Introduction("golden", "010203"),
             "datagram": Short("golden", "010203")}
