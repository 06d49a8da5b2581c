# SPDX-License-Identifier: Apache-2.0
"""Kubernetes' API server, controllers and scheduler on loopback. The nodes are only objects, and a
thread plays their kubelets, so no container runs."""
from __future__ import annotations

import json
import os
import secrets
import ssl
import subprocess
import tempfile
import threading
import time
import urllib.error
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from members import free_addresses, wait_until

CONTROLLERS = "deployment,replicaset,statefulset,disruption,persistentvolume-binder"
CORDONED = {"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"}


class ControlPlane:
    def __init__(self, programs: Path, root: Path) -> None:
        self.root = root
        self.store, self.peer, self.address = free_addresses(3)
        self.token = secrets.token_hex(16)
        # With no other variables, the programs can find no other cluster.
        self.variables = {"PATH": f"{programs}:{os.environ['PATH']}", "HOME": str(root),
                          "KUBECONFIG": str(root / "config")}
        self.processes: list[subprocess.Popen] = []
        self.current = ""  # the namespace

    def start(self) -> None:
        self.write_credentials()
        store, peer = f"http://{self.store}", f"http://{self.peer}"
        self.launch("etcd", f"--listen-client-urls={store}", f"--advertise-client-urls={store}",
                    f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}",
                    f"--initial-cluster=default={peer}")
        host, port = self.address.split(":")
        self.launch("kube-apiserver", f"--etcd-servers={store}", f"--bind-address={host}",
                    f"--advertise-address={host}", f"--secure-port={port}",
                    "--tls-cert-file=certificate", "--tls-private-key-file=key",
                    "--token-auth-file=tokens", "--endpoint-reconciler-type=none",
                    "--service-cluster-ip-range=10.0.0.0/24", "--service-account-issuer=test",
                    "--service-account-key-file=key", "--service-account-signing-key-file=key",
                    "--disable-admission-plugins=ServiceAccount,TaintNodesByCondition,"
                    "StorageObjectInUseProtection")
        wait_until("the API server answers", self.answers)
        common = ("--kubeconfig=config", "--secure-port=0", "--leader-elect=false")
        self.launch("kube-controller-manager", *common, f"--controllers={CONTROLLERS}",
                    "--flex-volume-plugin-dir=plugins")
        self.launch("kube-scheduler", *common)

    def write_credentials(self) -> None:
        self.run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/O=test",
                 "-addext", f"subjectAltName=IP:{self.address.split(':')[0]}",
                 "-keyout", "key", "-out", "certificate")
        (self.root / "tokens").write_text(f"{self.token},test,test,system:masters\n")
        server = {"server": f"https://{self.address}", "certificate-authority": "certificate"}
        (self.root / "config").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": server}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))
        trust = ssl.create_default_context(cafile=self.root / "certificate")
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                                  urllib.request.HTTPSHandler(context=trust))

    def launch(self, *command: str) -> None:
        with (self.root / f"{command[0]}.log").open("w") as log:
            self.processes.append(subprocess.Popen(command, cwd=self.root, env=self.variables,
                                                   stdout=log, stderr=log))

    def run(self, *command: str | Path) -> None:
        done = subprocess.run(command, cwd=self.root, env=self.variables, capture_output=True,
                              text=True, check=False)
        assert done.returncode == 0, done.stderr

    def kubectl(self, *words: str | Path) -> None:
        self.run("kubectl", f"--namespace={self.current}", *words)

    def api(self, method: str, path: str, body: dict | None = None) -> dict:
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        request = urllib.request.Request(
            f"https://{self.address}/{path}", body and json.dumps(body).encode(), method=method,
            headers={"Authorization": f"Bearer {self.token}", "Content-Type": kind})
        with self.opener.open(request, timeout=60) as answer:
            return json.load(answer)

    def answers(self) -> bool:
        with suppress(OSError):
            return bool(self.api("GET", "api/v1/namespaces/default"))
        return False

    def pods(self) -> list[dict]:
        return self.api("GET", f"api/v1/namespaces/{self.current}/pods")["items"]

    def add_nodes(self, *names: str) -> None:
        room = {"cpu": "8", "memory": "32Gi", "pods": "110", "ephemeral-storage": "100Gi"}
        for name in names:
            self.api("POST", "api/v1/nodes", {
                "metadata": {"name": name, "labels": {"kubernetes.io/hostname": name}},
                "status": {"allocatable": room}})

    def drain(self, node: str) -> None:
        """The taint is the one that the node controller gives a cordoned node."""
        self.api("PATCH", f"api/v1/nodes/{node}", {"spec": {"taints": [CORDONED]}})
        self.kubectl("drain", node, "--delete-emptydir-data", "--timeout=90s")

    def uncordon(self, node: str) -> None:
        self.api("PATCH", f"api/v1/nodes/{node}", {"spec": {"taints": [], "unschedulable": False}})

    def play_kubelets(self, is_over: threading.Event) -> None:
        while not is_over.wait(0.3):
            for pod in self.pods():
                path = f"api/v1/namespaces/{self.current}/pods/{pod['metadata']['name']}"
                with suppress(urllib.error.HTTPError):  # the pod has gone meanwhile
                    if "deletionTimestamp" in pod["metadata"]:
                        self.api("DELETE", path, {"gracePeriodSeconds": 0, "preconditions":
                                                  {"uid": pod["metadata"]["uid"]}})
                    elif "nodeName" in pod["spec"] and pod["status"]["phase"] == "Pending":
                        now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
                        ready = {"type": "Ready", "status": "True", "lastTransitionTime": now}
                        self.api("PATCH", f"{path}/status",
                                 {"status": {"phase": "Running", "conditions": [ready]}})

    @contextmanager
    def namespace(self, volumes: int) -> Iterator[None]:
        """A new one, without nodes, and with so many volumes that any node can mount."""
        self.current = f"test-{secrets.token_hex(4)}"
        self.api("POST", "api/v1/namespaces", {"metadata": {"name": self.current}})
        for _ in range(volumes):
            self.api("POST", "api/v1/persistentvolumes", {
                "metadata": {"generateName": "disk-"},
                "spec": {"capacity": {"storage": "100Gi"}, "accessModes": ["ReadWriteOnce"],
                         "hostPath": {"path": "/never-mounted"}}})
        is_over = threading.Event()
        kubelets = threading.Thread(target=self.play_kubelets, args=(is_over,))
        kubelets.start()
        try:
            yield
        finally:
            is_over.set()
            kubelets.join()
            for kind in ("deployments", "statefulsets", "replicasets"):
                self.api("DELETE", f"apis/apps/v1/namespaces/{self.current}/{kind}")
            self.api("DELETE", f"api/v1/namespaces/{self.current}/pods", {"gracePeriodSeconds": 0})
            self.api("DELETE", "api/v1/nodes")


@contextmanager
def temporary_control_plane(programs: Path) -> Iterator[ControlPlane]:
    """All its processes are killed at the end; after a failure their logs are shown."""
    with tempfile.TemporaryDirectory() as folder:
        cluster = ControlPlane(programs, Path(folder))
        try:
            cluster.start()
            yield cluster
        except Exception:
            for log in sorted(cluster.root.glob("*.log")):
                print(log.read_text()[-2000:])
            raise
        finally:
            for each in cluster.processes:
                each.kill()
                each.wait()
