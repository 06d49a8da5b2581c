# SPDX-License-Identifier: Apache-2.0
"""A page for each public header, from what Doxygen has read: its types and functions, with their
comments."""
import re
import textwrap
import xml.etree.ElementTree as ElementTree

members = ("typedef", "enum", "variable", "function", "define")

# What every CRDT has for the engine; crdt/entries.hpp describes it once.
replication = set("""for_each_entry touched changes cancelled fragment held answer context_part
    removes split renamed footprint explains extend_delta merge_packed widens fields_of own_entries
    write read store""".split())

# The public header for names that stand in one of detail/.
homes = {
    "crdt/detail/causal/dot_set.hpp": "crdt/dot_store.hpp",
    "crdt/detail/value/element.hpp": "crdt/lattice.hpp",
    "crdt/detail/sequence/text_reading.hpp": "crdt/text.hpp",
}


def text_of(node):
    """Paragraphs of a comment as Markdown."""
    if node is None:
        return ""
    tail = node.tail or ""
    if node.tag == "computeroutput":
        return f"`{''.join(node.itertext())}`{tail}"
    if node.tag == "verbatim":
        return f"\n\n```cpp\n{node.text.strip(chr(10))}\n```\n\n{tail}"
    inner = escaped(node.text) + "".join(text_of(each) for each in node)
    if node.tag == "title":
        return f"**{inner.strip()}** "
    if node.tag == "simplesect":
        return f"\n\n{inner.strip()}\n\n{tail.strip()}"
    if node.tag == "listitem":
        return f"\n- {inner.strip()}"
    if node.tag == "ndash":
        return f"–{escaped(tail)}"
    if node.tag == "para":
        return f"{inner.strip()}\n\n"
    return inner + escaped(tail)


def escaped(text):
    return re.sub(r"([*_<>\\`\[\]])", r"\\\1", re.sub(r"\s+", " ", text or ""))


def unescaped(text):
    return re.sub(r"\\(.)", r"\1", text)


def comment(node):
    both = text_of(node.find("briefdescription")) + text_of(node.find("detaileddescription"))
    return re.sub(r"\n{3,}", "\n\n", both).strip()


def plain(node):
    text = "" if node is None else re.sub(r"\s+", " ", "".join(node.itertext())).strip()
    text = re.sub(r"(?<=[\w>]) ([&*]+)(?=\w|$)", r"\1 ", text)
    text = re.sub(r"(\d) '(\d)", r"\1'\2", text)  # Doxygen takes 10'000 for a character
    return text.replace("< ", "<").replace(" >", ">")


def template(node):
    parameters = node.find("templateparamlist")
    if parameters is None:
        return ""
    each = [" ".join(filter(None, (plain(p.find("type")), p.findtext("declname")))) +
            (f" = {plain(p.find('defval'))}" if p.find("defval") is not None else "")
            for p in parameters]
    return f"template <{', '.join(each)}>\n"


def signature(member):
    kind, name = member.get("kind"), member.findtext("name")
    if kind == "define":
        given = [p.findtext("defname") for p in member.findall("param")]
        return f"#define {name}" + (f"({', '.join(given)})" if given else "")
    if kind == "enum":
        values = ", ".join(each.findtext("name") for each in member.findall("enumvalue"))
        return textwrap.fill(f"enum class {name} {{ {values} }};", 90, subsequent_indent="    ")
    if kind == "typedef":
        return f"{template(member)}using {name} = {plain(member.find('type'))};"
    static = "static " if member.get("static") == "yes" and "static" not in plain(
        member.find("type")) else ""
    first = f"{template(member)}{static}{plain(member.find('type'))} {name}".replace("\n ", "\n")
    if kind == "function":
        return f"{first.strip()}{plain(member.find('argsstring'))};"
    initial = plain(member.find("initializer"))
    return f"{first.strip()}{' ' + initial if 0 < len(initial) < 40 else ''};"


def listed(all_members):
    """Members without a comment stand in one block, and so do variables with a short one."""
    out, block = "", []
    for member in all_members:
        said = comment(member)
        values = "".join(f"- `{each.findtext('name')}`: {comment(each)}\n"
                         for each in member.findall("enumvalue") if comment(each))
        if member.get("kind") == "variable" and len(said) < 60 and "\n" not in said:
            block.append(signature(member) + (f" // {unescaped(said)}" if said else ""))
        elif said or values:
            out += code(block) + code([signature(member)]) + f"{said}\n\n{values}\n"
            block = []
        else:
            block.append(signature(member))
    return out + code(block)


def code(lines):
    return "```cpp\n" + "\n".join(lines) + "\n```\n\n" if lines else ""


def public_members(compound, classes):
    """Those of a class, and those that it inherits from classes of detail/."""
    own = [m for m in compound.iter("memberdef") if m.get("prot") == "public"
           and m.get("kind") in members and not m.findtext("name").startswith("schema_")]
    for base in compound.findall("basecompoundref"):
        name = plain(base).partition("<")[0].rpartition("::")[2]
        if base.get("prot") != "public" or not re.search(r"detail|^causal", plain(base)):
            continue
        module = compound.findtext("compoundname").split("::")[1]
        found = classes.get(f"joinery::{module}::detail::{name}")
        if found is not None and found is not compound and not name.endswith("_store"):
            shown = set(map(signature, own))
            own += [m for m in public_members(found, classes)
                    if m.findtext("name") != name and signature(m) not in shown]
    return own


def described(compound, classes):
    """A class or a concept."""
    name = re.sub(r"^joinery::(\w+::)?", "", compound.findtext("compoundname"))
    kind = compound.get("kind")
    if kind == "concept":
        given = plain(compound.find("initializer")).partition("concept ")[0]
        return f"## {name}\n\n{code([f'{given}concept {name};'])}{comment(compound)}\n\n"
    public = public_members(compound, classes)
    if any(m.findtext("name") in ("for_each_entry", "explains") for m in public):
        public = [m for m in public if m.findtext("name") not in replication]
    return (f"## {name}\n\n{code([template(compound) + f'{kind} {name};'])}{comment(compound)}\n\n"
            + listed(public))


def pages(folder):
    """The text of each header's page, by the header's path."""
    kinds = {"class", "struct", "concept", "namespace", "file"}
    everything = [ElementTree.parse(folder / (entry.get("refid") + ".xml")).getroot()[0]
                  for entry in ElementTree.parse(folder / "index.xml").getroot().iter("compound")
                  if entry.get("kind") in kinds]
    classes = {each.findtext("compoundname"): each for each in everything}
    headers = {}

    def add(node, column):
        file = node.find("location").get("file")
        file = homes.get(file, file)
        if "/detail/" not in file:
            headers.setdefault(file, ([], []))[column].append(node)

    for compound in everything:
        if "::detail" in compound.findtext("compoundname") or compound.get("prot") == "private":
            continue
        if compound.get("kind") in ("namespace", "file"):
            for member in compound.findall("sectiondef/memberdef"):
                if member.get("kind") in members:
                    add(member, 1)
        else:
            add(compound, 0)
    texts = {}
    for file, (compounds, free) in headers.items():
        compounds.sort(key=lambda each: int(each.find("location").get("line")))
        free.sort(key=lambda each: int(each.find("location").get("line")))
        name = file.rpartition("/")[2].removesuffix(".hpp")
        texts[file] = (f"# {name}\n\n{code([f'#include <joinery/{file}>'])}"
                       + "".join(described(each, classes) for each in compounds)
                       + ("## Functions and names\n\n" if compounds and free else "")
                       + listed(free))
    return texts
