# SPDX-License-Identifier: Apache-2.0
"""Bugs in the plain types of docs/core/how-types-work.md, which their test must find."""

import subprocess
from argparse import Namespace
from pathlib import Path

from subject import ROOT, Edit, UnitTests, before, instead, unless

PAGE = "docs/core/how-types-work.md"


def overwriting_merge(name: str) -> list[Edit]:
    return [(PAGE, f"void merge(const {name}& other) {{", "@ if (BUG) counts = other.counts;")]


BUGS = {
    "g_counter_merge_overwrites": overwriting_merge("plain_g_counter"),
    "g_counter_ships_the_amount": instead(PAGE, "counts[self] + amount", "amount"),
    "g_counter_stores_zeros": instead(PAGE, "amount > 0", "true"),
    "g_counter_value_counts_replicas": before(PAGE, "return sum;", "sum = counts.size();"),
    "pn_counter_drops_decrements": unless(PAGE, "taken.merge(other.taken);"),
    "pn_counter_value_adds_both": instead(
        PAGE, "added.value() - taken.value()", "added.value() + taken.value()"
    ),
    # No state shows this one at once: only the delta differs.
    "pn_counter_ships_its_state": before(
        PAGE, "return {{}, taken.increment(self, amount)};",
        "taken.increment(self, amount); return *this;",
    ),
    "register_takes_what_arrives": instead(PAGE, "std::max(winner, other.winner)", "other.winner"),
    "register_keeps_its_value_in_a_tie": [
        (PAGE, "void merge(const plain_lww_register& other) {",
         "@ if (BUG && winner && other.winner && winner->stamp == other.winner->stamp &&"
         " winner->writer == other.winner->writer) return;"),
    ],
    "set_ignores_removals": instead(PAGE, "!other.live.contains(tag)", "false"),
    "set_resurrects_elements": instead(PAGE, "!seen.contains(tag)", "true"),
    "set_forgets_their_dots": unless(PAGE, "seen.insert(other.seen.begin(), other.seen.end());"),
    "set_remove_claims_all_dots": instead(PAGE, "element == value", "true"),
    "set_add_keeps_old_dots": instead(PAGE, "remove(value)", "plain_or_set{}"),
    "vector_merge_overwrites": overwriting_merge("plain_version_vector"),
    "vector_does_not_advance": instead(PAGE, "counts[self] + 1", "1"),
    "vector_order_is_strict": instead(PAGE, "count > other.get(id)", "count >= other.get(id)"),
}


class PlainTypes(UnitTests):
    def build(self, folder: Path, options: Namespace) -> None:
        self.plant(folder, self.bugs)
        blocks = [f"-DPAGE={PAGE}", "-DNAME=how-types-work", "-DOUT=how-types-work_examples.inc"]
        script = ["-DTOGETHER=ON", "-P", str(ROOT / "tests/docs/extract.cmake")]
        subprocess.run(["cmake", *blocks, *script], cwd=folder, check=True)
        super().build(folder, options)


SUBJECT = PlainTypes(PAGE, BUGS, "tests/docs/models/plain_types.cpp", ["-I.", f"-I{ROOT}/include"])
