# SPDX-License-Identifier: Apache-2.0
"""scripts/chart on a copy of the pages, and its rows against the benchmarks' sources."""

import json
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
README = "README.md"
CHECKPOINTER = "docs/checkpointer/performance.md"
EXTRAS = "docs/extras/performance.md"
PICTURE = "docs/pictures/performance.svg"
PAGES = (README, "docs/performance.md", "docs/compile-times.md", CHECKPOINTER, EXTRAS, PICTURE)


def literals():
    """The strings of the benchmarks, cut where Python or the shell puts a value in."""
    found = {" ", ": "}
    for path in (ROOT / "bench").rglob("*"):
        if path.suffix in (".cpp", ".hpp", ".py", ".sh") or path.name == "run":
            for text in re.findall(r'"([^"\n]*)"', path.read_text(encoding="utf-8")):
                found.update(re.split(r"\$?\{.*?\}|\|?\$\w+", text))
    scenes = (ROOT / "tests/gossip/support/matrix/scenes.txt").read_text(encoding="utf-8")
    found.update(re.findall(r"^\w\S*", scenes, re.MULTILINE))
    compilers = {"clang++ -O0", "g++ -O2", "clang++", "g++"}
    return {each for each in found if len(each) > 1 or each == " "} | compilers


def is_made_of(name, pieces):
    """Most names are put together from strings and numbers."""
    ends = {0}
    for end in range(1, len(name) + 1):
        parts = [name[start:end] for start in ends]
        if any(part in pieces or re.fullmatch(r"\d[\d,]*", part) for part in parts):
            ends.add(end)
    return len(name) in ends


class Figures(unittest.TestCase):
    def setUp(self):
        self.copy = Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.copy)
        for path in (*PAGES, "scripts/chart", "scripts/figures.py"):
            (self.copy / path).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / path, self.copy / path)

    def chart(self, *files):
        """Each file maps names to values. Returns the names that were missed."""
        command = [sys.executable, "-B", self.copy / "scripts/chart"]
        for number, values in enumerate(files):
            rows = [
                {"name": name, "value": value, "holds": False} for name, value in values.items()
            ]
            command.append(self.copy / f"{number}.json")
            command[-1].write_text(json.dumps(rows))
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        return re.findall(r"^not measured: (.*)$", done.stdout, re.MULTILINE)

    def text(self, page):
        return (self.copy / page).read_text(encoding="utf-8")

    def test_each_figure_has_a_row_that_a_benchmark_names(self):
        names, pieces = self.chart({}), literals()
        self.assertTrue(names)
        self.assertEqual([name for name in names if not is_made_of(name, pieces)], [])

    def test_without_rows_the_pages_stay(self):
        self.chart({})
        for page in PAGES:
            self.assertEqual((self.copy / page).read_bytes(), (ROOT / page).read_bytes(), page)

    def test_every_page_is_filled(self):
        self.chart(dict.fromkeys(self.chart({}), 7))
        for page in PAGES:
            self.assertNotEqual(self.text(page), (ROOT / page).read_text(encoding="utf-8"), page)

    def test_the_last_file_that_has_measured_a_row_counts(self):
        row = "bytes written, over Flink's changelog"
        everything = dict.fromkeys(self.chart({}), 7)
        self.assertEqual(self.chart(everything, {row: 1234}, {row: 0}), [])
        for page in (README, CHECKPOINTER):
            self.assertIn("changelog | 1,200 × |", self.text(page))
        self.assertIn(">1,200 ×<", self.text(PICTURE))

    def test_one_row_redraws_only_its_bar(self):
        before = self.text(PICTURE).splitlines()
        self.chart({"Nexmark q5 over Flink": 1 / 1234})
        after = self.text(PICTURE).splitlines()
        _shape, number = [new for old, new in zip(before, after, strict=True) if old != new]
        self.assertIn(">1,200 ×<", number)

    def test_a_ratio_of_rates_is_shown_as_one_of_costs(self):
        self.chart(dict.fromkeys(self.chart({}), 1), {"Nexmark q5 over Flink": 4})
        self.assertIn("against Flink | 0.25 × |", self.text(EXTRAS))
        self.assertIn(">0.25 ×<", self.text(PICTURE))

    def test_a_ratio_is_that_of_the_figures_printed_beside_it(self):
        rate, delay = "a steady rate: records a CPU second", "a steady rate: p99 to visible output"
        ours = {f"{rate}, Joinery": 204, f"{delay}, Joinery": 1.04}
        theirs = {f"{rate}, Kafka Streams": 50.4, f"{delay}, Kafka Streams": 1.96}
        self.chart(ours | theirs)
        page = self.text(CHECKPOINTER)
        self.assertIn("| 200 k | 50 k | 0.25 × |", page)
        self.assertIn("| 1.0 s | 2.0 s | 0.50 × |", page)
        self.assertIn("Kafka Streams | 0.25 × |", self.text(README))


if __name__ == "__main__":
    unittest.main()
