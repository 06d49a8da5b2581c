# SPDX-License-Identifier: Apache-2.0
"""checkpointer_rollout.py PROCESSOR: a rolling update by the rules of deploy/checkpointer.yaml
keeps the job's size, warms the next owners up, and replays nothing."""
from __future__ import annotations

import json
import os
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
PROGRESS_DEADLINE = setting("progressDeadlineSeconds", after="kind: Deployment")
WARM_UP_VARIABLE = "JOINERY_CHECKPOINTER_WARM_UP_SECONDS"
WARM_UP = int(re.search(rf'{WARM_UP_VARIABLE}, value: "(\d+)"', MANIFEST)[1])
FAILURE_THRESHOLD = 3  # the default of Kubernetes
JOB_STATE_GIB = 4  # as a comment of the manifest says
ROCKSDB_MEMORY_GIB = 0.25  # the default of memory_bytes


def status_of(job: Job, worker: Worker) -> dict:
    return json.loads(job.page(worker, "status")[1])["checkpointer"]


@dataclass
class Pod:
    worker: Worker
    ready_since: float | None = None
    failures: int = 0

    def probe(self, job: Job) -> None:
        is_ready = job.page(self.worker, "readyz")[0] == 200
        self.failures = 0 if is_ready else self.failures + 1
        if is_ready and self.ready_since is None:
            assert status_of(job, self.worker)["own_groups"] > 0, "it is ready before it joins"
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
    assert f"/safe-to-evict-local-volumes: {volume[1]}\n" in MANIFEST, "it blocks scaling down"
    request = re.search(r"requests: {.*ephemeral-storage: (\d+)Gi", MANIFEST)
    assert request, "the worker requests no ephemeral storage"
    share_after_failure = JOB_STATE_GIB / (REPLICAS - 1)
    assert int(request[1]) >= 3 * share_after_failure + ROCKSDB_MEMORY_GIB


def check_warm_restores(job: Job) -> None:
    """A cold restore after the last stop would fetch a quarter of the state."""
    statuses = [status_of(job, worker) for worker in job.running]
    fetched = sum(each["restore_bytes"] for each in statuses)
    state = statuses[0]["epochs"][0]["state_bytes"]
    print(f"the last restore fetched {fetched} of {state} bytes")
    assert fetched < state / 10


def main(program: str) -> None:
    check_scratch_space()
    assert GRACE >= WARM_UP + 60 and PROGRESS_DEADLINE > 2 * WARM_UP
    os.environ[WARM_UP_VARIABLE] = str(WARM_UP)
    with temporary_job(program) as job:
        job.grow_to(REPLICAS)
        before = job.running[0].events[-1].generation
        roll_out(job)
        job.grow_to(REPLICAS)
        check_warm_restores(job)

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
