# SPDX-License-Identifier: Apache-2.0
"""Two short demos side by side, of generated logs and of a user's: test.py LIVE_DEMO [CHROMIUM]"""
import gzip
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[3] / "tests/extras/runtime"))
from status_page import expect, opened  # noqa: E402

EVIL = "/<img/src=x/onerror=alert(1)>\x1b[2J"


def write_logs(folder: Path) -> None:
    def lines(hour: int, tail: str) -> bytes:
        return "".join(f'10.0.0.{i % 7} - - [31/Jan/2024:{hour}:{i // 6:02}:{i % 6}0 +0100] '
                       f'"GET {EVIL} HTTP/1.1" {200 if i % 9 else 503} {i or "-"}{tail}\n'
                       for i in range(360)).encode()

    old = folder / "access.log.2.gz"
    old.write_bytes(gzip.compress(lines(11, ' "-" "curl"')))
    os.utime(old, (0, 0))
    (folder / "access.log").write_bytes(lines(12, ' "-" "curl"') + b"no request\n")
    (folder / "shop-access_log").write_bytes(lines(12, ""))
    (folder / "error.log").write_text("is not read\n")


def files_in(folder: Path) -> dict[str, tuple[bytes, int]]:
    return {each.name: (each.read_bytes(), each.stat().st_mtime_ns) for each in folder.iterdir()}


def read_to_verdict(demo: subprocess.Popen) -> str:
    said = ""
    while "The cluster's windows are" not in said and (line := demo.stdout.readline()):
        said += line
    print(said)
    expect("are the sequential ones" in said and said.count("KILLED") == 2)
    return said


def check_page(browser: str, address: str) -> None:
    seen = opened(browser, address)
    expect("img" not in seen.tags, "a path became markup")
    expect(seen.texts["state"] == "The cluster's windows are the sequential ones.", seen.texts)
    expect(seen.cells["windows"][0] == ["2024-01-31 11:50:00", "120", "0", "12", "7", EVIL],
           seen.cells)


def main(program: str, browser: str = "") -> None:
    def start(*words: str) -> subprocess.Popen:
        return subprocess.Popen([program, "--seconds", "6", *words], stdin=subprocess.PIPE,
                                stdout=subprocess.PIPE, text=True)

    with tempfile.TemporaryDirectory(prefix="my [logs] ") as name:
        write_logs(Path(name))
        before = files_in(Path(name))
        with start() as generated, start("--status", name) as own:
            expect("compressed" in read_to_verdict(generated))
            said = read_to_verdict(own)
            expect("12 closed windows" in said and "1 bad, 0 late" in said and "\x1b" not in said)
            if browser:
                check_page(browser, re.search(r"http://\S+", said)[0])
            else:
                print("SKIPPED: it needs chromium, see scripts/setup")
            own.communicate("\n")
        expect(generated.returncode == 0 and own.returncode == 0)
        expect(files_in(Path(name)) == before, "the user's logs have changed")


if __name__ == "__main__":
    main(*sys.argv[1:])
