# SPDX-License-Identifier: Apache-2.0
"""Plays Maelstrom for examples/13_maelstrom.cpp: processes, the network between them, and its clients.

Time is told to the nodes in steps, so that a seed decides everything, and seconds take milliseconds.
"""
import heapq
import json
import os
import subprocess
import time
from collections import Counter, defaultdict

from checker import FORMS, operation

STEP = 0.05  # seconds
MOST = 20  # messages that a node gets in a step: they fit its pipe, so that nobody waits for it


class broken(Exception):
    """A node has ended, or has said what Maelstrom would not take."""


class node:
    """A running process, which is told the time."""

    options = ("--step",)

    def __init__(self, program, workload, name, life):
        self.name = name
        self.life = f"{name}, life {life}"
        self.pipe = subprocess.Popen([program, workload, *self.options], stdin=subprocess.PIPE,
                                     stdout=subprocess.PIPE)

    def write(self, lines):
        try:
            self.pipe.stdin.write(b"".join(lines))
            self.pipe.stdin.flush()
        except BrokenPipeError:
            self.ended()

    def tell(self, now, lines):
        """Gives it messages, and then the time."""
        body = {"type": "tick", "msg_id": 0, "now": int(now * 1e9)}
        tick = {"src": "clock", "dest": self.name, "body": body}
        self.write([*lines, json.dumps(tick).encode() + b"\n"])

    def hear(self):
        """What it has said, up to its answer to the time."""
        for line in self.pipe.stdout:
            if b'"tick_ok"' in line:
                return
            yield self.read(line)
        self.ended()

    def read(self, line):
        message = json.loads(line)
        if message["src"] != self.name:
            raise broken(f"{self.life} speaks for another node: {line}")
        return message, line

    def ended(self):
        raise broken(f"{self.life} has ended with {self.pipe.wait()}")

    def kill(self):
        self.pipe.kill()
        self.pipe.communicate()


class clocked_node(node):
    """A running process that has a clock of its own, as with Maelstrom."""

    options = ()

    def __init__(self, *given):
        super().__init__(*given)
        os.set_blocking(self.pipe.stdout.fileno(), False)
        self.begun = b""

    def tell(self, now, lines):
        self.write(lines)
        time.sleep(STEP / 10)

    def hear(self):
        try:
            said = os.read(self.pipe.stdout.fileno(), 1 << 20)
        except BlockingIOError:
            return
        if not said:
            self.ended()
        *lines, self.begun = (self.begun + said).split(b"\n")
        for line in lines:
            yield self.read(line + b"\n")


class network:
    """Nodes n1, n2, … and what clients have asked them."""

    def __init__(self, program, workload, chance, count, bug=None, kind=node):
        self.program, self.workload, self.chance, self.bug = program, workload, chance, bug
        self.kind = kind
        self.names = [f"n{i + 1}" for i in range(count)]
        self.now, self.number, self.lives = 1000.0, 0, 0
        self.nodes, self.down = {}, {}  # down: name -> when it starts again
        self.mail = []  # heap of what is on its way: when, number, from, to, line
        self.asked = defaultdict(list)
        self.waiting = {}  # number of a request -> operation
        self.history = []
        self.happened = Counter()
        self.latency, self.loss, self.twice = 0, 0, 0
        self.deaf = {}  # name -> whom it does not hear

    # Maelstrom's clients

    def request(self, name, body, op=None):
        self.number += 1
        body["msg_id"] = self.number
        if op:
            self.waiting[self.number] = op
        message = {"id": self.number, "src": "c1", "dest": name, "body": body}
        self.asked[name].append(json.dumps(message).encode() + b"\n")

    def ask(self, name, what, value=None, is_final=False, lossy=0):
        """A client's operation. Its request or its answer can be lost."""
        op = operation(self.nodes[name].life, what, value, is_final)
        self.history.append(op)
        kind, field, _ = FORMS[self.workload][what]
        body = {"type": kind} | ({field: value} if field else {})
        if self.bug:
            body = self.bug.request(op, body)
        fate = self.chance.random()
        op.is_lost = fate < lossy
        self.happened["operations"] += 1
        self.happened["lost requests or answers"] += op.is_lost
        if fate >= lossy / 2:
            self.request(name, body, op)

    def answered(self, body):
        op = self.waiting.pop(body["in_reply_to"], None)
        if op and not op.is_lost:
            op.answer = self.bug.answer(op, body, self.history) if self.bug else body

    # Processes

    def start(self, name):
        self.lives += 1
        self.nodes[name] = self.kind(self.program, self.workload, name, self.lives)
        self.nodes[name].tell(self.now, [])
        list(self.nodes[name].hear())
        self.request(name, {"type": "init", "node_id": name, "node_ids": self.names})
        if self.workload == "broadcast":
            self.request(name, {"type": "topology", "topology": {x: self.names for x in self.names}})

    def kill(self, name, seconds):
        if name in self.nodes:
            self.happened["kills"] += 1
            self.history.append(operation(self.nodes[name].life, "kill"))
            self.nodes.pop(name).kill()
            self.down[name] = self.now + seconds

    def close(self):
        for each in self.nodes.values():
            each.kill()

    # The network

    def delay(self):
        """One of Maelstrom's distributions."""
        mean, kind = self.latency, self.chance.randrange(3)
        return (mean, self.chance.uniform(0, 2 * mean),
                self.chance.expovariate(1 / mean) if mean else 0)[kind]

    def send(self, source, target, line):
        if target not in self.names:
            raise broken(f"{source} sends to {target}, which is nobody")
        self.happened["messages"] += 1
        copies = (self.chance.random() >= self.loss) + (self.chance.random() < self.twice)
        self.happened["lost messages"] += copies == 0
        for _ in range(copies):
            self.number += 1
            heapq.heappush(self.mail, (self.now + self.delay(), self.number, source, target, line))

    def step(self):
        self.now += STEP
        for name in [x for x, when in self.down.items() if when <= self.now]:
            del self.down[name]
            self.start(name)
        told, later = {name: self.asked.pop(name, []) for name in self.nodes}, []
        while self.mail and self.mail[0][0] <= self.now:
            message = heapq.heappop(self.mail)
            _, _, source, target, line = message
            if source in self.deaf.get(target, ()) or target not in told:
                self.happened["messages into a partition or to nobody"] += 1
            elif len(told[target]) < MOST:
                told[target].append(line)
            else:
                later.append(message)
        for message in later:
            heapq.heappush(self.mail, message)
        for name, lines in told.items():
            self.nodes[name].tell(self.now, lines)
        for name in told:
            for message, line in self.nodes[name].hear():
                if "in_reply_to" in message["body"]:
                    self.answered(message["body"])
                else:
                    self.send(name, message["dest"], line)

    def run(self, seconds):
        for _ in range(round(seconds / STEP)):
            self.step()

    def part(self):
        """Cuts the nodes into groups as Maelstrom does, or makes some of them deaf for others."""
        self.happened["partitions"] += 1
        names, count = self.chance.sample(self.names, len(self.names)), len(self.names)
        kind = self.chance.choice(("one", "halves", "ring", "one way"))
        if kind == "ring":  # each hears its neighbours only
            self.deaf = {x: {y for j, y in enumerate(names) if (i - j) % count not in (0, 1, count - 1)}
                         for i, x in enumerate(names)}
            return
        size = count // 2 if kind == "halves" else 1
        left, right = set(names[:size]), set(names[size:])
        self.deaf = {x: right for x in left}
        if kind != "one way":
            self.deaf |= {x: left for x in right}

    def heal(self):
        self.deaf, self.loss, self.twice = {}, 0, 0
