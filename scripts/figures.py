# SPDX-License-Identifier: Apache-2.0
"""Which rows of scripts/bench the pages show. scripts/chart writes them.

Each ratio on a page is Joinery's cost divided by the other's.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass


@dataclass(frozen=True)
class Figure:
    """A number on a page. If it has several rows, `pick` makes one value of theirs."""

    rows: tuple[str, ...]
    decimals: int | None = None  # None: two significant digits
    scale: float = 1  # from the row's unit to the page's
    offset: float = 0  # added after that
    pick: Callable[[list[float]], float] = max
    is_inverse: bool = False  # the row is a ratio of rates, and the page shows that of costs


# The numbers of a table's line, after its first cell. A name alone has two significant digits.
Line = Sequence[str | Figure]
# From the beginning of a line's first cell to its numbers.
Tables = dict[str, Line]


def two_digits(value: float) -> float:
    return float(f"{value:.2g}")


def fixed(decimals: int, *rows: str) -> list[Figure]:
    return [Figure((row,), decimals) for row in rows]


def percent(row: str) -> Line:
    return [Figure((row,), 0, scale=100)]


def cost(row: str, decimals: int | None = None) -> Figure:
    return Figure((row,), decimals, is_inverse=True)


def costs(rows: Iterable[str], decimals: int | None = None) -> Line:
    return [cost(row, decimals) for row in rows]


def each(pattern: str, words: Iterable[object], *more: str) -> list[str]:
    """For each word, the patterns with that word in place of {}."""
    return [one.format(word) for word in words for one in (pattern, *more)]


def at_o2(*rows: str) -> list[str]:
    return [row + ", -O2" for row in rows]


def in_editors(row: str) -> Line:
    return at_o2(*each("editor, {}: " + row, ("2 KB", "20 KB", "200 KB")))


def paste(step: str) -> Line:
    row = "paste of 1 MiB into a synced card: " + step
    return at_o2(row, row + " over Loro's export and import")


def first_syncs(row: str) -> list[str]:
    return at_o2(*each("first {}: " + row, ("download", "upload")))


def records(how: str) -> Line:
    return at_o2(*each("a record: g_map of {}, " + how, ("g_counter", "hyperloglog", "quantiles")))


def sketch(elements: str) -> Line:
    return at_o2(*each(f"hyperloglog of {elements}: {{}}", ("encode", "decode", "merge")))


def short_values(kind: str) -> Line:
    calls = ("insert", "apply", "erase", "decode", "difference of nearly equal maps")
    return at_o2(*each(f"or_map of short {kind}: {{}}", calls))


def by_ids(row: str) -> Line:
    return at_o2(*each("{} ids: " + row, ("3", "1,000")))


APPS: Tables = {
    "the update": in_editors("a keystroke"),
    "with a watch of the text": in_editors("a keystroke with a watch of the text"),
    "with a watch of the rows": in_editors("a keystroke with a watch of rows")[:2],
    "a server's answer": in_editors("an answer"),
    "its answer in steady": in_editors("a later answer"),
    "yrs applies": in_editors("a later answer of yrs"),
    "writing it": paste("write"),
    "uploading it": paste("upload"),
    "downloading it": paste("download"),
    "Loro writes": at_o2("paste of 1 MiB: Loro's write"),
    "Loro exports": at_o2("paste of 1 MiB: Loro's export and import"),
    "instructions for each of": first_syncs("an entry"),
    "CPU time for 100,000": first_syncs("CPU time of 100,000 entries"),
    "CPU time for a million": first_syncs("CPU time of a million"),
    "round trips for": fixed(0, *first_syncs("round trips of 100,000 entries")),
    "bytes, relative to": fixed(1, *first_syncs("bytes over the state's")),
    "`update_in_place`": records("in place"),
    "`update`, which": records("with a delta"),
    "the flat hash map": at_o2("a record: a flat hash map of counts"),
    **{f"{count} elements": sketch(count) for count in ("300", "3,000", "30,000")},
    **{f"an `or_map` of {kind}": short_values(kind) for kind in ("texts", "registers")},
    "an `lww_map` of strings": at_o2("lww_map: to_json", "lww_map: from_json"),
    "RapidJSON with": at_o2(*each("RapidJSON with std::map: {}", ("writing", "reading"))),
    "a sync of 5 changes": by_ids("a sync of 5 changes on each side"),
    "an update and a fingerprint": by_ids("an update and a fingerprint"),
    "opening a `stored_document`": at_o2("opening: just compacted", "opening: never synced"),
}


def session(differences: int) -> Line:
    return [*fixed(0, f"d{differences} bytes"), *fixed(1, f"d{differences} round trips")]


def beside_negentropy(differences: int) -> list[str]:
    row = f"reconciling {differences}: "
    cases = ("negentropy", "negentropy's best case")
    return each(row + "CPU over {}", cases, row + "bytes over {}")


MERKLE: Tables = {
    **{f"{count:,} entries": session(count) for count in (8, 100, 1000, 10_000)},
    "the opening probe": ["in-sync bytes"],
    "extra bytes for": ["d1000 with 1,200-byte frames, more bytes"],
    "memory of a `keyed_index`": [
        Figure(("index bytes per key beside position and id",), offset=16)
    ],
    **{f"{count:,} differences": beside_negentropy(count) for count in (10, 1000)},
    "building the index": ["reconciling 1000: building the index over negentropy"],
}


def sync(entries: int, scene: str) -> Line:
    row = f"sync of {entries}, {scene}: "
    return [*fixed(0, row + "round trips", row + "bytes"), row + "CPU"]


def stored_sync(scene: str) -> Line:
    row = "stored 10000, " + scene
    return fixed(0, *each(row + ": {}", ("round trips", "bytes"), row + ", plain: {}"))


def stored_cost(name: str) -> Line:
    return each("stored {}, " + name, (100_000, 1_000_000))


SYNC: Tables = {
    **{
        f"{size} entries, {scene}": sync(entries, scene)
        for size, entries in (("100,000", 100_000), ("a million", 1_000_000))
        for scene in ("equal", "5 changes", "500 changes")
    },
    "5 notes overwritten on the device": stored_sync("5 own changes"),
    "the same after 5,500 replica ids": stored_sync("5 after 5500 ids"),
    "5 notes overwritten on each side": stored_sync("5 on each side"),
    "an update, compactions included": stored_cost("an update over a plain one"),
    "opening after a compaction": stored_cost("opening over a plain one"),
    "opening just before": stored_cost("opening with the longest log"),
    "the pause for a compaction": stored_cost("the update that compacts"),
}


def beside_automerge(row: str, decimals: int | None = None) -> Line:
    rows = at_o2(*each(row + ", {}", ("Joinery", "automerge-repo")))
    return [Figure((one,), decimals) for one in rows]


def set_traffic(scene: str) -> Line:
    total_bytes, trips = at_o2(f"set, {scene}: bytes", f"set, {scene}: round trips")
    return [*fixed(0, total_bytes), *fixed(1, trips)]


def by_document_size(row: str, scale: float = 1) -> Line:
    rows = at_o2(*each("set, {}: " + row, ("300 B", "20 KB", "200 KB")))
    return [Figure((one,), scale=scale) for one in rows]


DOCUMENT_SETS: Tables = {
    "bytes of a reconnect": beside_automerge("set of 1,000, all equal: bytes", 0),
    "bytes of a first download": beside_automerge("set of 1,000, first download: bytes"),
    "its round trips": beside_automerge("set of 1,000, first download: round trips"),
    "its CPU time in all": beside_automerge("set of 1,000, first download: CPU"),
    "a keystroke's bytes, for the": beside_automerge("set, one reader: writer's bytes", 0),
    "a keystroke's bytes, for each": beside_automerge("set, one reader: reader's bytes", 0),
    "its CPU time, with": beside_automerge("set, one reader: CPU of a keystroke"),
    "a reconnect, all equal": set_traffic("all equal"),
    "one changed on the server": set_traffic("1 changed on the server"),
    "100 changed on the server": set_traffic("100 changed on the server"),
    "a first download": set_traffic("first download"),
    "a first upload": set_traffic("first upload"),
    "heap with 10,000": at_o2("set on files: heap with 100 busy documents"),
    "wall time to download": [
        Figure((*at_o2("set on files: wall time of a first download of 1,000"),), scale=0.001)
    ],
    "CPU time of a keystroke": by_document_size("CPU of a keystroke"),
    "the same if the document": by_document_size("CPU of a keystroke beyond the cache"),
    "most of a download": by_document_size("download before a keystroke is saved", 0.001),
}

ON_TEN = "sockets, 10 nodes: {}, JSON"
ON_FIFTY = "sockets, 50 nodes: {} over the better peer's, JSON"
BESIDE_GOSSIP = {
    "CPU time on 10 nodes, against chitchat": ON_TEN.format("CPU time over chitchat's"),
    "bytes on 10 nodes, against chitchat": ON_TEN.format("bytes over chitchat's"),
    "bytes on 10 nodes, against memberlist": ON_TEN.format("bytes over memberlist's"),
    "CPU time on 50 nodes, against the better peer": ON_FIFTY.format("CPU time"),
    "bytes on 50 nodes, against the better peer": ON_FIFTY.format("bytes"),
    "p99 delay on 50 nodes, against the better peer": ON_FIFTY.format("p99 of the delay"),
    "time to join with 100,000 keys, against memberlist": (
        "sockets, 100,000 keys, join: time over memberlist's, JSON"
    ),
}


def delays(whose: str) -> Line:
    return fixed(0, *each(ON_TEN, (f"{whose}delay, median", f"{whose}delay, p99")))


def across_zones(scene: str, value_bytes: int) -> Line:
    row = f"{scene}: cross_zone_bytes, median"
    return [Figure((row,), 0), Figure((row,), scale=1 / value_bytes)]


def seconds_to_settle(scene: str) -> Line:
    return [Figure((f"{scene}: settle, median",), 0, scale=1e-3)]


def busy_delays(*scenarios: str) -> Line:
    return fixed(0, *each("{}: delay_p99, median", scenarios))


GOSSIP: Tables = {
    **{label: [row] for label, row in BESIDE_GOSSIP.items()},
    "Joinery": delays(""),
    "chitchat": delays("chitchat's "),
    "0.25 ms one way": busy_delays("n10-r200-all", "n50-r200-all"),
    "the same with 10 % loss": busy_delays("loss10-n10", "loss10-n50-r200"),
    "on the spanning tree": across_zones("zones3-n24", 200),
    "the same with 48 members": across_zones("zones3-n48-450", 450),
    "ten values of 4,000 bytes": across_zones("zones3-n24-4k", 4000),
    "900 values a second": across_zones("zones3-n24-r900", 200),
    "a member restarts every": across_zones("zones3-restarts", 200),
    "51 members in 17 zones": across_zones("zones17-n51", 200),
    "a star of 20": fixed(0, "star-n20: delay_max, median"),
    "a star of 40": fixed(0, "star-n40: delay_max, median"),
    "the star of 20 with": fixed(0, "star-n20-lossy: delay_max, median"),
    "a join of 252 kB at 115,200": seconds_to_settle("serial-join"),
    "the same at 9,600": seconds_to_settle("serial-join-9600"),
    "four such joins": seconds_to_settle("thin-uplink-joins"),
    "one value of 200 kB": seconds_to_settle("serial-blob"),
    "a join of 1,000 values": seconds_to_settle("serial-join-small"),
    "the same in frames": seconds_to_settle("serial-small-frames"),
    "an update reaches 100 nodes": fixed(1, "rounds to all, p99, N=100, loss 0 %"),
    "the same with 30 % loss": fixed(1, "rounds to all, p99, N=100, loss 30 %"),
    "an update reaches 1,000 nodes": ["seconds to all, mean, world"],
    "1,000 nodes agree": fixed(1, "agreed death, worst of 20, N=1000"),
    "traffic of each of 100": fixed(0, "bytes per node for one 100-byte update, N=100"),
    "its traffic in an idle": ["idle bytes per node and second, N=100"],
    "share of the link": percent("join of 100 MB, share of the link, loss 1 %"),
    "highest load on the link": percent("busy partition, highest load that heals in a minute"),
}

COLLECTIONS = {  # what the page calls each, and what its rows do
    "`or_set`": "or_set",
    "`lww_map`": "lww_map",
    "counters": "g_map of counters",
    "sets": "or_map of sets",
    "registers": "or_map of registers",
}
HISTORIES = ("automerge-paper", "seph-blog1")


def instructions(collection: str, call: str) -> str:
    return f"{collection}: {call} instructions over crdts"


def large(collection: str, quantity: str, peer: str) -> str:
    return f"{collection}, 100,000 entries: {quantity} over {peer}"


def large_line(label: str, peer: str) -> Line:
    quantities = ("update", "apply", "read", "pass", "near merge", "load", "memory")
    return [large(COLLECTIONS[label], quantity, peer) for quantity in quantities]


def worse_history(quantity: str, peer: str) -> Figure:
    return Figure(tuple(f"text {history} {quantity} over {peer}" for history in HISTORIES))


def text_line(peer: str) -> Line:
    times = ("typed", "deltas made", "deltas merged", "open", "open and one edit")
    return [worse_history(quantity, peer) for quantity in (*times, "saved bytes", "memory")]


LIVE = ("lww_map", "or_map of registers", "g_counter")


def in_a_document(call: str) -> Line:
    row = "{} in a document: " + call + " instructions"
    return each(row, LIVE, row + " over yrs")


def new_keys(call: str) -> Line:
    return [instructions(f"{name}, new keys", call) for name in COLLECTIONS.values()]


def plain_counters(replicas: str, call: str) -> Line:
    names = ("g_counter", "pn_counter", "version_vector")
    return [instructions(f"{name} of {replicas} replicas", call) for name in names]


CRDTS: Tables = {
    "a document sends": in_a_document("send"),
    "a document answers": in_a_document("answer"),
    "two engines, both sides": each("{} through two engines: update instructions", LIVE),
    "an update that adds a key": new_keys("update"),
    "applying a new key": new_keys("apply"),
    **{
        f"an {call} among {replicas} replicas": plain_counters(replicas, call)
        for call in ("update", "apply")
        for replicas in ("3", "1,000")
    },
    "one update": [instructions(name, "update") for name in COLLECTIONS.values()],
    "one apply": [instructions(name, "apply") for name in COLLECTIONS.values()],
    "`or_set` to crdts": large_line("`or_set`", "crdts"),
    "`lww_map` to crdts": large_line("`lww_map`", "crdts"),
    "`lww_map` to a plain": large_line("`lww_map`", "a hash map"),
    "counters to crdts": large_line("counters", "crdts"),
    "sets to yrs": large_line("sets", "yrs"),
    "sets to Loro": large_line("sets", "Loro"),
    "registers to crdts": large_line("registers", "crdts"),
    "`text` to diamond-types": text_line("diamond-types"),
    "`text` to Loro": text_line("Loro"),
}


def beside_loro(row: str, scale: float = 1, *more: str) -> Line:
    return [Figure((row + side,), scale=scale) for side in ("", ", Loro", *more)]


def saved_board(age: str) -> Line:
    return beside_loro(f"ordered_tree: bytes {age}", 1e-3, ", Loro without history")


MOVES_AND_UNDO: Tables = {
    "when it is new": saved_board("of a new board"),
    "after 100,000 moves": saved_board("after 100,000 moves"),
    "after a million moves": saved_board("after a million moves"),
    "a local move": beside_loro("ordered_tree: a local move"),
    "a received move": beside_loro("ordered_tree: a received move and its parent"),
    "the delta of a move": beside_loro("ordered_tree: bytes of a move"),
    "a recorded edit": beside_loro("undo_history: a recorded edit"),
    "the mean undo": beside_loro("undo_history: an undo"),
    "undo of erasing": beside_loro("undo_history: undo of erasing all"),
    "the delta of that undo": beside_loro("undo_history: bytes to undo erasing all", 1e-3),
}

RICH_SIDES = ("", ", Loro", ", Loro without history", ", yrs")


def sentence_after(edits: str, sides: Sequence[str] = RICH_SIDES) -> Line:
    return fixed(0, *each(f"rich_text: a sentence after {edits}{{}}", sides))


def with_marks(row: str, scale: float = 1) -> Line:
    return beside_loro("rich_text with 1,000 marks: " + row, scale, *RICH_SIDES[2:])


RICH_TEXT: Tables = {
    "a sentence after 1,000 toggles": sentence_after("1,000 toggles"),
    "that sentence after 10,000": sentence_after("10,000 toggles", ("", ", yrs")),
    "a sentence after 1,000 removed": sentence_after("1,000 comments"),
    "each mark in the real text": with_marks("bytes of a mark"),
    "the delta of a mark": with_marks("bytes of its delta"),
    "adding a mark": with_marks("a mark"),
    "typing a letter": with_marks("a keystroke at its end"),
    "receiving it": with_marks("a received keystroke at its end"),
    "reading all spans": with_marks("all spans", 1e-3),
    "opening, with all spans": with_marks("open", 1e-3),
    "typing without marks": ["rich_text typed: an edit over text"],
    "importing each of 10,000": beside_loro("rich_text import, 10,000 random: a mark"),
    "importing each of 100,000": ["rich_text import, 100,000 random: a mark"],
}

COMPILERS = ("clang++ -O0", "g++ -O2")


def compile_seconds(example: str) -> Line:
    row = "{}: CPU seconds of example " + example
    return each(row + " header-only", COMPILERS, row + " with the library")


def first_program(example: str) -> Line:
    return each("{} -O0: CPU seconds of example " + example, ("g++", "clang++"))


COMPILING: Tables = {
    "[the README's cart]": first_program("00 header-only"),
    "[the tutorial's two engines]": first_program("08 header-only"),
    "the same with the [compiled library]": first_program("08 with the library"),
    "and with [a file for the state]": first_program("08 with a file for the state"),
    "[a shared struct]": compile_seconds("01"),
    "[a log job]": compile_seconds("14"),
    "[shards]": compile_seconds("15"),
    "the whole library": each("{}: CPU seconds of all archives", COMPILERS),
    "example 01": each("{} -O0: an edit of example 01, precompiled", ("clang++", "g++")),
    "example 23": each("{} -O0: an edit of example 23, precompiled", ("clang++", "g++")),
    "a small program that syncs": each("a sync over two engines, {}", ("-O0", "-O2")),
}

STORES = ("SQLite", "PostgreSQL")
CHECKPOINTER: Tables = {
    "detected by SWIM": each("{}: kill to commit, by SWIM", (*STORES, "Flink")),
    "detected by the shuffle": each("{}: kill to commit, by the shuffle", (*STORES, "Flink")),
    "from the last stored": each("{}: stored to committed, p99, with the CAS", STORES),
    "a restore of 1 GB": each("{}: restore of 1 GB", STORES),
    "that restore": costs(each("{}: restore rate of 1 GB, over bare reads", STORES)),
    "time per record with": costs(each("{}: the example with epochs, over none", STORES), 2),
}


def by_share(pattern: str) -> list[str]:
    return each(pattern, ("1 %", "0.1 %"))


INCREMENTAL = "bytes written, over Flink's incremental checkpoints"
CHANGELOG = "bytes written, over Flink's changelog"
DURATION = "p99 of a checkpoint's duration, over Flink's better one"
KEYED_STATE: Tables = {
    "bytes of objects": by_share("{} uniform: objects' bytes written, over changed"),
    "bytes of heads": by_share("{} uniform: heads' bytes written, over changed"),
    "peak bytes stored": by_share("{} uniform: most bytes stored, over live"),
    "the same after erasing": by_share("{}: stored over live, after erasing 90 %"),
    "bytes read when": by_share("{}: a join, bytes read over moved"),
    "the pause for `seal`": by_share("{} uniform: seal, over that pause"),
    "CPU time of an update in memory": costs(
        by_share("{} uniform: update rate in memory, over a bare map")
    ),
    "the same on RocksDB": costs(by_share("{} uniform: update rate on RocksDB, over bare calls")),
    "bytes written without": ["whole groups, 1 % of the keys: written over changed"],
    "bytes written, against Flink's incremental": [INCREMENTAL],
    "bytes written, against Flink's changelog": [CHANGELOG],
    "the longest of 40": [DURATION],
    "peak memory of one": ["6 GB on S3: that through a kill and a join"],
    "time without a commit after": ["6 GB on S3: no commit after a kill"],
    "time without a commit at": ["6 GB on S3: no commit at a join"],
}

RATE, DELAY = ": records a CPU second", ": p99 to visible output"
STEADY = "a steady rate" + RATE
BESIDE_STREAMS = {  # the beginning of the line, the label of the bar, and the row
    "a backlog, with the": ("CPU time, a backlog in memory", "a backlog in memory" + RATE),
    "a backlog, with 10": ("CPU time, a backlog on RocksDB", "a backlog on RocksDB" + RATE),
    "a steady 50,000": ("CPU time, a steady rate", STEADY),
    "at 50,000 records": ("p99 delay", "a steady rate" + DELAY),
    "with 128 partitions": ("p99 delay, 128 partitions", "rows in 128 partitions" + DELAY),
    "with commits every": ("p99 delay, commits every 100 ms", "an interval of 100 ms" + DELAY),
    "a worker's peak memory": ("peak memory", "100,000 keys in memory: peak memory"),
    "from a kill until": ("from a kill to output", "a million keys: kill to output"),
    "in a rolling update": ("gap in a rolling update", "failover copies: gap in a rolling update"),
    "after a kill, median": ("gap after a kill", "failover copies: gap after a kill"),
}


def over_streams(row: str) -> Figure:
    """The ratio of the two figures as they are printed. The median of the turns' ratios, which the
    benchmark has too, can differ from it and then reads as a mistake."""
    return Figure(
        (row + ", Joinery", row + ", Kafka Streams"),
        pick=lambda both: two_digits(both[0]) / two_digits(both[1]),
        is_inverse=row.endswith(RATE),
    )


def by_size(row: str) -> Line:
    return each("warm-up, {}: " + row, ("0.6 GB", "6 GB"))


CONSUMER: Tables = {
    **{
        start: [*over_streams(row).rows, over_streams(row)]
        for start, (_, row) in BESIDE_STREAMS.items()
    },
    "CPU time with a counter": [
        cost("features: windows of a counter and a hyperloglog, over none")
    ],
    "the same with a top list": [cost("features: with a top list and quantiles too, over none")],
    "median latency of a query": ["features: a query at the full rate, median"],
    "longest gap of a rolling": by_size("rolling update, longest gap"),
    "a new worker's time": by_size("admission over a cold join's gap"),
    "median gap of five": by_size("kill, median gap"),
    "longest gap of those five": by_size("kill, longest gap"),
    "peak memory of a worker": by_size("kill, a survivor's peak memory"),
}

ENGINES = ("DuckDB", "Polars", "ClickHouse")
INPUTS = {
    **{f"CSV with {keys}": keys for keys in each("{} keys", ("1,000", "100,000", "2,000,000"))},
    "an nginx access log": "access log",
    "JSON Lines": "JSON Lines",
}
FLINKS = ("Flink", "tuned Flink")
RATES = {f"CPU time, {n} keys": f"records a CPU second, {n} keys" for n in ("1,000", "2,000,000")}
SIZES = ("peak memory, 2,000,000 keys", "written to disk, 100,000 keys")
QUERIES = ("q5", "q7", "q8", "q17")
INSIDE = cost("C++ inside Flink over the same plan in Java, 1,000 keys")
JOBS: Tables = {
    **{label: costs(each(name + ": over {}", ENGINES)) for label, name in INPUTS.items()},
    **{
        label: [name + ": Joinery", *costs(each(name + ": over {}", FLINKS))]
        for label, name in RATES.items()
    },
    **{name: [name + ": Joinery", *each(name + ": over {}", FLINKS)] for name in SIZES},
    "CPU time of a C++ job": [INSIDE],
    "CPU time against Flink": costs(each("Nexmark {} over Flink", QUERIES)),
}

UPDATES = "updates a CPU second over Redis, "
MAJORITY = "by::majority over WAIT 1, median"
STORED = "by::majority_stored over WAIT 1, median"
MEMORY = "memory a key after ten snapshots, over Redis"
INTERFACES = ("", ", shared_replica")
UNORDERED = ", unordered_lww_map"
TYPES = ("a set of 1,000", "a map of 1,000", "1,000 counters")
REPLICAS: Tables = {
    **{
        f"CPU time of an update, {keys}": costs(
            each(UPDATES + keys + "{}", (*INTERFACES, UNORDERED))
        )
        for keys in ("1,000 keys", "500,000 keys")
    },
    "latency of `by::majority`": each(MAJORITY + "{}", INTERFACES),
    "latency of `by::majority_stored`": each(STORED + "{}", INTERFACES),
    "memory per key": [MEMORY, MEMORY + UNORDERED],
    "CPU time per update": costs(each("over Pekko Distributed Data, {}", TYPES)),
    "bytes per update": each("bytes an update over Pekko, {}", TYPES[1:]),
}

VALKEY = "routed writes a CPU second, over Valkey "
UNROUTED = cost("unrouted writes a CPU second, over Valkey with two disks")
REDIS_CLUSTER = cost("writes a second, 5 processes, over Redis Cluster")
SHARDS: Tables = {
    "through a router, against pipelines of 16": [cost(VALKEY + "with two disks")],
    "through a router, against pipelines of 256": [cost(VALKEY + "in pipelines of 256")],
    "without a router": [UNROUTED],
    "waiting for a majority": [REDIS_CLUSTER],
    "with `copies = 1`": [cost("the same with copies = 1, over Redis Cluster")],
    "CPU time of an operation": ["CPU of an operation on 16 members, over 4"],
    "from a kill until that": ["from a kill until that member's shards take writes"],
}


def time_added(codec: str) -> Line:
    """In percent, where it is most."""
    rows = each(codec + " of 4 KiB in {}, over a plain durable write", ("SQLite", "a folder"))
    return [Figure(tuple(rows), 0, scale=100, offset=-100)]


OTHER_EXTRAS: Tables = {
    "a streaming job": ["kill to the next output"],
    "growth of the state": ["presence: growth of the state for each killed run"],
    "encoded size of 10,000 counters": ["10,000 counters with that many ids, clean"],
    "that size if": ["10,000 counters with that many ids, 1 % crashes"],
    "time that compression adds": time_added("compression"),
    "time that encryption adds": time_added("encryption"),
    **{
        store: fixed(1, f"failover of {store}, until a write")
        for store in ("PostgreSQL", "Redis Sentinel", "Redis Cluster")
    },
}

# The title of each group, and the label and the figure of each of its bars.
CHART: dict[str, dict[str, str | Figure]] = {
    "Sets and maps, beside the crate crdts": {
        **{
            f"instructions of an {call}, {name}": instructions(name, call)
            for name in ("or_set", "lww_map", "or_map of registers")
            for call in ("update", "apply")
        },
        **{
            f"{quantity}, or_map of registers": large("or_map of registers", quantity, "crdts")
            for quantity in ("near merge", "load", "memory")
        },
    },
    "A live update of an lww_map, beside yrs": {
        f"instructions to {call}": f"lww_map in a document: {call} instructions over yrs"
        for call in ("send", "answer")
    },
    "A map of sets, beside yrs": {
        quantity: large("or_map of sets", quantity, "yrs")
        for quantity in ("update", "apply", "near merge", "load", "memory")
    },
    "Text": {
        "typing, against diamond-types": worse_history("typed", "diamond-types"),
        "applying deltas, against diamond-types": worse_history("deltas merged", "diamond-types"),
        "opening, against Loro": worse_history("open", "Loro"),
        "opening and one edit, against Loro": worse_history("open and one edit", "Loro"),
    },
    "Merkle sessions, beside negentropy's best case": {
        "CPU time, 1,000 differences": "reconciling 1000: CPU over negentropy's best case",
        "bytes, 1,000 differences": "reconciling 1000: bytes over negentropy's best case",
    },
    "Gossip": {**BESIDE_GOSSIP},
    "Keyed state, beside Flink": {
        "bytes, against its incremental checkpoints": INCREMENTAL,
        "bytes, against its changelog": CHANGELOG,
        "the longest checkpoint": DURATION,
    },
    "The consumer, beside Kafka Streams": {
        label: over_streams(row) for label, row in BESIDE_STREAMS.values()
    },
    **{
        f"Jobs, beside {engine} in one thread": {
            f"CPU time, {label}": cost(f"{name}: over {engine}") for label, name in INPUTS.items()
        }
        for engine in ENGINES
    },
    **{
        f"Jobs, beside {flink}": {
            **{label: cost(f"{name}: over {flink}") for label, name in RATES.items()},
            **{name: Figure((f"{name}: over {flink}",)) for name in SIZES},
        }
        for flink in FLINKS
    },
    "A C++ job inside Flink, beside tuned Flink": {"CPU time": INSIDE},
    "Nexmark, beside Flink": {
        f"CPU time, {query}": cost(f"Nexmark {query} over Flink") for query in QUERIES
    },
    "Replicas, beside Redis": {
        "CPU time, 1,000 keys": cost(UPDATES + "1,000 keys"),
        "CPU time, 500,000 keys": cost(UPDATES + "500,000 keys"),
        "the same with unordered_lww_map": cost(UPDATES + "500,000 keys" + UNORDERED),
        "latency of a write to a majority": MAJORITY,
        "latency of a write to a majority of disks": STORED,
        "memory per key": MEMORY,
        "memory per key with unordered_lww_map": MEMORY + UNORDERED,
    },
    "Replicas, beside Pekko Distributed Data": {
        f"CPU time, {name}": cost(f"over Pekko Distributed Data, {name}") for name in TYPES
    },
    "Shards, beside Valkey and Redis Cluster": {
        "CPU time, against Valkey's pipelines of 16": cost(VALKEY + "with two disks"),
        "the same without a router": UNROUTED,
        "CPU time, against its pipelines of 256": cost(VALKEY + "in pipelines of 256"),
        "time per write, against Redis Cluster": REDIS_CLUSTER,
    },
}


def update_and_apply(collection: str) -> Line:
    return [instructions(collection, call) for call in ("update", "apply")]


README: Tables = {
    "instructions to update an `or_set`": update_and_apply("or_set"),
    "the same for an `lww_map`": update_and_apply("lww_map"),
    "memory of an `or_set`": [large("or_set", what, "crdts") for what in ("memory", "load")],
    "instructions for a sync server": ["lww_map in a document: answer instructions over yrs"],
    "traffic to sync": fixed(0, "sync of 1000000, 5 changes: bytes"),
    "traffic to find 1,000 differences": fixed(0, "d1000 bytes"),
    "gossip traffic on 10 nodes": [BESIDE_GOSSIP["bytes on 10 nodes, against chitchat"]],
    "CPU time to count exactly once": [over_streams(STEADY)],
    "bytes per checkpoint": [INCREMENTAL],
    "the same bytes": [CHANGELOG],
}

PAGES = {
    "docs/performance.md": (
        APPS | MERKLE | SYNC | DOCUMENT_SETS | GOSSIP | CRDTS | RICH_TEXT | MOVES_AND_UNDO
    ),
    "docs/compile-times.md": COMPILING,
    "docs/checkpointer/performance.md": CHECKPOINTER | KEYED_STATE | CONSUMER,
    "docs/extras/performance.md": JOBS | REPLICAS | SHARDS | OTHER_EXTRAS,
    "README.md": README,
}
