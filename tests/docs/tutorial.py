# SPDX-License-Identifier: Apache-2.0
"""Follows a tutorial as its reader would: tutorial.py PAGE [PROGRAM]

The page's `sh` blocks run in one shell, in an empty folder beside the checkout. Each must print the
`text` block that follows it, or nothing. PROGRAM is the page's example, already built, and replaces
the call of g++. Without it, the page's own command compiles the example. For an example that is a
folder, PROGRAM is its main.cpp, and PROGRAM_test its job_test.cpp.
"""
import contextlib
import os
import re
import shlex
import signal
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

PRELUDE = """set -e
export no_proxy=127.0.0.1
check() {
    eval "$1" >.printed
    printf %s "$2" | diff -u - .printed
}
eventually() {
    for _ in $(seq 300); do
        if check "$@" >/dev/null 2>&1; then return; fi
        sleep 0.1
    done
    check "$@"
}
"""
PREBUILT = """program=$1
g++() {
    while [ "$2" != -o ]; do shift; done
    example=joinery/examples/${program##*joinery_example_}
    case $1 in
        */main.cpp) diff -r "${1%/*}" "$example"; ln -s "$program" "$3" ;;
        */job_test.cpp) diff -r "${1%/*}" "$example"; ln -s "${program}_test" "$3" ;;
        *) cmp "$1" "$example.cpp"; ln -s "$program" "$3" ;;
    esac
}
"""


def with_free_ports(page):
    """The pages gossip on UDP ports 700x and serve HTTP on 800x."""
    pattern = re.compile(r"\b[78]00\d\b")
    free = {}
    with contextlib.ExitStack() as sockets:
        for port in set(pattern.findall(page)):
            kind = socket.SOCK_DGRAM if port.startswith("7") else socket.SOCK_STREAM
            probe = sockets.enter_context(socket.socket(type=kind))
            probe.bind(("127.0.0.1", 0))
            free[port] = str(probe.getsockname()[1])
    return pattern.sub(lambda port: free[port[0]], page)


def script_of(page):
    steps = re.findall(r"```sh\n([^`]+)```\s*(?:```text\n([^`]+)```)?", page)
    outputs = [output for _, output in steps if output]
    if not outputs or len(outputs) != page.count("```text"):
        sys.exit("a tutorial shows output, each block directly after its commands")
    script = ""
    for commands, output in steps:
        reads_job = commands.startswith(("sqlite3", "curl -sL"))  # a job takes a moment
        how = "eventually" if reads_job else "check"
        script += shlex.join([how, commands, output]) + "\n"
    return script + "wait\n"  # the page stops what it starts


def main():
    page, *program = sys.argv[1:]
    steps = script_of(with_free_ports(Path(page).read_text()))
    script = PRELUDE + (PREBUILT if program else "") + steps
    command = ["bash", "-c", script, page, *map(os.path.abspath, program)]
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "joinery").symlink_to(Path(__file__).resolve().parents[2])
        shell = subprocess.Popen(command, cwd=folder, start_new_session=True)
        try:
            return shell.wait(timeout=240)
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(shell.pid, signal.SIGKILL)
            if shell.wait() != 0:
                for log in Path(folder).glob("*.log"):
                    print(f"{log.name}:\n{log.read_text()}")


if __name__ == "__main__":
    sys.exit(main())
