# SPDX-License-Identifier: Apache-2.0
"""Runs examples/13_maelstrom.cpp as Maelstrom would, under random faults, and checks each history.

    runs.py PROGRAM [--runs N] [--seed S]    a line for each wrong run, and what has happened in all
    runs.py PROGRAM --bugs                   whether each check finds a bug that is made for it
    runs.py PROGRAM --clock                  one run by the real clock
"""
import argparse
import random
import sys
import time
from collections import Counter

from bugs import BUGS
from checker import FORMS, check
from network import STEP, broken, clocked_node, network

QUIET = 10  # seconds between the last fault and the final reads, as Maelstrom has it


def operate(net, added):
    """What a client does next, somewhere."""
    name = net.chance.choice(sorted(net.nodes))
    what = net.chance.choice(sorted(FORMS[net.workload]))
    value = None
    if what == "echo":
        value = f"Please echo {net.chance.randrange(128)}"
    elif what == "add" and "counter" in net.workload:
        value = net.chance.randint(-5 if net.workload == "pn-counter" else 0, 4)
    elif what == "add":
        value = len(added)
        added.append(value)
    net.ask(name, what, value, lossy=net.chance.choice((0, 0, 0.3)))


def strike(net, mortal):
    """A fault, or the end of one. What all others have survives one node, however often it dies."""
    what = net.chance.choice(("part", "heal", "kill", "weather"))
    if what == "part":
        net.part()
    elif what == "heal":
        net.heal()
    elif what == "kill" and len(net.names) > 1:
        net.kill(mortal, net.chance.uniform(0, 5))
    elif what == "weather":
        net.latency = net.chance.choice((0, 0.01, 0.1, 0.3))
        net.loss = net.chance.choice((0, 0.01, 0.1, 0.3))
        net.twice = net.chance.choice((0, 0.05))


def run(program, workload, seed, bug=None):
    """Returns what is wrong, and how often what happened."""
    chance = random.Random(seed)
    net = network(program, workload, chance, chance.choice((1, 2, 3, 5, 5)), bug)
    added = []
    try:
        for name in net.names:
            net.start(name)
        for _ in range(chance.choice((1, 1, 2))):
            rate = chance.choice((1, 5, 20))
            faults, mortal = chance.choice((0, 0.05, 0.2, 1)), chance.choice(net.names)
            for _ in range(round(chance.uniform(0, chance.choice((5, 10, 30))) / STEP)):
                net.step()
                if chance.random() < faults * STEP:
                    strike(net, mortal)
                if chance.random() < rate * STEP:
                    operate(net, added)
            net.run(max([when - net.now for when in net.down.values()], default=0) + STEP)
            net.heal()
            if "read" in FORMS[workload]:
                net.run(QUIET)
                for name in net.names:
                    net.ask(name, "read", is_final=True)
            net.step()
        return check(workload, net.history), net.happened
    except broken as why:
        return [("broken", str(why))], net.happened
    finally:
        net.close()


def workload_of(seed):
    return sorted(FORMS)[seed % len(FORMS)]


def many(program, first, runs):
    happened, failed = Counter(), 0
    began = time.monotonic()
    for seed in range(first, first + runs):
        wrong, what = run(program, workload_of(seed), seed)
        happened += what
        if wrong:
            failed += 1
            print(f"{workload_of(seed)}, seed {seed}: " +
                  "; ".join(f"{name}: {why}" for name, why in wrong[:3]), flush=True)
    print(f"{runs} runs from seed {first} in {time.monotonic() - began:.0f} s, {failed} wrong: " +
          ", ".join(f"{n} {what}" for what, n in sorted(happened.items())))
    return failed


def by_the_clock(program):
    """Three nodes that have a clock, and no faults."""
    net = network(program, "broadcast", random.Random(1), 3, kind=clocked_node)
    try:
        for name in net.names:
            net.start(name)
        added = []
        for _ in range(40):
            net.step()
            operate(net, added)
        net.run(10)
        for name in net.names:
            net.ask(name, "read", is_final=True)
        net.run(2)
        return check(net.workload, net.history)
    finally:
        net.close()


def unfound(program):
    """The bugs that the checker does not find."""
    for each in BUGS:
        found = any(each.finding in dict(run(program, each.workload, seed, each)[0])
                    for seed in range(1, 21))
        if not found:
            yield f"{each.finding} in {each.workload}", "no run finds the bug that was made for it"


def main():
    options = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    options.add_argument("program")
    options.add_argument("--runs", type=int, default=1)
    options.add_argument("--seed", type=int, default=1, help="of the first run; the next has one more")
    options.add_argument("--bugs", action="store_true")
    options.add_argument("--clock", action="store_true")
    given = options.parse_args()
    if not given.bugs and not given.clock:
        return 1 if many(given.program, given.seed, given.runs) else 0
    wrong = list(unfound(given.program)) if given.bugs else by_the_clock(given.program)
    for name, why in wrong:
        print(f"{name}: {why}")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
