# SPDX-License-Identifier: Apache-2.0
"""Tests 30_list_cluster.cpp: 30_list_cluster.py PROGRAM PROGRAM_OF_EXAMPLE_27

Devices sync with three servers that are killed, lose their disks, or cannot write to them.
No change whose sync has succeeded may be lost.
"""

import contextlib
import http.client
import http.server
import itertools
import resource
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path


def free_port(kind: socket.SocketKind = socket.SOCK_STREAM) -> int:
    with socket.socket(type=kind) as probe:
        probe.bind(("127.0.0.1", 0))
        return int(probe.getsockname()[1])


def wait_until(holds: Callable[[], bool], failure: str) -> None:
    deadline = time.monotonic() + 60
    while not holds():
        assert time.monotonic() < deadline, failure
        time.sleep(0.05)


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Server:
    def __init__(self, program: str, folder: Path, address: str, seeds: list[str]) -> None:
        self.folder, self.port = folder, free_port()
        self.command = [program, "--name", folder.name, "--data", str(folder.parent)]
        self.command += ["--listen", address, "--http", f"127.0.0.1:{self.port}", "--expect", "3"]
        for seed in seeds:
            self.command += ["--seed", seed]

    def start(self) -> None:
        # It inherits that Python ignores SIGXFSZ, so it survives failing_disk().
        self.process = subprocess.Popen(self.command, restore_signals=False)

    def wait_until_ready(self) -> None:
        wait_until(lambda: is_listening(self.port), f"{self.folder.name} does not start")

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def restart(self) -> None:
        self.kill()
        self.start()
        self.wait_until_ready()

    @contextlib.contextmanager
    def failing_disk(self) -> Iterator[None]:
        usual = resource.prlimit(self.process.pid, resource.RLIMIT_FSIZE)
        resource.prlimit(self.process.pid, resource.RLIMIT_FSIZE, (0, usual[1]))
        yield
        resource.prlimit(self.process.pid, resource.RLIMIT_FSIZE, usual)

    def bytes_on_disk(self) -> int:
        return sum(file.stat().st_size for file in self.folder.glob("replica-log-*"))

    def post(self, path: str, body: bytes, headers: dict[str, str]) -> tuple[int, bytes]:
        link = http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)
        with contextlib.closing(link):
            link.request("POST", path, body, headers)
            response = link.getresponse()
            return response.status, response.read()


@contextlib.contextmanager
def balancer(servers: list[Server], statuses: list[int]) -> Iterator[int]:
    """A port that passes each request to the next server, and notes the status of its reply."""
    turns = itertools.cycle(servers)

    class Proxy(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            request = self.rfile.read(int(self.headers["Content-Length"]))
            status, reply = next(turns).post(self.path, request, {})
            self.send_response_only(status)
            self.end_headers()
            self.wfile.write(reply)
            statuses.append(status)

    with http.server.HTTPServer(("127.0.0.1", 0), Proxy) as proxy:
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        try:
            yield proxy.server_port
        finally:
            proxy.shutdown()


class Device:
    def __init__(self, program: str, folder: Path, list_name: str) -> None:
        self.program, self.list_name = program, list_name
        self.file = f"{tempfile.mkdtemp(dir=folder)}/list"

    def command(self, verb: str, what: str) -> list[str]:
        return [self.program, self.file, f"{self.file}.lease", verb, what]

    def run(self, verb: str, what: str) -> set[str]:
        printed = subprocess.check_output(self.command(verb, what), text=True, timeout=120)
        return set(printed.splitlines())

    def sync(self, server: Server) -> set[str]:
        return self.run("sync", f"{server.port}/{self.list_name}")

    def sync_with_peer(self, peer: Device) -> None:
        port = free_port()
        with subprocess.Popen([peer.program, peer.file, "serve", str(port)]) as serving:
            try:
                self.run("sync", str(port))
            finally:
                serving.kill()

    def expect_refusal(self, server: Server) -> None:
        """The server refuses a request, and its repetition too."""
        statuses: list[int] = []
        with balancer([server], statuses) as port:
            sync = subprocess.Popen(self.command("sync", f"{port}/{self.list_name}"))
            try:
                wait_until(lambda: statuses.count(503) == 2 or sync.poll() is not None, "it hangs")
            finally:
                sync.kill()
                sync.wait()
        assert statuses[-2:] == [503, 503], f"no majority has the change, yet it says {statuses}"


class Cluster:
    def __init__(self, program: str, device_program: str, folder: Path) -> None:
        self.device_program, self.folder = device_program, folder
        seeds = [f"127.0.0.1:{free_port(socket.SOCK_DGRAM)}" for _ in range(3)]
        self.servers = [
            Server(program, folder / "data" / name, address, seeds)
            for name, address in zip("abc", seeds, strict=True)
        ]

    def start(self) -> None:
        for server in self.servers:
            server.start()
        for server in self.servers:
            server.wait_until_ready()

    def close(self) -> None:
        for server in self.servers:
            server.kill()

    def device(self, list_name: str) -> Device:
        return Device(self.device_program, self.folder, list_name)

    def expect(self, list_name: str, items: set[str], servers: list[Server]) -> None:
        """Asks through new devices, which cannot bring back what a server has lost."""

        def all_agree() -> bool:
            return all(self.device(list_name).sync(server) == items for server in servers)

        wait_until(all_agree, f"a server's list {list_name} is not {sorted(items)}")


def check_guards(cluster: Cluster) -> None:
    print("Names and bodies are checked, and lists stay apart.", flush=True)
    first, second, _ = cluster.servers
    for name, status in ("milk", 200), ("Milk", 400), ("x" * 65, 400), ("a/b", 404), ("", 404):
        assert first.post(f"/{name}/sync", b"?", {})[0] == status, name
    assert first.post("/milk/sync", bytes(400_000), {})[0] == 413
    assert first.post("/milk/sync", b"", {"Transfer-Encoding": "chunked"})[0] == 411

    anna = cluster.device("anna")
    anna.run("add", "a secret")
    anna.sync(first)
    wrong = subprocess.run(anna.command("sync", f"{second.port}/bert"), capture_output=True)
    assert wrong.returncode == 1, "a device has synced with another list"
    cluster.expect("anna", {"a secret"}, cluster.servers)
    cluster.expect("bert", set(), cluster.servers)


def check_kills(cluster: Cluster) -> None:
    print("Each server is killed right after a sync, and then loses its disk too.", flush=True)
    phone = cluster.device("kills")
    for loses_disk, server in itertools.product((False, True), cluster.servers):
        phone.run("remove", f"{server.folder.name} False")
        phone.run("add", f"{server.folder.name} {loses_disk}")
        items = phone.sync(server)
        server.kill()
        if loses_disk:
            shutil.rmtree(server.folder)
        others = [each for each in cluster.servers if each is not server]
        cluster.expect("kills", items, others)
        server.restart()
        assert cluster.device("kills").sync(server) == items, "it serves before it has caught up"


def check_blackout(cluster: Cluster) -> None:
    print("All are killed right after a sync, and the one that replied loses its disk.", flush=True)
    phone = cluster.device("blackout")
    phone.run("add", "candles")
    first = cluster.servers[0]
    items = phone.sync(first)
    cluster.close()
    shutil.rmtree(first.folder)
    first.start()
    time.sleep(1)
    assert not is_listening(first.port), "it serves from an empty disk"
    first.kill()
    cluster.start()
    cluster.expect("blackout", items, cluster.servers)


def check_minority(cluster: Cluster) -> None:
    print("A server without peers refuses a change.", flush=True)
    first, second, third = cluster.servers
    phone = cluster.device("minority")
    phone.run("add", "milk")
    second.kill()
    third.kill()
    phone.expect_refusal(first)
    second.restart()
    assert phone.sync(first) == {"milk"}
    third.restart()
    cluster.expect("minority", {"milk"}, cluster.servers)


def check_failing_disks(cluster: Cluster) -> None:
    print("A change that all have merged, but only one has stored, is refused.", flush=True)
    first, second, third = cluster.servers
    phone, laptop = cluster.device("disks"), cluster.device("disks")
    phone.run("add", "milk")
    for server in cluster.servers:
        phone.sync(server)
    phone.run("add", "eggs")
    laptop.sync_with_peer(phone)  # no update of its own, so its syncs only compare fingerprints
    with second.failing_disk(), third.failing_disk():
        phone.expect_refusal(first)
        laptop.expect_refusal(first)
        laptop.expect_refusal(second)
        first.restart()
        laptop.expect_refusal(first)
    assert phone.sync(first) == {"milk", "eggs"}
    cluster.expect("disks", {"milk", "eggs"}, cluster.servers)


def check_balancer(cluster: Cluster) -> None:
    print("Each request of a session goes to another server.", flush=True)
    devices = [cluster.device("balanced") for _ in range(2)]
    with balancer(cluster.servers, []) as port:
        for turn in range(6):
            device = devices[turn % 2]
            device.run("add", f"item {turn}")
            device.run("remove", f"item {turn - 2}")
            sync = device.command("sync", f"{port}/balanced")
            # A server that lags can fail a session.
            assert any(subprocess.call(sync, stdout=subprocess.DEVNULL) == 0 for _ in range(10))
    cluster.expect("balanced", {"item 4", "item 5"}, cluster.servers)


def check_cost(cluster: Cluster) -> None:
    print("A small change of a large list writes little, whichever server gets it.", flush=True)
    phone = cluster.device("large")
    for number in range(10):
        phone.run("add", f"{number} " + "x" * 10_000)
    written = []
    for turn, server in enumerate(cluster.servers * 4):
        phone.run("add", f"item {turn}")
        before = server.bytes_on_disk()
        phone.sync(server)
        written.append(server.bytes_on_disk() - before)
    assert 0 < statistics.median(written) < 1000, written


def main() -> None:
    program, device_program = sys.argv[1:]
    with (
        tempfile.TemporaryDirectory() as folder,
        contextlib.closing(Cluster(program, device_program, Path(folder))) as cluster,
    ):
        cluster.start()
        check_guards(cluster)
        check_kills(cluster)
        check_blackout(cluster)
        check_minority(cluster)
        check_failing_disks(cluster)
        check_balancer(cluster)
        check_cost(cluster)


if __name__ == "__main__":
    main()
