"""The sample of planted bugs that a slice tries.

The entries of tests/mutants are dealt into samples of a bounded cost, and each round of the slices takes the next sample.  A red run
does not end its round, so the next run tries the same bugs again.
"""

from __future__ import annotations

import math
import re
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from jobs import Job, tests_of

SAMPLE_SECONDS = 150
COPY_SECONDS = 100  # to build a copy of the tree from the compiler cache
BUILD_SECONDS = 4  # to compile one file and link a test


@dataclass(frozen=True)
class Bug:
    entry: str  # a table of its own: the line that names the file and the tests, and the bug
    tests: tuple[str, ...]


def all_bugs() -> list[Bug]:
    bugs, heading = [], ""
    for paragraph in re.split(r"\n\n+", Path("tests/mutants").read_text()):
        lines = paragraph.splitlines()
        heading = next((line for line in lines if line.startswith("= ")), heading)
        if change := [line for line in lines if line.startswith(("-", "+"))]:
            bugs.append(Bug("\n".join([heading, "", *change, "", ""]), tuple(heading.rpartition(": ")[2].split())))
    return bugs


def sample_of(bugs: Sequence[Bug], round_number: int, tests: dict[str, Job]) -> Sequence[Bug]:
    """A bug usually costs two runs of its first test: one with the bug, and one without it."""
    total = sum(BUILD_SECONDS + sum(2 * tests[name].seconds for name in bug.tests[:1] if name in tests) for bug in bugs)
    samples = min(math.ceil(total / SAMPLE_SECONDS), len(bugs))
    return bugs[round_number % samples :: samples]


def planted_bugs(round_number: int) -> Job:
    tests = {job.test: job for job in tests_of("quick")}
    sample = sample_of(all_bugs(), round_number, tests)
    table = Path(f"build/planted-bugs-{round_number}.txt")
    table.write_text("".join(bug.entry for bug in sample))
    packages = sorted({group for bug in sample for name in bug.tests if name in tests for group in tests[name].packages})
    return Job("planted bugs", "quick", "check", COPY_SECONDS + SAMPLE_SECONDS, tuple(packages), (), ("tests/tools/mutants", str(table)))
