#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Compares the file readers of a release, from 0.3 on, with those of the working tree.

Under each value of job_rules that the release knows, both must give the same records, problems
and bookmarks. Under the defaults, a record that the release accepts must stay as it is, unless
generated_files.CHANGES allows otherwise for the newer rules.
"""

import argparse
import bisect
import collections
import itertools
import os
import random
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from generated_files import CHANGES, FORMATS

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
LINES_PER_FILE = 250


def build(includes, folder):
    programs = [folder / f"read_files_{i}" for i in range(len(includes))]
    compiler = [os.environ.get("CXX", "c++"), "-std=c++23", "-w", HERE / "read_files.cpp"]
    builds = [
        subprocess.Popen([*compiler, "-I", include, "-o", program, "-lsimdjson", "-lz", "-pthread"])
        for include, program in zip(includes, programs, strict=True)
    ]
    if any([each.wait() for each in builds]):
        sys.exit("cannot build read_files.cpp")
    return programs


def rules_in(include):
    header = include / "stream/job_rules.hpp"
    return re.findall(r"v\d+_\d+(?=,| \})", header.read_text()) if header.exists() else ["v0_3"]


def has_option(include, kind):
    name = "log_format =" if kind == "access" else "comment ="
    return any(name in header.read_text() for header in (include / "extras").glob(kind + "*.hpp"))


def write_file(path, generator, chance):
    """Returns where each line ends, and the change that may affect it."""
    end = chance.choice([b"\n", b"\n", b"\r\n"])
    lines = list(itertools.islice(generator(chance), LINES_PER_FILE))
    encoded = [line.encode() + end for line, _ in lines]
    path.write_bytes(b"".join(encoded))
    return list(itertools.accumulate(map(len, encoded))), [change for _, change in lines]


def read(program, arguments, rules, paths):
    """The verdict, the content and the bookmark's id of each record, by its file and end."""
    printed = subprocess.check_output([program, *arguments, str(rules), *paths])
    records = (line.split(b"\t", 4) for line in printed.split(b"\n")[:-1])
    return {(int(file), int(end)): (ok, rest, mark) for file, end, mark, ok, rest in records}


def without_problems(records):
    return {at: (ok, rest.split(b"\t", 1)[1], mark) for at, (ok, rest, mark) in records.items()}


def report(what, places, before, after):
    for place in sorted(places)[:3]:
        print(
            f"DIFFERS: {what}, file and byte {place}\n  {before.get(place)}\n  {after.get(place)}"
        )
    return len(places)


def compare(name, programs, rules, paths, lines):
    """Returns the number of differences that are not allowed."""
    arguments = FORMATS[name][1:]
    known, newer = rules
    wrong = 0
    for number, each in enumerate(known):
        before, after = (read(program, arguments, number, paths) for program in programs)
        if known == ["v0_3"]:  # 0.4 has added advice to the problems
            before, after = without_problems(before), without_problems(after)
        differing = {place for place in {*before, *after} if before.get(place) != after.get(place)}
        wrong += report(f"{name} under {each}", differing, before, after)

    before, after = (read(program, arguments, "", paths) for program in programs)
    accepted = {place for place, (verdict, *_) in before.items() if verdict == b"ok"}
    changed = collections.defaultdict(set)
    for file, end in accepted:
        if before[file, end][:2] != after.get((file, end), ())[:2]:
            ends, changes = lines[file]
            changed[changes[bisect.bisect_left(ends, end)]].add((file, end))
    gained = sum(verdict == b"ok" and at not in accepted for at, (verdict, *_) in after.items())
    print(
        f"{name}: {len(accepted)} accepted, {len(before) - len(accepted)} bad; "
        f"the defaults accept {gained} others"
    )
    has_list = all(each in CHANGES for each in newer)
    for change, places in changed.items():
        if has_list and not any(change in CHANGES[each] for each in newer):
            wrong += report(f"{name} under the defaults", places, before, after)
        else:
            print(f"  {len(places)} changed: {change or 'see the job rules in CHANGELOG.md'}")
    return wrong


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("release", help="a commit")
    parser.add_argument("--lines", type=int, default=100_000, help="of each format")
    parser.add_argument("--seed", type=int, default=1)
    given = parser.parse_args()
    print("seed", given.seed)
    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(temporary)
        archive = subprocess.check_output(["git", "-C", ROOT, "archive", given.release, "include"])
        subprocess.run(["tar", "-x", "-C", folder], input=archive, check=True)
        old, new = folder / "include", ROOT / "include"
        programs = build([old, new], folder)
        rules = rules_in(old), rules_in(new)[len(rules_in(old)) :]
        wrong = 0
        for name, (generator, kind, option) in FORMATS.items():
            if option and not has_option(old, kind):
                print(f"{name}: the release lacks that option")
                continue
            chance = random.Random(f"{given.seed} {name}")
            paths = [folder / f"input{i}" for i in range(-(-given.lines // LINES_PER_FILE))]
            lines = [write_file(path, generator, chance) for path in paths]
            wrong += compare(name, programs, rules, paths, lines)
    print(wrong, "records differ that must not")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
