# SPDX-License-Identifier: Apache-2.0
"""Processes of examples/service on loopback, configured by deploy/service.env."""
from __future__ import annotations

import json
import os
import random
import socket
import subprocess
import tempfile
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

DEPLOY = Path(__file__).resolve().parents[2] / "deploy"
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def free_addresses(count: int) -> list[str]:
    """Ports of a loopback address that no other test is likely to use."""
    host = f"127.{random.randrange(1, 255)}.{random.randrange(256)}.{random.randrange(1, 255)}"
    held = [socket.create_server((host, 0)) for _ in range(count)]
    found = [f"{host}:{each.getsockname()[1]}" for each in held]
    for each in held:
        each.close()
    return found


def ask(url: str, method: str = "GET", body: str | None = None) -> tuple[int, str]:
    """The status and the body; the status is 0 if there is no answer."""
    request = urllib.request.Request(url, None if body is None else body.encode(), method=method)
    try:
        with DIRECT.open(request, timeout=20) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as refusal:
        return refusal.code, refusal.read().decode()
    except OSError as failure:
        return 0, str(failure)


def wait_until(what: str, holds: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 120
    while not holds():
        if time.monotonic() > deadline:
            raise AssertionError(f"timed out: {what}")
        time.sleep(0.05)


class Member:
    def __init__(self, cluster: Cluster, name: str) -> None:
        self.cluster, self.name = cluster, name
        self.listen, self.http, self.status = free_addresses(3)
        self.folder = cluster.root / name
        self.log = cluster.root / f"{name}.log"
        self.process: subprocess.Popen | None = None

    def start(self) -> None:
        own = {"NAME": self.name, "LISTEN": self.listen, "STATUS": self.status}
        settings = {f"JOINERY_HOST_{key}": value
                    for key, value in (self.cluster.settings | own).items()}
        with self.log.open("a") as log:
            self.process = subprocess.Popen([self.cluster.program, "--http", self.http],
                                            env=os.environ | settings, stdout=log, stderr=log)

    def stop(self) -> None:
        self.process.terminate()
        self.wait_until_stopped()

    def wait_until_stopped(self) -> None:
        status = self.process.wait(120)
        assert status == 0, f"{self.name} has ended with status {status}"

    def kill(self) -> None:
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def is_ready(self) -> bool:
        return (ask(f"http://{self.status}/readyz")[0] == 200 and
                ask(f"http://{self.http}/flags")[0] == 200)

    def wait_until_ready(self) -> None:
        wait_until(f"{self.name} is ready", self.is_ready)

    def set_flag(self, name: str) -> int:
        return ask(f"http://{self.http}/flags/{name}", "PUT", "on")[0]

    def flags(self) -> set[str]:
        return {line.split()[0] for line in ask(f"http://{self.http}/flags")[1].splitlines()}

    def events(self) -> set[str]:
        return {json.loads(line)["event"] for line in self.log.read_text().splitlines()}


class Cluster:
    """Three members that are not started yet."""

    def __init__(self, program: str, root: Path) -> None:
        self.program, self.root = program, root
        self.members = [Member(self, name) for name in ("node1", "node2", "node3")]
        self.ever = list(self.members)
        secret = root / "secret"
        secret.touch(0o600)
        secret.write_bytes(os.urandom(32))
        lines = (DEPLOY / "service.env").read_text().splitlines()
        self.settings = dict(line.removeprefix("JOINERY_HOST_").split("=", 1)
                             for line in lines if not line.startswith("#"))
        self.settings |= {"DATA": str(root), "SECRET": str(secret),
                          "SEED": ",".join(each.listen for each in self.members)}

    def add(self, name: str) -> Member:
        self.ever.append(Member(self, name))
        self.members.append(self.ever[-1])
        return self.ever[-1]

    def start(self) -> None:
        for each in self.members:
            each.start()
        for each in self.members:
            each.wait_until_ready()

    def tool(self, *arguments: str | Path) -> None:
        subprocess.run([self.program, "tool", *arguments], check=True, stdout=subprocess.DEVNULL)


@contextmanager
def temporary_cluster(program: str) -> Iterator[Cluster]:
    """All its processes are killed at the end; after a failure their logs are shown."""
    with tempfile.TemporaryDirectory() as folder:
        cluster = Cluster(program, Path(folder))
        try:
            yield cluster
        except Exception:
            for log in sorted(cluster.root.glob("*.log")):
                print(log.read_text()[-2000:])
            raise
        finally:
            for each in cluster.ever:
                each.kill()
