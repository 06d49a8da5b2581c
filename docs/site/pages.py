# SPDX-License-Identifier: Apache-2.0
"""Gathers the pages of the site: pages.py XML SOURCE

They are the Markdown of the repository, the programs that it links, a page for each public header
in Doxygen's XML, and a menu.
"""
import pathlib
import re
import sys

import reference

root = pathlib.Path(__file__).resolve().parent.parent.parent
described, source = map(pathlib.Path, sys.argv[1:])

def links_of(index: str, text: str) -> list[str]:
    """The pages that a part of an index links, without their suffix."""
    paths = [(root / index).parent / link for link in re.findall(r"\]\(([^)]+)\.md\)", text)]
    return [str(path.resolve().relative_to(root)) for path in paths]

# The menu has the sections of the manual's index, and then the indexes of the other books.
menu = {"Manual": "docs/README"}
for section in (root / "docs/README.md").read_text().split("\n## ")[1:]:
    menu[section.partition("\n")[0]] = " ".join(links_of("docs/README.md", section))
books = {}
for index in ("docs/extras/README", "docs/internals/README"):
    in_manual = " ".join(menu.values()).split()
    linked = links_of(index, (root / f"{index}.md").read_text())
    books[index] = [name for name in dict.fromkeys(linked) if name not in in_manual]
menu["Other books"] = " ".join(books)
outside_menu = "---\norphan: true\n---\n"
languages = {".cpp": "cpp", ".hpp": "cpp", ".inc": "cpp", ".sh": "sh", ".py": "python"}

def write(name, text):
    path = source / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)

def contents(caption, names, depth=1):
    return (f"\n```{{toctree}}\n:caption: {caption}\n:maxdepth: {depth}\n:hidden:\n\n"
            + "\n".join(names) + "\n```\n")

def show(name):
    """Writes a page, and those that it links."""
    if name in shown:
        return
    shown.add(name)
    text = (root / name).read_text()
    if name.endswith(".md"):
        def link(match):
            target = (root / name).parent / match[1]
            if not target.is_file():
                return match[0]
            linked = str(target.resolve().relative_to(root))
            if linked.endswith(".svg"):
                write(linked, target.read_text())
                return match[0]
            show(linked)
            return match[0] if linked.endswith(".md") else f"]({match[1]}.md{match[2]})"

        text = re.sub(r"\]\(([\w./-]+)((?:#[\w-]+)?)\)", link, text)
    else:
        language = languages.get(pathlib.Path(name).suffix, "text")
        text = f"# {name}\n\n````{language}\n{text}````\n"
        name += ".md"
    orphan = "" if name.removesuffix(".md") in named else outside_menu
    write(name, orphan + text)

def headers():
    """The names of the pages of modules. Each page repeats the menu, so headers stay out of it."""
    modules = {}
    for header, text in reference.pages(described).items():
        write(f"reference/{header}.md", outside_menu + text)
        module = header.partition("/")[0] if "/" in header else "joinery"
        modules.setdefault(module, []).append(header)
    for module, names in modules.items():
        listed = "".join(f"\n- [{name}]({name}.md)" for name in sorted(names))
        write(f"reference/{module}.md", f"# {module}\n{listed}")
    return [f"reference/{module}" for module in sorted(modules)]

menu["Headers"] = " ".join(headers())
named = {"README", *" ".join(menu.values()).split()}.union(*books.values())
for path in root.glob("docs/**/*.md"):
    if str(path.relative_to(root).with_suffix("")) not in named:
        sys.exit(f"no index links {path}")
shown = set()
for each in sorted(named):
    if (root / f"{each}.md").is_file():
        show(f"{each}.md")
with (source / "README.md").open("a") as first:
    first.writelines(contents(caption, names.split()) for caption, names in menu.items())
for index, names in books.items():
    with (source / f"{index}.md").open("a") as book:
        book.write(contents("Pages", [f"/{name}" for name in names]))
