# SPDX-License-Identifier: Apache-2.0
"""A page for each public header, from what Doxygen has read: its types and functions, with their
comments."""
import re
import textwrap
import xml.etree.ElementTree as ElementTree

members = ("typedef", "enum", "variable", "function", "define")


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


def described(compound):
    """A class or a concept."""
    name = re.sub(r"^joinery::(\w+::)?", "", compound.findtext("compoundname"))
    kind = compound.get("kind")
    if kind == "concept":
        given = plain(compound.find("initializer")).partition("concept ")[0]
        return f"## {name}\n\n{code([f'{given}concept {name};'])}{comment(compound)}\n\n"
    public = [m for m in compound.iter("memberdef") if m.get("prot") == "public"
              and m.get("kind") in members and not m.findtext("name").startswith("schema_")]
    return (f"## {name}\n\n{code([template(compound) + f'{kind} {name};'])}{comment(compound)}\n\n"
            + listed(public))


def pages(folder):
    """The text of each header's page, by the header's path."""
    headers = {}
    kinds = {"class", "struct", "concept", "namespace", "file"}
    for entry in ElementTree.parse(folder / "index.xml").getroot().iter("compound"):
        if entry.get("kind") not in kinds:
            continue
        compound = ElementTree.parse(folder / (entry.get("refid") + ".xml")).getroot()[0]
        if entry.get("kind") in ("namespace", "file"):
            for member in compound.findall("sectiondef/memberdef"):
                if member.get("kind") in members:
                    file = member.find("location").get("file")
                    headers.setdefault(file, ([], []))[1].append(member)
        else:
            file = compound.find("location").get("file")
            headers.setdefault(file, ([], []))[0].append(compound)
    texts = {}
    for file, (compounds, free) in headers.items():
        compounds.sort(key=lambda each: int(each.find("location").get("line")))
        free.sort(key=lambda each: int(each.find("location").get("line")))
        name = file.rpartition("/")[2].removesuffix(".hpp")
        texts[file] = (f"# {name}\n\n{code([f'#include <joinery/{file}>'])}"
                       + "".join(map(described, compounds))
                       + ("## Functions and names\n\n" if compounds and free else "")
                       + listed(free))
    return texts
