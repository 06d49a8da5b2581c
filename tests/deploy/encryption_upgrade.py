# SPDX-License-Identifier: Apache-2.0
"""encryption_upgrade.py SERVICE SERVICE_OF_0_9: members that have run without --encrypt are
upgraded by the changelog's steps, and end up encrypting by default."""
import subprocess
import sys

from members import temporary_cluster
from runbook import Runbook


def main(service: str, former: str) -> None:
    with temporary_cluster(former) as cluster:
        def ask_with_tool(*options: str) -> int:
            words = ["--seed", cluster.members[0].listen, "--listen", "127.0.0.1:0",
                     "--secret", cluster.settings["SECRET"], *options]
            return subprocess.run([service, "voters", "absent", *words], check=False).returncode

        book = Runbook(cluster)
        del cluster.settings["ENCRYPT"]
        cluster.start()
        book.check()
        assert ask_with_tool("--encrypt", "off") == 0

        cluster.program = service
        for mode in ("off", "accept", "send", ""):
            book.rolling_restart(ENCRYPT=mode)
            book.check()
        for each in cluster.members:
            assert not each.events() & {"plain_refused", "encrypted_refused"}
        assert ask_with_tool() == 0
        assert ask_with_tool("--encrypt", "off", "--timeout", "3") == 3


if __name__ == "__main__":
    main(*sys.argv[1:])
