# SPDX-License-Identifier: Apache-2.0
"""Builds the player and the releases, and runs them. Programs and results stay in build/matrix."""

import hashlib
import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from comparison import Run

# Paths are relative to the checkout, which is the working directory.
SOURCES = Path("bench/gossip/matrix")
BUILD = Path("build/matrix")
COMMITS = {"0.9": "630aeaba"}


class UsageError(Exception):
    """An argument or a scene is wrong, or a program cannot be built."""


class RunError(Exception):
    """The player has crashed, or a member has thrown."""


def digest(*parts: bytes) -> str:
    return hashlib.sha256(b"\0".join(parts)).hexdigest()[:20]


def output_of(command: list[str], failure: str) -> bytes:
    done = subprocess.run(command, stdout=subprocess.PIPE, check=False)
    if done.returncode != 0:
        raise UsageError(failure)
    return done.stdout


def headers_of(release: str) -> Path:
    """Those of a version or a commit, from the history of the checkout."""
    name = COMMITS.get(release, release) + "^{commit}"
    commit = (
        output_of(
            ["git", "rev-parse", "--quiet", "--verify", "--end-of-options", name],
            f"{release} is not {', '.join(COMMITS)} or a commit that this checkout has",
        )
        .decode()
        .strip()
    )
    output_of(
        ["git", "merge-base", "--is-ancestor", COMMITS["0.9"], commit],
        f"{release} is older than 0.9",
    )
    headers = BUILD / f"include-{commit[:12]}"
    if not headers.exists():
        with tempfile.TemporaryDirectory(dir=BUILD) as folder:
            archive = output_of(["git", "archive", commit, "include"], f"cannot read {release}")
            subprocess.run(["tar", "-x", "-C", folder], input=archive, check=True)
            Path(folder, "include").rename(headers)
    return headers


def build(title: str, source: str, options: list[str], link_options: list[str]) -> Path:
    """Compiles unless it has compiled the same text before. Assertions are on."""
    compiler = os.environ.get("CXX") or ("scripts/clang++" if shutil.which("clang++-22") else "g++")
    command = [compiler, "-std=c++23", "-O2", *options, str(SOURCES / source)]
    failure = f"cannot compile {title}"
    text = output_of([*command, "-E", "-P"], failure)
    key = digest(repr(command + link_options).encode(), text)
    program = BUILD / f"{Path(source).stem}-{key}"
    if not program.exists():
        print(f"compiling {title}", file=sys.stderr, flush=True)
        with tempfile.TemporaryDirectory(dir=BUILD) as folder:
            output_of([*command, *link_options, "-o", f"{folder}/program"], failure)
            Path(folder, "program").rename(program)
    return program


def build_player() -> Path:
    return build("the player", "player.cpp", ["-Iinclude"], ["-ldl"])


def build_release(release: str | None) -> Path:
    """None is the work tree. Releases have the same symbols, so each must bind to its own."""
    headers = Path("include") if release is None else headers_of(release)
    return build(
        release or "main",
        "release.cpp",
        [f"-I{headers}", "-fPIC", "-fvisibility=hidden"],
        ["-shared", "-Wl,-Bsymbolic"],
    )


class Player:
    """Plays scenes on one release, or on a cluster of two."""

    def __init__(self, title: str, player: Path, *releases: Path) -> None:
        self.title = title
        self._player = player
        self._releases = releases
        self._results = BUILD / f"results-{digest(*(p.read_bytes() for p in (player, *releases)))}"
        self._results.mkdir(exist_ok=True)

    def play(self, line: str) -> Run:
        """What the player traces goes to the terminal."""
        return Run.from_json(json.loads(self._run(line, None)))

    def play_cached(self, line: str) -> Run:
        """The same programs and the same line give the same run."""
        file = self._results / f"{digest(line.encode())}.json"
        if not file.exists():
            output = self._run(line, subprocess.PIPE)
            with tempfile.NamedTemporaryFile(dir=self._results, delete=False) as partial:
                partial.write(output)
            Path(partial.name).rename(file)
        return Run.from_json(json.loads(file.read_bytes()))

    def _run(self, line: str, errors: int | None) -> bytes:
        command = [str(self._player), line, *map(str, self._releases)]
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=errors, check=False)
        if done.returncode == 0:
            return done.stdout
        message = (done.stderr or b"").decode(errors="replace").strip()
        if done.returncode == 2:
            raise UsageError(f'bad scene "{line}"\n{message}'.strip())
        raise RunError(f'{self.title}: status {done.returncode} of "{line}"\n{message}'.strip())
