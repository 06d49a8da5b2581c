# SPDX-License-Identifier: Apache-2.0
"""Judges what clients have seen of nodes that answer Maelstrom's workloads.

A history is a list of operations in the order of their requests. It has parts; each ends when all nodes
have been connected for a while, with a read at every node (is_final). These reads must be equal, and have
what was acknowledged. What the network lost on the way may have happened or not; so may what a node had
acknowledged that was killed in the same part.
"""
from dataclasses import dataclass

# workload -> operation -> type and field of its request, field of its answer
FORMS = {
    "echo": {"echo": ("echo", "echo", "echo")},
    "unique-ids": {"generate": ("generate", None, "id")},
    "broadcast": {"add": ("broadcast", "message", None), "read": ("read", None, "messages")},
    "g-set": {"add": ("add", "element", None), "read": ("read", None, "value")},
    "g-counter": {"add": ("add", "delta", None), "read": ("read", None, "value")},
    "pn-counter": {"add": ("add", "delta", None), "read": ("read", None, "value")},
}


@dataclass
class operation:
    node: str  # which process: a node that starts again is another one
    what: str  # as in FORMS, or "kill"
    value: object = None
    is_final: bool = False
    is_lost: bool = False  # the network has lost the request or the answer
    answer: dict = None  # the body

    def __str__(self):
        return f"{self.what} {'' if self.value is None else self.value} at {self.node}"


def check(workload, history):
    """Returns what is wrong, as pairs of a name and an explanation."""
    wrong = list(check_answers(workload, history))
    if wrong:
        return wrong
    if workload == "echo":
        return [("other echo", f"{each}: {each.answer}") for each in history
                if each.answer and each.answer["echo"] != each.value]
    if workload == "unique-ids":
        return list(check_ids(history))
    judge = check_set if workload in ("broadcast", "g-set") else check_counter
    agreed = None
    for part in parts(history):
        found, agreed = judge(part, agreed, FORMS[workload]["read"][2])
        wrong += found
    return wrong


def check_answers(workload, history):
    for each in history:
        if each.what == "kill" or each.is_lost:
            continue
        kind, _, field = FORMS[workload][each.what]
        if each.answer is None:
            yield "no answer", str(each)
        elif each.answer["type"] == "error":
            yield "error", f"{each}: {each.answer}"
        elif (each.answer["type"] != kind + "_ok" or
              set(each.answer) - {"msg_id"} != {"type", "in_reply_to"} | ({field} - {None})):
            yield "wrong form", f"{each}: {each.answer}"


def check_ids(history):
    known = {}
    for each in history:
        if each.answer:
            other = known.setdefault(str(each.answer["id"]), each)
            if other is not each:
                yield "id twice", f"{each}, {other}: {each.answer['id']}"


def parts(history):
    """Each with the operations before its final reads, and these."""
    before, final = [], []
    for each in history:
        if final and not each.is_final:
            yield before, final
            before, final = [], []
        (final if each.is_final else before).append(each)
    yield before, final


def outcomes(before):
    """The adds that must have happened, and those that may have."""
    killed = {each.node for each in before if each.what == "kill"}
    adds = [each for each in before if each.what == "add"]
    sure = [each.value for each in adds if each.answer and each.node not in killed]
    return sure, [each.value for each in adds if not each.answer or each.node in killed]


def check_set(part, agreed, field):
    before, final = part
    agreed = agreed or set()
    wrong = []
    tried = set(agreed)
    shown = {}  # node -> what it has shown or acknowledged
    for each in before + final:
        had = shown.setdefault(each.node, set())
        if each.what == "add":
            tried.add(each.value)
            if each.answer:
                had.add(each.value)
        if each.what != "read" or not each.answer:
            continue
        now = set(each.answer[field])
        if len(now) < len(each.answer[field]):
            wrong.append(("element twice", f"{each}: {each.answer[field]}"))
        if now - tried:
            wrong.append(("never added", f"{each}: {now - tried}"))
        if had - now:
            wrong.append(("forgotten", f"{each}: {had - now}"))
        had |= now
    sure, _ = outcomes(before)
    for each in final:
        missing = (agreed | set(sure)) - set(each.answer[field])
        if missing:
            wrong.append(("lost", f"{each}: {missing}"))
    reads = [set(each.answer[field]) for each in final]
    wrong += [("unequal", f"{each}: {read ^ reads[0]}")
              for each, read in zip(final, reads) if read != reads[0]]
    return wrong, reads[0] if reads else agreed


def check_counter(part, agreed, field):
    before, final = part
    old_nodes = {each.node for each in before} if agreed is None else agreed[1]
    agreed = 0 if agreed is None else agreed[0]
    wrong = []
    # A node that was there from the start has counted its own adds, and any of the others'.
    for number, each in enumerate(before):
        if each.what != "read" or not each.answer or each.node not in old_nodes:
            continue
        adds = [x for x in before[:number] if x.what == "add"]
        own = agreed + sum(x.value for x in adds if x.answer and x.node == each.node)
        others = [x.value for x in adds if not x.answer or x.node != each.node]
        least, most = (own + sum(pick(x, 0) for x in others) for pick in (min, max))
        if not least <= each.answer[field] <= most:
            wrong.append(("impossible", f"{each}: {each.answer[field]}, not {least} to {most}"))
    sure, unsure = outcomes(before)
    possible = {agreed + sum(sure)}
    for value in unsure:
        possible |= {total + value for total in possible}
    reads = [each.answer[field] for each in final]
    wrong += [("wrong total", f"{each}: {read}, not one of {len(possible)} sums from "
                              f"{min(possible)} to {max(possible)}")
              for each, read in zip(final, reads) if read not in possible]
    wrong += [("unequal", f"{each}: {read}, not {reads[0]}")
              for each, read in zip(final, reads) if read != reads[0]]
    return wrong, (reads[0] if reads else agreed, {each.node for each in final})
