# SPDX-License-Identifier: Apache-2.0
"""A real browser opens the page of a real process, and of made-up ones: status_page.py PROGRAM BROWSER

PROGRAM is examples/10_word_count, BROWSER a Chromium.
"""
import base64
import hashlib
import html.parser
import http.server
import json
import os
import re
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from pathlib import Path

EVIL = """<img src=x onerror="document.title='hurt'">'&amp;"""


class dom(html.parser.HTMLParser):
    """What a page has in the end: its elements, and the text of those that have an id."""

    EMPTY = {"meta", "link", "img", "br"}

    def __init__(self, text):
        super().__init__()
        self.tags, self.open, self.texts, self.cells = [], [], {}, {}
        self.feed(text)

    def handle_starttag(self, tag, attributes):
        self.tags.append(tag)
        if tag in self.EMPTY:
            return
        self.open.append((tag, dict(attributes).get("id")))
        body = self.body()
        if tag == "tr" and body:
            self.cells.setdefault(body, []).append([])
        if tag in ("td", "th") and body:
            self.cells[body][-1].append("")

    def handle_endtag(self, tag):
        while self.open and self.open.pop()[0] != tag:
            pass

    def handle_data(self, data):
        for _, name in self.open:
            if name:
                self.texts[name] = self.texts.get(name, "") + data
        if any(tag in ("td", "th") for tag, _ in self.open) and self.body():
            self.cells[self.body()][-1][-1] += data

    def body(self):
        return next((name for tag, name in self.open if tag == "tbody"), None)


def opened(browser, address, seconds=3):
    """The page after so many seconds of its own time."""
    with tempfile.TemporaryDirectory() as profile:
        command = [browser, "--headless", "--disable-gpu", "--disable-quic", "--no-first-run",
                   "--disable-background-networking", "--disable-component-update",
                   "--disable-sync", "--enable-logging=stderr", f"--user-data-dir={profile}",
                   "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
                   f"--virtual-time-budget={seconds * 1000}", "--dump-dom", address]
        if os.geteuid() == 0:
            command.insert(1, "--no-sandbox")  # Chromium does not start as root without it
        done = subprocess.run(command, capture_output=True, text=True, timeout=120)
    said = [line for line in done.stderr.splitlines() if "CONSOLE" in line]
    said = [line for line in said if "net::ERR_" not in line]  # the server has gone: made_up does
    expect(not said, said)
    expect("</html>" in done.stdout, done.stderr[-2000:])
    return dom(done.stdout)


def expect(holds, *what):
    if not holds:
        raise AssertionError(*what)


class made_up:
    """A server with the page of the real process. It says each status once, and then nothing."""

    def __init__(self, page, policy, answers):
        answers = list(answers)
        self.asked = set()

        class handler(http.server.BaseHTTPRequestHandler):
            def do_GET(this):
                self.asked.add(this.path)
                if this.path != "/" and not answers:
                    return  # closes the connection
                body = page if this.path == "/" else json.dumps(answers.pop(0)).encode()
                this.send_response(200)
                this.send_header("Content-Type", "text/html" if this.path == "/" else
                                 "application/json")
                this.send_header("Content-Security-Policy", policy)
                this.end_headers()
                this.wfile.write(body)

            def log_message(this, *_):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler)
        self.address = f"http://127.0.0.1:{self.server.server_port}/"

    def __enter__(self):
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *_):
        self.server.shutdown()
        self.server.server_close()


def free_ports(kind, count):
    held = [socket.socket(socket.AF_INET, kind) for _ in range(count)]
    for each in held:
        each.bind(("127.0.0.1", 0))
    ports = [each.getsockname()[1] for each in held]
    for each in held:
        each.close()
    return ports


def get(address):
    with urllib.request.urlopen(address, timeout=10) as answer:
        return answer.read(), answer.headers


class job:
    """Two processes that count a folder. The second one is killed when something is stable, so that
    the first one counts on and cannot finish."""

    def __init__(self, program, folder):
        (folder / "input").mkdir()
        for i in range(40):
            (folder / "input" / str(i)).write_text("one two three\n" * 20000)
        ports = free_ports(socket.SOCK_DGRAM, 2)
        status, = free_ports(socket.SOCK_STREAM, 1)
        self.address = f"http://127.0.0.1:{status}/"
        self.log = folder / "log"
        self.running = []
        for name, port, other, more in (("anna", ports[0], ports[1], ["--status", str(status)]),
                                        (EVIL, ports[1], ports[0], [])):
            with open(self.log, "ab") as log:
                self.running.append(subprocess.Popen(
                    [program, "--name", name, "--listen", f"127.0.0.1:{port}",
                     "--seed", f"127.0.0.1:{other}", "--input", "input", "--cut-every", "500",
                     *more], cwd=folder, stdout=subprocess.DEVNULL, stderr=log))

    def wait_until(self, holds):
        until = time.monotonic() + 60
        while time.monotonic() < until and self.running[0].poll() is None:
            try:
                if holds(json.loads(get(self.address + "status")[0])):
                    return
            except OSError:
                pass  # it is not there yet
            time.sleep(0.02)
        raise AssertionError(self.log.read_text(errors="replace")[-2000:])

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for each in self.running:
            each.kill()
            each.wait()


def check_digests(page, policy):
    """The browser runs only what the policy names."""
    for tag in ("style", "script"):
        inside = re.search(f"<{tag}>(.*)</{tag}>", page.decode(), re.S)[1]
        digest = base64.b64encode(hashlib.sha256(inside.encode()).digest()).decode()
        expect(f"{tag}-src 'sha256-{digest}'" in policy,
               f"status_page_policy: {tag}-src is to be 'sha256-{digest}'")


def has_taken_over(status):
    partitions = status["partitions"]
    return (status["members"][0]["state"] != "alive"
            and all(each.get("by") == "anna" for each in partitions)
            and any(each["put_out"] for each in partitions))


def check_real(browser, one):
    seen = opened(browser, one.address)
    expect("img" not in seen.tags, "a name became markup")
    expect(seen.texts["name"] == "anna", seen.texts)
    expect(re.fullmatch("2 members: 1 alive, 1 (suspect|dead)", seen.texts["summary"]), seen.texts)
    expect([row[0] for row in seen.cells["members"]] == [EVIL], seen.cells)
    expect(EVIL in seen.texts["picture"], seen.texts)
    expect(len(seen.cells["partitions"]) == 16, seen.cells)
    expect(any(row[3] != "0" for row in seen.cells["partitions"]), seen.cells)
    expect(all(row[1] == "anna" for row in seen.cells["partitions"]), seen.cells)


def check_made_up(browser, page, policy):
    members = [{"name": f"{EVIL}{i}", "state": "alive", "address": EVIL, "round_trip_ms": 0.25}
               for i in range(49)]
    stopped = {"partition": 0, "counted": 9, "stable": 5, "put_out": 4, "end": 9, "by": EVIL,
               "stopped": EVIL}
    last = {"name": EVIL, "members": members, "partitions": [stopped], "statistics": {"health": 0}}
    with made_up(page, policy, [{"name": "anna"}] + [last] * 99) as server:
        seen = opened(browser, server.address, 5)
        expect(server.asked == {"/", "/status"}, server.asked)
        expect(seen.texts["trouble"] == f"Partition 0 {EVIL}.", seen.texts)
    with made_up(page, policy, [{"name": "anna"}, last]) as server:
        seen = opened(browser, server.address, 5)
    expect("img" not in seen.tags, "text became markup")
    expect(seen.texts["name"] == EVIL, seen.texts)
    expect(seen.texts["summary"] == "50 members: 50 alive", seen.texts)
    expect(seen.texts["trouble"].startswith("The process cannot be reached. This is what it said"),
           seen.texts)
    expect(len(seen.cells["members"]) == 49, seen.cells)
    expect(seen.cells["members"][48] == [f"{EVIL}48", "alive", EVIL, "0.3 ms", ""], seen.cells)
    expect(seen.cells["partitions"] == [["0", EVIL, "", "4", "5", "9", "9"]], seen.cells)


def check_live(browser, page, policy):
    def partition(number, letters=(0, 0, 0, 0), **more):
        return {"partition": number, "counted": 9, "stable": 5, "put_out": 9, **more,
                "dead_letters": dict(zip(("bad", "late", "future", "lost"), letters))}

    now = int(time.time() * 1000)
    status = {"name": "anna", "windows": {"emitted": 60_000}, "partitions": [
        partition(0, (1, 2000, 0, 0), by=EVIL, watermark=now - 3 * 3_600_000, lag=12),
        partition(1, watermark="end"),
        partition(2, holds_window=True),
        partition(3, watermark=-2**59, holds_window=True)]}
    with made_up(page, policy, [status] * 99) as server:
        seen = opened(browser, server.address)
    expect("img" not in seen.tags and "partitions" not in seen.cells, seen.cells)
    expect(seen.texts["windows"] == "Windows are emitted up to 1970-01-01 00:01:00 UTC. "
           "The next one waits for partitions 2, 3.", seen.texts)
    watermark = time.strftime("%F %T UTC", time.gmtime(now // 1000 - 3 * 3600))
    expect(seen.cells["live"][:3] == [
        ["0", EVIL, watermark, "3 h, 12 unread", "1 bad, 2K late", "9", "5"],
        ["1", "", "input ended", "", "none", "9", "5"],
        ["2", "", "none yet", "", "none", "9", "5"]], seen.cells)


def check_shards(browser, page, policy):
    def member(name, zone, shards, **more):
        return {"name": name, "zone": zone, "weight": 1, "draining": False, "reachable": True,
                "shards": shards, "lag_writes": 0, "lag_ms": 0, **more}

    shards = {
        "count": 6, "replicas": 1, "owned": 3, "spaces": 1, "partial": 1, "incoming": 2,
        "outgoing": 1, "founded": True, "zones_unequal": True, "disk_behind": False,
        "unavailable": [4, 5], "copies": "cbpo..", "owners": [[1], [1], [1], [0], [0], [0]],
        "members": [member(EVIL, EVIL, 3, reachable=False, lag_writes=1200, lag_ms=180_000),
                    member("anna", "", 3), member("bert", "", 0, draining=True)],
        "zones": [{"name": "", "members": 2, "weight": 1, "shards": 3},
                  {"name": EVIL, "members": 1, "weight": 1, "shards": 3}]}
    new = shards | {"founded": False, "members": [], "zones": [], "owners": [[]] * 6}
    states = {EVIL: "dead", "bert": "alive", "router": "suspect", "tool-1": "left",
              "tool-2": "dead"}
    others = [{"name": name, "state": state, "address": ""} for name, state in states.items()]
    answers = [{"name": "anna", "members": others, "shards": each}
               for each in [new] + [shards] * 99]
    with made_up(page, policy, answers) as server:
        seen = opened(browser, server.address)
    expect("img" not in seen.tags and seen.tags.count("canvas") == 4, seen.tags)
    expect(seen.texts["summary"] == "4 members: 2 alive, 1 suspect, 1 dead", seen.texts)
    expect("tool" not in seen.texts["picture"] + seen.texts["members"], seen.texts)
    expect(seen.cells["holders"] == [
        [EVIL, EVIL, "unreachable", "", "", "3", "1,200 writes, 3 min"],
        ["anna", "", "up", "", "", "3", ""],
        ["bert", "", "draining", "", "", "0", ""]], seen.cells)
    expect([row[0] for row in seen.cells["zones"]] == ["(none)", EVIL], seen.cells)
    expect(seen.texts["legend"] == "1 current here" "1 catching up" "1 partial" "1 handing off"
           "2 unavailable", seen.texts)
    expect(seen.texts["moving"] == "Moving: 2 shards in, 1 shard out.", seen.texts)
    expect([line.split(":")[0] for line in seen.texts["trouble"].splitlines()] == [
        "No live owner for 2 shards", "Partial here, until a complete copy is pulled",
        "The zones differ in size"], seen.texts)


def check_checkpointer(browser, page, policy):
    epoch = {"epoch": 7, "generation": 2, "state_bytes": 3 << 29, "uploaded_bytes": 0,
             "duration_ms": 1200, "committed_ms": 60_000}
    stalled = {"job": "sums", "phase": "running", "generation": 2, "cause": EVIL,
               "members": ["anna", EVIL], "key_groups": 128, "own_groups": 64, "epoch": 7,
               "open_epoch": 8, "waiting_for": [EVIL], "epochs": [epoch], "savepoints": {EVIL: 5},
               "since_commit_ms": 180_000, "interval_ms": 1000, "timeout_ms": 30_000,
               "problems": [EVIL]}
    new = stalled | {"phase": "standby", "generation": 0, "members": [], "epochs": []}
    others = [{"name": name, "state": "dead", "address": ""} for name in (EVIL, "replaced")]
    answers = [{"name": "anna", "members": others, "checkpointer": each}
               for each in [new] + [stalled] * 99]
    with made_up(page, policy, answers) as server:
        seen = opened(browser, server.address)
    expect("img" not in seen.tags, "text became markup")
    expect(seen.texts["summary"] == "2 members: 1 alive, 1 dead", seen.texts)
    expect(seen.texts["generation"] == f"Generation 2 ({EVIL}) has 2 members. "
           "This worker is running, with 64 of 128 key groups.", seen.texts)
    expect(seen.texts["progress"] == f"Epoch 8 waits for {EVIL}.", seen.texts)
    expect(seen.texts["savepoints"] == f"Savepoints: {EVIL} (epoch 5).", seen.texts)
    expect(seen.texts["trouble"] == f"No commit for 3 min.\n{EVIL}", seen.texts)
    expect(seen.cells["epochs"] == [
        ["7", "2", "1.5 GiB", "0 B", "1,200 ms", "", "1970-01-01 00:01:00 UTC"]], seen.cells)


def main():
    program = os.path.abspath(sys.argv[1])
    browser = sys.argv[2]
    with tempfile.TemporaryDirectory() as folder, job(program, Path(folder)) as one:
        one.wait_until(lambda status: any(each["stable"] for each in status["partitions"]))
        one.running[1].kill()
        page, headers = get(one.address)
        policy = headers["Content-Security-Policy"]
        check_digests(page, policy)
        one.wait_until(has_taken_over)
        check_real(browser, one)
    check_made_up(browser, page, policy)
    check_live(browser, page, policy)
    check_shards(browser, page, policy)
    check_checkpointer(browser, page, policy)


if __name__ == "__main__":
    main()
