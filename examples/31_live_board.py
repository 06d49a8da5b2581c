# SPDX-License-Identifier: Apache-2.0
"""Tests 31_live_board.cpp: 31_live_board.py PROGRAM

Two editors and a guest share a board. The server and an editor are killed while edits flow.
"""

import contextlib
import itertools
import random
import re
import secrets
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path

ROLES = {"anna": "editor", "bert": "editor", "gail": "guest"}
KILLS = 4


class Process:
    """A server or a client, and the lines that it has printed."""

    def __init__(self, *command: object) -> None:
        self.command = list(map(str, command))
        self.child = subprocess.Popen(
            self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1
        )
        self.lines: list[str] = []
        self.printed = threading.Condition()
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def read(self) -> None:
        for line in self.child.stdout:
            with self.printed:
                self.lines.append(line.rstrip("\n"))
                self.printed.notify_all()

    def tell(self, line: str) -> None:
        print(line, file=self.child.stdin)

    def kill(self) -> None:
        self.child.kill()
        self.child.wait()
        self.reader.join()
        with contextlib.suppress(BrokenPipeError):
            self.child.stdin.close()

    def latest(self, pattern: str = r"(absent|unsent|saved|refused)\b") -> str:
        """The last line that begins so; by default, the board as it is shown now."""
        return next((line for line in reversed(self.lines) if re.match(pattern, line)), "")

    def reaches(self, condition: Callable[[], object], seconds: float) -> bool:
        with self.printed:
            return bool(self.printed.wait_for(condition, seconds))

    def expect(self, condition: Callable[[], object]) -> None:
        assert self.reaches(condition, 60), f"{self.command} has printed {self.lines[-5:]}"

    def shows(self, board: str) -> None:
        self.expect(lambda: self.latest() == board)

    def says(self, pattern: str) -> str:
        self.expect(lambda: self.latest(pattern))
        return self.latest(pattern)


class Team:
    """Starts the processes in one folder, and kills them at the end."""

    def __init__(self, program: Path, folder: Path, cleanup: contextlib.ExitStack) -> None:
        self.program, self.folder, self.cleanup = program, folder, cleanup
        tokens = {user: secrets.token_hex() for user in [*ROLES, "stranger"]}
        for user, token in tokens.items():
            (folder / f"{user}.token").write_text(token)
        (folder / "users").write_text("".join(f"{u} {tokens[u]} {ROLES[u]}\n" for u in ROLES))
        self.server, self.port = self.serve(0)

    def start(self, device: str, role: str, port: int, file: str) -> Process:
        process = Process(self.program, self.folder / device, role, port, self.folder / file)
        self.cleanup.callback(process.kill)
        return process

    def serve(self, port: int) -> tuple[Process, int]:
        server = self.start("server", "serve", port, "users")
        return server, int(server.says("listening").removeprefix("listening on 127.0.0.1:"))

    def join(self, user: str, device: str = "", port: int = 0) -> Process:
        return self.start(device or user, "join", port or self.port, f"{user}.token")

    def words_on_the_servers_disk(self) -> set[str]:
        """Asks a new device on another port, so that no editor can refill the server first."""
        server, port = self.serve(0)
        witness = self.join("gail", secrets.token_hex(), port)
        words = words_in(witness.says("saved"))
        witness.kill()
        server.kill()
        return words


def words_in(line: str, user: str = "anna|bert") -> set[str]:
    return set(re.findall(rf"(?:{user})-\d+;", line))


@contextlib.contextmanager
def typing(editors: dict[str, Process], numbers: Iterator[int]) -> Iterator[None]:
    """Each editor types bursts of unique words. The block begins once some are saved."""
    stop = threading.Event()

    def type_words(user: str, editor: Process) -> None:
        with contextlib.suppress(BrokenPipeError, ValueError):  # the editor was killed
            while not stop.is_set():
                burst = [f"{user}-{next(numbers)};" for _ in range(random.randint(1, 4))]
                for word in burst:
                    editor.tell(f"type milk {word}")
                editor.reaches(lambda last=burst[-1]: last in editor.latest("saved"), 0.5)

    def await_a_save(user: str, editor: Process) -> None:
        before = words_in(editor.latest(), user)
        editor.expect(lambda: words_in(editor.latest("saved"), user) - before)

    typists = [threading.Thread(target=type_words, args=each) for each in editors.items()]
    for typist in typists:
        typist.start()
    try:
        for user, editor in editors.items():
            await_a_save(user, editor)
        time.sleep(random.uniform(0, 0.1))
        yield
    finally:
        stop.set()
        for typist in typists:
            typist.join()


def check_edits_and_cursors(anna: Process, bert: Process, gail: Process) -> None:
    def all_show(board: str) -> None:
        for each in (anna, bert, gail):
            each.shows(board)

    print("Edits reach everyone.", flush=True)
    all_show("saved | todo: | doing: | done:")
    anna.tell("add milk buy milk")
    all_show("saved | todo: [milk: buy milk] | doing: | done:")
    bert.tell("move milk doing")
    anna.tell("type milk !")
    plain = "saved | todo: | doing: [milk: buy milk!] | done:"
    all_show(plain)
    for mistake in ("move milk nowhere", "add milk again", "type tea hot", "move done todo", "?"):
        errors = len(anna.lines)
        anna.tell(mistake)
        anna.expect(lambda start=errors: "error: " in "".join(anna.lines[start:]))

    print("A cursor vanishes when it is withdrawn, and while its client is frozen.", flush=True)
    gail.tell("point milk")
    anna.shows(plain.replace("!", "! <gail>"))
    gail.tell("point")
    anna.shows(plain)
    bert.tell("point milk")
    anna.shows(plain.replace("!", "! <bert>"))
    bert.child.send_signal(signal.SIGSTOP)
    anna.shows(plain)
    bert.child.send_signal(signal.SIGCONT)
    anna.shows(plain.replace("!", "! <bert>"))
    bert.tell("point")
    all_show(plain)

    print("The guest's edit is refused, and she still follows the others.", flush=True)
    gail.tell("add cake for me")
    gail.shows("refused | todo: [cake: for me] | doing: [milk: buy milk!] | done:")
    anna.tell("move milk done")
    gail.shows("refused | todo: [cake: for me] | doing: | done: [milk: buy milk!]")
    gail.tell("discard")
    all_show("saved | todo: | doing: | done: [milk: buy milk!]")
    assert not any("cake" in line for line in anna.lines + bert.lines)


def check_arguments(team: Team) -> None:
    print("A bad argument ends the program with its reason.", flush=True)
    for arguments, reason in (
        ([], "arguments:"),
        (["other", "serve", str(team.port), "users"], "in use"),
        (["other", "serve", "0", "missing"], "needs lines"),
        (["other", "join", str(team.port), "missing"], "needs your token"),
        (["other", "join", "70000", "anna.token"], "overflow"),
    ):
        command = [team.program, *arguments]
        done = subprocess.run(command, cwd=team.folder, capture_output=True, text=True, timeout=60)
        assert done.returncode == 1 and reason in done.stderr, done


def check_accounts(team: Team) -> None:
    print("An unknown token gets nothing, and a folder keeps to its account.", flush=True)
    stranger = team.join("stranger")
    stranger.says("offline")
    team.server.says("closed: unknown token")
    assert stranger.latest() == "absent"
    stranger.kill()

    first = team.join("anna", "tablet")
    first.says("saved")
    first.kill()
    second = team.join("bert", "tablet")
    second.says("offline: this folder belongs to another user")
    second.kill()


def check_kills(team: Team, editors: dict[str, Process], guest: Process) -> None:
    numbers = itertools.count()
    shown: set[str] = set()
    for _ in range(KILLS):
        print("The server is killed while both type.", flush=True)
        with typing(editors, numbers):
            team.server.kill()
        saved = set().union(*(words_in(each.latest("saved"), u) for u, each in editors.items()))
        lost = saved - team.words_on_the_servers_disk()
        assert not lost, f"the server has lost {sorted(lost)}"
        team.server, _ = team.serve(team.port)

        print("Bert's client is killed while both type, and his cursor vanishes.", flush=True)
        editors["bert"].tell("point milk")
        guest.expect(lambda: "<bert>" in guest.latest())
        with typing(editors, numbers):
            editors["bert"].kill()
        guest.expect(lambda: "<bert>" not in guest.latest())
        shown |= words_in(editors["bert"].latest())
        editors["bert"] = team.join("bert")

    print("In the end all agree, and have each word that was ever shown.", flush=True)
    for user, editor in editors.items():
        editor.tell(f"type milk {user} is done")
    guest.expect(lambda: all(f"{user} is done" in guest.latest() for user in editors))
    for each in (*editors.values(), team.join("gail", "newcomer")):
        each.expect(lambda one=each: one.latest() == guest.latest())
    shown |= words_in("".join(editors["anna"].lines + guest.lines))
    lost = shown - words_in(guest.latest())
    assert guest.latest().startswith("saved") and not lost, f"{sorted(lost)} are lost"
    print(f"{len(shown)} words have survived.")


def main() -> None:
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as cleanup:
        team = Team(Path(sys.argv[1]).resolve(), Path(folder), cleanup)
        anna, bert, gail = map(team.join, ROLES)
        check_edits_and_cursors(anna, bert, gail)
        check_arguments(team)
        check_accounts(team)
        check_kills(team, {"anna": anna, "bert": bert}, gail)


if __name__ == "__main__":
    main()
