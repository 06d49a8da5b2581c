# SPDX-License-Identifier: Apache-2.0
"""checkpointer_rollout.py PROCESSOR: a rolling update by the rules of deploy/checkpointer.yaml
keeps the job's size, and replays nothing."""
from __future__ import annotations

import re
import signal
import sys
import time
from dataclasses import dataclass

from cluster import Worker
from members import DEPLOY
from workers import Job, temporary_job

MANIFEST = (DEPLOY / "checkpointer.yaml").read_text()


def setting(name: str, after: str) -> int:
    return int(re.search(rf"{after}.*?\b{name}: (\d+)", MANIFEST, re.DOTALL)[1])


REPLICAS, MAX_SURGE, MAX_UNAVAILABLE, MIN_READY, GRACE = (
    setting(name, after="kind: Deployment") for name in
    ("replicas", "maxSurge", "maxUnavailable", "minReadySeconds", "terminationGracePeriodSeconds"))
PROBE_PERIOD = setting("periodSeconds", after="readinessProbe")
FAILURE_THRESHOLD = 3  # the default of Kubernetes
JOB_STATE_GIB = 4  # as a comment of the manifest says
ROCKSDB_MEMORY_GIB = 0.25  # the default of memory_bytes


@dataclass
class Pod:
    worker: Worker
    ready_since: float | None = None
    failures: int = 0

    def probe(self, job: Job) -> None:
        is_ready = job.page(self.worker, "readyz")[0] == 200
        self.failures = 0 if is_ready else self.failures + 1
        if is_ready and self.ready_since is None:
            self.ready_since = time.monotonic()
        elif self.failures >= FAILURE_THRESHOLD:
            self.ready_since = None

    def is_available(self) -> bool:
        return self.ready_since is not None and time.monotonic() - self.ready_since >= MIN_READY


def roll_out(job: Job) -> None:
    """As in Kubernetes, a pod that is terminating counts neither as available nor as surge."""
    old = [Pod(worker, ready_since=time.monotonic() - MIN_READY) for worker in job.running]
    new: list[Pod] = []
    terminating: dict[Worker, float] = {}
    deadline = time.monotonic() + 300
    while old or any(worker.process.poll() is None for worker in terminating):
        while old and sum(pod.is_available() for pod in old + new) > REPLICAS - MAX_UNAVAILABLE:
            worker = old.pop(0).worker
            job.send([worker], signal.SIGTERM)
            terminating[worker] = time.monotonic()
        while len(new) < REPLICAS and len(old + new) < REPLICAS + MAX_SURGE:
            new.append(Pod(job.add()))
        time.sleep(PROBE_PERIOD)
        for pod in old + new:
            pod.probe(job)
        assert time.monotonic() < deadline, "the rollout is stuck"
        assert all(worker.process.poll() is not None or time.monotonic() < since + GRACE
                   for worker, since in terminating.items()), "a worker would be killed"
    job.expect_clean_exit(list(terminating))


def check_scratch_space() -> None:
    """The root is read-only, so RocksDB needs a volume, which the scheduler must know of."""
    volume = re.search(r"- name: (\w+)\n +emptyDir: ", MANIFEST)
    assert volume, "the pod has no emptyDir"
    assert re.search(rf"- {{name: {volume[1]}, mountPath: [/\w]+}}", MANIFEST), "it is not writable"
    request = re.search(r"requests: {.*ephemeral-storage: (\d+)Gi", MANIFEST)
    assert request, "the worker requests no ephemeral storage"
    share_after_failure = JOB_STATE_GIB / (REPLICAS - 1)
    assert int(request[1]) >= 3 * share_after_failure + ROCKSDB_MEMORY_GIB


def main(program: str) -> None:
    check_scratch_space()
    with temporary_job(program) as job:
        job.grow_to(REPLICAS)
        before = job.running[0].events[-1].generation
        roll_out(job)
        job.grow_to(REPLICAS)

        sizes = {event.generation: event.members for event in job.events()
                 if event.kind == "restored" and event.generation > before}
        print("members by generation:", sorted(sizes.items()))
        assert min(sizes.values()) >= REPLICAS
        causes = {entry["message"] for worker in job.started for entry in job.log(worker)
                  if entry["event"] == "generation"}
        assert all(re.search(r"\((the start|a planned rescale)\)", each) for each in causes), causes

        job.finish()
        assert job.lost_and_repeated() == (0, 0)


if __name__ == "__main__":
    main(*sys.argv[1:])
