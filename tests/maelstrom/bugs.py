# SPDX-License-Identifier: Apache-2.0
"""For each thing that the checker finds, a bug that makes it happen between a client and its node."""


class bug:
    """What the node gets instead of a request, and the client instead of an answer."""

    def __init__(self, finding, workload, request=None, answer=None):
        self.finding, self.workload = finding, workload
        self.request = request or (lambda op, body: body)
        self.answer = answer or (lambda op, body, history: body)


def reads(field, change, when=lambda op: True):
    """Changes what reads show."""
    def answer(op, body, history):
        if op.what != "read" or not when(op):
            return body
        return body | {field: change(body[field], history)}
    return answer


def is_mid_run(op):
    return not op.is_final


def is_of_first(op):
    return op.is_final and op.node.startswith("n1,")


def lost_values(history):
    return [op.value for op in history if op.what == "add" and op.is_lost]


BUGS = (
    bug("no answer", "echo", answer=lambda op, body, history: None),
    bug("error", "g-set", request=lambda op, body: body | {"type": "unheard of"}),
    bug("wrong form", "pn-counter", answer=lambda op, body, history: body | {"more": 1}),
    bug("other echo", "echo", answer=lambda op, body, history: body | {"echo": body["echo"][1:]}),
    bug("id twice", "unique-ids", answer=lambda op, body, history: body | {"id": body["id"][-1]}),
    bug("element twice", "g-set", answer=reads("value", lambda all, _: all + all[:1])),
    bug("never added", "broadcast", answer=reads("messages", lambda all, _: all + [-1])),
    bug("forgotten", "broadcast", answer=reads("messages", lambda all, _: all[1:], is_mid_run)),
    # Acknowledged, but the node was asked for something else.
    bug("lost", "broadcast",
        request=lambda op, body: body | {"type": "topology"} if op.value == 3 else body,
        answer=lambda op, body, history: body | {"type": body["type"].replace("topology", "broadcast")}),
    bug("unequal", "g-set",
        answer=reads("value", lambda all, history: sorted({*all, *lost_values(history)}), is_of_first)),
    bug("unequal", "pn-counter",
        answer=reads("value", lambda total, history: total + sum(lost_values(history)), is_of_first)),
    bug("impossible", "g-counter", answer=reads("value", lambda total, _: total + 1000, is_mid_run)),
    bug("wrong total", "g-counter",
        request=lambda op, body: body | {"delta": 5} if op.value == 4 else body),
)
