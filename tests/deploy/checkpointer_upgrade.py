# SPDX-License-Identifier: Apache-2.0
"""checkpointer_upgrade.py PROCESSOR PROCESSOR_OF_0_9: workers are replaced one at a time, and
both releases commit together meanwhile."""
import sys

from workers import temporary_job


def main(program: str, former: str) -> None:
    with temporary_job(former, "--interval-ms", "400", "--join-delay-ms", "300") as job:
        job.grow_to(2)
        job.wait_for("rows", lambda: job.commits()[-1].rows > 0)

        job.command[0] = program
        for old in list(job.running):
            job.grow_to(3)
            job.stop([old])
            job.grow_to(2)

        job.finish()
        assert job.lost_and_repeated() == (0, 0)


if __name__ == "__main__":
    main(*sys.argv[1:])
