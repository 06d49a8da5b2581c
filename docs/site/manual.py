# SPDX-License-Identifier: Apache-2.0
"""Finds the sections of docs/core/ that explain a type, and its example in them."""
import collections
import dataclasses
import pathlib
import re
import sys

from api import Type
from markup import slug

# A section belongs to the types that its heading names. These have other headings too; a file
# name stands for the top of that page.
OTHER_HEADINGS = {
    "crdt::crdt_struct": ["Structs"],
    "crdt::join_semilattice": ["Common members"],
    "crdt::ordered_tree": ["boards.md", "The tree"],
    "crdt::replica_id": ["Identity and errors"],
    "crdt::sized_top": ["top"],
    "crdt::splice": ["Splices"],
    "crdt::undo_history": ["boards.md", "Undo"],
    "crdt::version_vector": ["Vector clocks"],
    "gossip::document": ["Storing it yourself"],
    "gossip::document_set": ["document-set.md"],
    "gossip::engine": ["Run the engine on your own transport"],
    "gossip::permissions": ["Rights and folders"],
    "gossip::set_link": ["The transport"],
    "gossip::stored_document": ["sync.md"],
    "merkle::basic_index": ["index"],
}
MODULES = ("crdt", "gossip", "merkle", "wire")
# Its code is a model of each type, and no example of its use.
MODELS = "docs/core/how-types-work.md"


@dataclasses.dataclass
class Section:
    """A heading, and the text up to the next one."""
    page: str
    title: str  # of the page
    heading: str
    anchor: str
    line: int  # of the heading, from 0
    text: str = ""

    def names(self) -> list[str]:
        """What stands for it in OTHER_HEADINGS, and the types that it may name."""
        heading = self.heading.replace("`", "")
        top = [self.page.rpartition("/")[2]] if self.line == 0 else []
        return [heading, *top, *re.split(r", and |, | and |: ", heading)]


def sections_in(page: str, text: str) -> list[Section]:
    sections: list[Section] = []
    seen: collections.Counter[str] = collections.Counter()
    is_code = False
    for number, line in enumerate(text.splitlines()):
        is_code ^= line.startswith("```")
        heading = None if is_code else re.match(r"#{1,4} (.+)", line)
        if heading:
            anchor = slug(heading[1])
            suffix = f"-{seen[anchor]}" if seen[anchor] else ""
            seen[anchor] += 1
            title = sections[0].title if sections else heading[1]
            sections.append(Section(page, title, heading[1], anchor + suffix, number))
        elif sections:
            sections[-1].text += f"{line}\n"
    return sections


class Manual:
    def __init__(self, root: pathlib.Path) -> None:
        pages = [str(path.relative_to(root)) for path in root.glob("docs/core/*.md")]
        pages.sort(key=lambda page: (page == MODELS, page))
        self.sections = [section for page in pages
                         for section in sections_in(page, (root / page).read_text())]

    def sections_of(self, subject: Type) -> list[Section]:
        if subject.module not in MODULES:
            return []
        headings = OTHER_HEADINGS.get(f"{subject.module}::{subject.name}", [])
        wanted = {subject.name, *headings}
        found = [each for each in self.sections if wanted.intersection(each.names())]
        if headings and all(each.page == MODELS for each in found):
            print(f"WARNING: manual.py looks for {subject.name} under {headings}, "
                  "but no page of docs/core has such a heading", file=sys.stderr)
        return found


def example_of(subject: Type, sections: list[Section]) -> str:
    """The first block that uses the type, or an empty string. Outside crdt/, a block needs what its
    page has declared before it, so only a whole program will do."""
    blocks: list[str] = [
        block for section in sections if section.page != MODELS
        for block in re.findall(r"^```(?:cpp|c\+\+)\n(.*?)\n```", section.text, re.M | re.S)]
    for block in blocks:
        stands_alone = subject.module == "crdt" or "int main(" in block
        if stands_alone and re.search(rf"\b{subject.module}::{re.escape(subject.name)}\b", block):
            return block
    return ""
