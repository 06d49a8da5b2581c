# SPDX-License-Identifier: Apache-2.0
"""Runs three processes of the service under wrk, through kills, a lost disk and a partition.

No acknowledged write may be lost, and no value may be seen in an encrypted datagram. With --seconds
the faults repeat, and then memory and disk must stop growing; that needs a program whose sessions
last for a small part of the time. Needs the privilege to make namespaces.
"""

import argparse
import itertools
import json
import random
import sys
import tempfile
import time
from pathlib import Path
from statistics import fmean

import network
from load import MARK, Ledger, Wrk
from node import Node, check, wait_for

BEGIN = time.monotonic()


def say(text: str) -> None:
    print(f"{time.monotonic() - BEGIN:6.1f} s  {text}", flush=True)


def start(nodes: list[Node], options: str = "") -> None:
    for node in nodes:
        node.start(*options.split())
    for node in nodes:
        wait_for(f"{node.name} is ready", node.is_ready)


def shut_down(nodes: list[Node]) -> None:
    for node in nodes:
        node.terminate()
    check(all(node.exit_code() == 0 for node in nodes), "SIGTERM is no clean end")


def log_in(node: Node, user: str) -> str:
    tries = (node.ask("POST /sessions", f"{user}{n}") for n in range(30))
    return str(json.loads(next(body for status, body in tries if status == 201))["token"])


def routes(a: Node, b: Node) -> None:
    wait_for("a flag is set", lambda: a.ask("PUT /flags/beta", "on")[0] == 204)
    wait_for("the flag spreads", lambda: b.ask("GET /flags/beta") == (200, "on"))
    token = log_in(a, MARK)
    wait_for("the session spreads", lambda: b.ask_as(token, "GET /session")[0] == 200)
    check(b.ask_as(token, "GET /hello")[1].startswith("Welcome to the beta"), "no greeting")

    check(b.ask_as(token, "DELETE /session")[0] in (204, 503), "no logout")
    wait_for("the logout spreads", lambda: a.ask_as(token, "GET /session")[0] == 401)


def rate_limit(a: Node, b: Node) -> None:
    for attempt in range(1, 10):  # the window may end, or the counts may be slow to spread
        token = log_in(a, f"eager{attempt}-")
        while a.ask_as(token, "GET /hello")[0] == 200:
            pass
        time.sleep(0.3 * attempt)
        if b.ask_as(token, "GET /hello")[0] == 429:
            return
    check(False, "the rate limit does not hold across processes")


def bad_input(a: Node) -> None:
    for status, answer in [
        (400, a.ask("POST /sessions")),
        (400, a.ask("POST /sessions", "<anna>")),
        (400, a.ask("POST /sessions", "a" * 65)),
        (413, a.ask("POST /sessions", "a" * 2000)),
        (411, a.ask("POST /sessions", "", {"Transfer-Encoding": "chunked"})),
        (400, a.ask("PUT /flags/a%20b", "on")),
        (400, a.ask("PUT /flags/beta", "maybe")),
        (401, a.ask("GET /hello")),
        (401, a.ask_as("0" * 32, "DELETE /session")),
        (404, a.ask("GET /nothing")),
    ]:
        check(answer[0] == status, f"{answer} in place of {status}")
    names = itertools.count()

    def is_full() -> bool:
        answers = [a.ask(f"PUT /flags/fill{next(names)}", "off")[0] for _ in range(10)]
        return answers[-1] == 507 and a.ask("POST /sessions", "late")[0] == 507

    wait_for("a full service refuses flags and sessions", is_full)
    check(a.ask("PUT /flags/beta", "on")[0] != 507, "a full service cannot switch a flag")


def without_encryption(nodes: list[Node]) -> None:
    """The first address of the seed name has no process yet, so the others are needed."""
    first, *others = nodes
    options = "--encrypt off --rate-limit 5 --max-entries 60"
    capture = network.Capture(MARK)
    for node in others:
        node.start(*options.split())
    wait_for("healthy", lambda: others[0].probe("/healthz") == 200)
    wait_for("two meet", lambda: others[0].members() == {others[1].public})
    check(others[0].probe("/readyz") == 503, "ready before a new cluster is complete")
    start([first], options)
    for node in others:
        wait_for(f"{node.name} is ready", node.is_ready)
    wait_for("advertised addresses", lambda: first.members() == {node.public for node in others})
    routes(*others)
    rate_limit(*others)
    bad_input(first)
    wait_for("the capture shows plain values", lambda: capture.found > 0)
    capture.stop()
    shut_down(nodes)
    say(f"routes and limits hold; with --encrypt off the capture shows {capture.found} values")


def kill_one(ledger: Ledger, victim: Node, others: list[Node]) -> None:
    ledger.commit_flag(victim)
    victim.kill()
    ledger.commit_flag(others[0])
    start([victim])


def lose_a_disk(ledger: Ledger, victim: Node, others: list[Node]) -> None:
    """All die right after an acknowledgement, and the disk of the one that gave it is gone."""
    ledger.commit_flag(victim)
    for node in [*others, victim]:
        node.kill()
    victim.lose_disk()
    start([victim, *others])


def partition(ledger: Ledger, victim: Node, others: list[Node]) -> None:
    network.cut_off(victim.machine)
    check(ledger.set_flag(victim) == 503, "a minority acknowledges a write")
    check(victim.ask("GET /flags/beta") == (200, "on"), "a minority does not read")
    ledger.commit_flag(others[0])
    network.heal()
    ledger.commit_flag(victim)


def restore_a_backup(ledger: Ledger, victim: Node, others: list[Node]) -> None:
    """The backup is stale by the time it is restored."""
    backup = victim.folder.with_suffix(".backup")
    victim.tool("backup", victim.folder, backup)
    ledger.commit_flag(victim)
    victim.kill()
    victim.lose_disk()
    victim.tool("restore", backup, victim.folder)
    backup.unlink()
    check("beta" in victim.tool("show", victim.folder), "the backup lacks a flag")
    ledger.commit_flag(others[0])
    start([victim])


def faults(nodes: list[Node], ledger: Ledger, seconds: float, chance: random.Random) -> None:
    end = time.monotonic() + seconds
    while True:
        for fault in (kill_one, lose_a_disk, partition, restore_a_backup):
            victim, *others = chance.sample(nodes, len(nodes))
            time.sleep(chance.uniform(0.2, 0.5 + seconds / 60))
            fault(ledger, victim, others)
            ledger.verify()
            say(f"{fault.__name__.replace('_', ' ')}, {victim.name}: nothing is lost")
        if time.monotonic() >= end:
            return


def growth(nodes: list[Node], ledger: Ledger, seconds: float) -> None:
    """Without restarts, which would hide a leak. Compares the last fifth with the second, by their
    means, since the disk rises and falls with each snapshot."""
    means: list[tuple[float, float]] = []
    for _ in range(5):
        memory, disk = [], []
        end = time.monotonic() + seconds / 5
        while time.monotonic() < end:
            memory.append(max(node.memory() for node in nodes))
            disk.append(max(node.disk() for node in nodes))
            time.sleep(0.1)
        ledger.verify()
        means.append((fmean(memory), fmean(disk)))
        sizes = f"memory {fmean(memory):,.0f}, disk {fmean(disk):,.0f} bytes"
        entries, relay = (nodes[0].metric(name) for name in ("entries", "relay_bytes"))
        say(f"{sizes}; {entries} entries; {relay:,} bytes of deltas to relay")
    for what, early, late in zip(("memory", "disk"), means[1], means[-1], strict=True):
        check(late <= 1.25 * early, f"{what} keeps growing")


def with_encryption(nodes: list[Node], seconds: float, chance: random.Random) -> None:
    capture = network.Capture(MARK)
    start(nodes)
    wrk, ledger = Wrk(nodes, delay_ms=20 if seconds else 200), Ledger(nodes)
    faults(nodes, ledger, 0.4 * seconds, chance)
    if seconds:
        growth(nodes, ledger, 0.6 * seconds)
    ledger.stop()
    say(wrk.stop())
    ledger.verify()
    shut_down(nodes)
    capture.stop()
    check(capture.bytes > 10_000, "the capture is empty")
    check(capture.found == 0, f"the capture shows {capture.found} plain values")
    say(f"{ledger.checked} writes read back; no plain value in {capture.bytes:,} captured bytes")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path)
    parser.add_argument("--seconds", type=float, default=0)
    parser.add_argument("--seed", type=int, default=1, help="chooses victims and pauses")
    parser.add_argument("--data", type=Path, help="a folder on a real disk (default: a tmpfs)")
    options = parser.parse_args()
    network.isolate()
    network.build()
    say(f"seed {options.seed}")
    with tempfile.TemporaryDirectory(dir=options.data or network.SCRATCH) as data:
        nodes = [Node(i, options.program.resolve(), Path(data)) for i in network.MACHINES]
        try:
            without_encryption(nodes)
            with_encryption(nodes, options.seconds, random.Random(options.seed))
        except Exception:
            for node in nodes:
                if node.process:
                    node.process.kill()
                    print(*node.log.read_text().splitlines()[-30:], sep="\n", file=sys.stderr)
            raise


if __name__ == "__main__":
    main()
