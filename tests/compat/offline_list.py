# SPDX-License-Identifier: Apache-2.0
"""Usage: offline_list.py PROGRAM PROGRAM_OF_0.8

Runs example 27 of this checkout and of release 0.8 as clients and as the server, over HTTP. Clients
and the server are killed at random moments, and no item whose command has succeeded may be lost.
"""

import contextlib
import random
import runpy
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

EXAMPLE = Path(__file__).resolve().parents[2] / "examples/27_offline_list.py"
Server = runpy.run_path(str(EXAMPLE))["Server"]


class Device:
    def __init__(self, program, file):
        self.program, self.file = program, file

    def run(self, verb, what, kill_after=None):
        """The items that it prints, or None if it was killed."""
        command = [self.program, self.file, f"{self.file}.lease", verb, str(what)]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as child:
            if kill_after is not None:
                time.sleep(kill_after)
                child.kill()
            printed = child.communicate(timeout=120)[0]
        assert child.returncode in (0, -9), f"{command} has ended with {child.returncode}"
        return set(printed.splitlines()) if child.returncode == 0 else None


def restart_after(seconds, server):
    time.sleep(seconds)
    server.close()
    server.start()


def kill_at_random(new, old, server, folder, chance):
    """Returns the devices, and the items that they have acknowledged."""
    devices = [Device(new, folder / "a"), Device(new, folder / "b"), Device(old, folder / "c")]
    began = time.monotonic()
    items = devices[0].run("add", "first")
    devices[0].run("sync", server.port)
    usual_seconds = (time.monotonic() - began) / 2
    kills = 0
    for turn in range(300):
        device = chance.choice(devices)
        moment = chance.uniform(0, 1.5 * usual_seconds)
        restart = threading.Thread(target=restart_after, args=(moment, server))
        if turn % 15 == 0:
            restart.start()
        kill_after = moment if turn % 2 == 1 else None
        if turn % 3 == 0:
            kills += device.run("sync", server.port, kill_after) is None
        elif device.run("add", f"item {turn}", kill_after) is None:
            kills += 1
        else:
            items.add(f"item {turn}")
        if turn % 15 == 0:
            restart.join()
        if turn == 150:  # a copy of a folder and its cache goes on as another device
            shutil.copytree(folder / "a.d", folder / "copy.d")
            shutil.copytree(folder / "a.lease.d", folder / "copy.lease.d")
            devices.append(Device(new, folder / "copy"))
    print(f"{len(items)} items, {kills} clients killed", flush=True)
    assert kills >= 10
    return devices, items


def check_agreement(devices, server, items):
    ends = [device.run("sync", server.port) for device in devices + devices][len(devices) :]
    assert all(each == ends[0] for each in ends), "the devices differ"
    assert items <= ends[0], f"lost: {items - ends[0]}"


def upgrade(new, old, folder):
    """A restored file of 0.8 has a lease that fits it, although its id has written more since."""
    phone = Device(old, folder / "phone")
    with contextlib.closing(Server(old, folder)) as server:
        phone.run("add", "unsent")
        backup = {each: each.read_bytes() for each in folder.glob("phone*")}
        phone.run("add", "only on the server")
        phone.run("sync", server.port)
    for file, content in backup.items():
        file.write_bytes(content)
    backup[folder / "server"] = (folder / "server").read_bytes()

    phone.program = new
    with contextlib.closing(Server(new, folder)) as server:
        assert phone.run("add", "new") == {"unsent", "new"}
        assert phone.run("sync", server.port) == {"unsent", "new", "only on the server"}
        phone.run("remove", "unsent")
        assert phone.run("sync", server.port) == {"new", "only on the server"}
    assert all(file.read_bytes() == content for file, content in backup.items())


def main():
    new, old = sys.argv[1:]
    for seed, program in enumerate((new, old)):
        with (
            tempfile.TemporaryDirectory() as folder,
            contextlib.closing(Server(program, Path(folder))) as server,
        ):
            devices, items = kill_at_random(new, old, server, Path(folder), random.Random(seed))
            check_agreement(devices, server, items)
    with tempfile.TemporaryDirectory() as folder:
        upgrade(new, old, Path(folder))


if __name__ == "__main__":
    main()
