"""Selects what .ci/run adds to the default tier.  The selection depends on the commits and tests/tiers.txt, and on nothing else.

All costs are CPU seconds of a Xeon at 2.0 GHz, with an empty compiler cache.
"""

from __future__ import annotations

import math
import re
import subprocess
import zlib
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from table import SHORT_SHARE, Test, default_tier

BUDGET = 4860  # 45 minutes with 1.8 busy cores
PACKAGES = 250
QUICK_BUILD = 1450  # with the tests, the browser verifier and the benchmarks
SANITIZED_BUILD = 1000  # the libraries and programs
SANITIZED_LINK = 1.2  # each test program or fuzzer
SANITIZED_SLOWDOWN = 3
FUZZER = 6
LINT_START = 60
LINT_C_FILE = 1.2
ROTATION = 400
PERIOD = 6 * 3600


@dataclass(frozen=True)
class Job:
    kind: str  # slow, sanitized or fuzz
    test: Test
    seconds: float

    def __str__(self) -> str:
        return f"{self.kind} {self.test.name}"


@dataclass
class Plan:
    base: str
    changed: int
    lint: list[str]
    reasons: dict[Job, str]  # the selected jobs
    left_out: list[Job]
    wanted: set[Job]  # the jobs that cover a change
    seconds: float

    def tests(self, kind: str) -> list[Test]:
        return [job.test for job in self.reasons if job.kind == kind]


def git(*arguments: str) -> str:
    return subprocess.run(["git", "-c", "core.quotePath=false", *arguments], check=True, stdout=subprocess.PIPE, text=True).stdout


def head_time() -> int:
    return int(git("log", "-1", "--format=%ct"))


def default_base() -> str:
    """A fresh clone does not know what passed before, so the changes are those of the last 12 to 18 hours before its newest commit.

    The start moves in steps, so that one more commit rarely changes the selection.
    """
    start = (head_time() // PERIOD - 2) * PERIOD
    older = git("rev-list", "-1", "--first-parent", f"--min-age={start}", "HEAD")
    return (older or git("rev-list", "--max-parents=0", "HEAD")).split()[0]


def changes_since(base: str) -> dict[str, int]:
    """The number of changed lines in each file, including what is not yet committed."""
    changes = dict.fromkeys(git("ls-files", "--others", "--exclude-standard").splitlines(), 1)
    for line in git("diff", "--numstat", "--no-renames", base, "--").splitlines():
        added, removed, path = line.split("\t")
        changes[path] = 1 if added == "-" else int(added) + int(removed)
    return changes


def includes(source: str) -> list[str]:
    return re.findall(r'^#include "([^"]+)"', Path(source).read_text(errors="replace"), re.MULTILINE)


def files_to_lint(changes: dict[str, int], files: list[str]) -> list[str]:
    """The changed files, and for each changed header a C file through which clang-tidy sees it."""
    older = set(Path("tests/lint/older").read_text().splitlines())
    newer = [path for path in files if path not in older]
    chosen = {path for path in newer if path in changes}
    sources = {path: includes(path) for path in newer if path.endswith(".c")}
    for header in sorted(path for path in chosen if path.endswith(".h")):
        users = [path for path, headers in sources.items() if header in headers]
        if chosen.isdisjoint(users):
            chosen.update(users[:1])
    return sorted(chosen)


def relevance(test: Test, source: str | None, changes: dict[str, int]) -> float:
    """How many lines that the test covers have changed.  Those of the test itself weigh more, and those of its folder less."""
    near, far = list(test.covers), []
    if source and source.endswith(".c"):
        near += [header[:-1] for header in includes(source) if header.endswith(".h")]
        far.append(str(Path(source).parent.relative_to("tests")) + "/")

    def lines(prefixes: list[str]) -> int:
        return sum(count for path, count in changes.items() if path.startswith(tuple(prefixes)))

    return changes.get(source or "", 0) * 100 + lines(near) + lines(far) / 20


def all_jobs(tests: list[Test], files: list[str]) -> Iterable[tuple[Job, str | None]]:
    """Everything beyond the default tier that needs no third build, each with its source file."""
    sources = {Path(path).name.removesuffix(".c"): path for path in files if re.match(r"tests/.*/test_\w+\.(c|sh)$", path)}
    for test in tests:
        source = sources.get(test.name)
        if test.tier != "default":
            yield Job("slow", test, test.seconds), source
        if test.builds == "all":
            seconds = test.seconds * SANITIZED_SLOWDOWN / (SHORT_SHARE if test.tier == "short" else 1)
            yield Job("sanitized", test, seconds + (SANITIZED_LINK if test.name in test.targets else 0)), source
    for path in files:
        name = Path(path).stem
        if path == f"tests/fuzz/{name}.c" and Path("tests/corpus", name).is_dir():
            yield Job("fuzz", Test(name, "slow", FUZZER, "all", (), (), (f"fuzz-{name}",)), FUZZER + SANITIZED_LINK), path


def share_of_the_day(jobs: list[Job], day: int) -> list[Job]:
    """Cuts the jobs, in an order that mixes subjects, into shares of about equal cost."""
    total = sum(job.seconds for job in jobs)
    count = math.ceil(total / ROTATION)
    share, before = [], 0.0
    for job in sorted(jobs, key=lambda job: zlib.crc32(str(job).encode())):
        if int(before / total * count) == day % count:
            share.append(job)
        before += job.seconds
    return share


def make_plan(tests: list[Test], since: str | None) -> Plan:
    base = since or default_base()
    changes = changes_since(base)
    files = [path for path in sorted(git("ls-files", "--cached", "--others", "--exclude-standard").splitlines()) if Path(path).is_file()]
    lint = files_to_lint(changes, files)
    scores = {job: relevance(job.test, source, changes) for job, source in all_jobs(tests, files)}
    spent = PACKAGES + QUICK_BUILD + SANITIZED_BUILD + sum(test.seconds for test in default_tier(tests))
    spent += LINT_START + LINT_C_FILE * sum(path.endswith(".c") for path in lint)
    reasons: dict[Job, str] = {}

    def take(jobs: Iterable[Job], reason: str, limit: float) -> None:
        nonlocal spent
        for job in jobs:
            if job not in reasons and spent + job.seconds <= limit:
                reasons[job] = reason
                spent += job.seconds

    # Also beyond the budget: the larger a change is, the more it needs the sanitized build.
    take(share_of_the_day(list(scores), head_time() // 86400), "rotation", math.inf)
    # The most relevant for their cost come first.  The slow tests get half of what is left, and then whatever the others leave.
    wanted = sorted((job for job in scores if scores[job]), key=lambda job: (-scores[job] / math.sqrt(job.seconds + 1), job.seconds))
    take((job for job in wanted if job.kind == "slow"), "changed", (spent + BUDGET) / 2)
    take((job for job in wanted if job.kind != "slow"), "changed", BUDGET)
    take(wanted, "changed", BUDGET)
    return Plan(base, len(changes), lint, reasons, [job for job in scores if job not in reasons], set(wanted), spent)
