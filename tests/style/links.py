# SPDX-License-Identifier: Apache-2.0
"""Each page that the repository names exists, and has the heading that is named: links.py

That covers the links of Markdown files, and the paths that begin with docs/ in all other files,
such as comments, alerts and error messages.
"""

import functools
import os
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FOLDERS = "bench bindings cmake deploy docs examples include scripts tests"
LINK = re.compile(r"\]\(([\w./-]*)(?:#([\w-]+))?\)")
PATH = re.compile(r"(?<![\w/])(docs/[\w/-]+\.md)(?:#([\w-]+))?")
FENCED = re.compile(r"^ *```.*?^ *```", re.MULTILINE | re.DOTALL)
INLINE = re.compile(r"`[^`\n]*`")


def files():
    yield from (path for path in ROOT.iterdir() if path.is_file())
    for folder in FOLDERS.split():
        for parent, children, names in os.walk(ROOT / folder):
            children[:] = [child for child in children if child != "target"]  # Maven's output
            yield from (Path(parent, name) for name in names)


@functools.cache
def anchors(page):
    """Those that GitHub and the site give to headings, except for repeated headings."""
    headings = re.findall(r"^#+ (.*)$", FENCED.sub("", page.read_text("utf-8")), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def references(path):
    """Each is a file, and a heading in it or nothing."""
    text = path.read_text("utf-8", errors="replace")
    if path.suffix == ".md":
        for name, anchor in LINK.findall(INLINE.sub("", FENCED.sub("", text))):
            yield (path.parent / name if name else path), anchor
    if path.name != "CHANGELOG.md":  # it lists the paths of earlier releases
        for name, anchor in PATH.findall(text):
            yield ROOT / name, anchor


def main():
    wrong = []
    for path in files():
        for target, anchor in references(path):
            name = os.path.relpath(target, ROOT)
            if not target.exists():
                wrong.append(f"{path.relative_to(ROOT)}: there is no {name}")
            elif anchor and target.suffix == ".md" and anchor not in anchors(target):
                wrong.append(f"{path.relative_to(ROOT)}: {name} has no heading #{anchor}")
    return "\n".join(sorted(set(wrong))) or 0


if __name__ == "__main__":
    sys.exit(main())
