# SPDX-License-Identifier: Apache-2.0
"""checkpointer_adoption.py PROCESSOR: the manual's steps to adopt journals.

whole_groups/ has the store and the sink of examples/processor of release 0.5, which had no
journals. Two of its workers read the beginning of the input of write_input(), and were stopped."""
import shutil
import sys
import tempfile
from pathlib import Path
from string import ascii_lowercase

from workers import temporary_job

STORED = Path(__file__).with_name("whole_groups")


def write_input(folder: Path) -> None:
    """The stored positions refer to exactly these bytes."""
    words = [first + second for first in ascii_lowercase for second in "aeiou"]
    for step in (1, 3, 7, 9):
        lines = (words[step * number % len(words)] + "\n" for number in range(100_000))
        (folder / f"{step}.txt").write_text("".join(lines))


def main(program: str, source: Path) -> None:
    write_input(source)
    options = ("--interval-ms", "400", "--join-delay-ms", "300")
    with temporary_job(program, *options, source=source) as job:
        shutil.copytree(STORED, job.folder, dirs_exist_ok=True)
        job.tool("pin", "whole")
        job.grow_to(2)
        assert job.started[0].restored()[0].words > 0, "it has not continued the stored job"
        job.grow_to(3)
        job.finish()
        assert job.lost_and_repeated() == (0, 0)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder:
        main(sys.argv[1], Path(folder))
