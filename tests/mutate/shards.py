# SPDX-License-Identifier: Apache-2.0
"""Plants known bugs in a copy of include/shards, and says which tests of tests/shards find each.

All bugs are compiled at once, each behind a switch of switch.hpp. With --check it only checks that
each still applies to the headers."""

import argparse
import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

from shard_bugs import BUGS

ROOT = Path(__file__).resolve().parents[2]
HERE = ROOT / "tests/mutate"


def planted() -> dict[str, str]:
    """The headers of shards/detail that change, by name."""
    texts: dict[str, str] = {}
    for number, (name, edits) in enumerate(BUGS.items(), 1):
        for header, old, new in edits:
            text = texts.get(header) or (ROOT / f"include/shards/detail/{header}.hpp").read_text()
            pattern = r"\s+".join(map(re.escape, old.split()))
            found = list(re.finditer(pattern, text))
            if len(found) != 1:
                sys.exit(f"{name}: {header}.hpp has `{old}` {len(found)} times")
            put = new.replace("BUG", f"joinery_mutate::on({number})").replace("@", found[0][0])
            texts[header] = text[: found[0].start()] + put + text[found[0].end() :]
    return texts


def build(folder: Path, files: list[Path]) -> None:
    shutil.rmtree(folder / "include", ignore_errors=True)
    shutil.copytree(ROOT / "include", folder / "include", symlinks=True)
    for header, text in planted().items():
        (folder / f"include/shards/detail/{header}.hpp").write_text(text)
    sources = [HERE / "main.cpp", *files]
    (folder / "tests.cpp").write_text("".join(f'#include "{each}"\n' for each in sources))
    compiler = shlex.split(os.environ.get("CXX", "c++ -O1"))
    flags = ["-std=c++20", "-w", "-pthread", "-DJOINERY_CASES_DIVISOR=20", "-Iinclude"]
    command = [*compiler, *flags, f"-I{ROOT}/tests", "tests.cpp", "-o", "tests"]
    subprocess.run(command, cwd=folder, check=True)


def failure(folder: Path, number: int, file: Path) -> str | None:
    """The first test case of the file that fails with this bug; 0 is none."""
    env = {"JOINERY_SCHEDULES": "100", **os.environ, "JOINERY_MUTATE": str(number)}
    command = [str(folder / "tests"), f"--source-file=*/{file.name}", "--abort-after=1"]
    done = subprocess.run(command, env=env, capture_output=True, text=True, errors="replace")
    if done.returncode == 0:
        return None
    titles = re.findall(r"^TEST CASE: +(.*)", done.stdout, re.MULTILINE) or ["a crash"]
    seeds = re.findall(r"(JOINERY_SEED=\d+)\s+(.*)", done.stdout)
    return f"{titles[-1]}" + "".join(f" ({seed}: {why})" for seed, why in seeds[:1])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bugs", nargs="*", help="names of shard_bugs.py; all without any")
    parser.add_argument("--check", action="store_true")
    parser.add_argument("--files", default="", help="only test files whose names match this")
    parser.add_argument("--built", action="store_true", help="use the program of the last run")
    asked = parser.parse_args()
    if asked.check:
        print(f"{len(BUGS)} bugs apply to {len(planted())} headers")
        return 0
    if unknown := set(asked.bugs) - set(BUGS):
        parser.error(f"no such bugs: {', '.join(sorted(unknown))}")
    folder = ROOT / "build/mutate/planted"
    files = sorted((ROOT / "tests/shards").glob("*_test.cpp"))
    files = [each for each in files if re.search(asked.files, each.name)]
    if not asked.built:
        build(folder, files)
    for file in files:
        if why := failure(folder, 0, file):
            sys.exit(f"{file.name} fails without a bug: {why}")
    missed = 0
    for number, name in enumerate(BUGS, 1):
        if asked.bugs and name not in asked.bugs:
            continue
        found = [f"{file.stem}: {why}" for file in files if (why := failure(folder, number, file))]
        missed += not found
        print(name, *(found or ["NOT FOUND"]), sep="\n    ", flush=True)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
