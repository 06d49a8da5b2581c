# SPDX-License-Identifier: Apache-2.0
"""Which changes of a module's headers no test notices; scripts/mutate has the options.

The copy in build/mutate/<module>/source has all changes at once, each behind its number, so the tests
are compiled once. One run of them without any change tells which test cases come by which change, and
how long they take. Then each change is switched on alone, for those test cases, quickest first."""

import argparse
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import time
from collections import Counter, defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from threading import Lock

from changes import Header

ROOT = Path(__file__).resolve().parents[2]
JOBS = int(subprocess.check_output([ROOT / "scripts/jobs"]))
GOAL = 0.9
MEMORY = 4 << 20  # KiB that a test may take
NUMBER = re.compile(r"joinery_mutate::(?:on\(|constant\(|either<[^()]*>\(|bound<)(\d+)")
PLACE = re.compile(r"^(/[^:\n]+):(\d+):(\d+): (fatal error|error|warning|note):", re.MULTILINE)


def digest(paths):
    made = hashlib.sha256()
    for path in sorted(paths):
        made.update(path.read_bytes())
    return made.hexdigest()[:12]


class Copy:
    """The copy of the sources, and the program of its tests."""

    def __init__(self, module, skip):
        self.module = module
        self.folder = ROOT / "build/mutate" / module
        self.source, self.build = self.folder / "source", self.folder / "build"
        self.headers = {}
        self.numbers = {}
        files = sorted((ROOT / "include" / module).rglob("*.[hi]pp"))
        for path in files:
            name = str(path.relative_to(ROOT / "include"))
            self.headers[name] = Header(name, path.read_text())
            for change, *_ in self.headers[name].found:
                self.numbers[change.key] = len(self.numbers) + 1
        self.changes = {
            change.key: change for header in self.headers.values() for change, *_ in header.found
        }
        self.dropped = set(skip)
        self.program = self.build / f"tests/joinery_{module}_tests"

    def put(self, name, text):
        path = self.source / name
        if not path.exists() or path.read_text() != text:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)

    def put_header(self, name):
        numbers = {key: n for key, n in self.numbers.items() if key not in self.dropped}
        text = self.headers[name].written(numbers)
        switch = f'#pragma once\n#include "{self.source}/tests/mutate/switch.hpp"\n'
        self.put(f"include/{name}", text.replace("#pragma once\n", switch, 1))

    def write(self):
        listed = subprocess.run(
            ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
            cwd=ROOT, check=True, capture_output=True, text=True,
        ).stdout.split("\0")  # fmt: skip
        wanted = set()
        for name in filter(None, listed):
            from_, to = ROOT / name, self.source / name
            wanted.add(to)
            if name.removeprefix("include/") in self.headers or name == "tests/main.cpp":
                continue
            if from_.is_symlink():
                to.parent.mkdir(parents=True, exist_ok=True)
                if not to.is_symlink():
                    to.symlink_to(os.readlink(from_))
            elif from_.is_file() and not (
                to.is_file() and to.read_bytes() == from_.read_bytes()
            ):
                to.parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(from_, to)
        for path in self.source.rglob("*"):
            if path not in wanted and (path.is_symlink() or path.is_file()):
                path.unlink()
        self.put("tests/main.cpp", '#include "mutate/main.cpp"\n')
        for name in self.headers:
            self.put_header(name)

    def run(self, *command):
        return subprocess.run(
            command, cwd=self.source, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            errors="replace",
        )  # fmt: skip

    def configure(self):
        names = [f"clang++-{n}" for n in range(16, 23)] + ["clang++"]
        compiler = next(filter(None, map(shutil.which, names)), None)
        if compiler is None:
            sys.exit("no clang")
        done = self.run(
            "cmake", "--preset", "quick", "-B", str(self.build),
            f"-DCMAKE_CXX_COMPILER={compiler}",
            "-DCMAKE_CXX_FLAGS=-w -Wno-c++11-narrowing -ferror-limit=0 -D_GLIBCXX_ASSERTIONS",
            "-DCMAKE_CXX_FLAGS_DEBUG=-O1", "-DJOINERY_WERROR=OFF", "-DJOINERY_EXAMPLES=OFF",
            "-DJOINERY_INSTALL=OFF",
        )  # fmt: skip
        if done.returncode != 0:
            sys.exit(done.stdout)

    def compile(self):
        """Builds the tests, without the changes that the compiler refuses; returns these."""
        refused = set()
        target = f"joinery_{self.module}_tests"
        while True:
            done = self.run(
                "cmake", "--build", str(self.build), "-j", str(JOBS), "--target", target,
                "--", "-k", "0",
            )  # fmt: skip
            if done.returncode == 0:
                return refused
            found = self.refused_in(done.stdout)
            if not found:
                sys.exit(done.stdout[-20000:])
            print(f"  {len(found)} changes do not compile", flush=True)
            refused |= found
            self.dropped |= found
            for name in {self.changes[key].file for key in found}:
                self.put_header(name)

    def refused_in(self, output):
        """For each error the change that stands nearest before the first place that is in a header
        of the module."""
        keys = {number: key for key, number in self.numbers.items()}
        lines = {}
        found, open_error = set(), False
        for path, line, column, kind in PLACE.findall(output):
            open_error = open_error and kind == "note" or "error" in kind
            name = os.path.relpath(os.path.realpath(path), self.source / "include")
            if not open_error or name not in self.headers:
                continue
            if name not in lines:
                lines[name] = (self.source / "include" / name).read_text().split("\n")
            for at in range(int(line) - 1, -1, -1):
                text = lines[name][at]
                end = int(column) + 40 if at == int(line) - 1 else len(text)
                before = [m for m in NUMBER.finditer(text) if m.start() < end]
                nearest = [m for m in before if m.start() < int(column)] or before[:1]
                if at < int(line) - 1:
                    nearest = before
                if nearest:
                    found.add(keys[int(nearest[-1].group(1))])
                    open_error = False
                    break
        return found


class Tests:
    """The test cases: how long each takes, and which changes it comes by."""

    def __init__(self, copy):
        self.copy = copy
        tests = copy.source / "tests" / copy.module
        shared = [*tests.rglob("*.hpp"), *(copy.source / "tests/support").rglob("*.hpp")]
        self.digests = {
            path.name: digest([path, *shared]) for path in sorted(tests.rglob("*_test.cpp"))
        }
        self.cases = []  # (seconds, file, title)
        self.by_change = defaultdict(list)
        self.impossible = set()

    def measure(self):
        """Runs all of them without a change; what has not changed is known from before."""
        headers = digest(path for path in (self.copy.source / "include").rglob("*.[hi]pp"))
        seen = self.copy.folder / "seen"
        seen.mkdir(exist_ok=True)

        def one(name):
            kept = seen / f"{name}.{self.digests[name]}.{headers}"
            if kept.exists():
                return None
            for old in seen.glob(f"{name}.*"):
                old.unlink()
            made = seen / f"{name}.new"
            done = subprocess.run(
                [self.copy.program, f"--source-file=*/{name}", "-m"],
                env={**os.environ, "JOINERY_MUTATE_SEEN": str(made)}, capture_output=True,
                text=True, errors="replace", cwd=self.copy.folder,
            )  # fmt: skip
            if done.returncode != 0:
                return f"{name} fails without any change:\n{done.stdout[-3000:]}"
            made.rename(kept)
            return None

        with ThreadPoolExecutor(JOBS) as pool:
            wrong = list(filter(None, pool.map(one, self.digests)))
        if wrong:
            sys.exit("\n".join(wrong))
        keys = {number: key for key, number in self.copy.numbers.items()}
        possible = set()
        for name, of in self.digests.items():
            for line in (seen / f"{name}.{of}.{headers}").read_text().splitlines():
                seconds, _, title, numbers = line.split("\t")
                case = (float(seconds), name, title)
                self.cases.append(case)
                for number in map(int, numbers.split()):
                    if number < 0:
                        self.impossible.add(keys[-number])
                    else:
                        possible.add(keys[number])
                        self.by_change[keys[number]].append(case)
        self.impossible -= possible

    def noticed_by(self, key, known):
        """The title of a test that fails with this change, or None. Test cases of the known files
        have passed with it before."""
        cases = sorted(
            case for case in self.by_change[key] if known.get(case[1]) != self.digests[case[1]]
        )
        while cases:
            # Each run takes about twice as long as all those before it.
            batch, seconds = [], 0.0
            while cases and (not batch or seconds + cases[0][0] < max(0.2, 2 * batch[0][0])):
                batch.append(cases.pop(0))
                seconds += batch[-1][0]
            failed = self.fails(self.copy.numbers[key], batch, seconds)
            if failed:
                return failed
        return None

    def fails(self, number, batch, seconds):
        titles = ",".join(re.sub(r"[,\\\"]", "?", title) for _, _, title in batch)
        limit = 3 + int(5 * seconds)
        command = 'ulimit -t "$0" -v "$1" -c 0; shift; exec "$@"'
        running = subprocess.Popen(
            ["bash", "-c", command, str(limit), str(MEMORY), self.copy.program,
             f"--test-case={titles}", "--abort-after=1", "--no-colors"],
            env={**os.environ, "JOINERY_MUTATE": str(number)}, stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL, cwd=self.copy.folder,
        )  # fmt: skip
        # Counted in steps, so that a machine that stands still does not make a test hang.
        said = ""
        for _ in range(20 * limit):
            try:
                said = running.communicate(timeout=1)[0].decode(errors="replace")
                break
            except subprocess.TimeoutExpired:
                continue
        else:
            running.kill()
            running.communicate()
        if running.returncode == 0:
            return None
        title = re.search(r"^TEST CASE:\s+(.*)", said, re.MULTILINE)
        if title:
            return title.group(1)
        return f"does not end, or crashes: {batch[0][2]}" + (" ..." if len(batch) > 1 else "")


class Known:
    """What earlier runs have found out, by change: its file, its line and what becomes of it."""

    def __init__(self, module):
        self.path = ROOT / "build/mutate" / f"{module}.json"
        self.all = json.loads(self.path.read_text()) if self.path.exists() else {}
        self.lock = Lock()

    def note(self, key, **what):
        with self.lock:
            self.all[key] = what
            self.path.parent.mkdir(parents=True, exist_ok=True)
            fresh = self.path.with_suffix(".new")
            fresh.write_text(json.dumps(self.all, indent=1, ensure_ascii=False))
            fresh.replace(self.path)

    def is_settled(self, key):
        return "noticed" in self.all.get(key, {})


def equivalent():
    """The changes of equivalent.txt: those that nobody can notice."""
    blocks = (Path(__file__).parent / "equivalent.txt").read_text().split("\n\n")
    return {"\n".join(block.split("\n")[:2]) for block in blocks if not block.startswith("#")}


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("module")
    parser.add_argument("--minutes", type=float)
    parser.add_argument("--seed", type=int)
    parser.add_argument("--changes", type=int)
    options = parser.parse_args()
    stop = time.monotonic() + 60 * options.minutes

    known = Known(options.module)
    refused = {key for key, what in known.all.items() if "refused" in what}
    copy = Copy(options.module, refused)
    print(f"{len(copy.changes)} changes of {options.module}: building its tests", flush=True)
    copy.write()
    copy.configure()
    for key in copy.compile():
        known.note(key, refused=True)
    tests = Tests(copy)
    tests.measure()

    left_out = copy.dropped | tests.impossible | equivalent()
    chosen = sorted(
        (key for key in copy.changes if key not in left_out),
        key=lambda key: hashlib.sha256(f"{options.seed} {key}".encode()).digest(),
    )[: options.changes]

    done = []

    def one(key):
        if known.is_settled(key) or time.monotonic() > stop:
            return
        before = known.all.get(key, {}).get("missed_by", {})
        title = tests.noticed_by(key, before)
        if title:
            known.note(key, noticed=title)
        else:
            files = {name for _, name, _ in tests.by_change[key]}
            known.note(key, missed_by={name: tests.digests[name] for name in sorted(files)})
        done.append(key)
        if len(done) % 10 == 0:
            print(f"  {len(done)} changes tried", flush=True)

    with ThreadPoolExecutor(JOBS) as pool:
        list(pool.map(one, chosen))
    report(options, chosen, known, copy, tests)


def report(options, chosen, known, copy, tests):
    tried = [key for key in chosen if key in known.all]
    missed = [key for key in tried if not known.is_settled(key)]
    files = Counter(copy.changes[key].file for key in missed)
    if missed:
        print("\nNo test notices these:\n")
    for key in missed:
        line = copy.changes[key].line
        print(key + f"\n    line {line}" + ("" if tests.by_change[key] else ", no test comes by") + "\n")
    if len(tried) < len(chosen):
        print(f"Out of time: {len(chosen) - len(tried)} changes are left; run it again to go on")
    print(f"{len(tried) - len(missed)} of {len(tried)} changes were noticed", end="")
    print(f", fewest in {files.most_common(1)[0][0]}" if files else "")
    sys.exit(0 if len(missed) <= (1 - GOAL) * len(tried) else 1)


if __name__ == "__main__":
    main()
