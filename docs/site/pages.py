# SPDX-License-Identifier: Apache-2.0
"""Gathers the pages of the site: pages.py XML SOURCE

They are the Markdown of the repository, the programs that it links, a page for each public header
in Doxygen's XML, and a menu.
"""
import pathlib
import re
import sys

import api
import editing
from reference import Reference

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
OUTSIDE_MENU = "---\norphan: true\n---\n"
LANGUAGES = {".cpp": "cpp", ".hpp": "cpp", ".inc": "cpp", ".sh": "sh", ".py": "python"}

Lists = dict[str, list[str]]  # of pages, without their suffix


def links_of(index: str, text: str) -> list[str]:
    """The pages that a part of an index links, without their suffix."""
    paths = [(ROOT / index).parent / link for link in re.findall(r"\]\(([^)]+)\.md\)", text)]
    return [str(path.resolve().relative_to(ROOT)) for path in paths]


def manual_menu() -> Lists:
    """The pages under each section of the manual's index."""
    menu = {"Manual": ["docs/README"]}
    for section in (ROOT / "docs/README.md").read_text().split("\n## ")[1:]:
        menu[section.partition("\n")[0]] = links_of("docs/README.md", section)
    return menu


def other_books(menu: Lists) -> Lists:
    """The pages that only the index of another book lists."""
    in_manual = {name for names in menu.values() for name in names}
    books = {}
    for index in ("docs/extras/README", "docs/internals/README"):
        linked = links_of(index, (ROOT / f"{index}.md").read_text())
        books[index] = [name for name in dict.fromkeys(linked) if name not in in_manual]
    return books


def contents(caption: str, entries: list[str]) -> str:
    return (f"\n```{{toctree}}\n:caption: {caption}\n:maxdepth: 1\n:hidden:\n\n"
            + "\n".join(entries) + "\n```\n")


class Site:
    """The folder that Sphinx reads."""

    def __init__(self, folder: pathlib.Path, reference: Reference, in_menu: set[str]) -> None:
        self.folder = folder
        self.reference = reference
        self.in_menu = in_menu
        self.shown: set[str] = set()

    def write(self, name: str, text: str) -> None:
        if name.endswith(".md") and name.removesuffix(".md") not in self.in_menu:
            text = OUTSIDE_MENU + text
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)

    def append(self, name: str, text: str) -> None:
        with (self.folder / name).open("a") as page:
            page.write(text)

    def follow(self, page: str, link: re.Match[str]) -> str:
        """Shows the file that a page links, and returns the link as the site needs it."""
        target = (ROOT / page).parent / link[1]
        if not target.exists():
            return link[0]
        self.show(str(target.resolve().relative_to(ROOT)))
        if target.suffix in (".md", ".svg"):
            return link[0]
        return f"]({link[1].rstrip('/')}.md{link[2]})"

    def show(self, name: str) -> None:
        """Writes a file or a folder of the repository as a page, and those that it links."""
        if name in self.shown:
            return
        self.shown.add(name)
        if (ROOT / name).is_dir():
            files = "".join(f"- `{each.name}`\n" for each in sorted((ROOT / name).iterdir()))
            self.write(f"{name}.md", f"# {name}/\n\n{files}")
            return
        text = (ROOT / name).read_text()
        suffix = pathlib.Path(name).suffix
        if suffix == ".svg":
            self.write(name, text)
        elif suffix == ".md":
            text = re.sub(r"\]\(([\w./-]+)((?:#[\w-]+)?)\)", lambda m: self.follow(name, m), text)
            self.write(name, self.reference.linked(name, text))
        else:
            language = LANGUAGES.get(suffix, "text")
            self.write(f"{name}.md", f"# {name}\n\n````{language}\n{text}````\n")


def main(described: pathlib.Path, source: pathlib.Path) -> None:
    headers = api.read(described)
    editing.edit(headers)
    reference = Reference(ROOT, headers)

    # Each page repeats the menu, so it has the modules but not their headers.
    modules = {each: reference.index_of(each).removesuffix(".md") for each in reference.modules}
    menu = manual_menu()
    books = other_books(menu)
    menu["Other books"] = list(books)
    in_menu = {"README", *modules.values()}.union(*menu.values(), *books.values())
    for path in ROOT.glob("docs/**/*.md"):
        if str(path.relative_to(ROOT).with_suffix("")) not in in_menu:
            sys.exit(f"no index links {path}")
    menu["Headers"] = [f"{module} <{index}>" for module, index in modules.items()]

    site = Site(source, reference, in_menu)
    for name, text in reference.pages().items():
        site.write(name, text)
    for name in sorted(in_menu):
        if (ROOT / f"{name}.md").is_file():
            site.show(f"{name}.md")
    for caption, entries in menu.items():
        site.append("README.md", contents(caption, entries))
    for index, names in books.items():
        site.append(f"{index}.md", contents("Pages", [f"/{name}" for name in names]))


if __name__ == "__main__":
    main(*map(pathlib.Path, sys.argv[1:]))
