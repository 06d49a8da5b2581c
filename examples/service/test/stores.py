# SPDX-License-Identifier: Apache-2.0
"""stores.py SERVICE REDIS_SERVER [postgres]: the README's steps, and then faults, on loopback."""

from __future__ import annotations

import contextlib
import http.client
import os
import random
import re
import runpy
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

from node import check, wait_for

# The README's ports, at an address that no other test is likely to use.
IP = f"127.{random.randrange(1, 255)}.{random.randrange(256)}.{random.randrange(1, 255)}"
README = (Path(__file__).parents[1] / "README.md").read_text().replace("127.0.0.1", IP)
NODES = (1, 2, 3)
Start = Callable[[str], "subprocess.Popen[bytes]"]


def ask(port: int, request: str, body: str = "") -> tuple[int, str]:
    """The status and the body of the answer to "METHOD /path"; status 0 if there is none."""
    method, path = request.split()
    with contextlib.closing(http.client.HTTPConnection(IP, port, timeout=30)) as to:
        try:
            to.request(method, path, body.encode() or None)
            answer = to.getresponse()
            return answer.status, answer.read().decode().removesuffix("\n")
        except (OSError, http.client.HTTPException):
            return 0, ""


def expect(status: int, port: int, request: str, body: str = "") -> str:
    answer = ask(port, request, body)
    check(answer[0] == status, f"{request}: {answer}, not {status}")
    return answer[1]


def await_ready(*nodes: int) -> None:
    wait_for("ready", lambda: all(ask(9110 + n, "GET /readyz")[0] == 200 for n in nodes))


def command(begin: str, n: int) -> str:
    """The README's last command in the background that begins so."""
    lines = re.findall(rf"^ +\S*({begin}.*) &$", README.replace("\\\n", ""), re.MULTILINE)
    return str(lines[-1]).replace("$n", str(n)).replace("--status ", f"--status {IP}:")


def follow_readme() -> None:
    """Runs each curl line of the section. Its comment is what it prints."""
    section = README.split("## Locks, queues and a cache")[1].split("\n## ")[0]
    steps = re.findall(r"^    (?:(\w+)=\$\()?(curl .*?)\)?(?: +# (.*))?$", section, re.MULTILINE)
    check(len(steps) >= 12, "the README's steps are not found")
    variables = {"PATH": os.environ["PATH"]}

    def run(line: str) -> str:
        shell = ["bash", "-c", line.replace("curl ", "curl -q --no-progress-meter ", 1)]
        return subprocess.check_output(shell, env=variables, text=True, timeout=120).strip()

    for name, line, shown in steps:
        if name:
            variables[name] = run(line)
        elif "/cache/" in line and shown:  # an invalidation takes a moment
            wait_for(line, lambda: run(line) == shown)  # noqa: B023
        else:
            printed = run(line)
            check(printed == shown, f"{line}: {printed!r}, not {shown!r}")
    print(f"steps of the README: {len(steps)}")


def text_stays_data() -> None:
    text = "a\r\n*1\r\n$8\r\nFLUSHALL\r\n\0'\"%s ü"
    expect(204, 8081, "PUT /cache/text", text)
    check(expect(200, 8082, "GET /cache/text") == text, "a value has changed")
    expect(204, 8082, "DELETE /cache/text")
    expect(404, 8082, "GET /cache/text")
    expect(204, 8081, "POST /queues/text", text)
    receipt, body = expect(200, 8082, "POST /queues/text/pull").split(" ", 1)
    check(body == text, "a message has changed")
    expect(204, 8083, "POST /queues/text/pull")
    expect(409, 8083, f"DELETE /queues/text/{receipt}0")
    expect(400, 8083, "DELETE /queues/text/1-2-3/1")
    expect(409, 8083, "PUT /locks/text/1")
    for route in ("POST /locks/", "POST /queues/", "PUT /cache/"):
        for name in ("a%20b", "%7Ba%7D", "a" * 65):
            expect(400, 8081, route + name)
        expect(413, 8081, route + "a", "x" * 1025)


def redis_fails(servers: list[subprocess.Popen[bytes]]) -> None:
    check("joinery_store_up{" in expect(200, 9111, "GET /metrics"), "no metrics of the store")
    servers[2].send_signal(signal.SIGSTOP)
    owner = expect(201, 8081, "POST /locks/minority")
    expect(204, 8082, f"DELETE /locks/minority/{owner}")
    await_ready(*NODES)

    servers[1].send_signal(signal.SIGSTOP)
    expect(503, 8081, "POST /locks/majority")
    wait_for("locks are not ready", lambda: "locks: " in ask(9111, "GET /readyz")[1])

    expect(404, 8081, "GET /cache/warm")
    servers[0].send_signal(signal.SIGSTOP)
    wait_for("Redis is not ready", lambda: "store redis: " in ask(9111, "GET /readyz")[1])
    expect(503, 9111, "GET /readyz")
    expect(200, 9111, "GET /healthz")
    expect(404, 8081, "GET /cache/warm")
    expect(503, 8081, "GET /cache/cold")
    expect(503, 8081, "POST /queues/mail", "lost?")
    expect(204, 8081, "PUT /flags/beta", "on")
    for each in servers:
        each.send_signal(signal.SIGCONT)
    await_ready(*NODES)


def stop(*nodes: subprocess.Popen[bytes]) -> None:
    for each in nodes:
        each.terminate()
    check(all(each.wait(90) == 0 for each in nodes), "a node has not ended cleanly")


def start_without_redis(start: Start, options: str) -> list[subprocess.Popen[bytes]]:
    lines = (re.sub(r"--red\w+ \S+", "", command("service --name", n)) for n in NODES)
    nodes = [start(f"{line} {options}") for line in lines]
    await_ready(*NODES)
    return nodes


def without_redis(start: Start) -> None:
    nodes = start_without_redis(start, "")
    wait_for("the flag is kept", lambda: ask(8081, "GET /flags/beta") == (200, "on"))
    for request in ("POST /locks/a", "DELETE /locks/a/1", "GET /queues/a", "PUT /cache/a"):
        check("--redis" in expect(501, 8081, request), "the error does not name the option")
    stop(*nodes)


def keeps_a_flag(start: Start, data: str) -> None:
    options = f"--data {data} --secret data/secret"
    nodes = start_without_redis(start, options)
    expect(204, 8081, "PUT /flags/confidential", "on")
    stop(*nodes)
    nodes = start_without_redis(start, options)
    wait_for("the flag is kept", lambda: ask(8082, "GET /flags/confidential") == (200, "on"))
    stop(*nodes)


def encrypted(start: Start, folder: Path) -> None:
    def stored(data: str) -> bytes:
        return b"".join(each.read_bytes() for each in folder.glob(f"{data}/node?/*"))

    (folder / "keys").write_text(os.urandom(32).hex())
    os.environ["SERVICE_KEYS"] = "keys"
    keeps_a_flag(start, "encrypted")
    check(start("service tool backup encrypted/node1 backup").wait(90) == 0, "no backup")
    check(b"beta" in stored("data"), "a flag cannot be seen even without keys")
    hidden = stored("encrypted") + (folder / "backup").read_bytes()
    check(b"confidential" not in hidden, "a flag is stored in plain text")


def in_postgres(start: Start) -> None:
    servers = runpy.run_path(str(Path(__file__).parents[3] / "tests/extras/runs/servers.py"))
    with servers["postgres"]() as found:
        if found:
            keeps_a_flag(start, "postgres://?" + found[0].replace(" ", "&"))


def main(service: str, redis_server: str, has_postgres: bool) -> None:
    programs = {"service": service, "redis-server": redis_server}
    with tempfile.TemporaryDirectory(prefix="joinery-") as folder, contextlib.ExitStack() as end:

        def start(line: str) -> subprocess.Popen[bytes]:
            name, *words = line.split()
            process = subprocess.Popen([programs[name], *words], cwd=folder)
            end.callback(process.wait)
            end.callback(process.kill)
            return process

        servers = [start(command("redis-server", n) + " --loglevel warning") for n in NODES]
        nodes = [start(command("service --name", n)) for n in NODES]
        await_ready(*NODES)
        follow_readme()
        text_stays_data()
        redis_fails(servers)
        stop(*nodes)
        without_redis(start)
        encrypted(start, Path(folder))
        if has_postgres:
            in_postgres(start)
        else:
            print("SKIPPED: it needs libpq, see scripts/setup")


if __name__ == "__main__":
    main(os.path.abspath(sys.argv[1]), os.path.abspath(sys.argv[2]), "postgres" in sys.argv[3:])
