# SPDX-License-Identifier: Apache-2.0
"""Which rows of scripts/bench the pages show. scripts/chart writes them."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass


@dataclass(frozen=True)
class Figure:
    """A number on a page. If it has several rows, `pick` chooses among their values."""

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


def fixed(decimals: int, *rows: str) -> Line:
    return [Figure((row,), decimals) for row in rows]


def scaled(scale: float, *rows: str) -> Line:
    return [Figure((row,), scale=scale) for row in rows]


def cost(row: str) -> Line:
    return [Figure((row,), is_inverse=True)]


def each(pattern: str, words: Iterable[object], *more: str) -> list[str]:
    """For each word, the patterns with that word in place of {}."""
    return [one.format(word) for word in words for one in (pattern, *more)]


KEYS = ("1,000 keys", "100,000 keys", "2,000,000 keys")
RATES = [f"records a CPU second, {keys}" for keys in KEYS]
COSTS = ["peak memory, 2,000,000 keys", "written to disk, 100,000 keys"]
QUERIES = ("q5", "q7", "q8", "q17")
BESIDE_FLINK = ("Joinery", "over Flink", "over tuned Flink")
INSIDE = "C++ inside Flink over the same plan in Java, "
UPDATES = "updates a CPU second over Redis, "
MAJORITY = "by::majority over WAIT 1, median"
STORED = "by::majority_stored over WAIT 1, median"
MEMORY = "memory a key after ten snapshots, over Redis"
READ = "read beside 256 updates over GET, p99, shared_replica"
ENGINES = ("DuckDB", "Polars", "ClickHouse")
INPUTS = (*KEYS, "long lines", "quoted fields", "access log", "JSON Lines")
TYPES = ("a set of 1,000", "a map of 1,000", "1,000 counters")
UNORDERED = ", unordered_lww_map"
VALKEY = "routed writes a CPU second, over Valkey "

# The title of each group, and the label and the row of each of its bars.
CHART = {
    **{
        f"{engine}, in one thread and without checkpoints": {
            f"records a CPU second, {name}": f"{name}: over {engine}" for name in INPUTS
        }
        for engine in ENGINES
    },
    "Flink, as usually written: count and sum with keyBy": {
        name: f"{name}: over Flink" for name in RATES + COSTS
    },
    "Flink, tuned to sum locally first": {
        name: f"{name}: over tuned Flink" for name in RATES + COSTS
    },
    "Flink, Nexmark": {
        f"events a CPU second, {query}": f"Nexmark {query} over Flink" for query in QUERIES
    },
    "Redis, a primary with two replicas": {
        "updates a CPU second, 1,000 keys": UPDATES + "1,000 keys",
        "updates a CPU second, 500,000 keys": UPDATES + "500,000 keys",
        "the same with unordered_lww_map": UPDATES + "500,000 keys" + UNORDERED,
        "latency of a write to a majority": MAJORITY,
        "memory a key": MEMORY,
        "memory a key with unordered_lww_map": MEMORY + UNORDERED,
        "latency of a read, in-process against GET": READ,
    },
    "Pekko Distributed Data": {
        f"updates a CPU second, {name}": f"over Pekko Distributed Data, {name}" for name in TYPES
    },
    "Valkey, a cluster that waits for two disks": {
        "writes a CPU second, its pipelines of 16": VALKEY + "with two disks",
        "the same, its pipelines of 256": VALKEY + "in pipelines of 256",
    },
}

LOSSES = (0, 10, 30)
STORES = ("SQLite", "PostgreSQL")
HISTORIES = ("automerge-paper", "seph-blog1")
COMPILERS = ("clang++-16 -O0", "g++ -O2")
INTERFACES = ("", ", shared_replica")
SHARES = ("1 %", "0.1 %")
IN_MEMORY, ON_ROCKSDB = "100,000 keys in memory: ", "10 million keys on RocksDB: "
BACKLOG, STEADY, WIDE = "a backlog in memory: ", "a steady rate: ", "rows in 128 partitions: "
CPU_RATE, DELAY = "records a CPU second", "p99 to visible output"
CHURNS = ("clean", "1 % crashes")

# What both pages show.
TEN_NODES = each(
    "sockets, 10 nodes: {}, JSON",
    ("CPU time over chitchat's", "bytes over chitchat's", "bytes over memberlist's"),
)
FIFTY_NODES = each(
    "sockets, 50 nodes: {} over the better peer's, JSON", ("CPU time", "bytes", "p99 of the delay")
)
JOIN = "sockets, 100,000 keys, join: time over memberlist's, JSON"


def delays(whose: str) -> Line:
    return fixed(0, *each(f"sockets, 10 nodes: {whose}delay, {{}}, JSON", ("median", "p99")))


def busy_delays(*scenes: str) -> Line:
    return fixed(0, *each("{}: delay_p99, median", scenes))


def rounds_to_all(nodes: int) -> Line:
    return fixed(1, *each(f"rounds to all, p99, N={nodes}, loss {{}} %", LOSSES))


def time_added(codec: str) -> Figure:
    """In percent, where it is most."""
    rows = each(codec + " of 4 KiB in {}, over a plain durable write", ("SQLite", "a folder"))
    return Figure(tuple(rows), 0, scale=100, offset=-100)


def compile_seconds(example: str, *compilers: str) -> list[str]:
    row = "{}: CPU seconds of example " + example
    return each(row + " header-only", compilers, row + " with the library")


GOSSIP: Tables = {
    "CPU time of the cluster": [TEN_NODES[0], FIFTY_NODES[0]],
    "bytes of the cluster": [TEN_NODES[1], FIFTY_NODES[1]],
    "Joinery's delay": delays(""),
    "chitchat's delay": delays("chitchat's "),
    "bytes on 10 nodes": [TEN_NODES[2]],
    "the p99 on 50 nodes": [FIFTY_NODES[2]],
    "a join with 100,000 keys": [JOIN],
    "p99 of the delay": busy_delays("n10-r200-all", "n50-r200-all"),
    "that p99 at 10 % loss": busy_delays("loss10-n10", "loss10-n50-r200"),
    "that p99 at 10 ms": busy_delays("delay10-n10", "delay10-n50"),
    "100 nodes, p99": rounds_to_all(100),
    "1,000 nodes in 40 zones": ["seconds to all, mean, world"],
    "bytes for each of 100": [
        *fixed(0, "bytes per node for one 100-byte update, N=100"),
        "idle bytes per node and second, N=100",
    ],
    "memory for each member": ["bytes per peer beside metadata, whole engine"],
    "until 1,000 nodes agree": fixed(1, "agreed death, worst of 20, N=1000"),
    "a join of 100 MB": each("join of 100 MB, share of the link, loss {} %", (0, 1)),
    "until the delay is within": fixed(0, "busy partition, delay restored, at 0.55 of the link"),
    "the same at 0.62": fixed(0, "busy partition, delay restored, at 0.62 of bulk_bytes"),
    "the highest share of the link": ["busy partition, highest load that heals in a minute"],
    "until a majority has stored": fixed(2, "busy partition, a new write acknowledged"),
    "until one of 30": ["one of 30 that is cut off sees only itself"],
    "bytes of an idle cluster": fixed(2, "presence: idle bytes, over a cluster without entries"),
    "growth of the state": ["presence: growth of the state for each killed run"],
}

CHECKPOINTER: Tables = {
    "found by SWIM": each("{}: kill to commit, by SWIM", (*STORES, "Flink")),
    "found by the shuffle": each("{}: kill to commit, by the shuffle", (*STORES, "Flink")),
    "the heartbeat timeout": ["Flink: kill to commit, its heartbeat timeout"],
    "from the last snapshot": each(
        "{}: stored to committed, p99, with the CAS",
        STORES,
        "{}: stored to committed, p99, beyond the CAS",
    ),
    "a restore of 1 GB": each(
        "{}: restore of 1 GB", STORES, "{}: restore rate of 1 GB, over bare reads"
    ),
    "words a second": each("{}: the example's records a second", STORES),
    "that rate over a run": fixed(2, *each("{}: the example with epochs, over none", STORES)),
    "1,000 members": scaled(
        1000,
        "1,000 simulated: stored to committed, p99",
        "1,000 simulated: the longest of 10 with 1 % loss",
    ),
}


def by_share(pattern: str) -> Line:
    return each(pattern, SHARES)


def beside_streams(row: str) -> Line:
    return each(row + ", {}", ("Joinery", "Kafka Streams", "ours over theirs"))


def by_size(row: str) -> Line:
    return each("warm-up, {}: " + row, ("0.6 GB", "6 GB"))


KEYED_JOBS = ("a join's buffer", "a queue", "sessions with timers", "deduplication")
KEYED_STATE: Tables = {
    "whole groups": each("whole groups, 1 % of the {}: written over changed", ("groups", "keys")),
    "bytes of objects": by_share("{} uniform: objects' bytes written, over changed"),
    "bytes of heads": by_share("{} uniform: heads' bytes written, over changed"),
    "most bytes stored": by_share("{} uniform: most bytes stored, over live"),
    "the same after erasing": by_share("{}: stored over live, after erasing 90 %"),
    "bytes read after a death": by_share("{}: a death, bytes read over moved"),
    "the same at a join": by_share("{}: a join, bytes read over moved"),
    "`seal`": by_share("{} uniform: seal, over that pause"),
    "in memory, over a bare": by_share("{} uniform: update rate in memory, over a bare map"),
    "on RocksDB, over its": by_share("{} uniform: update rate on RocksDB, over bare calls"),
    "a record's CPU time in a run": each("{} in memory: a run ten times as long", KEYED_JOBS),
    "those jobs on RocksDB": each("{} on RocksDB: a run ten times as long", KEYED_JOBS),
    "resident growth at": each(
        "growth at is_full() over the bound: {}", ("after a large value", "sets")
    ),
    "the pause for whole": ["the pause for whole groups"],
    "with 1 % changed": ["bytes written, over Flink's incremental checkpoints"],
    "those bytes over": ["bytes written, over Flink's changelog"],
    "p99 of a checkpoint's": ["p99 of a checkpoint's duration, over Flink's better one"],
    "three workers with 6 GB": each(
        "6 GB on S3: {}", ("a member's peak memory with 2 GB", "that through a kill and a join")
    ),
    "the job stands still": each("6 GB on S3: no commit {}", ("after a kill", "at a join")),
    "a worker's peak memory": beside_streams(IN_MEMORY + "peak memory"),
    "that peak with 128": beside_streams("128 partitions: peak memory"),
    "that peak on RocksDB": beside_streams(ON_ROCKSDB + "peak memory"),
    "from a kill to output": beside_streams("a million keys: kill to output"),
    "records a CPU second of workers": beside_streams(BACKLOG + CPU_RATE),
    "that rate on RocksDB": beside_streams("a backlog on RocksDB: " + CPU_RATE),
    "in memory at a steady": beside_streams(STEADY + CPU_RATE),
    "p99 from a record": beside_streams(STEADY + DELAY),
    "that delay with 128": beside_streams(WIDE + DELAY),
    "the same if rows have": beside_streams("rows under other keys: " + DELAY),
    "that delay with an interval": beside_streams("an interval of 100 ms: " + DELAY),
    "longest gap of a whole": by_size("rolling update, longest gap"),
    "fetched in one of its": by_size("rolling update, fetched in a pause"),
    "a joiner's time": by_size("admission over a cold join's gap"),
    "gap after a kill": by_size("kill, median gap"),
    "the longest of those five": by_size("kill, longest gap"),
    "that gap two minutes": by_size("gap of a kill after a freeze"),
    "a member's peak memory through": by_size("kill, a survivor's peak memory"),
    "in a rolling update": beside_streams("failover copies: gap in a rolling update"),
    "after a kill, median": beside_streams("failover copies: gap after a kill"),
    "a counter and a": ["features: windows of a counter and a hyperloglog, over none"],
    "with a top list": ["features: with a top list and quantiles too, over none"],
    "p99 from the record that closes": ["features: p99 to a window's row, in intervals"],
    "a query, while": ["features: a query at half of the full rate, median"],
    "a query in a backlog": ["features: a query at the full rate, median"],
    "a test of ten records": ["features: a test of ten records on the driver"],
}

CRDTS: Tables = {
    "merge of 1,000 ids": ["g_counter merge same ids n=1000", "pn_counter merge n=1000"],
    "vector clocks": each("version_vector {} n=100", ("compare", "merge")),
    "merge of two `or_set`s": ["or_set 1M merge 99 % equal"],
    "bytes of an 8-byte": [
        "or_set resident bytes per u64 element",
        "or_set 100k encoded bytes per element",
    ],
    "merge of 100,000 keys": ["g_map of 100k counters merge", "lww_map 100k merge"],
    "`or_map` update": fixed(2, "or_map update of one of 100k keys with its delta"),
    "`hyperloglog` decode": ["hyperloglog decode over cereal of plain registers"],
    "all edits": each("text {} typed over diamond-types", HISTORIES),
    "all deltas merged": each("text {} deltas merged over json-joy", HISTORIES),
    "load, over Loro": each("text {} load over Loro's snapshot", HISTORIES),
    "saved bytes": each("text {} saved over json-joy", HISTORIES),
    "memory after load": fixed(1, *each("text {} memory after load over the text", HISTORIES)),
}

JOBS: Tables = {
    **{
        f"{name}:": [f"{name}: records a CPU second", *each(name + ": over {}", ENGINES)]
        for name in INPUTS
    },
    "peak memory at 100,000 keys": [
        "100,000 keys: peak memory",
        *each("100,000 keys: peak memory over {}", ENGINES),
    ],
    **{name: each(name + ": {}", BESIDE_FLINK) for name in RATES + COSTS},
    "events a CPU second": each("Nexmark {} over Flink", QUERIES),
    "CPU time of three workers": ["three workers, 100,000 keys: CPU over one worker's"],
    "their bytes on the network": ["three workers, 100,000 keys: bytes sent over the input's"],
    "a C++ job [inside Flink]": [INSIDE + "1,000 keys"],
    "records a second of three": ["the full rate: q17, three workers, two copies"],
    "from a record to its row": each(
        "record to row, p99, over emit_every: {}", ("3 records a second", "half of the full rate")
    ),
    "from a kill to the next output": ["kill to the next output"],
}

REPLICAS: Tables = {
    "updates acknowledged": each(UPDATES + "1,000 keys{}", (*INTERFACES, UNORDERED)),
    "the same, 500,000 keys": each(UPDATES + "500,000 keys{}", (*INTERFACES, UNORDERED)),
    "median latency of one update": each(MAJORITY + "{}", INTERFACES),
    "the same, `by::majority_stored`": each(STORED + "{}", INTERFACES),
    "memory a key after": [MEMORY, MEMORY + UNORDERED],
    "latency of a read while": [READ],
    "until 100 processes": ["ms until 100 processes have an update, median"],
    "updates a CPU second": each("over Pekko Distributed Data, {}", TYPES),
    "bytes sent for an update": each("bytes an update over Pekko, {}", TYPES),
    "replica ids after": fixed(0, *each("ids of a replica after 10,000 replacements, {}", CHURNS)),
    "10,000 counters with": each("10,000 counters with that many ids, {}", CHURNS),
}

SHARDS: Tables = {
    "routed writes a CPU second": [VALKEY + "with two disks"],
    "the same, if Valkey's": [VALKEY + "in pipelines of 256"],
    "without a router": ["unrouted writes a CPU second, over Valkey with two disks"],
    "writes a second with 768": each(
        "writes a second, 5 processes{}", ("", ", over Redis Cluster")
    ),
    "the same with `copies = 1`": ["the same with copies = 1, over Redis Cluster"],
    "from a kill until all": ["from a kill until that member's shards take writes"],
    "CPU time of an operation": each(
        "CPU of an operation on 16 members, over 4{}", ("", ", routed, copysets")
    ),
}

STORAGE: Tables = {
    "from a crash until": fixed(
        1,
        *each("failover of {}, until a write", ("PostgreSQL", "Redis Sentinel", "Redis Cluster")),
    ),
    "time that compression adds": [time_added("compression"), time_added("encryption")],
}

COMPILING: Tables = {
    "[a shared struct]": compile_seconds("01", *COMPILERS),
    "[a log job]": compile_seconds("14", *COMPILERS),
    "[shards]": compile_seconds("15", *COMPILERS),
    "the two archives": each("{}: CPU seconds of the archives of example 01", COMPILERS),
    "all archives": each("{}: CPU seconds of all archives", COMPILERS),
    "example 25": each("{}: example 25 with the library, over 0.6", COMPILERS),
    "example 01": each("{} -O0: an edit of example 01, precompiled", ("clang++-16", "g++")),
    "example 23": each("{} -O0: an edit of example 23, precompiled", ("clang++-16", "g++")),
}

README: Tables = {
    "bytes on 10 nodes": [TEN_NODES[1]],
    "CPU time on 10 nodes": [TEN_NODES[0]],
    "bytes on 50 nodes": [FIFTY_NODES[1]],
    "time of a join": [JOIN],
    "bytes written, over Flink's incremental": [
        "bytes written, over Flink's incremental checkpoints"
    ],
    "bytes written, over Flink's changelog": ["bytes written, over Flink's changelog"],
    "CPU time in a backlog": cost(BACKLOG + CPU_RATE + ", ours over theirs"),
    "CPU time at a steady rate": cost(STEADY + CPU_RATE + ", ours over theirs"),
    "p99 of the delay": [WIDE + DELAY + ", ours over theirs"],
    "CPU time for CSV": cost("100,000 keys: over Polars"),
    "CPU time for an access log": cost("access log: over Polars"),
}

PAGES = {
    "docs/performance.md": (
        GOSSIP | CHECKPOINTER | KEYED_STATE | CRDTS | JOBS | REPLICAS | SHARDS | STORAGE | COMPILING
    ),
    "README.md": README,
}
