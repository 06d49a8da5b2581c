# SPDX-License-Identifier: Apache-2.0
"""Writes Markdown, and turns the comments in Doxygen's XML into it."""
import re
import textwrap
from xml.etree.ElementTree import Element


def code(text: str, language: str = "cpp") -> str:
    return f"```{language}\n{text}\n```\n\n"


def escaped(text: str | None) -> str:
    return re.sub(r"([*_<>\\`\[\]])", r"\\\1", re.sub(r"\s+", " ", text or ""))


def unescaped(text: str) -> str:
    return re.sub(r"\\(.)", r"\1", text)


def slug(heading: str) -> str:
    """The anchor that GitHub and MyST give to a heading."""
    return re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")


def indented_block(text: str) -> str:
    """Comments indent both code and tables. Only code has a line that ends as a statement does."""
    is_code = re.search(r"[;{]( *//.*)?$", text, re.MULTILINE)
    return code(textwrap.dedent(text).strip("\n").rstrip(), "cpp" if is_code else "text")


def text_of(node: Element) -> str:
    """A part of a comment, and the text that follows it."""
    tail = escaped(node.tail)
    if node.tag == "computeroutput":
        return f"`{''.join(node.itertext())}`{tail}"
    if node.tag == "verbatim":
        return f"\n\n{indented_block(node.text or '')}{tail.lstrip()}"
    inner = escaped(node.text) + "".join(text_of(each) for each in node)
    if node.tag == "title":
        return f"**{inner.strip()}:** "
    if node.tag == "bold":
        return f"**{inner.strip()}**{tail}"
    if node.tag == "simplesect":
        return f"\n\n{inner.strip()}\n\n{tail.lstrip()}"
    if node.tag == "listitem":
        return f"\n- {inner.strip()}"
    if node.tag == "ndash":
        return f"–{tail}"
    if node.tag == "para":
        return f"{inner.strip()}\n\n"
    return inner + tail


def comment(node: Element) -> str:
    """The comment of a declaration, or an empty string."""
    parts = node.findall("briefdescription") + node.findall("detaileddescription")
    text = "\n\n".join(text_of(part).strip() for part in parts)
    return re.sub(r" *\n\n\s*\n", "\n\n", text).strip()
