# SPDX-License-Identifier: Apache-2.0
"""The example's workers, as a client of their HTTP routes sees them."""
from __future__ import annotations

import socket
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import NamedTuple
from urllib.parse import quote

from processes import Failure
from sessions.job import Job, Worker

HOST = "127.0.0.1"


class Reply(NamedTuple):
    number: int
    worker: Worker  # that has answered, perhaps after a redirect


def user_path(user: str) -> str:
    return "/users/" + quote(user, safe="")


class Service(Job):
    def __init__(self, command: list[str], folder: Path) -> None:
        super().__init__(command, folder, [])
        self.sockets: dict[Worker, socket.socket] = {}

    def close(self) -> None:
        super().close()
        for each in self.sockets.values():
            each.close()

    def add_workers(self, count: int) -> None:
        for _ in range(count):
            # This socket never listens. It keeps other programs from getting the port.
            reserved = socket.socket()
            reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            reserved.bind((HOST, 0))
            self.start(1, "--port", str(reserved.getsockname()[1]))
            self.sockets[self.running[-1]] = reserved

    def port_of(self, worker: Worker) -> int:
        return int(self.sockets[worker].getsockname()[1])

    def is_settled(self) -> bool:
        """Whether a new generation has exactly the running workers."""
        names = {worker.name for worker in self.running}
        seen = [worker.status() for worker in self.running]
        if not all(each.members == names and each.generation == seen[0].generation
                   > self.status.generation for each in seen):
            return False
        self.status = seen[0]
        return True

    def get(self, worker: Worker, path: str, may_redirect: bool = True) -> Reply | None:
        """Follows one redirect. None means that the client should retry."""
        connection = HTTPConnection(HOST, self.port_of(worker), timeout=5)
        try:
            connection.request("GET", path)
            response = connection.getresponse()
            body = response.read()
        except (OSError, HTTPException):
            return None
        finally:
            connection.close()
        if response.status == HTTPStatus.OK:
            return Reply(int(body), worker)
        if response.status == HTTPStatus.SERVICE_UNAVAILABLE:
            return None
        for owner in self.started:
            if response.getheader("Location") == f"http://{HOST}:{self.port_of(owner)}{path}":
                return self.get(owner, path, may_redirect=False) if may_redirect else None
        raise Failure(f"{worker.name} answers GET {path} with the status {response.status}")

    def await_reply(self, worker: Worker, path: str) -> Reply:
        replies: list[Reply] = []

        def ask() -> bool:
            if reply := self.get(worker, path):
                replies.append(reply)
            return bool(replies)

        self.wait_for(f"an answer to GET {path}", ask)
        return replies[0]
