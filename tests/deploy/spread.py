#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""spread.py [MANIFEST...]: the manifests, by default those of replicas, keep their copies on
different nodes through drains, a rollout, and in a cluster that is too small.

It is run by hand, after `scripts/setup --kubernetes`. JOINERY_KUBERNETES names another folder with
the programs of Kubernetes."""
import os
import sys
import time
from collections.abc import Callable
from pathlib import Path

from control_plane import ControlPlane, temporary_control_plane
from members import DEPLOY, wait_until

COPIES = 3
PROGRAMS = DEPLOY.parent / "build/kubernetes/bin"


def nodes_of(pods: list[dict]) -> list[str]:
    return sorted(pod["spec"]["nodeName"] for pod in pods if "nodeName" in pod["spec"])


def has_come_to_rest(cluster: ControlPlane) -> bool:
    """Each pod is ready, or the scheduler has found no node for it."""
    def is_decided(pod: dict) -> bool:
        conditions = pod["status"].get("conditions", [])
        return "deletionTimestamp" not in pod["metadata"] and (
            pod["status"]["phase"] == "Running" or
            any(each.get("reason") == "Unschedulable" for each in conditions))

    pods = cluster.pods()
    return len(pods) == COPIES and all(map(is_decided, pods))


def check(cluster: ControlPlane, step: str, running: int) -> None:
    wait_until(step, lambda: has_come_to_rest(cluster) and len(nodes_of(cluster.pods())) >= running)
    time.sleep(2)  # for a pod that should go on waiting
    nodes = nodes_of(cluster.pods())
    print(f"  {step}: {' '.join(nodes)}", flush=True)
    assert len(set(nodes)) == len(nodes), "two copies are on one node"


def drains(cluster: ControlPlane, manifest: Path) -> None:
    cluster.add_nodes("a", "b", "c")
    cluster.kubectl("apply", "-f", manifest)
    check(cluster, "applied", COPIES)
    for node in "abc":
        cluster.drain(node)
        check(cluster, f"{node} is drained", COPIES - 1)
        cluster.uncordon(node)
        check(cluster, f"{node} is back", COPIES)
    cluster.add_nodes("d")
    cluster.drain("a")
    check(cluster, "a is replaced by d", COPIES)


def rollout(cluster: ControlPlane, manifest: Path) -> None:
    def check_ready_pods() -> None:
        ready = [pod for pod in cluster.pods() if pod["status"]["phase"] == "Running"]
        assert len(set(nodes_of(ready))) >= COPIES - 1, "nearly all copies are on one node"

    def is_complete() -> bool:
        check_ready_pods()
        return not old & {pod["metadata"]["uid"] for pod in cluster.pods()}

    cluster.add_nodes("a", "b", "c")
    cluster.kubectl("apply", "-f", manifest)
    check(cluster, "applied", COPIES)
    old = {pod["metadata"]["uid"] for pod in cluster.pods()}
    cluster.kubectl("rollout", "restart", "deployments,statefulsets")
    wait_until("all pods are replaced", is_complete)
    check(cluster, "rolled out", COPIES)


def growth(cluster: ControlPlane, manifest: Path) -> None:
    cluster.add_nodes("a")
    cluster.kubectl("apply", "-f", manifest)
    check(cluster, "one node", 1)
    cluster.add_nodes("b", "c")
    check(cluster, "three nodes", COPIES)


def holds(scene: Callable[[ControlPlane, Path], None], cluster: ControlPlane, file: Path) -> bool:
    print(f"{file.name}, {scene.__name__}", flush=True)
    try:
        with cluster.namespace(COPIES):
            scene(cluster, file)
    except AssertionError as failure:
        print(f"  FAILED: {failure}", flush=True)
        return False
    return True


def main(*given: str) -> int:
    manifests = ([Path(each).resolve() for each in given] or
                 [DEPLOY / "deployment.yaml", DEPLOY / "statefulset.yaml"])
    programs = Path(os.environ.get("JOINERY_KUBERNETES", PROGRAMS)).resolve()
    if not (programs / "kube-scheduler").exists():
        sys.exit(f"{programs} has no kube-scheduler: run scripts/setup --kubernetes")
    with temporary_control_plane(programs) as cluster:
        results = [holds(scene, cluster, each)
                   for each in manifests for scene in (drains, rollout, growth)]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
