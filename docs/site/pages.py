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

# The menu is the index page: a heading, and the pages that its section links.
menu = {"Manual": "docs/README"}
for section in (root / "docs/README.md").read_text().split("\n## ")[1:]:
    paths = [(root / "docs" / link).resolve() for link in re.findall(r"\]\(([^)]+)\.md\)", section)]
    menu[section.partition("\n")[0]] = " ".join(str(path.relative_to(root)) for path in paths)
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
named = {"README", *" ".join(menu.values()).split()}
for path in root.glob("docs/*/*.md"):
    if str(path.relative_to(root).with_suffix("")) not in named:
        sys.exit(f"docs/README.md does not link {path}")
shown = set()
for each in sorted(named):
    if (root / f"{each}.md").is_file():
        show(f"{each}.md")
with (source / "README.md").open("a") as first:
    first.writelines(contents(caption, names.split()) for caption, names in menu.items())
