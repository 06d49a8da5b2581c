# SPDX-License-Identifier: Apache-2.0
"""checkpointer_adoption.py PROCESSOR PROCESSOR_OF_0_5: the manual's steps to adopt journals, and to
go back."""
import sys

from workers import Job, temporary_job


def run_as(job: Job, program: str) -> None:
    job.command[0] = program


def main(program: str, former: str) -> None:
    with temporary_job(program, "--interval-ms", "400", "--join-delay-ms", "300") as job:
        run_as(job, former)
        job.grow_to(2)
        job.wait_for("rows", lambda: job.commits()[-1].rows > 0)
        job.tool("pin", "whole")
        job.stop(job.running)

        run_as(job, program)
        job.grow_to(2)
        job.grow_to(3)

        run_as(job, former)
        late = job.add()
        job.wait_for("a refusal", lambda: any(
            "cannot read" in entry["message"] for entry in job.log(late)))
        assert not late.events
        job.stop([late])

        run_as(job, program)
        job.finish()
        assert job.lost_and_repeated() == (0, 0)

        job.tool("copy", "whole", "back")
        run_as(job, former)
        job.command += ["--job", "back"]
        job.expect_clean_exit([job.add(rate=0)])
        lost, repeated = job.lost_and_repeated()
        print(f"after going back, {lost} words are lost and {repeated} repeated")
        assert lost == 0 and repeated > 0


if __name__ == "__main__":
    main(*sys.argv[1:])
