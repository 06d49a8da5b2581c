# SPDX-License-Identifier: Apache-2.0
"""Three servers, and one page that stays open in a browser: 24_rooms.py PROGRAM CHROMIUM"""
import contextlib
import json
import os
import socket
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "tests/extras/runtime"))
from status_page import expect, free_ports  # noqa: E402

IMAGE = """<img src=x onerror="document.title='hurt'">"""
NAMES = [IMAGE, "</script><b>bold", "\"quoted\" 'twice' \\ &amp; 1+1%", "Zoë 李 🦉", "\x1b[2J\n"]
SHOWN = """[...document.querySelectorAll("section p")].map(row =>
    [row.parentNode.firstChild, ...row.children].map(each => each.textContent))"""
STATUS = 'document.querySelector("[role=status]")?.textContent'


def eventually(what, read, wanted):
    until = time.monotonic() + 60
    while (found := read()) != wanted:
        expect(time.monotonic() < until, what, found, wanted)
        time.sleep(0.1)
    print("ok:", what, flush=True)


class Browser:
    """One tab, over the DevTools protocol: JSON that ends in a zero, on descriptors 3 and 4."""

    def __init__(self, program, profile):
        flags = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run",
                 "--disable-background-networking", "--disable-component-update", "--disable-sync",
                 "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
                 "--remote-debugging-pipe", f"--user-data-dir={profile}"]
        if os.geteuid() == 0:
            flags.append("--no-sandbox")  # Chromium does not start as root without it
        self.process = subprocess.Popen(
            ["sh", "-c", 'exec "$@" 3<&0 4>&1 </dev/null >&2', "sh", program, *flags],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        self.calls = 0
        self.session = {}

    def call(self, method, **params):
        self.calls += 1
        request = {"id": self.calls, "method": method, "params": params, **self.session}
        self.process.stdin.write(json.dumps(request).encode() + b"\0")
        self.process.stdin.flush()
        while (answer := self.receive()).get("id") != self.calls:
            pass
        expect("error" not in answer and "exceptionDetails" not in answer["result"], answer)
        return answer["result"]

    def receive(self):
        message = bytearray()
        while (byte := self.process.stdout.read(1)) != b"\0":
            expect(byte, "the browser has ended")
            message += byte
        return json.loads(message)

    def open(self, address):
        tab = self.call("Target.createTarget", url="about:blank")
        self.session = self.call("Target.attachToTarget", flatten=True, **tab)
        self.call("Page.navigate", url=address)

    def evaluate(self, script):
        answer = self.call("Runtime.evaluate", expression=script, returnByValue=True)
        return answer["result"].get("value")

    def shows(self, what, rows):
        eventually(what, lambda: sorted(self.evaluate(SHOWN)), sorted(rows))

    def close(self):
        try:
            self.process.communicate(timeout=20)  # it ends with its pipe
        finally:
            self.process.kill()


class Server:
    def __init__(self, program, folder, name, udp, seed, port):
        self.address = f"http://127.0.0.1:{port}/"
        self.log = folder / f"{port}.log"
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                [program, "--name", name, "--listen", f"127.0.0.1:{udp}", "--port", str(port),
                 "--seed", f"127.0.0.1:{seed}"], cwd=folder, stderr=log)

    def ask(self, method, status="", **seat):
        request = urllib.request.Request(f"{self.address}people?{urllib.parse.urlencode(seat)}",
                                         status.encode() if method == "PUT" else None,
                                         method=method)
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            with direct.open(request, timeout=10) as answer:
                return answer.status
        except urllib.error.HTTPError as error:
            return error.code
        except OSError:
            expect(self.process.poll() is None, self.log.read_text())
            return None  # it is not there yet

    def close(self):
        self.process.kill()
        self.process.wait()


def check(browser, a, b, c):
    browser.open(a.address)
    eventually("the page begins empty", lambda: browser.evaluate(STATUS), "0 online")
    browser.evaluate('find("[name=name]").value = "Ada & Al"; find("[value=PUT]").click()')
    on_a = [["lobby", "Ada & Al", " on a"]]
    browser.shows("the form enters a room", on_a)

    b.ask("PUT", "busy", room="lobby", name="Ada & Al")
    on_b = [["lobby", "Ada & Al", "busy on b"]]
    for name in NAMES:
        c.ask("PUT", name, room=name, name=name)
    on_c = [[name, name, f"{name} on c"] for name in NAMES]
    browser.shows("rooms, names and statuses with markup show as text", on_a + on_b + on_c)
    expect(browser.evaluate('document.title + document.querySelector("img, b")') == "Roomsnull")
    expect(a.ask("PUT", room="lobby") == 400, "an entry without a name is refused")

    c.process.kill()
    browser.shows("the names of a killed server leave the open page", on_a + on_b)
    eventually("the watch logs each leave", lambda: a.log.read_text().count(" leaves "), len(NAMES))
    expect("\x1b" not in a.log.read_text(), "a name has reached the terminal as a command")

    browser.evaluate('find("[value=DELETE]").click()')
    browser.shows("a server erases only its own entry of a name", on_b)
    b.process.terminate()
    browser.shows("the names of a stopped server leave", [])
    expect(b.process.wait(timeout=30) == 0, b.log.read_text())
    a.process.kill()
    eventually("the page says when its server is gone", lambda: browser.evaluate(STATUS),
               "This server does not answer.")


def check_port_is_taken(program, folder, port):
    second = subprocess.run(
        [program, "--name", "d", "--listen", "127.0.0.1:0", "--port", str(port)],
        cwd=folder, capture_output=True, text=True, timeout=30, check=False)
    expect(second.returncode == 1 and "cannot listen" in second.stderr, second.stderr)


def main(program, chromium):
    udp = free_ports(socket.SOCK_DGRAM, 3)
    ports = free_ports(socket.SOCK_STREAM, 3)
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(ignore_cleanup_errors=True)))
        servers = []
        for name, own, port in zip("abc", udp, ports, strict=True):
            server = Server(os.path.abspath(program), folder, name, own, udp[0], port)
            servers.append(stack.enter_context(contextlib.closing(server)))
            eventually(f"{name} serves", lambda: servers[-1].ask("GET"), 200)
        check_port_is_taken(os.path.abspath(program), folder, ports[0])
        browser = stack.enter_context(contextlib.closing(Browser(chromium, folder / "profile")))
        check(browser, *servers)


if __name__ == "__main__":
    main(*sys.argv[1:])
