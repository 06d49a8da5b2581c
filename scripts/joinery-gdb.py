# SPDX-License-Identifier: Apache-2.0
"""Lets gdb show Joinery's sets, maps, ordered trees, counters and registers by their values.

    (gdb) source scripts/joinery-gdb.py

It reads memory and calls nothing, so it works on core files. It needs the printers of libstdc++.
`print -raw-values -- x` shows the members.
"""
import importlib
import sys
from pathlib import Path
from typing import NamedTuple, Optional, Union

import gdb


def name_of(value):
    return (value.type.strip_typedefs().unqualified().tag or "").split("<")[0].split("::")[-1]


def base_of(value):
    return value[value.type.strip_typedefs().fields()[0]]


def items(value):
    """What a container, an optional or a unique_ptr of the standard library holds."""
    kind = name_of(value)
    if kind == "steady":
        return items(base_of(value))
    if kind == "boxed_optional":
        return items(value["held_"])
    if kind == "slot_column":
        return [plain(each) for each in items(value["slots_"])]
    if kind == "aside":
        return [value["held_"].dereference()] if value["held_"] else []
    if kind == "column":
        return [value["begin_"][i] for i in range(value["end_"] - value["begin_"])]
    if kind == "optional":
        payload = value["_M_payload"]
        return [payload["_M_payload"]["_M_value"]] if payload["_M_engaged"] else []
    found = [each for _, each in gdb.default_visualizer(value).children()]
    return [each.dereference() for each in found if each] if kind == "unique_ptr" else found


def plain(value):
    """The user's value inside of what holds it."""
    kind = name_of(value) if str(value.type.strip_typedefs().tag).startswith("joinery::") else ""
    if kind in ("boxed", "boxed_optional"):
        return items(value["held_"])[0]
    return value["held"] if kind == "unboxed" else value["value"] if kind == "content" else value


def entries(chunks):
    """The keys and values of an ordered_chunks."""
    slots = items(chunks["lone_"]) + items(chunks["flat_"])
    for tree in items(chunks["tree_"]):
        for twig in items(tree["twigs"]):
            for chunk in items(twig["chunks"]):
                slots += items(chunk)
    return [(plain(slot)["first"], plain(slot)["second"]) for slot in slots]


def paged(pages):
    """The values of a sorted_pages."""
    return [page["values"][i] for page in items(pages["pages_"]) for i in range(page["size"])]


def once(values):
    return list({each.format_string(max_elements=0): each for each in values}.values())


def elements(store):
    rows = [store["few_"]["only_"]] + items(store["few_"]["all_"])
    found = [plain(row["second"]) for row in rows if row["there"]]
    for body in items(store["body_"]):
        for chunk in items(body["chunks_"]["pool_"]):
            found += items(chunk["items"])
        for rest in items(body["scattered_"]):
            values = items(rest["values_"])
            found += [plain(values[int(each) >> 7]) for each in paged(rest["order_"])]
    return once(found)


def counts(counter):
    storage = counter["slots_"]["slots_"]
    if storage["room_"] == 0:
        return paged(storage["at_"]["many"])
    column = storage["at_"]["few"]["counts"]
    if storage["room_"] != column.type.range()[1] + 1:
        column = storage["at_"]["block"]["counts"]
    return [column[i] for i in range(storage["size_"])]


def payloads(store):
    return [plain(each) for each in items(store["payloads_"])[1::2]]


def written(register):
    return [cell["value"] for cell in items(register["cell_"])]


def unexpired(value: gdb.Value) -> list[tuple[gdb.Value, gdb.Value]]:
    """The keys and values of an expiring_map that its horizon does not hide."""
    writes = value["writes_"]
    oldest = int(writes["horizon_"]) - int(value.type.strip_typedefs().template_argument(2))
    return [(key, held) for key, write in entries(writes["cells_"]["values_"])
            for cell in items(write["written"]["cell_"])
            if (int(cell["stamp"]) >> 16) - int(write["early_ms"]) >= oldest
            for held in items(cell["value"])]


class Placement(NamedTuple):
    """Where a node of an ordered_tree was put."""

    rank: tuple[int, int, int]  # the turn and the dot; the greatest wins
    position: bytes
    node: gdb.Value
    parent: Optional[str]


def text_of(value: gdb.Value) -> str:
    return str(value.format_string(max_elements=0))


def winning_placement(node: gdb.Value, dots: gdb.Value) -> Optional[Placement]:
    """None if the node does not exist."""
    flat = items(dots["payloads_"])
    exists, rivals = False, []
    for dot, held in zip(flat[::2], flat[1::2]):
        if held["turn"] == 0:
            exists = True
            continue
        rank = (int(held["turn"]), int(dot["replica"]["value"]), int(dot["counter"]))
        position = gdb.selected_inferior().read_memory(
            held["position"]["_M_dataplus"]["_M_p"], int(held["position"]["_M_string_length"]))
        parent = next((text_of(each) for each in items(held["parent"])), None)
        rivals.append(Placement(rank, bytes(position), node, parent))
    return max(rivals, key=lambda each: each.rank) if exists and rivals else None


def ring_tops(places: dict[str, Placement]) -> set[str]:
    """The nodes that stand at the top because their parents close a ring."""
    tops: set[str] = set()
    visited: set[str] = set()
    for start in places:
        path: list[str] = []
        at: Optional[str] = start
        while at is not None and at in places and at not in visited:
            visited.add(at)
            path.append(at)
            at = places[at].parent
        if at is not None and at in path:
            tops.add(max(path[path.index(at):], key=lambda name: places[name].rank))
    return tops


def outline(store: gdb.Value) -> list[tuple[gdb.Value, Union[gdb.Value, str]]]:
    """The nodes of an ordered_tree with their parents, depth first. Its index may not exist."""
    places = {text_of(node): place for node, dots in entries(store["dots_"]["stores_"])
              if (place := winning_placement(node, dots))}
    tops = ring_tops(places)
    children: dict[Optional[str], list[str]] = {}
    for name in sorted(places, key=lambda name: places[name].position):
        children.setdefault(None if name in tops else places[name].parent, []).append(name)
    shown = []
    waiting: list[tuple[str, Union[gdb.Value, str]]]
    waiting = [(name, "top") for name in reversed(children.get(None, []))]
    while waiting:
        name, parent = waiting.pop()
        node = places[name].node
        shown.append((node, parent))
        waiting += [(child, node) for child in reversed(children.get(name, []))]
    return shown


NUMBERS = {
    "g_counter": lambda x: sum(int(each) for each in counts(x)),
    "pn_counter": lambda x: sum(int(each["up"]) - int(each["down"]) for each in counts(x)),
}
SETS = {
    "g_set": lambda x: items(x["elements_"]),
    "two_p_set": lambda x: [key for key, life in entries(x["lives_"]["values_"])
                            if str(life["at"]).endswith("present")],
    "element_store": elements,
    "rw_set_marks": lambda x: [key for key, marks in entries(x["stores_"])
                               if all(mark["present"] for mark in payloads(marks))],
    "mv_register_values": lambda x: once(payloads(x)),
    "lww_register": written,
}
MAPS = {
    "g_map": lambda x: entries(x["values_"]),
    "lww_map": lambda x: [(key, value) for key, cell in entries(x["cells_"]["values_"])
                          for value in items(written(cell)[0])],
    "expiring_map": unexpired,
    "or_map_values": lambda x: entries(x["stores_"]),
    "ordered_tree_nodes": outline,
}
# A causal type is shown as its store, which also stands for it in an or_map.
STORES = {"or_set": "element_store", "rw_set": "rw_set_marks",
          "mv_register": "mv_register_values", "or_map": "or_map_values",
          "ordered_tree": "ordered_tree_nodes"}


class Printer:
    def __init__(self, title, hint=None, values=()):
        self._title, self._hint, self._values = title, hint, values

    def to_string(self):
        return self._title

    def display_hint(self):
        return self._hint

    def children(self):
        return ((str(i), each) for i, each in enumerate(self._values))


def load_standard_printers() -> None:
    """gdb loads them with the system's libstdc++, but not with a static one or conda's."""
    folder = Path("/usr/share/gcc/python")
    if "libstdcxx" not in sys.modules and (folder / "libstdcxx").is_dir():
        sys.path.append(str(folder))
        importlib.import_module("libstdcxx.v6").register_libstdcxx_printers(None)


def printer_of(value):
    if not str(value.type.strip_typedefs().unqualified().tag).startswith("joinery::crdt::"):
        return None
    load_standard_printers()
    kind = name_of(value)
    if kind in STORES:
        kind, value = STORES[kind], value["store_"]
    title = {store: name for name, store in STORES.items()}.get(kind, kind)
    if kind in NUMBERS:
        return Printer(f"{title} {NUMBERS[kind](value)}")
    if kind in SETS:
        found = SETS[kind](value)
        return Printer(f"{title} of {len(found)}", "array", found)
    if kind in MAPS:
        found = MAPS[kind](value)
        return Printer(f"{title} of {len(found)}", "map", [x for pair in found for x in pair])
    return None


gdb.pretty_printers.append(printer_of)
