# SPDX-License-Identifier: Apache-2.0
"""Decides what the reference shows: hides the library's hooks, and gives members without a comment
their text from texts.toml."""
import collections
import pathlib
import re
import sys
import tomllib

from api import Header, Member, Type

# What a CRDT has for the library. crdt/entries.hpp and docs/internals/engine.md describe these.
HOOKS = set("""
    follow_clock was_expire_called
    answer cancelled causal changes context_part explains extend_delta fields_of find_overruling
    footprint for_each_entry fragment has_floor held list_edits locates map_values max_stamp
    merge_made merge_moved next_piece own_entries read removes renamed rewind_stamps spelled split
    store touched widens write write_piece write_short writes_short""".split())
# Other classes use some of those names for calls of their own. Only one with hooks has these.
SIGNS_OF_HOOKS = {"for_each_entry", "explains", "locates", "widens"}
HIDDEN_TYPES = {"row_map::hana_accessors_impl"}
HIDDEN_FRIENDS = {"shown_spans"}

Texts = dict[str, str]


def read_tables() -> dict[str, Texts]:
    """The texts for each class or header. A table's name may list several of those."""
    tables: dict[str, Texts] = {}
    file = pathlib.Path(__file__).with_name("texts.toml")
    for owners, texts in tomllib.loads(file.read_text()).items():
        for owner in owners.split():
            tables.setdefault(owner, {}).update(texts)
    return tables


TABLES = read_tables()


def is_crdt(owner: Type) -> bool:
    own_merge = f"bool merge(const {owner.name}&"
    return any(each.declaration.startswith(own_merge) for each in owner.members)


def is_encodable(owner: Type) -> bool:
    writes = ("void write(wire::writer&", "void write(writer&")
    return any(each.declaration.startswith(writes) for each in owner.members)


def is_boilerplate(member: Member, owner: Type) -> bool:
    """A destructor, or a special member of a CRDT, all of which are regular types."""
    if member.text:
        return False
    if member.name.startswith("~"):
        return True
    name = owner.name
    special = (f"{name}()", f"{name}(const {name}&", f"{name}({name}&&", f"{name}& operator=")
    return is_crdt(owner) and member.declaration.startswith(special)


def hide_hooks(owner: Type) -> None:
    has_hooks = any(each.name in SIGNS_OF_HOOKS for each in owner.members)
    owner.members = [
        each for each in owner.members
        if not (has_hooks and each.name in HOOKS)
        and each.name not in HIDDEN_FRIENDS
        and not each.name.startswith("schema_")
        and not is_boilerplate(each, owner)]


def shares_text(first: Member, second: Member) -> bool:
    """Whether a member without a comment belongs to the one before it: end() to begin(), and an
    overload to one that has the same parameters or no comment either."""
    if second.text or second.kind not in ("function", "friend"):
        return False
    if first.name != second.name:
        return (first.name, second.name) == ("begin", "end")
    parameters = {tuple(re.findall(r"\(.*\)", each.declaration)) for each in (first, second)}
    return not first.text or len(parameters) == 1


def joined_overloads(members: list[Member]) -> list[Member]:
    joined: list[Member] = []
    for each in members:
        if joined and shares_text(joined[-1], each):
            joined[-1].declaration += f"\n{each.declaration}"
        else:
            joined.append(each)
    return joined


def fill(members: list[Member], own: Texts, others: list[Texts], where: str) -> None:
    """A comment in the header goes first, then the owner's table, then the other tables."""
    for stale in own.keys() - {each.name for each in members} - {"like"}:
        print(f"WARNING: texts.toml describes {stale}, which {where} lacks", file=sys.stderr)
    texts = collections.ChainMap(own, *others)
    for each in members:
        each.text = each.text or texts.get(each.name, "").strip()


def describe(owner: Type, types: dict[str, Type]) -> None:
    key = f"{owner.module}::{owner.name}"
    own = TABLES.get(key, {})
    others = [TABLES["any_crdt"]] if is_crdt(owner) else []
    if is_encodable(owner):
        others.append(TABLES["any_encodable"])
    if "like" in own:
        model = types[own["like"]]
        describe(model, types)
        others.insert(0, {each.name: each.text for each in reversed(model.members) if each.text})
    fill(owner.members, own, others, key)
    # Most structs have an ==, which needs no entry.
    owner.members = [each for each in owner.members if each.text or each.kind != "friend"]


def edit(headers: list[Header]) -> None:
    for header in headers:
        header.types = [each for each in header.types if each.name not in HIDDEN_TYPES]
        header.free = joined_overloads(header.free)
        fill(header.free, TABLES.get(header.path, {}), [], header.path)
        for owner in header.types:
            hide_hooks(owner)
            owner.members = joined_overloads(owner.members)
    types = {f"{each.module}::{each.name}": each for header in headers for each in header.types}
    for header in headers:
        for owner in header.types:
            describe(owner, types)
    for stale in TABLES.keys() - types.keys() - {each.path for each in headers}:
        if not stale.startswith("any_"):
            print(f"WARNING: texts.toml describes {stale}, which does not exist", file=sys.stderr)
