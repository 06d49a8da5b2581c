# SPDX-License-Identifier: Apache-2.0
"""Real processes count an input while they are killed, stopped and started again and their disks are
full at times, from a seed.

    runs.py [--runs N] [--seed S] [--keep] files PROGRAM             examples/10_word_count
    runs.py ...                            nats PROGRAM SERVER       nats_word_count, nats-server
    runs.py ...                            kafka PROGRAM BROKERS     examples/11_..., kafka_topic
    runs.py ...                            live_logs PROGRAM         live_windows
    runs.py ...                            live_kafka PROGRAM TOOL   live_windows, kafka_tool

Live jobs also lose a disk, and get time to drain after SIGTERM. One Kafka or PostgreSQL serves all
their runs, which mostly wait: --parallel N plays N at a time. Exit code 77: there is no Kafka.

Each run prints a line. What the processes put out must be what one pass over the input gives, step by
step. The seed decides the input and the faults; what they hit depends on the machine too.
"""
import argparse
import functools
import multiprocessing
import os
import random
import resource
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections import Counter
from pathlib import Path

from jobs import JOBS, wrong
from live_jobs import LIVE_JOBS
from servers import servers_for

PATIENCE = 180  # seconds for the rest of a run, once the faults are over: disks may be slow


class process:
    """A worker of the job, with a place of its own in the cluster."""

    def __init__(self, job, name, address, others):
        self.command = job.command(name, address, others)
        self.name = name
        self.folder = job.folder
        self.log = job.folder / f"{name}.log"
        self.running = None
        self.had_full_disk = False
        self.had_sigterm = False

    def start(self):
        self.had_full_disk = self.had_sigterm = False
        with open(self.log, "ab") as log, open(self.folder / f"{self.name}.out", "wb") as out:
            # A write past a limit is an error then, and no signal that kills.
            self.running = subprocess.Popen(self.command, stdout=out, stderr=log, cwd=self.folder,
                                            stdin=subprocess.DEVNULL, restore_signals=False)

    def signal(self, number):
        if self.running and self.running.poll() is None:
            self.running.send_signal(number)
            self.had_sigterm |= number == signal.SIGTERM

    def fill_disk(self, full):
        """From now on, no file of this process can grow, or all can again."""
        if self.running and self.running.poll() is None:
            most = 0 if full else resource.RLIM_INFINITY
            resource.prlimit(self.running.pid, resource.RLIMIT_FSIZE,
                             (most, resource.RLIM_INFINITY))
            self.had_full_disk = True

    def kill(self):
        self.signal(signal.SIGKILL)
        if self.running:
            self.running.wait()
        self.running = None

    def ended(self):
        """Whether it has ended by itself. An error ends the run, unless the disk was full."""
        code = self.running.poll() if self.running else None
        if code == -signal.SIGTERM and self.had_sigterm:
            return True  # it had only just started
        if code not in (None, 0) and self.had_full_disk and not self.had_sigterm:
            self.start()
            return False
        if code not in (None, 0):
            last = self.log.read_text(errors="replace").splitlines()[-3:]
            raise wrong(f"{self.name} ended with {code}: {last}")
        return code == 0


def strike(chance, all, count, faults):
    """Kills, stops and restarts processes. Returns how often each happened."""
    happened = Counter()
    down = {}  # process -> when it goes on, and what was done to it

    def resume():
        for each, (when, what) in list(down.items()):
            if time.monotonic() < when:
                continue
            if what == "stop":
                each.signal(signal.SIGCONT)
            elif what == "full disk":
                each.fill_disk(False)
            elif what == "term" and not each.ended():
                if time.monotonic() > when + 60:
                    raise wrong(f"{each.name} does not end after SIGTERM")
                continue
            else:
                each.start()
            del down[each]

    for _ in range(count):
        time.sleep(chance.choice([0.02, 0.2, 0.6]) * chance.random())
        what = chance.choice(faults)
        if not happened or what == "lost disk" and happened[what]:
            what = "kill"  # each run has one; two copies outlive one disk only
        victim = chance.choice(all)
        pause = chance.choice([0, 0.3, 3]) * chance.random()
        resume()
        if any(each.ended() for each in all if each not in down):
            break
        if victim in down:
            continue
        happened[what] += 1
        if what == "stop":
            victim.signal(signal.SIGSTOP)
        elif what == "full disk":
            victim.fill_disk(True)
        elif what == "term":
            victim.signal(signal.SIGTERM)
        else:
            if what == "restart":
                victim.signal(signal.SIGTERM)
                time.sleep(0.1 * chance.random())
            victim.kill()
            if what == "lost disk":
                shutil.rmtree(victim.folder / "data" / victim.name, ignore_errors=True)
        down[victim] = (time.monotonic() + pause, what)
    while down:
        time.sleep(0.01)
        resume()
    return happened


def run(kind, seed, folder, programs):
    chance = random.Random(seed)
    # An address of its own, so that nobody else gets the port of a process that is down.
    host = f"127.{chance.randint(100, 199)}.{os.getpid() // 250 % 250}.{1 + os.getpid() % 250}"
    job = (JOBS | LIVE_JOBS)[kind](chance, folder, host, *programs)
    names = ["anna", "bert", "carl", "dora"][:chance.randint(3, 4)]
    addresses = [f"{host}:{7117 + i}" for i in range(len(names))]
    all = [process(job, name, at, addresses[:2]) for name, at in zip(names, addresses)]
    try:
        for each in all:
            each.start()
        job.begin(all, time.monotonic() + PATIENCE)
        happened = strike(chance, all, chance.randint(1, 12), job.faults)
        job.finish(all, time.monotonic() + PATIENCE)
        job.check()
    finally:
        for each in all:
            each.kill()
        job.close()
    return happened + job.counters


def play(kind, programs, keep, seed):
    """Prints the run's line, and returns what has happened in it."""
    folder = Path(tempfile.mkdtemp(prefix="joinery-run-"))
    began = time.monotonic()
    is_kept = False
    try:
        happened = run(kind, seed, folder, programs)
        said = "right, " + listed(happened)
    except wrong as why:
        happened = Counter(WRONG=1)
        is_kept = keep
        said = f"WRONG: {why}" + (f", see {folder}" if is_kept else "")
    finally:
        if not is_kept:
            shutil.rmtree(folder)
    print(f"{kind}, seed {seed}: {said} ({time.monotonic() - began:.1f} s)", flush=True)
    return happened


def listed(happened):
    return ", ".join(f"{n} x {what}" for what, n in sorted(happened.items()))


def main():
    options = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    options.add_argument("--runs", type=int, default=1)
    options.add_argument("--seed", type=int, default=1, help="of the first run; the next has one more")
    options.add_argument("--keep", action="store_true", help="keep the files of wrong runs")
    options.add_argument("--parallel", type=int, default=1, help="runs at a time")
    options.add_argument("kind", choices=JOBS | LIVE_JOBS)
    options.add_argument("program", nargs="+", type=lambda path: Path(path).resolve())
    given = options.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # ends the processes too
    seeds = range(given.seed, given.seed + given.runs)
    with (servers_for(given.kind, given.program) as servers,
          multiprocessing.get_context("fork").Pool(given.parallel) as pool):
        one = functools.partial(play, given.kind, given.program + servers, given.keep)
        happened = sum(pool.imap_unordered(one, seeds), Counter())
        # Otherwise the pool sends SIGTERM and waits. A process that gets it just before it blocks
        # on the pool's queue never runs the handler above.
        pool.close()
        pool.join()
    print(f"{given.runs} runs: {listed(happened)}")
    return 1 if happened["WRONG"] else 0


if __name__ == "__main__":
    sys.exit(main())
