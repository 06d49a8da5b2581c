# SPDX-License-Identifier: Apache-2.0
"""Three machines behind address translation, in namespaces that end with this process.

Machine i has the private address 10.0.i.2, which the other two cannot reach. They reach its gossip
port as 192.0.2.i:7000. This process is the router between them, and the client of all three.
"""

import os
import subprocess
import sys
import threading
from pathlib import Path

MACHINES = (1, 2, 3)
SEED = "seeds.service.test:7000"
SCRATCH = Path("/run")  # a private tmpfs

RULES = """
table ip service {
    set cut { type ipv4_addr; }
    chain inbound {
        type nat hook prerouting priority -100;
        udp dport 7000 dnat ip to ip daddr map {
            192.0.2.1 : 10.0.1.2 . 7117, 192.0.2.2 : 10.0.2.2 . 7117, 192.0.2.3 : 10.0.3.2 . 7117 }
    }
    chain outbound {
        type nat hook postrouting priority 100;
        snat to ip saddr map { 10.0.1.2 : 192.0.2.1, 10.0.2.2 : 192.0.2.2, 10.0.3.2 : 192.0.2.3 }
    }
    chain between {
        type filter hook forward priority 0; policy drop;
        ip saddr @cut drop
        ip daddr @cut drop
        ct status dnat accept
    }
}
"""


def run(command: str, text: str = "") -> None:
    subprocess.run(command.split(), input=text, text=True, check=True)


def isolate() -> None:
    """Starts this script again as process 1 of new namespaces. When it ends, or is killed, the
    kernel ends every process in them and drops their links, rules and mounts."""
    if os.environ.get("SERVICE_TEST_ISOLATED") and os.getpid() == 1:
        return
    os.environ["SERVICE_TEST_ISOLATED"] = "1"
    # unshare ignores SIGTERM, so this process stays as the one to kill, and takes it along.
    unshare = "setpriv --pdeathsig KILL unshare --net --mount-proc --pid --fork --kill-child"
    sys.exit(subprocess.call([*unshare.split(), sys.executable, "-B", *sys.argv]))


def build() -> None:
    """Precondition: isolate() has returned."""
    run(f"mount -n -t tmpfs scratch {SCRATCH}")
    hosts = SCRATCH / "hosts"
    hosts.write_text("".join(f"192.0.2.{i} {SEED.partition(':')[0]}\n" for i in MACHINES))
    run(f"mount -n --bind {hosts} /etc/hosts")
    os.environ["RESOLV_MULTI"] = "on"
    Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
    for i in MACHINES:
        run(f"ip netns add m{i}")
        run(f"ip link add name to{i} up type veth peer name eth0 netns m{i}")
        run(f"ip address add 10.0.{i}.1/24 dev to{i}")
        steps = f"""address add 10.0.{i}.2/24 dev eth0
                    link set eth0 up
                    link set lo up
                    route add default via 10.0.{i}.1\n"""
        run(" ".join(on(i)) + " ip -batch -", steps)
    run("nft -f -", RULES)


def on(machine: int) -> list[str]:
    """The prefix of a command that runs on a machine."""
    return ["nsenter", f"--net=/run/netns/m{machine}"]


def cut_off(machine: int) -> None:
    run(f"nft add element ip service cut {{ 10.0.{machine}.2 }}")


def heal() -> None:
    run("nft flush set ip service cut")


class Capture:
    """Counts how often a text occurs in the datagrams that pass the router."""

    def __init__(self, text: str) -> None:
        self.bytes = 0
        self.found = 0
        command = "tcpdump -i any -n -Z root --immediate-mode -U -s 2048 -w - udp"
        self._tcpdump = subprocess.Popen(
            command.split(), stdout=subprocess.PIPE, stderr=subprocess.PIPE
        )
        assert self._tcpdump.stderr
        if not any(b"listening on" in line for line in self._tcpdump.stderr):
            raise RuntimeError("tcpdump does not start")
        self._reader = threading.Thread(target=self._scan, args=(text.encode(),), daemon=True)
        self._reader.start()

    def _scan(self, text: bytes) -> None:
        assert self._tcpdump.stdout
        tail = b""
        while chunk := os.read(self._tcpdump.stdout.fileno(), 1 << 16):
            self.bytes += len(chunk)
            self.found += (tail + chunk).count(text)
            tail = (tail + chunk)[1 - len(text) :]

    def stop(self) -> None:
        if self._tcpdump.poll() is not None:
            raise RuntimeError("tcpdump has ended early")
        self._tcpdump.terminate()
        self._reader.join()
        self._tcpdump.wait()


if __name__ == "__main__":  # succeeds where this network can be had
    isolate()
    build()
