# SPDX-License-Identifier: Apache-2.0
"""Turns the declarations in Doxygen's XML back into C++."""
import re
import textwrap
from xml.etree.ElementTree import Element

WIDTH = 100


def name_of(node: Element) -> str:
    """The name of a member, or the qualified name of a class."""
    return node.findtext("name") or node.findtext("compoundname") or ""


def plain(node: Element | None) -> str:
    """A piece of C++, spaced as in the headers."""
    text = "" if node is None else re.sub(r"\s+", " ", "".join(node.itertext()))
    text = re.sub(r"(?<=[\w>]) ([&*]+)(?=\w)", r"\1 ", text)
    text = re.sub(r"(?<=[\w>]) ([&*]+)(?=[,)=.>]| >| ?$)", r"\1", text)
    text = re.sub(r"(\d) '(\d)", r"\1'\2", text)  # Doxygen takes 10'000 for a character
    text = re.sub(r"(?<![=!<>]) ?=(?!=) ?", " = ", text)
    text = re.sub(r"(?<!<)< ", "<", text).replace(" >", ">")
    return re.sub(r" <<(?=\w)", " << ", text).strip()


def split_list(text: str) -> list[str]:
    """Splits at the commas that no bracket encloses."""
    items, depth = [""], 0
    for token in re.findall(r" << |->|.", text):
        depth += (token in ("<", "(", "{")) - (token in (">", ")", "}"))
        if token == "," and depth == 0:
            items.append("")
        else:
            items[-1] += token
    return [item.strip() for item in items]


def template_names(node: Element) -> list[str]:
    """The names of the template parameters."""
    return [each.findtext("declname") or plain(each.find("type")).rpartition(" ")[2]
            for each in node.findall("templateparamlist/param")]


def template_line(node: Element) -> str:
    if node.find("templateparamlist") is None:
        return ""
    parameters = []
    for each in node.findall("templateparamlist/param"):
        declared = f"{plain(each.find('type'))} {each.findtext('declname', '')}".strip()
        default = plain(each.find("defval"))
        parameters.append(f"{declared} = {default}" if default else declared)
    return f"template <{', '.join(parameters)}>\n"


def wrapped(start: str, arguments: str) -> str:
    """A function's declaration. A long one is broken between parameters."""
    indent = " " * (len(start) + 1 if len(start) < WIDTH // 2 else 4)
    first, *others = split_list(arguments.removeprefix("("))
    lines = [f"{start}({first}"]
    for parameter in others:
        if len(f"{lines[-1]}, {parameter};") <= WIDTH:
            lines[-1] += f", {parameter}"
        else:
            lines[-1] += ","
            lines.append(indent + parameter)
    return "\n".join(lines)


def typed(member: Element, name: str) -> str:
    """The specifiers and the type of a function or a variable, and then the name."""
    words = plain(member.find("type")).split()
    specifiers = [each for each in ("static", "explicit")
                  if member.get(each) == "yes" and each not in words]
    if member.get("kind") == "friend" and "friend" not in words:
        specifiers.append("friend")
    return " ".join([*specifiers, *words, name])


def function(member: Element) -> str:
    start = typed(member, name_of(member))
    return f"{template_line(member)}{wrapped(start, plain(member.find('argsstring')))};"


def call_of_object(operator: Element, name: str) -> str:
    """The operator() of a function object, written as a function with the object's name."""
    arguments = plain(operator.find("argsstring")).removesuffix(" const")
    return f"{template_line(operator)}{wrapped(typed(operator, name), arguments)};"


def variable(member: Element) -> str:
    initial = plain(member.find("initializer"))
    if len(initial) >= 40:
        initial = ""
    space = " " if initial.startswith("=") else ""
    return f"{template_line(member)}{typed(member, name_of(member))}{space}{initial};"


def declaration(member: Element) -> str:
    """That of anything but a class or a concept."""
    kind, name = member.get("kind"), name_of(member)
    if kind == "define":
        given = [each.findtext("defname", "") for each in member.findall("param")]
        return f"#define {name}" + (f"({', '.join(given)})" if given else "")
    if kind == "enum":
        values = ", ".join(name_of(each) for each in member.findall("enumvalue"))
        return textwrap.fill(f"enum class {name} {{ {values} }};", WIDTH, subsequent_indent="    ")
    if kind == "typedef":
        return f"{template_line(member)}using {name} = {plain(member.find('type'))};"
    return variable(member) if kind == "variable" else function(member)
