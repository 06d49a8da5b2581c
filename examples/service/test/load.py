# SPDX-License-Identifier: Apache-2.0
"""Clients: wrk for the load, and writers that remember what was acknowledged."""

import itertools
import json
import re
import signal
import subprocess
import threading
import time
from pathlib import Path

from node import Node, check, wait_for

MARK = "plainvalue"  # part of every name that is written, for the capture to look for


class Wrk:
    def __init__(self, nodes: list[Node], delay_ms: int) -> None:
        script = Path(__file__).with_name("load.lua")
        # While its server is down, wrk reconnects without a pause.
        command = ["nice", "wrk", "-t1", "-c8", "-d24h", "--timeout=30s", "-s", str(script)]
        self._runs = [
            subprocess.Popen(
                [*command, f"http://{node.ip}:8080", "--", MARK, str(delay_ms), node.name],
                stdout=subprocess.PIPE,
                text=True,
            )
            for node in nodes
        ]
        for run in self._runs:  # wrk exits if its server is down when it starts
            assert run.stdout
            check(run.stdout.readline() == "connected\n", "wrk has not started")

    def stop(self) -> str:
        """Returns a summary. Each process must have served, and none with an internal error."""
        served = unavailable = 0
        for run in self._runs:
            run.send_signal(signal.SIGINT)
            counts = dict(re.findall(r"^status (\d+): (\d+)$", run.communicate()[0], re.MULTILINE))
            check("201" in counts and "200" in counts, f"wrk was not served: {counts}")
            check(set(counts) <= {"200", "201", "401", "429", "503"}, f"wrk got {counts}")
            served += sum(map(int, counts.values()))
            unavailable += int(counts.get("503", 0))
        return f"wrk got {served} answers, {unavailable} of them 503"


class Ledger:
    """Logs in on every process all the time, and checks that no acknowledged write is lost."""

    def __init__(self, nodes: list[Node]) -> None:
        self.checked = 0
        self._nodes = nodes
        self._numbers = itertools.count()
        self._flags: set[str] = set()
        self._sessions: list[tuple[str, str, float]] = []  # token, user, earliest expiry
        self._done = threading.Event()
        self._writers = [
            threading.Thread(target=self._log_in, args=(node,), daemon=True) for node in nodes
        ]
        for writer in self._writers:
            writer.start()

    def _log_in(self, node: Node) -> None:
        while not self._done.wait(0.1):
            user, sent = f"{MARK}-{next(self._numbers)}", time.time()
            status, body = node.ask("POST /sessions", user)
            if status == 201:
                session = json.loads(body)
                self._sessions.append((session["token"], user, sent + session["expires_in"]))

    def set_flag(self, node: Node) -> int:
        """Writes a flag, which never expires, and returns the status."""
        name = f"{MARK}-{next(self._numbers)}"
        status = node.ask(f"PUT /flags/{name}", "on")[0]
        if status == 204:
            self._flags.add(f"{name} on")
        return status

    def commit_flag(self, node: Node) -> None:
        wait_for(f"{node.name} acknowledges a write", lambda: self.set_flag(node) == 204)

    def verify(self) -> None:
        """Every process gets all flags, and the sessions since the last call."""
        sessions = [self._sessions.pop() for _ in range(len(self._sessions))]
        for node in self._nodes:
            self._verify_flags(node)
            for session in sessions:
                self._verify_session(node, *session)

    def _verify_flags(self, node: Node) -> None:
        what = f"an acknowledged flag is lost on {node.name}"
        wait_for(what, lambda: self._flags <= set(node.ask("GET /flags")[1].splitlines()))
        self.checked += len(self._flags)

    def _verify_session(self, node: Node, token: str, user: str, expiry: float) -> None:
        if time.time() > expiry - 5:
            return

        def is_there() -> bool:
            return node.ask_as(token, "GET /session") == (200, user)

        wait_for(f"an acknowledged session is lost on {node.name}", is_there)
        self.checked += 1

    def stop(self) -> None:
        self._done.set()
        for writer in self._writers:
            writer.join()
