# SPDX-License-Identifier: Apache-2.0
"""Bugs in the member of examples/demos/shards. Its checker must name the rule that each breaks."""

import re
import shlex
from argparse import Namespace
from pathlib import Path

from subject import ROOT, Edit, Subject, unless

BUGS: dict[str, tuple[str, list[Edit]]] = {
    "ack_before_disk": (
        "no acknowledged write is lost",
        [("peers", ".held, {log_.end(),", ".held, {BUG ? 0 : log_.end(),")],
    ),
    "retry_elsewhere": (
        "no write is applied twice",
        [("router", "else if (its.of->is_repeatable", "@ || BUG")],
    ),
    "refused_in_doubt": (
        "no refused write is applied",
        [("router", "is_in_doubt ? outcome::unknown", "!BUG && @")],
    ),
    "token_ignored": (
        "a call with a token sees",
        [("../node", ".after = how.after", ".after = BUG ? token{} : how.after")],
    ),
    "read_without_token": (
        "a call with a token sees",
        unless("queries", "result.written = token_of("),
    ),
    "push_out_of_order": (
        "a write is there only with all",
        unless("coordinator", "if (target != nullptr) made.needs = needs_of("),
    ),
    "session_forgotten": ("a current call sees", unless("router", "sessions_.record(")),
}


class Faults(Subject):
    def build(self, folder: Path, options: Namespace) -> None:
        sources = [ROOT / "tests/mutate/switch_on.hpp", ROOT / "examples/demos/shards/member.cpp"]
        self.compile(folder, sources, ["-DASIO_STANDALONE"])

    def failures(self, folder: Path, bug: str | None, options: Namespace) -> list[str]:
        checker, *more = shlex.split(options.checker or "build/demo/examples/shards/shards_faults")
        arguments = ["--runs", "8", "--jobs", "8", *more]
        done = self.run([ROOT / checker, "--member", folder / "program", *arguments], bug)
        if bug is None:
            return [done.stdout + done.stderr] if done.returncode != 0 else []
        rule = BUGS[bug][0]
        failed = done.stdout.count(f"FAILED  {rule}")
        runs = len(re.findall("^seed", done.stdout, re.MULTILINE))
        return [f"'{rule}' fails in {failed} of {runs} runs"] if failed else []


SUBJECT = Faults("include/shards/detail/{}.hpp", {bug: edits for bug, (_, edits) in BUGS.items()})
