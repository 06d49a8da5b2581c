# SPDX-License-Identifier: Apache-2.0
"""labels.py SERVICE OLD_SERVICE: running members of OLD_SERVICE, which have no label, are rolled to
the label of the manifests. Then a copy of the workload gets the address of a dead member."""
import re
import subprocess
import sys

from members import DEPLOY, Cluster, temporary_cluster, wait_until
from runbook import Runbook


def labels_of(manifest: str, namespace: str, workload: str) -> dict[str, str]:
    """Expands the variables as Kubernetes does: each can refer to those before it."""
    fields = {"metadata.namespace": namespace, "metadata.labels['app']": workload}
    entry = r'name: ([A-Z_]+),?\s+(?:value|valueFrom: {fieldRef: {fieldPath): "?([^"}\n]*)'
    found: dict[str, str] = {}
    for name, value in re.findall(entry, (DEPLOY / manifest).read_text()):
        found[name] = re.sub(r"\$\((\w+)\)", lambda used: found[used[1]], fields.get(value, value))
    assert "JOINERY_HOST_ACCEPT_CLUSTER" not in found, f"{manifest} accepts another label"
    return {"CLUSTER": found["JOINERY_HOST_CLUSTER"]}


def tool_is_answered(program: str, cluster: Cluster, *options: str) -> bool:
    words = ["--seed", cluster.members[0].listen, "--listen", "127.0.0.1:0", "--encrypt",
             "--secret", cluster.settings["SECRET"], *options]
    status = subprocess.run([program, "voters", "absent", *words], check=False).returncode
    assert status in (0, 3)
    return status == 0


def reuse_an_address(book: Runbook, other: Cluster) -> None:
    survivor, _, dead = book.members
    other.settings |= labels_of("statefulset.yaml", "live", "blog")
    other.settings |= {"SECRET": book.cluster.settings["SECRET"], "SEED": "", "EXPECT": "1"}
    stranger = other.add("blog")
    stranger.listen = dead.listen
    dead.kill()
    stranger.start()
    wait_until("the stranger takes a write", lambda: stranger.set_flag("foreign") == 204)
    wait_until("the stranger is greeted", lambda: "foreign_cluster" in stranger.events())
    wait_until("the member is given up", lambda: "member_down" in survivor.events())
    assert stranger.flags() == {"foreign"}
    assert survivor.flags() == book.acknowledged
    stranger.kill()
    dead.start()


def main(service: str, old_service: str) -> None:
    labels = labels_of("statefulset.yaml", "live", "shop")
    assert labels["CLUSTER"] == "live/shop"
    assert labels == labels_of("deployment.yaml", "live", "shop")
    with temporary_cluster(old_service) as cluster, temporary_cluster(service) as other:
        book = Runbook(cluster)
        cluster.start()
        book.check()
        either = ("--accept-cluster", "joinery", "--cluster")
        assert tool_is_answered(service, cluster, *either, "live/shop")

        cluster.program = service
        book.rolling_restart(**labels, ACCEPT_CLUSTER="joinery")
        book.check()
        assert tool_is_answered(old_service, cluster)
        assert not tool_is_answered(service, cluster, *either, "live/blog", "--timeout", "3")
        reuse_an_address(book, other)
        book.check()

        book.rolling_restart(ACCEPT_CLUSTER="")
        book.check()
        assert tool_is_answered(service, cluster, "--cluster", "live/shop")
        assert not tool_is_answered(old_service, cluster, "--timeout", "3")
        assert not any("unknown_variable" in each.events() for each in cluster.members)


if __name__ == "__main__":
    main(*sys.argv[1:])
