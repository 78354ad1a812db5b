"""One run of the suite: it installs and builds what its jobs need, runs them, and counts the results.

Every job that is given to a run ends as passed, skipped, flaky or failed, or is listed as not reached.  Only the last stop or a failure
leaves a job unreached.
"""

from __future__ import annotations

import math
import os
import re
import subprocess
import sys
import textwrap
import time
from collections import defaultdict
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path

from history import History
from jobs import Job, with_commands
from pool import Result, children_cpu_seconds, end_group, run_jobs

WIDTH = min(int(subprocess.check_output(["scripts/jobs", "test"])), 32)
NO_VECTORS = "no test vectors"
NO_REASON = "no reason given"
TWIN = Path("build/quick/bin/twin-replay")
TWIN_AGREES = re.compile(r": the twin agrees on (\d+) of (\d+) batches, with (\d+) events")


def reason_in(output: str) -> str:
    """Why the case of a C program that printed this was skipped (tests/support/skip.h)."""
    if found := re.search(r"^\[  NEEDS   \] (.+)", output, re.MULTILINE):
        return f"needs {found[1]}"
    return NO_VECTORS if NO_VECTORS in output else NO_REASON


def print_names(names: Iterable[str]) -> None:
    print(textwrap.indent(textwrap.fill(", ".join(names), 136, break_on_hyphens=False), "    "))


def may_retry(result: Result) -> bool:
    """Never under a sanitizer, whose report may be in the log of a daemon that the script does not show."""
    return result.status == "Failed" and result.job.is_script and result.job.preset == "quick"


class Run:
    """Each case of a C program counts as a test, and so does each script, fixture, scenario and check."""

    def __init__(self, history: History, journal: Path | None = None) -> None:
        """What the journal lists has passed in an earlier run, and is not run again."""
        self.history, self.journal = history, journal
        self.start, self.stop = time.monotonic(), math.inf  # at the last stop, whatever still runs is ended
        self.passed = 0
        self.failures: list[str] = []
        self.flaky: list[str] = []
        self.skips: dict[str, list[str]] = defaultdict(list)  # the tests, by reason
        self.not_reached: dict[str, Job] = {}
        self.compared: list[tuple[int, ...]] = []  # the figures of TWIN_AGREES, for each log
        self.dear: dict[str, float] = {}  # the CPU seconds of jobs that cost far more than their rows say
        self.installed: set[str] = set()
        self.log = Path("build/tests.log")
        self.log.parent.mkdir(exist_ok=True)
        self.log.write_text("")
        self.earlier: dict[str, int] = {}
        if journal and journal.exists():
            self.earlier = {name: int(cases) for name, cases in re.findall(r"(.+)\t(\d+)\n", journal.read_text())}
            print(f"resuming: {len(self.earlier)} programs and checks have passed already; remove {journal} to start again")

    def admit(self, jobs: list[Job]) -> list[Job]:
        """Makes the jobs part of this run, and returns those that have yet to pass."""
        self.passed += sum(self.earlier.get(job.name, 0) for job in jobs)
        new = [job for job in jobs if job.name not in self.earlier]
        self.not_reached.update({job.name: job for job in new})
        return new

    @property
    def has_stopped(self) -> bool:
        return time.monotonic() >= self.stop

    @contextmanager
    def stage(self, title: str) -> Iterator[None]:
        start, cpu, failures = time.monotonic(), children_cpu_seconds(), len(self.failures)
        yield
        verdict = "FAILED" if len(self.failures) > failures else "STOPPED" if self.has_stopped else "ok"
        print(f"{title:<20} {verdict:<7} {time.monotonic() - start:5.0f} s  {children_cpu_seconds() - cpu:5.0f} s of CPU time")

    def install(self, groups: Iterable[str]) -> bool:
        """The last stop does not interrupt this, because that could leave the package manager broken."""
        missing = set(groups) - self.installed
        if missing:
            with self.stage("packages"):
                if subprocess.run(["scripts/packages", *sorted(missing)], stdin=subprocess.DEVNULL).returncode:
                    self.failures.append("packages")
                    return False
        self.installed |= missing
        return True

    def build(self, preset: str, targets: Iterable[str]) -> bool:
        """The last stop ends a build.  The compiler cache keeps its work for the next run."""
        command = ["scripts/build", preset, *sorted(set(targets))]
        with self.stage(f"build {preset}"):
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, start_new_session=True)
            try:
                if process.wait(self.stop - time.monotonic()):
                    self.failures.append(f"build {preset}")
            except subprocess.TimeoutExpired:
                pass
            finally:
                end_group(process)
        return process.returncode == 0

    @contextmanager
    def with_twin(self, is_required: bool = True) -> Iterator[None]:
        """Scripts give their logs to the twin (tests/e2e/twin.sh).  A whole run in which it compared nothing has failed."""
        os.environ["DSDN_TWIN"] = str(TWIN.resolve())
        yield
        whole = sum(done == batches for done, batches, _ in self.compared)
        events = sum(events for _, _, events in self.compared)
        if events or is_required:
            print(f"the twin agrees on {len(self.compared)} logs, {whole} of them to their end, with {events} events")
        if is_required and not events and not self.failures and not self.earlier and not self.has_stopped:
            self.failures.append("the twin, which was given no log")

    def prepare_and_test(self, title: str, jobs: list[Job]) -> None:
        ready = []
        for preset in sorted({job.preset for job in jobs}):
            own = [job for job in jobs if job.preset == preset]
            if self.has_stopped or f"build {preset}" in self.failures or not self.install(group for job in own for group in job.packages):
                continue
            if self.build(preset, (target for job in own for target in job.targets)):
                ready += own
        self.test(title, ready)

    def test(self, title: str, jobs: list[Job]) -> None:
        """Runs jobs that are built.  Scripts and long jobs start first, so that none is left to run alone at the end."""
        if not jobs or self.has_stopped:
            return
        jobs = sorted(with_commands(jobs), key=lambda job: (not job.is_script and job.seconds < 60, -self.history.seconds(job)))
        doubtful: list[Result] = []
        done, shown, last_stop = 0, time.monotonic(), self.stop

        def report(result: Result) -> None:
            nonlocal done, shown
            del self.not_reached[result.job.name]
            self.show(result)
            if may_retry(result):
                doubtful.append(result)
                self.stop -= result.seconds  # the others leave it the time for its second try
            else:
                self.count(result)
            done += 1
            if sys.stdout.isatty() or time.monotonic() - shown >= 30:
                print(f"{title}: {done} of {len(jobs)} programs", end="\033[K\r" if sys.stdout.isatty() else "\n")
                shown = time.monotonic()

        with self.stage(title):
            try:
                run_jobs(jobs, WIDTH, report, lambda: self.stop)
                if done == len(jobs):
                    self.stop = last_stop
                self.retry(doubtful, last_stop)
            finally:
                self.history.save()

    def retry(self, failed: list[Result], stop: float) -> None:
        """Runs each script once more, alone.  After one has failed twice the run is lost, and the rest are not worth their time."""
        is_lost = False
        for first in failed:
            again: list[Result] = []
            if not is_lost:
                print(f"running {first.job.name} once more, alone")
                run_jobs([first.job], 1, again.append, lambda: stop)
            for second in again:
                self.show(second)
            if again and again[0].status == "Passed":
                self.flaky.append(first.job.name)
                self.passed += 1
            else:
                self.count(first)
                is_lost = True

    def show(self, result: Result) -> None:
        heading = f"---- {result.job.name}: {result.status} after {result.seconds:.1f} s, {result.cpu_seconds:.1f} s of CPU time ----"
        with self.log.open("a") as log:
            print(heading, result.output, sep="\n", file=log)
        if result.status not in ("Passed", "Skipped"):
            self.history.owe(result.job)
            print("", heading, *result.output.splitlines()[-200:], sep="\n")

    def count(self, result: Result) -> None:
        name, status, output = result.job.name, result.status, result.output
        if status not in ("Passed", "Skipped"):
            self.failures.append(name)
            return
        self.history.note_pass(result.job, result.seconds)  # a job that this machine skips must not be owed for ever
        if result.job.preset == "quick" and result.job.tier != "check" and result.cpu_seconds > 2 * result.job.seconds + 10:
            self.dear[name] = result.cpu_seconds
        self.compared += [tuple(map(int, figures)) for figures in TWIN_AGREES.findall(output)]
        skips: dict[str, str] = {}
        for found in re.finditer(r"^\[  SKIPPED \] (?!(?:\w+: )?\d+ test)(.+?)(?:(?: \(|: )(.*?)\)?)?$", output, re.MULTILINE):
            said = output[: found.start()].rpartition("[ RUN ")[2]
            skips.setdefault(found[1], found[2] or reason_in(said))
        for reason in skips.values() or [NO_REASON] * (status == "Skipped"):
            self.skips[reason].append(name)
        cases = output.count("[       OK ]")
        if not cases and status == "Passed" and "[ RUN " not in output:
            cases = 1
        self.passed += cases
        if self.journal and status == "Passed" and not skips:
            with self.journal.open("a") as journal:
                journal.write(f"{name}\t{cases}\n")

    def list_not_reached(self) -> None:
        listing = Path("build/not-reached.txt")
        listing.write_text("".join(f"{name}\n" for name in self.not_reached))
        if self.not_reached and self.has_stopped:
            print(f"NOT CHECKED: the run came to its last stop, and left out these {len(self.not_reached)} tests ({listing}):")
            print_names(self.not_reached)
        elif self.not_reached:
            print(f"not reached after the failure: {len(self.not_reached)} tests ({listing})")

    def finish(self) -> int:
        """Prints the summary, and returns the exit status."""
        assert self.failures or self.has_stopped or not self.not_reached
        self.history.save()
        self.list_not_reached()
        for name, seconds in self.dear.items():
            print(f"note: {name} took {seconds:.0f} s of CPU time, far more than its row in tests/tiers.txt says")
        for reason, names in sorted(self.skips.items()):
            if reason == NO_VECTORS:
                folder = os.environ.get("DSDN_VECTORS", "../shared/vectors")
                print(f"skipped: {len(names)} cases in {len(set(names))} programs, because their test vectors are not in {folder}")
            else:
                print(f"skipped, in whole or part: {', '.join(sorted(set(names)))}: {reason}")
        for name in self.flaky:
            print(f"FLAKY: {name} failed, and then passed alone; fix it before a release")
        for name in self.failures:
            print(f"FAILED: {name}")
        if self.journal and not self.failures and not self.flaky:
            self.journal.unlink(missing_ok=True)
        print(f"suite: {time.monotonic() - self.start:.0f} s")
        print(f"{self.passed} passed, {len(self.failures)} failed, {sum(map(len, self.skips.values()))} skipped")
        return 1 if self.failures else 0
