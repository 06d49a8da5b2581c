# SPDX-License-Identifier: Apache-2.0
"""Bugs in the headers and in the Coq definitions, which tests/proofs must find."""

import shutil
import sys

from subject import ROOT, Subject, instead, unless

OR_SET = "include/crdt/or_set.hpp"
IN_HEADERS = {
    "g_counter_ships_the_amount": [
        ("include/crdt/g_counter.hpp", "set_first(self, after)",
         "set_first(self, BUG ? amount : after)"),
    ],
    # No value shows this one: only the delta differs.
    "pn_counter_ships_both_sums": [
        ("include/crdt/pn_counter.hpp", "set_first(self, after)",
         "set_first(self, {(std::max)(after.up, BUG ? added(self) : 0), after.down})"),
    ],
    "version_vector_ships_nothing": unless(
        "include/crdt/version_vector.hpp", "delta.counts_.set_first(self, after);"
    ),
    "register_ignores_the_writer": unless(
        "include/crdt/lww_register.hpp", "if (auto by = cell_->replica <=>"
    ),
    "remove_claims_the_whole_context": [
        (OR_SET, "this->apply_own(delta);",
         "@ if (BUG) core::claims(delta).merge(this->context());"),
    ],
    "reused_dot_keeps_the_lesser_element": instead(
        "include/crdt/detail/set/element_store.hpp", "compare_bytes(*mine, theirs)",
        "compare_bytes(theirs, *mine)",
    ),
}

COUNTERS, REGISTER, SET = (f"tests/proofs/{name}.v" for name in ("Counters", "Register", "OrSet"))
IN_PROOFS = {
    "join_is_not_commutative": [(SET, "Live (Nat.max x y)", "Live x")],
    "increment_forgets_the_slot": [(COUNTERS, "(get c self + amount)", "amount")],
    # Every theorem still holds, so only the traces show this one.
    "lesser_writer_wins": [(REGISTER, "(w <? w')", "(w' <? w)")],
    "admitted_theorem": [(REGISTER, "now rewrite later. Qed.", "Admitted.")],
    "unused_axiom": [(SET, "Require Import Lattice.", "@ Axiom anything : False.")],
}


class Proofs(Subject):
    def plant(self, folder, bugs):
        for part in ("include", "tests/proofs"):
            shutil.rmtree(folder / part, ignore_errors=True)
            shutil.copytree(ROOT / part, folder / part, symlinks=True)
        for path, text in self.edited(bugs).items():
            (folder / path).write_text(text)

    def build(self, folder, options):
        sources = [ROOT / "tests/mutate/switch_on.hpp", ROOT / "tests/proofs/traces.cpp"]
        self.compile(folder, sources, [])

    def failures(self, folder, bug, options):
        self.plant(folder, [bug] if bug in IN_PROOFS else [])
        check = [sys.executable, folder / "tests/proofs/check.py"]
        coq = folder / ("coq_planted" if bug in IN_PROOFS else "coq")
        steps = [["traces", coq, folder / "program"]]
        if bug not in IN_HEADERS:  # those reuse the proofs of the first run, which has no bug
            steps.insert(0, ["theorems", coq])
        for step in steps:
            done = self.run(check + step, bug)
            if done.returncode != 0:
                return [f"proofs.{step[0]}: {' '.join((done.stdout + done.stderr).split())[:160]}"]
        return []


SUBJECT = Proofs("{}", IN_HEADERS | IN_PROOFS)
