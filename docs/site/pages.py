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

menu = {
    "Use": "docs/tutorial docs/choosing docs/crdt docs/gossip docs/service docs/shards docs/jobs "
           "docs/finite-jobs docs/archive docs/job-backup docs/compiling "
           "docs/flink docs/sources docs/sinks docs/files docs/logs docs/formats docs/time "
           "docs/extras "
           "docs/storage docs/databases docs/sqlite docs/postgres "
           "docs/redis docs/s3 docs/records docs/cache docs/queues "
           "docs/coordination docs/etcd docs/redlock docs/stream "
           "docs/merkle docs/comparison",
    "Run": "docs/operations docs/observability docs/encryption "
           "docs/upgrading SECURITY docs/performance examples/demos/cluster/README "
           "examples/demos/live/README examples/demos/shards/README "
           "examples/demos/broker/README examples/service/README examples/nexmark/README",
    "Change": "CONTRIBUTING docs/architecture docs/invariants docs/glossary docs/wire-format "
              "tests/README bench/README",
}
languages = {".cpp": "cpp", ".hpp": "cpp", ".sh": "sh", ".py": "python"}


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
    orphan = "" if name.removesuffix(".md") in named else "---\norphan: true\n---\n"
    write(name, orphan + text)


def headers():
    """The names of the pages of modules."""
    modules = {}
    for header, text in reference.pages(described).items():
        write(f"reference/{header}.md", text)
        module = header.partition("/")[0] if "/" in header else "joinery"
        modules.setdefault(module, []).append(header)
    for module, names in modules.items():
        listed = contents(module, sorted(names)).replace(":hidden:\n", "")
        write(f"reference/{module}.md", f"# {module}\n{listed}")
    return [f"reference/{module}" for module in sorted(modules)]


menu["Headers"] = " ".join(headers())
new = {f"docs/{path.stem}" for path in root.glob("docs/*.md")} - set(" ".join(menu.values()).split())
menu["Use"] = " ".join([menu["Use"], *sorted(new)])
named = {"README", *" ".join(menu.values()).split()}
shown = set()
for each in sorted(named):
    if (root / f"{each}.md").is_file():
        show(f"{each}.md")
with (source / "README.md").open("a") as first:
    first.writelines(contents(caption, names.split()) for caption, names in menu.items())
