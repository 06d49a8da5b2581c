# SPDX-License-Identifier: Apache-2.0
"""Writes the reference as Markdown: a page for each public header, an index for each module, and
the links between those and the manual."""
import collections
import itertools
import pathlib
import posixpath
import re

import manual
from api import Header, Member, Type
from markup import code, escaped, slug, unescaped

LONG_EXAMPLE = 30  # lines; a longer one follows the members


def page_of(header: Header) -> str:
    return f"reference/{header.path}.md"


def link(text: str, source: str, target: str) -> str:
    """A link from one page to another. Both paths begin at the root of the site."""
    return f"[{text}]({posixpath.relpath(target, posixpath.dirname(source))})"


def entry(declarations: str, text: str = "") -> str:
    """Declarations and their text, in a box that site.css lays out."""
    return f"````{{container}} member\n{code(declarations)}{text}\n````\n\n"


def is_compact(member: Member) -> bool:
    """Members without text share one block, and so do variables with a short one."""
    is_short = len(member.declaration + member.text) < 95 and "\n" not in member.text
    return not member.text or (member.kind == "variable" and is_short)


def listed(members: list[Member]) -> str:
    text = ""
    for compact, run in itertools.groupby(members, is_compact):
        if compact:
            text += entry("\n".join(
                each.declaration + (f" // {unescaped(each.text)}" if each.text else "")
                for each in run))
        else:
            text += "".join(entry(each.declaration, each.text) for each in run)
    return text


def example_part(example: str) -> str:
    """An example, and the names that the manual's page explains only once, at its top."""
    notes = []
    if "int main(" not in example:
        if ids := sorted(set(re.findall(r"\(([ab])[,)]", example))):
            notes.append("`a` and `b` are replica ids." if len(ids) > 1
                         else f"`{ids[0]}` is a replica id.")
        if "meet(" in example:
            notes.append("`meet(x, y)` calls `crdt::merge` both ways.")
    return f"### Example\n\n{code(example)}{' '.join(notes)}\n\n"


def free_part(header: Header) -> str:
    text = "## Functions and names\n\n" if header.types and header.free else ""
    if objects := [f"`{each.name}`" for each in header.free if each.kind == "call"]:
        text += f"Declared as function objects, and shown here as calls: {', '.join(objects)}.\n\n"
    return text + listed(header.free)


def summary(header: Header) -> str:
    """The first sentence about the type that a header is named after, if it has one."""
    text = next((each.text for each in header.types if each.name == header.stem), "")
    is_labelled = text.startswith("**")
    return "" if is_labelled else re.split(r"(?<=\.)\s|\n", text)[0]


class Reference:
    def __init__(self, root: pathlib.Path, headers: list[Header]) -> None:
        self.root = root
        self.headers = headers
        self.modules = sorted({each.module for each in headers})
        book = manual.Manual(root)
        self.sections = {(header.path, each.name): book.sections_of(each)
                         for header in headers for each in header.types}

    def index_of(self, module: str) -> str:
        """The page that lists a module's headers: its README, if it has one."""
        readme = f"include/{module}/README.md"
        return readme if (self.root / readme).is_file() else f"reference/{module}.md"

    def type_part(self, header: Header, subject: Type) -> str:
        text = f"## {escaped(subject.name)}\n\n{code(subject.declaration)}{subject.text}\n\n"
        sections = self.sections[header.path, subject.name]
        if sections:
            links = [link(each.title if each.line == 0 else f"{each.title}: {each.heading}",
                          page_of(header), f"{each.page}#{each.anchor}") for each in sections]
            text += f"**In the manual:** {' · '.join(links)}\n\n"
        example = manual.example_of(subject, sections)
        if not example:
            return text + listed(subject.members)
        members = f"### Members\n\n{listed(subject.members)}"
        if example.count("\n") > LONG_EXAMPLE:
            return text + members + example_part(example)
        return text + example_part(example) + members

    def header_page(self, header: Header) -> str:
        """The type that the header is named after comes first."""
        types = sorted(header.types, key=lambda each: each.name.partition("::")[0] != header.stem)
        index = link(f"All headers of `{header.module}`", page_of(header),
                     self.index_of(header.module))
        return (f"# {header.path}\n\n{code(f'#include <joinery/{header.path}>')}{index}\n\n"
                + "".join(self.type_part(header, each) for each in types) + free_part(header))

    def module_index(self, module: str, readme: str = "") -> str:
        """A module's README with links to its headers, and then a list of the headers it lacks."""
        page = self.index_of(module)
        text = readme or f"# The headers of `{module}`\n"
        rest = ""
        for header in (each for each in self.headers if each.module == module):
            name = f"`{header.path.removeprefix(f'{module}/')}`"
            linked = link(name, page, page_of(header))
            text, count = re.subn(rf"(?<!\[){re.escape(name)}", linked, text)
            if count == 0:
                rest += f"- {linked}: {summary(header)}".removesuffix(": ") + "\n"
        return text + ("\n## Further headers\n" if readme and rest else "") + f"\n{rest}"

    def pages(self) -> dict[str, str]:
        """The pages that have no file in the repository, by their path."""
        pages = {page_of(each): self.header_page(each) for each in self.headers}
        for module in self.modules:
            if self.index_of(module).startswith("reference/"):
                pages[self.index_of(module)] = self.module_index(module)
        return pages

    def linked(self, page: str, text: str) -> str:
        """A page of the repository, with its links to the reference added."""
        for module in self.modules:
            if page == self.index_of(module):
                return self.module_index(module, text)
        links = collections.defaultdict(list)
        for (path, name), sections in self.sections.items():
            for section in (each for each in sections if each.page == page):
                target = f"reference/{path}.md#{slug(name)}"
                links[section.line].append(link(f"`{name}`", page, target))
        lines = text.split("\n")
        for number, each in links.items():
            lines[number] += f"\n\n```{{container}} to-reference\nReference: {', '.join(each)}\n```"
        return "\n".join(lines)
