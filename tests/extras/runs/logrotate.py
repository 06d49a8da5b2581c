#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""nginx writes a log for each mode of logrotate, and one job follows them all through kills.

The hits and bytes of each minute and log must equal those in the files, without a dead letter.
"""

import argparse
import collections
import contextlib
import datetime
import gzip
import http.client
import itertools
import os
import pathlib
import random
import shutil
import socket
import sqlite3
import subprocess
import sys
import tempfile
import time

# The job counts by status, so each log has its own.
MODES = dict(enumerate([
    ["create"],
    ["nocreate"],
    ["create", "compress"],
    ["create", "compress", "delaycompress"],
    ["create", "compress", "dateext", "dateformat -%Y%m%d-%s"],
    ["create", "olddir old", "createolddir"],
    ["renamecopy"],
    ["copy"],
    ["copytruncate"],
    ["copytruncate", "compress"],
    ["copytruncate", "compress", "olddir old", "createolddir"],
    ["copytruncate", "compress", "olddir old", "createolddir", "extension .log"],
], start=210))


def tool(name):
    found = shutil.which(name, path=os.environ["PATH"] + ":/usr/sbin")
    return found or sys.exit(f"{name} is missing: run scripts/setup --examples")


def wait_for(condition, seconds):
    deadline = time.monotonic() + seconds
    while not condition() and time.monotonic() < deadline:
        time.sleep(0.2)


class Site:
    """nginx, its only client, and logrotate."""

    def __init__(self, folder):
        self.folder = folder
        self.sent = collections.Counter()
        self.rotations = collections.Counter()
        self.rotating = {}
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", 0))
            port = probe.getsockname()[1]
        self.configure(port)
        self.nginx = subprocess.Popen(
            [tool("nginx"), "-p", folder, "-c", "nginx.conf", "-e", "error.log"])
        wait_for((folder / "nginx.pid").exists, 30)
        self.client = http.client.HTTPConnection("127.0.0.1", port, timeout=60)

    def configure(self, port):
        places = ""
        for status, mode in MODES.items():
            log = self.folder / f"logs/{status}/access.log"
            log.parent.mkdir(parents=True)
            places += f"location /{status}/ {{ access_log {log}; return {status} $uri; }}\n"
            reopen = ["postrotate", f"kill -USR1 $(cat {self.folder}/nginx.pid); sleep 1",
                      "endscript"]
            lines = ["rotate 100", *mode, *([] if mode[0].startswith("copy") else reopen)]
            (self.folder / f"{status}.conf").write_text("\n".join([f"{log} {{", *lines, "}\n"]))
        paths = "".join(f"{kind}_temp_path temp;\n"
                        for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        (self.folder / "nginx.conf").write_text(
            f"daemon off; pid nginx.pid; events {{}}\nhttp {{ access_log off; {paths}"
            f"server {{ listen 127.0.0.1:{port}; {places} }} }}\n")

    def is_rotating(self, status):
        return status in self.rotating and self.rotating[status].poll() is None

    def request(self, status):
        # logrotate itself loses what is written between its copy and its truncation.
        if "copytruncate" in MODES[status] and self.is_rotating(status):
            return
        self.get(f"/{status}/{self.sent[status]}")
        self.sent[status] += 1

    def get(self, path):
        self.client.request("GET", path)
        self.client.getresponse().read()

    def rotate(self, status):
        if status in self.rotating and self.rotating[status].wait() != 0:
            sys.exit(f"logrotate has failed in {MODES[status]}")
        self.get("/")  # once this is answered, nginx has logged the request before it
        self.rotating[status] = subprocess.Popen(
            [tool("logrotate"), "-f", "-s", f"{status}.state", f"{status}.conf"], cwd=self.folder)
        self.rotations[status] += 1

    def close(self):
        for each in self.rotating.values():
            each.wait()
        self.nginx.terminate()
        self.nginx.wait()


class Job:
    def __init__(self, program, folder):
        self.command = [program, "--logs", "logs/", "--listen", "127.0.0.1:0"]
        self.folder = folder
        self.process = None
        self.starts = 0

    def start(self):
        self.process = subprocess.Popen(self.command, cwd=self.folder)
        self.starts += 1

    def close(self):
        if self.process:
            self.process.kill()
            self.process.wait()
        self.process = None

    def query(self, sql):
        with contextlib.closing(sqlite3.connect(self.folder / "traffic.db", timeout=60)) as db:
            return sorted(db.execute(sql))

    def rows(self):
        return self.query("SELECT start, CAST(status AS INTEGER), hits, bytes FROM traffic")


def rows_of_files(folder):
    lines = set()  # all requests differ, and the mode `copy` repeats lines
    for path in folder.glob("logs/**/access*"):
        with (gzip.open if path.suffix == ".gz" else open)(path, "rt") as file:
            lines.update(file)
    sizes = collections.defaultdict(list)
    for words in map(str.split, lines):
        at = datetime.datetime.strptime(words[3] + words[4], "[%d/%b/%Y:%H:%M:%S%z]")
        minute = time.strftime("%Y-%m-%dT%H:%M:00.000Z", at.utctimetuple())
        sizes[minute, int(words[8])].append(int(words[9]))
    return sorted((*key, len(each), sum(each)) for key, each in sizes.items())


def feed(site, job, seconds, chance):
    turns = itertools.cycle(MODES)
    start = time.monotonic()
    next_rotation, next_switch = 2, 0
    while (now := time.monotonic() - start) < seconds:
        for status in MODES:
            site.request(status)
        if now >= next_rotation:
            site.rotate(next(turns))
            next_rotation = now + chance.uniform(0.5, 2.5)
        if now >= next_switch and job.process:
            job.close()
            next_switch = now + chance.choice([0, 0, 2, 5, 35])  # the last spans two rotations
        elif now >= next_switch:
            job.start()
            next_switch = now + chance.uniform(3, 20)
        time.sleep(0.1)


def check(site, job):
    expected = rows_of_files(site.folder)
    wait_for(lambda: job.rows() == expected, 180)  # the last window ends once the logs are idle
    counted = job.rows()
    for status, mode in MODES.items():
        in_files, in_sink = (sum(row[2] for row in rows if row[1] == status)
                             for rows in (expected, counted))
        print(f"{', '.join(mode)}: {site.rotations[status]} rotations, "
              f"{site.sent[status]} requests, {in_files} in the files, {in_sink} counted")
    letters = job.query("SELECT reason, count(*) FROM joinery_dead_letters GROUP BY reason")
    print(f"{job.starts - 1} kills; dead letters: {letters}")
    return bool(expected) and counted == expected and not letters


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=os.path.abspath, help="examples/14_log_analytics, built")
    parser.add_argument("--seconds", type=int, default=300)
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    os.umask(0o022)  # logrotate refuses what others can write
    folder = pathlib.Path(tempfile.mkdtemp(prefix="joinery-logrotate-"))
    folder.chmod(0o755)  # under root, the workers of nginx are another user
    with contextlib.closing(Job(options.program, folder)) as job:
        with contextlib.closing(Site(folder)) as site:
            feed(site, job, options.seconds, random.Random(options.seed))
        if not job.process:
            job.start()
        if not check(site, job):
            sys.exit(f"the job's rows differ from the files; see {folder}")
    shutil.rmtree(folder)


if __name__ == "__main__":
    main()
