# SPDX-License-Identifier: Apache-2.0
"""The jobs that runs.py knows: their input, their command, and one sequential pass over the same."""
import signal
import sqlite3
import subprocess
import time
from collections import Counter


class wrong(Exception):
    """What a run has found."""


def words_by_step(lines, cut_every):
    """What a partition puts out: after each cut the words since the last one, with their totals."""
    totals = Counter()
    out = []
    for begin in range(0, len(lines), cut_every):
        new = Counter(word for line in lines[begin:begin + cut_every] for word in line.split())
        totals.update(new)
        out += [f"{word} {totals[word]}" for word in sorted(new)]
    return out


def compare(what, found, expected):
    if found == expected:
        return
    same = next((i for i, (a, b) in enumerate(zip(found, expected)) if a != b),
                min(len(found), len(expected)))
    raise wrong(f"{what}: {len(found)} lines, not {len(expected)}; from line {same + 1} on "
                f"{found[same:same + 3]}, not {expected[same:same + 3]}")


class job:
    """One that ends when its input is counted."""

    faults = ["kill", "kill", "stop", "restart", "full disk"]

    def __init__(self, folder):
        self.folder = folder
        self.helpers = []
        self.counters = Counter()  # of what has happened, besides the faults

    def begin(self, all, until):
        """Called when all are started, before the first fault."""

    def finish(self, all, until):
        """Waits for all. Who comes back when the others have left needs them again."""
        since = None
        while not all_ended(all):
            if time.monotonic() > until:
                late = [each.name for each in all if not each.ended()]
                raise wrong("never ended: " + ", ".join(late))
            ended = [each for each in all if each.ended()]
            since = (since or time.monotonic()) if ended else None
            if since and time.monotonic() > since + 5:
                for each in ended:
                    each.start()
                since = None
            time.sleep(0.02)

    def close(self):
        for each in self.helpers:
            each.kill()
            each.wait()


def all_ended(all):
    return sum(each.ended() for each in all) == len(all)


class files(job):
    """Files are counted into files. Each process prints the totals too."""

    def __init__(self, chance, folder, _, program):
        super().__init__(folder)
        self.program = program
        self.cut_every = chance.choice([1000, 3000, 10000])
        self.texts = {}
        (folder / "input").mkdir()
        for i in range(chance.randint(5, 50)):
            name = f"f{i}"  # stands in each line, to tell in which partition the file is
            count = chance.randrange(chance.choice([10, 20000]))
            self.texts[name] = [f"{name} w{chance.randrange(500)} all" for _ in range(count)]
            (folder / "input" / name).write_text("".join(line + "\n" for line in self.texts[name]))

    def command(self, name, address, others):
        return [self.program, "--input", "input", "--cut-every", str(self.cut_every), "--name", name,
                "--listen", address, *(word for each in others for word in ("--seed", each))]

    def check(self):
        left = {name for name, lines in self.texts.items() if lines}
        for partition in (self.folder / "out").iterdir():
            found = (partition / "lines").read_text().splitlines()
            names = {line.split()[0] for line in found} & self.texts.keys()
            if not names <= left:
                raise wrong(f"files are in two partitions: {names - left}")
            left -= names
            lines = [line for name in sorted(names) for line in self.texts[name]]
            compare(f"partition {partition.name}", found, words_by_step(lines, self.cut_every))
        if left:
            raise wrong(f"never counted: {left}")
        words = Counter(word for lines in self.texts.values() for line in lines
                        for word in line.split())
        total = [f"{word} {words[word]}" for word in sorted(words)]
        for printed in self.folder.glob("*.out"):
            compare(f"the total in {printed.name}", printed.read_text().splitlines(), total)


class nats(job):
    """Streams of NATS are counted into a database of SQLite."""

    def __init__(self, chance, folder, host, program, server):
        super().__init__(folder)
        self.program = program
        self.cut_every = chance.choice([20, 100, 300])
        self.partitions = [[f"w{chance.randrange(100)} all" for _ in range(chance.randrange(3000))]
                           for _ in range(chance.randint(1, 8))]
        self.helpers.append(subprocess.Popen(
            [server, "--addr", host, "--port", "7116", "--jetstream", "--store_dir", folder / "nats",
             "--log", folder / "nats.log"]))
        self.url = f"nats://{host}:7116"
        text = "".join(f"{p} {line}\n" for p, lines in enumerate(self.partitions) for line in lines)
        for _ in range(100):
            time.sleep(0.05)
            if "Server is ready" in read(folder / "nats.log"):
                break
        subprocess.run([program, "fill", self.url, str(len(self.partitions))], input=text, text=True,
                       check=True)

    def command(self, name, address, others):
        return [self.program, "--url", self.url, "--partitions", str(len(self.partitions)),
                "--output", "out.db", "--cut-every", str(self.cut_every), "--name", name,
                "--listen", address, *(word for each in others for word in ("--seed", each))]

    def check(self):
        database = sqlite3.connect(self.folder / "out.db")
        for p, lines in enumerate(self.partitions):
            rows = database.execute(
                "SELECT word, number FROM words WHERE partition = ? ORDER BY rowid", (p,))
            compare(f"partition {p}", [f"{word} {number}" for word, number in rows],
                    words_by_step(lines, self.cut_every))
        database.close()


class kafka(job):
    """A topic of Kafka is counted into files, by consumers that never end."""

    def __init__(self, chance, folder, _, program, brokers):
        super().__init__(folder)
        self.program = program
        self.partitions = [[chance.randrange(100) for _ in range(chance.randrange(35000))]
                           for _ in range(chance.randint(1, 5))]
        text = "".join(f"{p} tea {price}\n" for p, prices in enumerate(self.partitions)
                       for price in prices)
        (folder / "orders").write_text(text)
        with open(folder / "orders") as orders:
            self.helpers.append(subprocess.Popen([brokers, "orders", str(len(self.partitions))],
                                                 stdin=orders, stdout=subprocess.PIPE, text=True))
        self.address = self.helpers[0].stdout.readline().strip()

    def command(self, name, address, others):
        return [self.program, self.address, "orders", name, address, *others]

    def expected(self, p):
        prices = self.partitions[p]
        return [f"sold for {sum(prices[:end])}" for end in range(10000, len(prices) + 1, 10000)]

    def found(self, p):
        return read(self.folder / "out" / str(p) / "lines").splitlines()

    def finish(self, all, until):
        while any(len(self.found(p)) < len(self.expected(p)) for p in range(len(self.partitions))):
            if time.monotonic() > until:
                break  # check() tells what lacks
            if any(each.ended() for each in all):
                raise wrong("a consumer has ended")
            time.sleep(0.05)
        time.sleep(0.2)  # for what is too much
        for each in all:
            each.signal(signal.SIGTERM)
        while not all_ended(all):
            if time.monotonic() > until + 20:
                raise wrong("a consumer does not end")
            time.sleep(0.02)

    def check(self):
        for p in range(len(self.partitions)):
            compare(f"partition {p}", self.found(p), self.expected(p))


def read(path):
    return path.read_text() if path.exists() else ""


JOBS = {"files": files, "nats": nats, "kafka": kafka}
