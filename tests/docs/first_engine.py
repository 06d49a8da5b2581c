# SPDX-License-Identifier: Apache-2.0
"""Runs the first program of docs/core/engine.md as a cluster: first_engine.py PROGRAM

Three processes count their visits over UDP, and one is replaced after SIGINT.
"""

import contextlib
import os
import re
import signal
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

TIMEOUT = 60  # seconds for each step


def free_addresses(count):
    """On a loopback address of this process's own, so that no other test takes a freed port."""
    pid = os.getpid()
    host = f"127.{100 + (pid >> 16) % 100}.{(pid >> 8) % 256}.{1 + pid % 250}"
    with contextlib.ExitStack() as stack:
        probes = [stack.enter_context(socket.socket(type=socket.SOCK_DGRAM)) for _ in range(count)]
        for probe in probes:
            probe.bind((host, 0))
        return [f"{host}:{probe.getsockname()[1]}" for probe in probes]


class Member:
    """A process of the program. It is killed at the end of its `with` block."""

    def __init__(self, folder, name, address, seeds):
        self.name = name
        self.log = Path(folder, name)
        with self.log.open("w") as output:
            command = [sys.argv[1], name, address, *seeds]
            self.process = subprocess.Popen(command, stdout=output, stderr=output)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def expect_line(self, pattern):
        deadline = time.monotonic() + TIMEOUT
        while not re.search(f"^{pattern}\n", self.log.read_text(), re.MULTILINE):
            if time.monotonic() > deadline:
                sys.exit(f"{self.name} never printed '{pattern}':\n{self.log.read_text()}")
            time.sleep(0.05)

    def interrupt(self):
        self.process.send_signal(signal.SIGINT)
        if code := self.process.wait(TIMEOUT):
            sys.exit(f"{self.name} ended with {code}:\n{self.log.read_text()}")


def main():
    seeds = free_addresses(3)
    with (
        tempfile.TemporaryDirectory() as folder,
        Member(folder, "anna", seeds[0], seeds) as anna,
        Member(folder, "bert", seeds[1], seeds) as bert,
        Member(folder, "cleo", seeds[2], seeds) as cleo,
    ):
        for member in (anna, bert, cleo):
            member.expect_line("3 visits")

        anna.interrupt()
        anna.expect_line("handed_over (bert|cleo) .*")

        with Member(folder, "dora", seeds[0], seeds) as dora:
            dora.expect_line("4 visits")


if __name__ == "__main__":
    main()
