# SPDX-License-Identifier: Apache-2.0
"""Reads the public API from Doxygen's XML: the headers, their types, and the members of those."""
import dataclasses
import pathlib
import re
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

import declarations
from declarations import name_of, plain
from markup import comment

# The public header for names that stand in one of detail/.
HOMES = {
    "crdt/detail/value/element.hpp": "crdt/lattice.hpp",
    "crdt/detail/sequence/text_reading.hpp": "crdt/text.hpp",
}


@dataclasses.dataclass
class Member:
    """A member of a class or of a namespace."""
    kind: str  # Doxygen's, or "call" for a function object
    name: str
    declaration: str
    text: str


@dataclasses.dataclass
class Type:
    """A class or a concept."""
    module: str
    name: str  # without its namespace
    declaration: str
    text: str
    members: list[Member]


@dataclasses.dataclass
class Header:
    path: str  # below include/
    types: list[Type] = dataclasses.field(default_factory=list)
    free: list[Member] = dataclasses.field(default_factory=list)

    @property
    def stem(self) -> str:
        return pathlib.PurePosixPath(self.path).stem

    @property
    def module(self) -> str:
        return self.path.partition("/")[0] if "/" in self.path else "joinery"


def place_of(node: Element) -> tuple[str, int]:
    """The file and the line of a declaration."""
    location = node.findall("location")[0]
    return location.attrib["file"], int(location.get("line", 0))


def is_listed(node: Element) -> bool:
    if node.get("prot") != "public":
        return False
    if node.get("kind") == "friend":
        return plain(node.find("argsstring")).startswith("(")
    return node.get("kind") in ("typedef", "enum", "variable", "function", "define")


def member_of(node: Element) -> Member:
    values = [f"- `{name_of(each)}`: {comment(each)}"
              for each in node.findall("enumvalue") if comment(each)]
    text = "\n".join([comment(node), "", *values]).strip()
    return Member(node.attrib["kind"], name_of(node), declarations.declaration(node), text)


def substituted(text: str, arguments: dict[str, str]) -> str:
    return re.sub(r"\w+", lambda word: arguments.get(word[0], word[0]), text)


class Reader:
    def __init__(self, folder: pathlib.Path) -> None:
        index = ElementTree.parse(folder / "index.xml").getroot()
        self.compounds = [
            ElementTree.parse(folder / f"{entry.attrib['refid']}.xml").getroot()[0]
            for entry in index.iter("compound")
            if entry.get("kind") in ("class", "struct", "concept", "namespace", "file")]
        self.by_name = {name_of(each): each for each in self.compounds}

    def detail_class(self, module: str, written: str) -> Element | None:
        """The class of a module's namespace detail that a declaration names."""
        name = written.partition("<")[0].rpartition("::")[2]
        return self.by_name.get(f"joinery::{module}::detail::{name}")

    def members(self, compound: Element, module: str) -> list[Member]:
        """Those of a class in the header's order, and then those that it inherits from detail/."""
        nodes = sorted(filter(is_listed, compound.iter("memberdef")), key=place_of)
        members = [member_of(node) for node in nodes]
        # For a using-declaration, Doxygen copies a base's member as the base has written it.
        if "Self" not in declarations.template_names(compound):
            itself = {"Self": name_of(compound).rpartition("::")[2]}
            for each in members:
                each.declaration = substituted(each.declaration, itself)
        for base in compound.findall("basecompoundref[@prot='public']"):
            shown = {each.declaration for each in members}
            members += [each for each in self.inherited(compound, plain(base), module)
                        if each.declaration not in shown]
        return members

    def inherited(self, compound: Element, base: str, module: str) -> list[Member]:
        """The members of a base, with its template arguments in place of their parameters."""
        found = self.detail_class(module, base) if re.search(r"detail|^causal", base) else None
        if found is None or found is compound or name_of(found).endswith("_store"):
            return []
        given = declarations.split_list(base.partition("<")[2].removesuffix(">"))
        arguments = dict(zip(declarations.template_names(found), given, strict=False))
        if "Self" in arguments:  # as a class names itself
            arguments["Self"] = arguments["Self"].partition("<")[0]
        constructor = name_of(found).rpartition("::")[2]
        return [dataclasses.replace(each, declaration=substituted(each.declaration, arguments))
                for each in self.members(found, module) if each.name.lstrip("~") != constructor]

    def type_of(self, compound: Element, module: str) -> Type:
        name = re.sub(r"^joinery::(\w+::)?", "", plain(compound.find("compoundname")))
        declared = f"{declarations.template_line(compound)}{compound.get('kind')} {name};"
        return Type(module, name, declared, comment(compound), self.members(compound, module))

    def free_member(self, node: Element, module: str) -> Member:
        """A member of a namespace. A function object is shown as the calls that it accepts."""
        member = member_of(node)
        written = plain(node.find("type"))
        found = self.detail_class(module, written) if written.endswith("_fn") else None
        if member.kind == "variable" and found is not None:
            member.kind = "call"
            member.declaration = "\n".join(
                declarations.call_of_object(each, member.name)
                for each in found.iter("memberdef")
                if name_of(each) == "operator()" and is_listed(each))
        return member

    def public_nodes(self) -> list[Element]:
        """The classes, the concepts, and the members of namespaces."""
        nodes: list[Element] = []
        for compound in self.compounds:
            if "::detail" in name_of(compound) or compound.get("prot") in ("private", "protected"):
                continue
            if compound.get("kind") in ("namespace", "file"):
                nodes += filter(is_listed, compound.findall("sectiondef/memberdef"))
            else:
                nodes.append(compound)
        return sorted(nodes, key=place_of)


def read(folder: pathlib.Path) -> list[Header]:
    """The public headers that declare anything, sorted by path."""
    reader = Reader(folder)
    headers: dict[str, Header] = {}
    for node in reader.public_nodes():
        file = place_of(node)[0]
        path = HOMES.get(file, file)
        if "/detail/" in path or path.startswith("containers/"):
            continue
        header = headers.setdefault(path, Header(path))
        if node.tag == "memberdef":
            header.free.append(reader.free_member(node, header.module))
        else:
            header.types.append(reader.type_of(node, header.module))
    return [headers[path] for path in sorted(headers)]
