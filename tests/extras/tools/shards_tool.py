#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""An operator's runbook, played with the program of examples/15_shards: shards_tool.py BINARY.

Each start of a member adds 119 cents to the cart of its name. Members have loopback addresses of
their own, and 512 shards, which the tool has to find out. $SHARDS_MEMBER is the program
of examples/demos/shards, which has another state type.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

BINARY = str(Path(sys.argv[1]).resolve())
STRANGER = os.environ.get("SHARDS_MEMBER", "")


def cart(starts: int) -> str:
    return f'{{"items":["milk"],"cents":{119 * starts}}}'


def eventually(what: str, holds: Callable[[], bool]) -> None:
    end = time.monotonic() + 60
    while not holds():
        if time.monotonic() > end:
            raise AssertionError(f"not within a minute: {what}")
        time.sleep(0.1)


class Runbook(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.folder)
        self.running: dict[str, subprocess.Popen[bytes]] = {}
        self.addCleanup(lambda: self.kill(*self.running))

    @staticmethod
    def address(name: str) -> str:
        pid = os.getpid()
        return f"127.{1 + pid // 256 % 250}.{pid % 256}.{ord(name)}:{20000 + pid % 10000}"

    def start(self, names: str, seed: str, expect: int = 0, data: str = "data",
              program: tuple[str, ...] = (BINARY,)) -> None:
        for name in names:
            words = ["--name", name, "--listen", self.address(name), "--seed", self.address(seed),
                     "--expect", str(expect), "--data", data, "--secret", "data/secret"]
            with (self.folder / f"{name}.log").open("w") as log:
                self.running[name] = subprocess.Popen(
                    [*program, *words], cwd=self.folder, stdin=subprocess.PIPE, stdout=log,
                    stderr=log)

    def await_line(self, names: str, text: str) -> None:
        def all_have_it() -> bool:
            return all(text in (self.folder / f"{name}.log").read_text() for name in names)
        eventually(f"{names} print {text}", all_have_it)

    def kill(self, *names: str) -> None:
        for name in names:
            self.running[name].kill()
        for name in names:
            self.running.pop(name).communicate()

    def tool(self, line: str, seed: str = "") -> tuple[int, str]:
        words = line.split() + (["--seed", self.address(seed)] if seed else [])
        clean = {k: v for k, v in os.environ.items() if not k.startswith("JOINERY_HOST_")}
        done = subprocess.run([BINARY, *words], cwd=self.folder, env=clean, text=True, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=120)
        print(f"$ {line}  ({done.returncode})", *done.stdout.splitlines()[-8:], sep="\n")
        return done.returncode, done.stdout

    def check(self, line: str, status: int, text: str, seed: str = "") -> str:
        ended, said = self.tool(line, seed)
        self.assertIn(text, said)
        self.assertEqual(ended, status, said)
        return said

    def check_together(self, seed: str, *lines: tuple[str, int, str]) -> list[str]:
        with ThreadPoolExecutor(len(lines)) as pool:
            return list(pool.map(lambda each: self.check(each[0], each[1], each[2], seed), lines))

    def await_tool(self, line: str, text: str, seed: str) -> None:
        eventually(f"{line} prints {text}", lambda: text in self.tool(line, seed)[1])

    def test_arguments(self) -> None:
        self.check("help", 0, "accept_loss SHARD...")
        self.check("member", 2, "no such command: member")
        self.check("members", 2, "--seed is missing")
        self.check("drain", 2, "usage: drain MEMBER", "a")
        self.check("drain --wait a", 2, "operands go before the options", "a")
        self.check("members --wait", 2, "no such option: --wait", "a")
        self.check("members --timeout soon", 2, "--timeout: not a number", "a")
        self.check("members", 2, "cannot find data/secret", "a")
        self.check("verify .", 1, "no readable log of a member")
        self.assertNotIn("hidden", self.check("backup redis://:hidden@db out", 1, "only folders"))
        self.check("restore nothing here", 1, "cannot read nothing")
        self.assertEqual(list(self.folder.iterdir()), [])

    def test_labels(self) -> None:
        self.start("ac", "a", expect=3)
        self.start("b", "a", expect=3,
                   program=(BINARY, "--cluster", "live", "--accept-cluster", "joinery"))
        self.await_line("b", "cents")
        self.check("members --cluster live --accept-cluster joinery", 0, "STATE", "a")
        self.check("members --cluster staging --accept-cluster joinery --timeout 3", 3,
                   "another --cluster", "b")

    @unittest.skipUnless(STRANGER, "needs $SHARDS_MEMBER")
    def test_stranger(self) -> None:
        self.start("s", "s", expect=1, program=(STRANGER, "--shards", "512"))
        self.await_line("s", "started")
        self.check("members", 1, "another state type", "s")
        self.start("ab", "s", expect=2)
        self.await_line("ab", "shards missing")
        self.check_together("a", ("members", 0, "ignored:"), ("remove s", 1, "s is up: stop it"),
                            ("drain s", 1, "s is ignored"))
        self.kill("s", "b")
        self.await_tool("remove s b", "1 member left for 3 replicas: add members. "
                        "Writes with the default copies are refused", "a")
        self.assertNotIn("ignored:", self.check("members", 0, "STATE", "a"))

    def test_a_new_cluster_replaces_no_backup_unasked(self) -> None:
        self.start("b", "a", expect=3)
        self.await_tool("verify data/b", "data/b: whole", "")
        self.kill("b")
        shutil.copytree(self.folder / "data/b", self.folder / "early")
        for data in ("data", "new"):
            self.start("abc", "a", expect=3, data=data)
            self.await_line("abc", "cents")
            for name in "ab":  # a write is done before all of its owners have caught up
                self.await_tool(f"verify {data}/{name}", "512 of 512 shards complete, 3 spaces", "")
            self.kill(*"abc")
        for name in "ab":
            self.check(f"backup data/{name} last.bak", 0, "complete")
        self.check("backup new/a last.bak", 1, "--force replaces it")
        self.check("backup new/a last.bak --force", 0, "complete")

        # As if b had been killed after it stored the writes, but before it stored the founding.
        for log in self.folder.glob("data/b/shards-log-*"):
            shutil.copy(log, self.folder / "early")
        self.check("verify early data/a --complete", 0, "3 spaces")
        self.check("backup early early.bak", 0, "0 of 512 shards complete, 3 spaces")
        self.check("backup new/a early.bak", 1, "--force replaces it")
        self.check("backup data/a early.bak", 0, "512 of 512")
        self.check("backup early early.bak", 1, "has not caught up")

    def test_copysets_and_a_router(self) -> None:
        program = (BINARY, "--layout", "copysets")
        self.start("abcd", "a", expect=4, program=program)
        self.await_line("abcd", "119 cents")
        self.start("r", "a", program=(*program, "--role", "router"))
        self.await_line("r", "119 cents")
        self.check("get r", 0, cart(1), "a")
        self.check("verify data/r", 0, "\n0 of 512 shards complete, 0 spaces")
        self.check("backup data/a a.bak", 0, "of 512 shards complete")
        self.check("show a.bak", 0, "3 replicas in copysets")

    def test_runbook(self) -> None:
        self.found()
        self.back_up()
        self.stream_a_backup()
        self.restore_one()
        self.shrink()
        self.restore_into_three()
        self.lose_shards()

    def found(self) -> None:
        self.start("abcd", "a", expect=5)
        self.await_line("a", "d is here")
        self.check_together("a", ("members", 1, "not founded"), ("drain b", 1, "not founded"))
        self.start("e", "a", expect=5)
        self.await_line("abcde", "shards missing")
        (self.folder / "other").write_bytes(bytes(32))
        members, shards, located, *_ = self.check_together(
            "b", ("members", 0, "STATE"),
            ("shards --all", 0, "\n0 of 512 shards without a complete copy"),
            ("locate a", 0, "a: shard"),
            ("get a", 0, cart(1)),
            ("drain c --secret other --timeout 3", 3, "another secret"),
            ("members --encrypt", 2, "this program has no cipher"),
            ("drain z", 1, "z is not listed; the members are a, b, c, d, e"),
            ("remove c", 1, "c is up"),
            ("accept_loss 7", 1, "shard 7 has a complete copy"),
            ("accept_loss 512", 2, "the last shard is 511"))
        owned = re.findall(r"^[a-e] +127\S+ +- +1 +(\d+) +up$", members, re.MULTILINE)
        self.assertEqual((len(owned), sum(map(int, owned))), (5, 3 * 512))
        self.assertIn("; 5 spaces", shards)
        shard, owners = re.findall(r"shard (\d+), owned by (.*)", located)[0]
        self.assertRegex(shards, rf"\n{shard} +\w+ +{owners}\n")

    def back_up(self) -> None:
        for name in "abcde":
            self.check(f"backup data/{name} {name}.bak", 0, "of 512 shards complete")
        everything = "a.bak b.bak c.bak d.bak e.bak"
        self.check(f"verify {everything} --complete", 0, "512 of 512 shards complete, 5 spaces")
        self.check("verify a.bak", 0, "a.bak: whole")
        self.check("verify a.bak --complete", 1, "a.bak: whole")
        self.check(f"show {everything}", 0, "".join(f'"{name}": {cart(1)}\n' for name in "abcde"))
        self.check("backup data/a data/a/inside", 1, "outside the member's folder")
        self.check("restore a.bak data/b", 1, "another process uses")
        (self.folder / "cut.bak").write_bytes((self.folder / "a.bak").read_bytes()[:-1])
        self.check("restore a.bak cut.bak none", 1, "cut.bak: the backup is damaged")
        self.assertFalse((self.folder / "none").exists())
        self.check("restore a.bak damaged", 0, "complete")
        log = min((self.folder / "damaged").glob("shards-log-*"))
        damaged = bytearray(log.read_bytes())
        log.write_bytes(damaged[:-1])
        self.check("verify damaged", 0, "the log ends in bytes that are no whole entry")
        damaged[len(damaged) // 2] ^= 1
        log.write_bytes(damaged)
        self.assertIn("Start the member", self.check("backup damaged none", 1, "damaged at byte"))
        self.check("show damaged", 1, "is damaged at byte")

    def stream_a_backup(self) -> None:
        sent = subprocess.check_output([BINARY, "backup", "data/a", "-"], cwd=self.folder)
        subprocess.run([BINARY, "restore", "-", "piped"], cwd=self.folder, input=sent, check=True)
        os.mkfifo(self.folder / "pipe")
        self.check_together("", ("backup piped pipe", 0, "complete"), ("verify pipe", 0, "whole"))
        self.assertTrue((self.folder / "pipe").is_fifo())

    def restore_one(self) -> None:
        """The member has written on since its backup, and must not count under that id again."""
        self.kill("b")
        self.start("b", "a")
        self.await_line("b", "238 cents")
        self.kill("b")
        shutil.rmtree(self.folder / "data/b")
        self.check("restore b.bak data/b", 0, "complete")
        self.start("b", "a")
        self.await_line("b", "cents")
        self.await_tool("get b", cart(3), "a")

    def shrink(self) -> None:
        self.check("drain e --wait", 0, "e is drained and can be stopped", "a")
        self.check_together("a", ("drain e --wait", 0, "e is drained and can be stopped"),
                            ("cancel_drain e", 1, "e is drained already: restart it"))
        self.kill("e")
        self.check("verify data/e", 0, "\n0 of 512 shards complete, 0 spaces")
        fullest = max(self.folder.glob("?.bak"), key=lambda each: each.read_bytes().count(b"milk"))
        self.check(f"backup data/e {fullest.name}", 1, "--force replaces it")
        # With c down, the drain of d cannot end before it is cancelled.
        self.kill("c")
        self.check("drain d --wait --timeout 3", 3, "d is still draining", "a")
        self.check_together("b", ("members", 0, "up, draining"),
                            ("drain a", 1, "2 members would remain for 3 replicas"))
        self.check("cancel_drain d", 0, "d is not draining", "a")
        members, _ = self.check_together("b", ("members", 0, "STATE"), ("get e", 0, cart(1)))
        self.assertNotIn("draining", members)
        self.kill(*self.running)

    def restore_into_three(self) -> None:
        """Under the old names, whose carts the starts charge again, and under a new one."""
        self.check("restore a.bak c.bak copy/a", 0, "complete")
        self.check("restore b.bak d.bak copy/b", 0, "complete")
        self.check("restore e.bak copy/x", 0, "complete")
        self.start("abx", "a", data="copy")
        self.await_line("abx", "shards missing")
        self.assertNotIn("warning", self.check("remove c d e", 0, "removed c, d, e", "a"))
        self.check_together("x", ("shards", 0, "; 6 spaces"), ("get a", 0, cart(2)),
                            ("get e", 0, cart(1)), ("drain a", 1, "2 members would remain"))
        self.kill(*self.running)

    def lose_shards(self) -> None:
        """Only two of five come back, and later the backup of a third."""
        for name in "abc":
            self.check(f"restore {name}.bak two/{name}", 0, "complete")
        lost = 512 - int(re.findall(r"(\d+) of 512", self.tool("verify a.bak b.bak")[1])[0])
        self.assertGreater(lost, 0)
        self.start("ab", "a", data="two")
        self.await_line("ab", "no live owner")
        self.check_together("a", ("shards", 1, f"\n{lost} of 512 shards without a complete copy"),
                            ("accept_loss all", 1, "c is down and may have the data"),
                            ("drain c", 1, "c is down"))
        self.check("remove c d e", 0, "warning: 2 members left for 3 replicas", "a")
        self.check("accept_loss all", 0, f"accepted the loss of {lost} shards", "b")
        self.check("shards", 0, "0 of 512 shards without a complete copy", "a")
        self.start("c", "a", data="two")
        self.await_tool("shards", "; 5 spaces", "a")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
