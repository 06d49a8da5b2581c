# SPDX-License-Identifier: Apache-2.0
"""Plants the bugs of bugs/SUBJECT.py in a copy of the sources, and fails unless each is found."""

import argparse
import runpy
import sys

from subject import ROOT, Subject


def main() -> int:
    lists = sorted(ROOT.glob("tests/mutate/bugs/*.py"))
    subjects: dict[str, Subject] = {it.stem: runpy.run_path(str(it))["SUBJECT"] for it in lists}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bugs", nargs="*", help="all without any")
    parser.add_argument("--subject", choices=subjects, default="shards")
    parser.add_argument("--check", action="store_true", help="only check that all lists apply")
    parser.add_argument("--files", default="", help="only test files whose names match this")
    parser.add_argument("--checker", help="for shards_faults: that program, with its options")
    parser.add_argument("--built", action="store_true", help="use the program of the last run")
    options = parser.parse_args()
    if options.check:
        for name, each in subjects.items():
            print(f"{name}: {len(each.bugs)} bugs apply to {len(each.edited(each.bugs))} files")
        return 0

    subject = subjects[options.subject]
    if unknown := set(options.bugs) - set(subject.bugs):
        parser.error(f"no such bugs: {', '.join(sorted(unknown))}")
    folder = ROOT / "build/mutate/planted" / options.subject
    if not options.built:
        subject.build(folder, options)
    if found := subject.failures(folder, None, options):
        sys.exit(f"It fails without a bug: {found[0]}")
    missed = 0
    for bug in options.bugs or subject.bugs:
        found = subject.failures(folder, bug, options)
        missed += not found
        print(bug, *(found or ["NOT FOUND"]), sep="\n    ", flush=True)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
