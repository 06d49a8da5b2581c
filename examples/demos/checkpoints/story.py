# SPDX-License-Identifier: Apache-2.0
"""The faults, in order. Each waits for the recovery from the one before, not for the clock."""
import random
import time

from cluster import Cluster, Worker
from processes import Failure

INTERVAL_MS = 400
STAGED = "SELECT count(*) FROM staging"
HALF_COMMITTED = STAGED + " WHERE epoch = (SELECT epoch FROM counts ORDER BY rowid DESC LIMIT 1)"


def names(workers: list[Worker]) -> str:
    return ", ".join(worker.name for worker in workers)


class Story:
    def __init__(self, cluster: Cluster, words: int, seed: int) -> None:
        self.cluster = cluster
        self.words = words
        self.random = random.Random(seed)
        self.began = time.monotonic()
        self.generation = 0  # the last that was seen to work

    def play(self, rate: int) -> None:
        cluster = self.cluster
        self.say("START", "four workers")
        cluster.start(4, rate)
        self.expect_progress()

        victim = self.random.choice(cluster.running)
        rows = cluster.kill([victim], STAGED)
        self.say("KILL", f"{victim.name}, with SIGKILL, while {rows:,} rows are staged")
        self.expect_progress()

        rows = self.kill_all_after_late_barrier()
        self.say("KILL ALL", f"while {rows:,} rows of a committed epoch are staged; four start")
        cluster.start(4, rate)
        self.expect_progress()

        victim = self.random.choice(cluster.running)
        self.say("FREEZE", f"{victim.name}, with SIGSTOP; its connections stay open")
        cluster.freeze(victim)
        self.expect_progress()

        self.say("THAW", f"{victim.name} wakes up in a generation that is over")
        cluster.thaw(victim)
        self.expect_progress()

        self.say("SCALE UP", "from four workers to six")
        cluster.start(2, rate)
        self.expect_progress()

        leavers = self.random.sample(cluster.running, 3)
        self.say("SCALE DOWN", f"to three: SIGTERM for {names(leavers)}")
        cluster.stop(leavers)
        self.expect_progress()

        self.say("REDEPLOY", "all stop, and three new workers read the rest at full speed")
        cluster.stop(cluster.running)
        cluster.start(3, rate=0)
        cluster.expect_clean_exit(cluster.running)
        self.say("FINISHED", "all workers have exited")

    def say(self, label: str, text: str) -> None:
        print(f"{time.monotonic() - self.began:5.1f} s  {label:10}  {text}", flush=True)

    def kill_all_after_late_barrier(self) -> int:
        """Barriers usually arrive together. Only a restore of the late epoch tests alignment."""
        for _ in range(5):
            query = f"{HALF_COMMITTED} AND epoch = {self.delay_barrier()}"
            if rows := self.cluster.kill(self.cluster.running, query, may_miss=True):
                return rows
        return self.cluster.kill(self.cluster.running, HALF_COMMITTED)

    def delay_barrier(self) -> int:
        """Returns the late epoch. The first member begins epochs, so it is never the straggler."""
        workers = self.cluster.running
        straggler = self.random.choice([it for it in workers if it.restored()[-1].index != 0])
        self.cluster.freeze(straggler)
        time.sleep(1.5 * INTERVAL_MS / 1000)
        for worker in workers:
            worker.read()
        self.cluster.thaw(straggler)
        return max(worker.events[-1].epoch for worker in workers) + 1

    def expect_progress(self) -> None:
        """Proves that the fault took effect, and that input remained even after the recovery."""
        workers = self.cluster.running
        self.cluster.wait_for(f"a commit by {names(workers)}", self.has_progressed)
        commit = workers[0].events[-1]
        if commit.words >= self.words:
            raise Failure("the input has ended before the last fault")
        self.generation = commit.generation
        self.say("", f"generation {commit.generation}, {len(workers)} workers: epoch {commit.epoch}"
                     f" has {commit.words:,} words, {1 - commit.words / self.words:.0%} remain")
        time.sleep(self.random.uniform(0, INTERVAL_MS / 1000))  # any moment of an epoch

    def has_progressed(self) -> bool:
        """Whether a new generation of exactly the running workers has committed new work."""
        workers = self.cluster.running
        for worker in workers:
            restores = worker.restored()
            if not restores or restores[-1].members != len(workers):
                return False
            first, last = restores[-1], worker.events[-1]
            if last.epoch < first.epoch + 3 or last.words == first.words or last.rows == first.rows:
                return False
        generations = {worker.events[-1].generation for worker in workers}
        return len(generations) == 1 and min(generations) > self.generation
