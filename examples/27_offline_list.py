# SPDX-License-Identifier: Apache-2.0
"""Tests 27_offline_list.cpp: 27_offline_list.py PROGRAM [OTHER CLIENT...]

Two devices edit offline, the server is killed in mid-sync, and a device is restored from a backup.
Another client gets the port. It must add "from elsewhere", remove "eggs", sync, and print the list.
"""

import contextlib
import http.client
import http.server
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from pathlib import Path


class Server:
    def __init__(self, program: str, folder: Path) -> None:
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", 0))
            self.port: int = probe.getsockname()[1]
        self.command = [program, str(folder / "server"), "serve", str(self.port)]
        self.start()

    def start(self) -> None:
        self.process = subprocess.Popen(self.command)
        while self.process.poll() is None:
            with contextlib.suppress(ConnectionRefusedError):
                self.post(b"?")
                return
            time.sleep(0.05)
        sys.exit("the server does not start")

    def close(self) -> None:
        self.process.kill()
        self.process.wait()

    def post(self, body: bytes) -> bytes:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port)) as connection:
            connection.request("POST", "/sync", body)
            return connection.getresponse().read()


@contextlib.contextmanager
def crashing(server: Server) -> Iterator[int]:
    """A port behind which the server is killed after each request, and each first reply is lost."""
    seen: set[bytes] = set()

    class Proxy(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            request = self.rfile.read(int(self.headers["Content-Length"]))
            reply = server.post(request)
            server.close()
            server.start()
            if request in seen:
                self.send_response_only(200)
                self.end_headers()
                self.wfile.write(reply)
            seen.add(request)

    with http.server.HTTPServer(("127.0.0.1", 0), Proxy) as proxy:
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        yield proxy.server_port
        proxy.shutdown()
    assert len(seen) == 5, f"{len(seen)} round trips"


def lines_of(*command: object) -> set[str]:
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True, timeout=120)
    assert done.returncode == 0 and not done.stderr, done.stderr
    return set(done.stdout.splitlines())


def check_guards(program: str, folder: Path, server: Server) -> None:
    print("A second server finds the port in use, and no body passes the limit.", flush=True)
    command = [program, str(folder / "second"), "serve", str(server.port)]
    second = subprocess.run(command, capture_output=True, text=True, timeout=10)
    assert second.returncode == 1 and "cannot listen" in second.stderr, second.stderr

    for headers in (
        {"Transfer-Encoding": "chunked"},
        {"Content-Encoding": "gzip", "Content-Length": "100"},
        {},
    ):
        link = http.client.HTTPConnection("127.0.0.1", server.port, timeout=60)
        with contextlib.closing(link):
            link.putrequest("POST", "/sync")
            for name, value in headers.items():
                link.putheader(name, value)
            link.endheaders()
            assert link.getresponse().status == 411, f"it waits for a body with {headers}"


def scenario(program: str, other_client: list[str], folder: Path, server: Server) -> None:
    def run(device: str, verb: str, what: object) -> set[str]:
        return lines_of(program, folder / device, folder / f"{device}.lease", verb, what)

    def sync(device: str, expected: set[str], port: int = server.port) -> None:
        found = run(device, "sync", port)
        assert found == expected, f"{device} has {sorted(found)}, not {sorted(expected)}"

    run("phone", "add", "milk")
    sync("phone", {"milk"})
    sync("laptop", {"milk"})

    print("Both edit offline, and the server crashes during a sync.", flush=True)
    run("phone", "add", "eggs")
    run("laptop", "remove", "milk")
    run("laptop", "add", "tea")
    sync("phone", {"milk", "eggs"})
    with crashing(server) as port:
        sync("laptop", {"eggs", "tea"}, port)
    items = {"eggs", "tea"}
    sync("phone", items)

    print("The phone is restored: from an older backup, then from a newer one.", flush=True)
    shutil.copytree(folder / "phone.d", folder / "older")
    for number in range(5):
        items = run("phone", "add", f"item {number}")
    sync("phone", items)
    shutil.copytree(folder / "phone.d", folder / "newer")
    for backup in ("older", "newer"):
        shutil.copytree(folder / backup, folder / "phone.d", dirs_exist_ok=True)
        run("phone", "add", f"after the {backup} backup")
        items.add(f"after the {backup} backup")
        sync("phone", items)
    sync("laptop", items)

    if other_client:
        for number in range(200):
            items = run("laptop", "add", f"Zoë {number} " + "x" * 1000)
        sync("laptop", items)
        items = items - {"eggs"} | {"from elsewhere"}
        found = lines_of(*other_client, server.port)
        assert found == items, f"the other client differs in {sorted(found ^ items)}"
        sync("phone", items)


def main() -> None:
    program, *other_client = sys.argv[1:]
    with (
        tempfile.TemporaryDirectory() as folder,
        contextlib.closing(Server(program, Path(folder))) as server,
    ):
        check_guards(program, Path(folder), server)
        scenario(program, other_client, Path(folder), server)


if __name__ == "__main__":
    main()
