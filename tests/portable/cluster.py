# SPDX-License-Identifier: Apache-2.0
"""Replicas of two platforms form a cluster and swap their folders: cluster.py NATIVE FOREIGN

Both programs are examples/21_guest_list.cpp.
"""

import contextlib
import http.client
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path


def free_port(kind):
    with socket.socket(type=kind) as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


class Server:
    """One process of a cluster of three. Its name chooses its folder."""

    def __init__(self, folder, program, name, seed=None):
        self.name = name
        self.address = f"127.0.0.1:{free_port(socket.SOCK_DGRAM)}"
        self.port = free_port(socket.SOCK_STREAM)
        command = [program, "--name", name, "--expect", "3", "--listen", self.address]
        command += ["--port", str(self.port), *(["--seed", seed.address] if seed else [])]
        self.process = subprocess.Popen(command, cwd=folder)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def request(self, method, body=None):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)
        with contextlib.closing(connection):
            connection.request(method, "/guests", body)
            return connection.getresponse().read().decode()

    def add(self, guest):
        answer = self.request("POST", guest.encode())
        if answer != "stored by a majority\n":
            sys.exit(f"{self.name} answers to {guest}: {answer}")

    def expect(self, guests):
        deadline = time.monotonic() + 90  # without a majority it serves only after 30 s
        found = set()
        while self.process.poll() is None and time.monotonic() < deadline:
            with contextlib.suppress(ConnectionRefusedError):
                found = set(self.request("GET").splitlines())
                if found == guests:
                    return
            time.sleep(0.2)
        status = self.process.poll()
        sys.exit(f"{self.name} (exit status {status}) differs in {sorted(found ^ guests)}")


def scenario(start, native, foreign):
    guests = set()

    def invite(server, count):
        for _ in range(count):
            guest = f"Zoë {len(guests)}"  # char is signed on one platform only
            server.add(guest)
            guests.add(guest)

    print("A foreign replica joins late and catches up.", flush=True)
    a = start(native, "a")
    c = start(native, "c", seed=a)
    a.expect(guests)
    invite(a, 200)
    b = start(foreign, "b", seed=a)
    b.expect(guests)

    print("Each majority now needs both platforms.", flush=True)
    c.kill()
    invite(a, 20)
    invite(b, 20)
    a.kill()
    b.kill()

    print("Each opens the other's folder, where no peer can help it.", flush=True)
    for name, program in (("a", foreign), ("b", native)):
        alone = start(program, name)
        alone.expect(guests)
        alone.kill()

    print("They write on in the swapped folders, and a native replica catches up.", flush=True)
    a = start(foreign, "a")
    b = start(native, "b", seed=a)
    for server in (a, b):
        server.expect(guests)
        invite(server, 20)
    b.kill()
    start(native, "c", seed=a).expect(guests)


def main():
    native, foreign = (Path(program).resolve() for program in sys.argv[1:])
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as servers:

        def start(program, name, seed=None):
            server = Server(folder, program, name, seed)
            servers.callback(server.kill)
            return server

        scenario(start, native, foreign)


if __name__ == "__main__":
    main()
