"""Runs jobs side by side.  Each has a process group of its own, which ends with it, at its timeout, or when the run is interrupted.

ctest cannot do this part: it gives a script no time to stop its daemons, and it cannot take tests of several builds.
"""

from __future__ import annotations

import ctypes
import os
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass

from jobs import Job

STATUSES = {0: "Passed", 77: "Skipped"}
CLEAN_UP_SECONDS = 5
LIBC = ctypes.CDLL(None)
PR_SET_CHILD_SUBREAPER = 36


@dataclass(frozen=True)
class Result:
    job: Job
    status: str  # Passed, Skipped, Failed or Timeout
    output: str
    seconds: float
    cpu_seconds: float


def end_group(process: subprocess.Popen[bytes]) -> None:
    """A script that still runs gets the time to stop its daemons and remove its files."""
    with suppress(ProcessLookupError, PermissionError):
        if process.poll() is None:
            os.killpg(process.pid, signal.SIGTERM)
            end = time.monotonic() + CLEAN_UP_SECONDS
            while time.monotonic() < end:
                time.sleep(0.05)
                process.poll()
                os.killpg(process.pid, 0)
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()


def children_cpu_seconds() -> float:
    times = os.times()
    return times.children_user + times.children_system


def adopt_orphans() -> None:
    """Makes a script the parent of daemons that detach from it, so that their CPU time counts towards its cost."""
    LIBC.prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)


class Running:
    def __init__(self, job: Job) -> None:
        assert job.command
        self.job, self.start = job, time.monotonic()
        self.output = tempfile.TemporaryFile("a+", errors="replace")
        self.process = subprocess.Popen(
            job.command,
            cwd=job.folder,
            stdin=subprocess.DEVNULL,
            stdout=self.output,
            stderr=self.output,
            start_new_session=True,
            preexec_fn=adopt_orphans if job.is_script else None,
        )

    def result(self) -> Result | None:
        seconds, cpu_before = time.monotonic() - self.start, children_cpu_seconds()
        code = self.process.poll()
        if code is None and seconds < self.job.timeout:
            return None
        end_group(self.process)
        status = "Timeout" if code is None else STATUSES.get(code, "Failed")
        with self.output:
            self.output.seek(0)
            output = self.output.read()
        if code and code < 0:
            output += f"\nended by a signal: {signal.strsignal(-code)}\n"
        return Result(self.job, status, output, seconds, children_cpu_seconds() - cpu_before)


def run_jobs(jobs: Iterable[Job], width: int, report: Callable[[Result], None], stop: Callable[[], float]) -> None:
    """At the monotonic time `stop()` it ends the running jobs.  They are not reported, and neither are those that have not started."""
    waiting = iter(jobs)
    running: list[Running] = []
    try:
        while time.monotonic() < stop():
            while len(running) < width and (job := next(waiting, None)):
                running.append(Running(job))
            if not running:
                return
            time.sleep(0.02)
            for one in list(running):
                if result := one.result():
                    running.remove(one)
                    report(result)
    finally:
        for one in running:
            end_group(one.process)
