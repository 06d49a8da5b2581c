# SPDX-License-Identifier: Apache-2.0
"""Checks the proofs, and compares the proven definitions with the headers.

check.py theorems FOLDER        compiles the proofs in FOLDER, and rejects any assumption
check.py traces FOLDER PROGRAM  after that, replays the traces that PROGRAM prints"""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
MODULES = ["Lattice", "Counters", "Register", "OrSet"]
TRACES_PER_TYPE = 500


def run(folder: Path, *command: str) -> str:
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True)
    if done.returncode != 0:
        sys.exit(f"{done.stdout}{done.stderr}{' '.join(command)} failed")
    return done.stdout


def declarations(folder: Path, module: str) -> list[str]:
    """The theorems, definitions, instances and axioms in the index that coqc has written."""
    index = (folder / f"{module}.glob").read_text()
    found = re.findall(r"^(?:prf|thm|def|inst|ax) \S+ (\S+) (\S+)$", index, re.MULTILINE)
    if not found:
        sys.exit(f"{module}.glob lists no declarations")
    return [f"{module}.{inner}.{name}".replace(".<>", "") for inner, name in found]


def reject_assumptions(folder: Path) -> None:
    """Coq lists the axioms, admitted proofs and disabled checks that a term depends on."""
    names = [name for module in MODULES for name in declarations(folder, module)]
    uses = "".join(f"let _ := @{name} in\n" for name in names)
    (folder / "Assumptions.v").write_text(
        f"Require {' '.join(MODULES)}.\n"
        f"Definition everything := {uses} tt.\n"
        "Print Assumptions everything.\n"
    )
    answer = run(folder, "coqc", "Assumptions.v").strip()
    if answer != "Closed under the global context":
        sys.exit(answer)
    print(f"{len(names)} theorems and definitions, no axioms")


def check_theorems(folder: Path) -> None:
    shutil.copytree(HERE, folder, dirs_exist_ok=True)
    for module in MODULES:
        run(folder, "coqc", f"{module}.v")
    reject_assumptions(folder)


def check_traces(folder: Path, program: str) -> None:
    run(folder, "coqc", "Extract.v")
    run(folder, "ocamlopt", "model.mli", "model.ml", "replay.ml", "-o", "replay")
    if seed := os.environ.get("JOINERY_SEED"):
        seeds = [seed, "1"]
    else:
        seeds = ["0", str(TRACES_PER_TYPE * int(os.environ.get("JOINERY_LONG") or 1))]
    with subprocess.Popen([program, *seeds], stdout=subprocess.PIPE) as traces:
        replay = subprocess.run([folder.resolve() / "replay"], stdin=traces.stdout)
    if replay.returncode != 0:
        sys.exit(1)
    if traces.returncode != 0:
        sys.exit(f"{program} exited with {traces.returncode}")


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["theorems", folder]:
            check_theorems(Path(folder))
        case ["traces", folder, program]:
            check_traces(Path(folder), program)
        case _:
            sys.exit(__doc__)
