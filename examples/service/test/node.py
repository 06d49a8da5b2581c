# SPDX-License-Identifier: Apache-2.0
"""One process of the service, as an operator and a client see it."""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import shutil
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

import network


def check(holds: bool, what: str) -> None:
    if not holds:
        raise AssertionError(what)


def wait_for(what: str, holds: Callable[[], bool], seconds: float = 90) -> None:
    deadline = time.monotonic() + seconds
    while not holds():
        check(time.monotonic() < deadline, f"timeout: {what}")
        time.sleep(0.05)


class Node:
    def __init__(self, machine: int, program: Path, data: Path) -> None:
        self.machine = machine
        self.name = f"node{machine}"
        self.ip = f"10.0.{machine}.2"
        self.public = f"192.0.2.{machine}:7000"
        self.program = program
        self.folder = data / self.name
        self.log = data / f"{self.name}.log"
        self.process: subprocess.Popen[bytes] | None = None

    def start(self, *options: str) -> None:
        environment = {
            **os.environ,
            "MALLOC_ARENA_MAX": "1",  # as in deploy/
            "JOINERY_HOST_SEED": network.SEED,
            "JOINERY_HOST_EXPECT": "3",
            "JOINERY_HOST_DATA": str(self.folder.parent),
        }
        own = f"""--name {self.name} --listen {self.ip}:7117 --advertise {self.public}
                  --http {self.ip}:8080 --status {self.ip}:9117 --log-format text"""
        command = [*network.on(self.machine), str(self.program), *own.split(), *options]
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(command, env=environment, stdout=log, stderr=log)

    def kill(self) -> None:
        assert self.process
        check(self.process.poll() is None, f"{self.name} has ended by itself")
        self.process.kill()
        self.process.wait()

    def terminate(self) -> None:
        assert self.process
        self.process.terminate()

    def exit_code(self) -> int:
        assert self.process
        return self.process.wait(timeout=90)

    def lose_disk(self) -> None:
        shutil.rmtree(self.folder)

    def tool(self, *words: object) -> str:
        return subprocess.check_output([self.program, "tool", *map(str, words)], text=True)

    def ask(
        self, request: str, body: str = "", headers: dict[str, str] | None = None, port: int = 8080
    ) -> tuple[int, str]:
        """The status and the body of the answer to "METHOD /path"; status 0 if there is none."""
        method, path = request.split()
        with contextlib.closing(http.client.HTTPConnection(self.ip, port, timeout=30)) as to:
            try:
                to.request(method, path, body.encode() or None, headers or {})
                answer = to.getresponse()
                return answer.status, answer.read().decode().strip()
            except (OSError, http.client.HTTPException):
                return 0, ""

    def ask_as(self, token: str, request: str) -> tuple[int, str]:
        return self.ask(request, headers={"Authorization": f"Bearer {token}"})

    def probe(self, path: str) -> int:
        return self.ask(f"GET {path}", port=9117)[0]

    def is_ready(self) -> bool:
        assert self.process
        check(self.process.poll() is None, f"{self.name} has ended by itself")
        return self.probe("/readyz") == 200 and self.ask("GET /flags/beta")[0] == 200

    def metric(self, name: str) -> int:
        lines = self.ask("GET /metrics", port=9117)[1].splitlines()
        found = next(line for line in lines if line.startswith(f"joinery_gossip_{name}{{"))
        return int(found.split()[-1])

    def members(self) -> set[str]:
        """Their addresses."""
        status = json.loads(self.ask("GET /status", port=9117)[1])
        return {member["address"] for member in status["members"]}

    def memory(self) -> int:
        """Resident bytes."""
        assert self.process
        pages = Path(f"/proc/{self.process.pid}/statm").read_text().split()[1]
        return int(pages) * os.sysconf("SC_PAGE_SIZE")

    def disk(self) -> int:
        size = 0
        for file in self.folder.iterdir():
            with contextlib.suppress(FileNotFoundError):  # a log that a snapshot has replaced
                size += file.stat().st_size
        return size
