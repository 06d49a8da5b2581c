# SPDX-License-Identifier: Apache-2.0
"""What a list of planted bugs is made of. Each file of bugs/ defines one SUBJECT.

An edit is a file, a text that it has once (white space aside), and what replaces that. In the
replacement, @ is the text itself and BUG is true while the bug is switched on, so that one program
has all bugs. A subject without a switch, such as a proof, calls plant() for each in failures()."""

import os
import re
import shlex
import shutil
import subprocess
import sys
from abc import ABC, abstractmethod
from argparse import Namespace
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
Edit = tuple[str, str, str]


def before(file: str, old: str, statement: str) -> list[Edit]:
    """A statement is inserted."""
    return [(file, old, f"if (BUG) {{ {statement} }} @")]


def unless(file: str, old: str) -> list[Edit]:
    """A statement is left out."""
    return [(file, old, "if (!BUG) @")]


def instead(file: str, old: str, value: str) -> list[Edit]:
    """An expression has another value."""
    return [(file, old, f"(BUG ? ({value}) : (@))")]


@dataclass
class Subject(ABC):
    """Bugs, and the check that must find each."""

    path: str  # in the repository, with {} for the file of an edit
    bugs: dict[str, list[Edit]]

    @abstractmethod
    def build(self, folder: Path, options: Namespace) -> None:
        """Prepares what failures() runs."""

    @abstractmethod
    def failures(self, folder: Path, bug: str | None, options: Namespace) -> list[str]:
        """What the check reports with this bug, or without any."""

    def number(self, bug: str | None) -> int:
        return [None, *self.bugs].index(bug)

    def edited(self, bugs: Iterable[str]) -> dict[str, str]:
        """The files that change, by path. Exits if an edit no longer applies."""
        texts: dict[str, str] = {}
        for bug in bugs:
            for file, old, new in self.bugs[bug]:
                path = os.path.normpath(self.path.format(file))
                text = texts.get(path) or (ROOT / path).read_text()
                found = list(re.finditer(r"\s+".join(map(re.escape, old.split())), text))
                if len(found) != 1:
                    sys.exit(f"{bug}: {path} has `{old}` {len(found)} times")
                new = new.replace("BUG", f"joinery_mutate::on({self.number(bug)})")
                start, end = found[0].span()
                texts[path] = text[:start] + new.replace("@", found[0][0]) + text[end:]
        return texts

    def plant(self, folder: Path, bugs: Iterable[str]) -> None:
        """Copies the top folder of `path` into `folder`, with these bugs."""
        top = Path(self.path).parts[0]
        shutil.rmtree(folder / top, ignore_errors=True)
        shutil.copytree(ROOT / top, folder / top, symlinks=True)
        for path, text in self.edited(bugs).items():
            (folder / path).write_text(text)

    def compile(self, folder: Path, sources: list[Path], flags: list[str]) -> None:
        """Builds folder/program as one unit, with all bugs."""
        self.plant(folder, self.bugs)
        (folder / "program.cpp").write_text("".join(f'#include "{each}"\n' for each in sources))
        command = shlex.split(os.environ.get("CXX", "c++ -O1"))
        command += ["-std=c++23", "-w", "-pthread", "-Iinclude", "program.cpp", "-o", "program"]
        subprocess.run(command + flags, cwd=folder, check=True)

    def run(
        self, command: list[str | Path], bug: str | None, **defaults: str
    ) -> subprocess.CompletedProcess[str]:
        env = {**defaults, **os.environ, "JOINERY_MUTATE": str(self.number(bug))}
        return subprocess.run(command, env=env, capture_output=True, text=True, errors="replace")


@dataclass
class UnitTests(Subject):
    """Bugs that doctest cases must find."""

    tests: str  # a glob
    flags: list[str] = field(default_factory=list)
    schedules: int = 100

    def files(self, options: Namespace) -> list[Path]:
        return sorted(each for each in ROOT.glob(self.tests) if re.search(options.files, each.name))

    def build(self, folder: Path, options: Namespace) -> None:
        sources = [ROOT / "tests/mutate/main.cpp", *self.files(options)]
        self.compile(folder, sources, [f"-I{ROOT}/tests", *self.flags])

    def failures(self, folder: Path, bug: str | None, options: Namespace) -> list[str]:
        """The first case of each file that fails."""
        found = []
        for file in self.files(options):
            only = [f"--source-file=*/{file.name}", "--abort-after=1"]
            done = self.run([folder / "program", *only], bug, JOINERY_SCHEDULES=str(self.schedules))
            if done.returncode != 0:
                titles = re.findall(r"^TEST CASE: +(.*)", done.stdout, re.MULTILINE) or ["a crash"]
                seed = re.search(r"(JOINERY_SEED=\d+)\s+(.*)", done.stdout)
                replay = f" ({seed[1]}: {seed[2]})" if seed else ""
                found.append(f"{file.stem}: {titles[-1]}{replay}")
        return found
