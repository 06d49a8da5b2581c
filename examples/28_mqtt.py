# SPDX-License-Identifier: Apache-2.0
"""Tests 28_mqtt.cpp: 28_mqtt.py PROGRAM [MOSQUITTO]

Three members start before their broker. Then one is killed, the broker is killed, and one leaves.
"""

import contextlib
import re
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

NAMES = ("anna", "bert", "cleo")
TIMEOUT = 30  # seconds


class Process:
    """A child process whose output and log go to files."""

    def __init__(self, command: list[str], stem: Path) -> None:
        self.output, self.log = stem.with_suffix(".out"), stem.with_suffix(".log")
        with self.output.open("w") as output, self.log.open("w") as log:
            self.child = subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=output, stderr=log, bufsize=0
            )

    def kill(self) -> None:
        self.child.kill()
        self.child.wait()
        self.child.stdin.close()

    def enter(self, text: str) -> None:
        self.child.stdin.write(text.encode())

    def states(self) -> list[set[str]]:
        complete_lines = self.output.read_text().split("\n")[:-1]
        return [set(re.findall(r"\[(.*?)\]", line)) for line in complete_lines]

    def wait_until(self, what: str, condition: Callable[[], object]) -> None:
        deadline = time.monotonic() + TIMEOUT
        while not condition():
            if time.monotonic() > deadline:
                sys.exit(
                    f"{self.log.stem} never {what}. Its last state: {self.states()[-1:]}. "
                    f"Its log:\n{self.log.read_text()}"
                )
            time.sleep(0.02)

    def wait_for_log(self, text: str, times: int = 1) -> None:
        self.wait_until(f"logged {text!r}", lambda: self.log.read_text().count(text) >= times)

    def wait_for_state(self, items: set[str]) -> None:
        self.wait_until(f"printed {sorted(items)}", lambda: self.states()[-1:] == [items])


class Cluster:
    def __init__(self, program: str, mosquitto: str, folder: Path) -> None:
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", 0))
            port = probe.getsockname()[1]
        config = folder / "mosquitto.conf"
        config.write_text(f"listener {port} 127.0.0.1\nallow_anonymous true\n")
        self.broker_command = [mosquitto, "-c", str(config)]
        self.member_command = [program, "localhost", str(port)]  # ::1 may come first, and refuse
        self.folder = folder
        self.processes: list[Process] = []

    def start(self, name: str, command: list[str]) -> Process:
        self.processes.append(Process(command, self.folder / name))
        return self.processes[-1]

    def start_broker(self) -> Process:
        broker = self.start("broker", self.broker_command)
        broker.wait_for_log(" running")
        return broker

    def start_member(self, name: str) -> Process:
        return self.start(name, [*self.member_command, name, *NAMES])

    def close(self) -> None:
        for process in self.processes:
            process.kill()


def converge(items: set[str], *members: Process) -> None:
    for member in members:
        member.wait_for_state(items)


def refuses_bad_names(cluster: Cluster) -> None:
    latin_1 = "j\udcfcrgen"
    for bad in ("", "a/b", "+", "a#", "a\tb", latin_1):
        for names in ([bad, "anna"], ["anna", bad]):
            command = [*cluster.member_command, *names]
            done = subprocess.run(
                command, capture_output=True, errors="surrogateescape", timeout=TIMEOUT
            )
            assert done.returncode == 1 and f"bad name '{bad}'" in done.stderr, done


def survives_faults(cluster: Cluster) -> None:
    print("The members start before the broker.", flush=True)
    anna, bert, cleo = map(cluster.start_member, NAMES)
    anna.enter("milk\n")
    bert.enter("eggs\n")
    cleo.enter("tea\nhalf a li")
    for member in (anna, bert, cleo):
        member.wait_for_log("Connection refused", times=2)
    printed_too_early = anna.states() + bert.states() + cleo.states()
    broker = cluster.start_broker()
    converge({"milk", "eggs", "tea"}, anna, bert, cleo)

    print("One is killed, and the others write on.", flush=True)
    cleo.kill()
    anna.enter("-milk\n")
    bert.enter("rye bread\n")
    converge({"eggs", "tea", "rye bread"}, anna, bert)
    cleo = cluster.start_member("cleo")
    cleo.enter("-tea\n")  # this would remove nothing if it were read before cleo has caught up
    cleo.wait_until("printed a state", cleo.states)
    first = cleo.states()[0]
    assert first == {"eggs", "tea", "rye bread"}, f"cleo's first state is {sorted(first)}"
    assert not printed_too_early, f"printed without a broker: {printed_too_early}"
    converge({"eggs", "rye bread"}, anna, bert, cleo)

    print("The broker is killed, and the members write on.", flush=True)
    broker.kill()
    anna.enter("jam\n")
    cleo.enter("-eggs\n")
    anna.wait_for_state({"eggs", "rye bread", "jam"})
    cleo.wait_for_state({"rye bread"})
    cluster.start_broker()
    converge({"rye bread", "jam"}, anna, bert, cleo)

    print("One writes and leaves at once.", flush=True)
    bert.enter("salt")
    bert.child.stdin.close()
    assert bert.child.wait(TIMEOUT) == 0
    assert re.search("handed_over (anna|cleo)", bert.log.read_text()), bert.log.read_text()
    converge({"rye bread", "jam", "salt"}, anna, cleo)


def main() -> None:
    program = sys.argv[1]
    mosquitto = sys.argv[2] if len(sys.argv) > 2 else "/usr/sbin/mosquitto"
    with (
        tempfile.TemporaryDirectory() as folder,
        contextlib.closing(Cluster(program, mosquitto, Path(folder))) as cluster,
    ):
        refuses_bad_names(cluster)
        survives_faults(cluster)


if __name__ == "__main__":
    main()
