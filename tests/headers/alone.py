# SPDX-License-Identifier: Apache-2.0
"""Compiles each public header alone, and includes it twice.

Most of that time would go into reading the same headers again. So with --precompile, for clang, a
header starts from the precompiled form of a public header that it begins with: its base. That hides
no missing include, since whatever comes before the base is public, and is checked alone too."""

import argparse
import os
import re
import subprocess
import sys
import tempfile
from concurrent.futures import Future, ThreadPoolExecutor
from functools import cache
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


@cache
def includes(header: Path) -> list[Path]:
    names = re.findall(r'^#include "(.*)"', header.read_text(), re.MULTILINE)
    return [(header.parent / name).resolve() for name in names]


@cache
def reached(header: Path) -> set[Path]:
    """The header and all that it includes, directly or not."""
    found, waiting = {header}, [header]
    while waiting:
        new = set(includes(waiting.pop())) - found
        found |= new
        waiting += new
    return found


def size(header: Path) -> int:
    return len(reached(header))


def leading(header: Path, public: list[Path]) -> list[Path]:
    """The public headers that are read before any code of this one or of a private one."""
    found = []
    for each in includes(header):
        if each.suffix == ".ipp" or header in reached(each):
            break
        if each not in public:
            return found + leading(each, public)
        found.append(each)
    return found


def choose_bases(public: list[Path]) -> dict[Path, Path | None]:
    """Greedily, by the files saved. No base has a base."""
    begins = {header: set().union(*map(reached, leading(header, public))) for header in public}
    users = {base: [header for header in public if base in begins[header]] for base in public}
    bases: dict[Path, Path | None] = dict.fromkeys(public)
    saved = dict.fromkeys(public, 0)

    def gain(base: Path) -> int:
        return sum(max(size(base) - saved[user], 0) for user in users[base]) - 2 * saved[base]

    while public and gain(base := max(public, key=gain)) > 0:
        bases[base], saved[base] = None, sys.maxsize
        for user in users[base]:
            if saved[user] < size(base):
                bases[user], saved[user] = base, size(base)
    return bases


def failures(bases: dict[Path, Path | None], compiler: list[str], folder: Path) -> list[Path]:
    """Compiles each header after its base, and returns those that fail."""
    units = {header: folder / f"{number}.hpp" for number, header in enumerate(bases)}
    results: dict[Path, Future[bool]] = {}

    def compiles(header: Path) -> bool:
        unit, base = units[header], bases[header]
        unit.write_text(f'#include "{header}"\n' * 2)
        options = ["-fsyntax-only", "-x", "c++"]
        if header in bases.values():
            options = ["-fpch-instantiate-templates", "-o", f"{unit}.pch", "-x", "c++-header"]
        if base and results[base].result():
            options += ["-include-pch", f"{units[base]}.pch"]
        return subprocess.run([*compiler, *options, unit], check=False).returncode == 0

    jobs = os.getenv("CMAKE_BUILD_PARALLEL_LEVEL") or subprocess.check_output(ROOT / "scripts/jobs")
    with ThreadPoolExecutor(int(jobs)) as pool:
        for header in sorted(bases, key=size):  # a base is smaller, so it starts earlier
            results[header] = pool.submit(compiles, header)
    return [header for header in bases if not results[header].result()]


def changed(public: list[Path]) -> list[Path]:
    """Those that differ from the checked commit, or all if git cannot tell. A private header that
    differs selects the smallest public one that includes it."""
    try:
        names = subprocess.check_output(ROOT / "tests/style/changed_files.sh", text=True)
    except subprocess.CalledProcessError:
        return public
    selected = set()
    for path in (ROOT / name for name in names.splitlines()):
        if path in public:
            selected.add(path)
        elif users := [header for header in public if path in reached(header)]:
            selected.add(min(users, key=size))
    return sorted(selected)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--precompile", action="store_true")
    parser.add_argument("--only-changed", action="store_true", help="since the last release")
    parser.add_argument("headers", type=Path, help="a file with an #include <...> for each")
    parser.add_argument("compiler", nargs=argparse.REMAINDER, help="with its options")
    asked = parser.parse_args()
    public = [ROOT / "include" / name for name in re.findall("<(.*)>", asked.headers.read_text())]
    if asked.only_changed:
        public = changed(public)
    bases = choose_bases(public) if asked.precompile else dict.fromkeys(public)
    with tempfile.TemporaryDirectory(dir=asked.headers.parent) as folder:
        failed = failures(bases, asked.compiler, Path(folder))
    for header in failed:
        print(f"{header} does not compile alone")
    print(f"{len(public) - len(failed)} of {len(public)} headers compile alone")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
