# SPDX-License-Identifier: Apache-2.0
"""The reference answer. It shares no code with the processor or with Joinery."""
import re
from collections import Counter
from pathlib import Path


def files_in(folder: Path) -> list[Path]:
    return [path for path in folder.rglob("*") if path.is_file()]


def count_words(folder: Path) -> Counter[str]:
    counts: Counter[str] = Counter()
    for path in files_in(folder):
        with path.open(encoding="latin-1") as file:
            for line in file:
                counts.update(re.findall("[A-Za-z]+", line))
    return counts
