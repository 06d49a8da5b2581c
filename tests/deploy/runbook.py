# SPDX-License-Identifier: Apache-2.0
"""runbook.py SERVICE: the procedures of the runbooks, one after the other, on real processes.
No acknowledged write may be lost."""
import os
import shutil
import signal
import sys
import time
from pathlib import Path

from members import Cluster, Member, temporary_cluster, wait_until


class Runbook:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.members = cluster, cluster.members
        self.acknowledged: set[str] = set()
        self.backup = cluster.root / "backup"

    def write(self, member: Member) -> None:
        """A 503 is retried, as a client would: the machine may be busy."""
        flag = f"flag{len(self.acknowledged)}"
        wait_until(f"{member.name} takes a write", lambda: member.set_flag(flag) == 204)
        self.acknowledged.add(flag)

    def check(self) -> None:
        for each in self.members:
            self.write(each)
        for each in self.members:
            wait_until(f"{each.name} has all", lambda each=each: self.acknowledged <= each.flags())

    def rolling_restart(self, **settings: str) -> None:
        self.cluster.settings |= settings
        for each in self.members:
            each.stop()
            each.start()
            each.wait_until_ready()
            self.write(each)

    def deploy(self) -> None:
        self.cluster.settings["ENCRYPT"] = "off"
        self.cluster.start()

    def switch_on_encryption(self) -> None:
        """The same three restarts change the secret."""
        old, new = self.cluster.settings["SECRET"], self.cluster.root / "new_secret"
        new.touch(0o600)
        new.write_bytes(os.urandom(32))
        for mode, secret, other in (("accept", old, new), ("send", new, old), ("require", new, "")):
            self.rolling_restart(ENCRYPT=mode, SECRET=str(secret), ACCEPT_SECRET=str(other))
        for each in self.members:
            assert not each.events() & {"plain_refused", "encrypted_refused", "unknown_variable"}

    def add_a_member(self) -> None:
        self.cluster.settings["EXPECT"] = "4"
        fresh = self.cluster.add("node4")
        fresh.start()
        fresh.wait_until_ready()
        wait_until("the new member has all", lambda: self.acknowledged <= fresh.flags())
        self.rolling_restart()

    def remove_a_member(self) -> None:
        leaving = self.members.pop()
        self.rolling_restart(EXPECT="3")
        leaving.stop()
        shutil.rmtree(leaving.folder)

    def change_the_secret(self) -> None:
        for each in self.members:
            each.process.terminate()
        for each in self.members:
            each.wait_until_stopped()
        Path(self.cluster.settings["SECRET"]).write_bytes(os.urandom(32))
        self.cluster.start()

    def lose_the_majority(self) -> None:
        alone, *others = self.members
        for each in others:
            each.process.send_signal(signal.SIGSTOP)
            os.waitpid(each.process.pid, os.WUNTRACED)  # until all its threads have stopped
        assert alone.set_flag("unconfirmed") == 503
        assert self.acknowledged <= alone.flags()
        for each in others:
            each.process.send_signal(signal.SIGCONT)
        wait_until("the write spreads", lambda: "unconfirmed" in others[0].flags())

    def replace_a_disk(self) -> None:
        lost = self.members[1]
        lost.kill()
        shutil.rmtree(lost.folder)
        self.write(self.members[0])
        lost.start()
        lost.wait_until_ready()

    def restore_a_member(self) -> None:
        self.cluster.tool("backup", self.members[0].folder, self.backup)
        self.cluster.tool("verify", self.backup)
        self.write(self.members[0])
        restored = self.members[2]
        restored.kill()
        shutil.rmtree(restored.folder)
        self.cluster.tool("restore", self.backup, restored.folder)
        restored.start()
        restored.wait_until_ready()

    def return_to_a_backup(self) -> None:
        self.cluster.tool("backup", self.members[0].folder, self.backup)
        wait_until("a write", lambda: self.members[0].set_flag("regretted") == 204)
        for each in self.members:
            each.kill()
            shutil.rmtree(each.folder)
            self.cluster.tool("restore", self.backup, each.folder)
        self.cluster.start()
        self.check()
        assert all("regretted" not in each.flags() for each in self.members)


def main(service: str) -> None:
    with temporary_cluster(service) as cluster:
        book = Runbook(cluster)
        for procedure in (book.deploy, book.switch_on_encryption, book.add_a_member,
                          book.remove_a_member, book.change_the_secret, book.lose_the_majority,
                          book.replace_a_disk, book.restore_a_member, book.return_to_a_backup):
            began = time.monotonic()
            procedure()
            book.check()
            print(f"{procedure.__name__}: {time.monotonic() - began:.1f} s", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
