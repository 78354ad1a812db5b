"""Which jobs a run of CI has, and what that costs.

Every job is in exactly one place: among the tests of every run, or in one slice.  Its row in tests/tiers.txt alone decides which, so
every machine makes the same slices.  A kind of job that fills several slices is sorted by name and cut into parts of about equal cost.  A new
test then moves only the tests next to a cut, and tests that need the same packages stay together.
"""

from __future__ import annotations

import itertools
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from jobs import Job, determinism, fuzzers, tests_of, threaded_tests
from planted import planted_bugs

SHORT_SECONDS = 14  # every run has the tests that cost no more than this
SLICES = 12
BUDGET_MINUTES = 75
CORES = 2
# What a run costs besides its tests, in minutes on the machine of tests/tiers.txt, with an empty compiler cache and no packages.
PACKAGES_MINUTES = 5
LINT_MINUTES = 2
BUILD_MINUTES = {"quick": 13, "sanitized": 10.5, "tsan": 7}  # with a sanitizer, only what the tests share


@dataclass(frozen=True)
class Slice:
    number: int
    title: str
    jobs: Sequence[Job]

    @property
    def name(self) -> str:
        return f"slice {self.number}"

    @property
    def minutes(self) -> float:
        return minutes_with_builds(self.jobs)


def minutes_of(jobs: Sequence[Job]) -> float:
    """One job cannot be spread over the cores, so the longest may decide."""
    costs = [job.seconds for job in jobs]
    return max([sum(costs) / CORES, *costs]) / 60


def minutes_with_builds(jobs: Sequence[Job]) -> float:
    """What the jobs add to a run, which has the plain build already."""
    return minutes_of(jobs) + sum(BUILD_MINUTES[preset] for preset in {job.preset for job in jobs} - {"quick"})


def is_in_every_run(job: Job) -> bool:
    return job.tier != "slow" or job.seconds <= SHORT_SECONDS


def every_run() -> list[Job]:
    return [job for job in tests_of("quick") if is_in_every_run(job)]


def filled(jobs: Sequence[Job], most_seconds: float, reserved_seconds: float) -> list[list[Job]]:
    """Fills parts in turn, from the last one, of which the reserved seconds are used already."""
    parts: list[list[Job]] = [[]]
    used = reserved_seconds
    for job in sorted(jobs, key=lambda job: job.name, reverse=True):
        if used and used + job.seconds > most_seconds:
            parts.insert(0, [])
            used = 0
        parts[0].insert(0, job)
        used += job.seconds
    return parts


def cut(jobs: Sequence[Job], count: int, reserved_minutes: float = 0) -> list[list[Job]]:
    """Makes the dearest part as cheap as the order of the names allows.  The last part also pays for the minutes that are reserved."""
    reserved = reserved_minutes * 60 * CORES
    mean = int((reserved + sum(job.seconds for job in jobs)) / count)
    parts = next(parts for limit in itertools.count(mean) if len(parts := filled(jobs, limit, reserved)) <= count)
    return [[] for _ in range(count - len(parts))] + parts


def all_slices(round_number: int) -> list[Slice]:
    """The kinds alternate, so that a few runs in a row see some of each.  The round chooses the sample of planted bugs."""
    special = [*threaded_tests(), determinism(), planted_bugs(round_number)]
    long = cut([job for job in tests_of("quick") if not is_in_every_run(job)], SLICES // 2, minutes_with_builds(special))
    sanitized = cut(tests_of("sanitized") + fuzzers(), SLICES // 2)
    contents = [part for pair in zip(sanitized, long) for part in zip(("sanitizers", "long tests"), pair)]
    contents[0] = "sanitizers and fuzzers", sanitized[0]
    contents[-1] = "ThreadSanitizer, determinism, planted bugs and the last long tests", special + long[-1]
    assert len(contents) == SLICES
    return [Slice(number, title, jobs) for number, (title, jobs) in enumerate(contents, 1)]


def minutes_of_every_run() -> float:
    return PACKAGES_MINUTES + BUILD_MINUTES["quick"] + LINT_MINUTES + minutes_of(every_run())


def costs(slices: Sequence[Slice]) -> Iterator[str]:
    common = minutes_of_every_run()
    yield f"every run  {len(every_run()):4} tests  {common:4.1f} minutes, with packages, the build and lint"
    for one in slices:
        yield f"{one.name:9}  {len(one.jobs):4} tests  {one.minutes:4.1f} minutes, {common + one.minutes:4.1f} in all  {one.title}"


def runs_over_budget(slices: Sequence[Slice]) -> Iterator[str]:
    for one in slices:
        if (minutes := minutes_of_every_run() + one.minutes) > BUDGET_MINUTES:
            yield f"a run with {one.name} would take {minutes:.1f} minutes, and may take {BUDGET_MINUTES}; make a test cheaper"


def promises_without_test() -> Iterator[str]:
    """Each row of the manual's table of promises must name tests that exist, and every run must have one of them."""
    page = "docs/contributing/guarantees.md"
    table = Path(page).read_text().partition("| Promise | Tests |\n| --- | --- |\n")[2].partition("\n\n")[0]
    tests = {job.test: job for job in tests_of("quick")}
    if not table:
        yield f"{page} has no table of promises"
    for row in table.splitlines():
        promise, _, cell = row.strip("| ").rpartition(" | ")
        names = re.findall(r"`((?:test|check|simulator)_[\w.]+)`", cell)
        if missing := [name for name in names if name not in tests and not any(Path("tests").glob(f"*/{name}"))]:
            yield f"{page}: there is no test {missing[0]}"
        elif not any(name not in tests or is_in_every_run(tests[name]) for name in names):
            yield f'{page}: not every run has a test of the promise "{promise}"; give one the tier `always` in tests/tiers.txt'
