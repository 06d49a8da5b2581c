# SPDX-License-Identifier: Apache-2.0
"""churn.py SERVICE [REPLACEMENTS]: members on empty folders are replaced under load, as in
deploy/deployment.yaml. Then the operator removes dead voters from a cluster without --expect."""
import itertools
import random
import re
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

from members import DEPLOY, Cluster, Member, ask, temporary_cluster, wait_until


def metric(member: Member, name: str) -> int:
    text = ask(f"http://{member.status}/metrics")[1]
    return int(re.search(rf"^joinery_gossip_{name}{{.*}} (\d+)$", text, re.MULTILINE)[1])


class Load:
    """Sets flags, retrying on another member, and counts visits. A visit cannot be retried, so a
    member is taken out of `serving` only between two of them."""

    def __init__(self, serving: list[Member]) -> None:
        self.serving = list(serving)
        self.between_visits = threading.Lock()
        self.ended = threading.Event()
        self.visits = 0
        self.flags: set[str] = set()

    def visit(self, member: Member) -> None:
        # After 503 the visit has no majority yet, which it must have before a SIGKILL.
        status, body = ask(f"http://{member.http}/visits", "POST", "")
        assert status == 204 or "no majority" in body, f"{member.name}: {status} {body}"
        self.visits += 1
        if status != 204:
            self.visit(member)

    def count_visits(self) -> None:
        while not self.ended.wait(0.03):
            with self.between_visits:
                self.visit(random.choice(self.serving))

    def set_flags(self) -> None:
        for name in map(str, itertools.count()):
            wait_until("a write",
                       lambda name=name: random.choice(self.serving).set_flag(name) == 204)
            self.flags.add(name)
            if self.ended.wait(0.2):
                return


def replace_oldest(cluster: Cluster, load: Load, kills: bool) -> None:
    cluster.settings["SEED"] = ",".join(each.listen for each in cluster.members)
    new = cluster.add(f"pod{len(cluster.ever)}")
    new.start()
    new.wait_until_ready()
    old = cluster.members.pop(0)
    with load.between_visits:
        load.visit(new)
        load.visit(old)
        load.serving = list(cluster.members)
    if kills:
        old.kill()
    else:
        old.stop()


def replace_members(cluster: Cluster, count: int) -> None:
    manifest = (DEPLOY / "deployment.yaml").read_text()
    cluster.settings |= dict(re.findall(r'_HOST_(HAND_ON_IDS|EXPECT), value: "(\w+)"', manifest))
    cluster.start()
    load = Load(cluster.members)
    kills = range(3, count, 20)
    with ThreadPoolExecutor() as pool:
        clients = [pool.submit(load.count_visits), pool.submit(load.set_flags)]
        try:
            for i in range(count):
                replace_oldest(cluster, load, i in kills)
        finally:
            load.ended.set()
        for each in clients:
            each.result()

    def is_exact(member: Member) -> bool:
        visits = int(ask(f"http://{member.http}/visits")[1])
        return (visits, member.flags()) == (load.visits, load.flags)

    wait_until("exact counts", lambda: all(map(is_exact, cluster.members)))
    assert not any("writes_in_doubt" in each.events() for each in cluster.ever)
    ids = max(metric(each, "replica_ids") for each in cluster.members)
    print(f"{count} replacements, {len(kills)} by SIGKILL: {load.visits} visits, "
          f"{len(load.flags)} flags, {ids} ids", flush=True)
    # Twice the four processes that run at once, and one more for each further crash.
    assert 3 <= ids < 8 + len(kills)


def remove_dead_voters(cluster: Cluster) -> None:
    del cluster.settings["EXPECT"]
    cluster.start()
    survivor, *others = cluster.members

    def tool(*words: str, secret: str = cluster.settings["SECRET"]) -> tuple[int, list[str]]:
        done = subprocess.run([cluster.program, "voters", *words, "--seed", survivor.listen,
                               "--listen", "127.0.0.1:0", "--secret", secret],
                              stdout=subprocess.PIPE, text=True, check=False)
        return done.returncode, done.stdout.split()

    assert tool("remove") == (2, [])
    assert tool("remove", "node2") == (1, [])
    for each in others:
        each.kill()
    wait_until("two absent voters", lambda: metric(survivor, "absent_voters") == 2)
    wrong = cluster.root / "wrong"
    wrong.write_bytes(b"w" * 32)
    assert tool("remove", "node2", "--timeout", "3", secret=str(wrong)) == (3, [])
    assert tool("absent") == (0, ["node2", "node3"])
    assert survivor.set_flag("alone") == 503
    for each in others:
        assert tool("remove", each.name) == (0, ["removed", each.name])
    wait_until("a write", lambda: survivor.set_flag("alone") == 204)
    assert metric(survivor, "absent_voters") == 0
    assert "voter_removed" in survivor.events()


def main(service: str, replacements: str = "6") -> None:
    with temporary_cluster(service) as cluster:
        replace_members(cluster, int(replacements))
    with temporary_cluster(service) as cluster:
        remove_dead_voters(cluster)


if __name__ == "__main__":
    main(*sys.argv[1:])
