"""What there is to run.

A job is one test in one build, one fuzzer, or one check.  CMake says which tests exist and how to start them, and tests/tiers.txt gives
each its tier and its cost.  A cost is always CPU seconds on the machine that the table names, never a time that was measured here.
"""

from __future__ import annotations

import json
import os
import re
import subprocess
from collections.abc import Iterable
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path
from typing import Any

SHORT_SHARE = 7  # a short form, and a run under sanitizers, takes every seventh repetition
# ASan maps the shadow of a large block anew to clear it, and then takes a fault on each page; up to 6 MiB, memset is faster.  It would
# also record 30 frames for each allocation.
ASAN_OPTIONS = "ASAN_OPTIONS=clear_shadow_mmap_threshold=786432:malloc_context_size=6:" + os.environ.get("ASAN_OPTIONS", "")
# The sanitizers need every path, and a share of the repetitions reaches those.
SANITIZED = ("env", "-u", "DSDN_TWIN", f"DSDN_STEP={SHORT_SHARE}", "DSDN_CRASH_CYCLES=12", ASAN_OPTIONS)
SLOWDOWN = {"quick": 1, "sanitized": 1.5, "tsan": 3}  # the cost of a test in each build, as a multiple of the cost in its row
COMPILE_SECONDS = 1.5  # to build the program of one test with a sanitizer; only the slice that runs it pays for that
OWN_NETWORK = ("unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh")


@dataclass(frozen=True)
class Job:
    test: str
    preset: str = "quick"
    tier: str = "slow"  # that of its row; "check" if it has no row
    seconds: float = 1  # its cost
    packages: tuple[str, ...] = ()
    targets: tuple[str, ...] = ()
    command: tuple[str, ...] = ()  # for a test of CMake, `with_commands` fills in this and what follows
    folder: str = "."
    timeout: float = 3600

    @property
    def name(self) -> str:
        return self.test if self.preset == "quick" else f"{self.test} ({self.preset})"

    @property
    def is_script(self) -> bool:
        return self.test.endswith(".sh")


def werror_of_build() -> str:
    """The value of DSDN_WERROR with which the plain build is configured."""
    settings = Path("build/quick/CMakeCache.txt")
    found = re.search(r"^DSDN_WERROR:\w*=(.*)", settings.read_text(), re.MULTILINE) if settings.exists() else None
    return found[1] if found else ""


@cache
def tests_of(preset: str) -> list[Job]:
    """Configures the preset, and reads what tests/tiers.cmake wrote."""

    def words(field: str) -> tuple[str, ...]:
        return tuple(word for word in field.split(",") if word not in ("", "-"))

    subprocess.run(["scripts/build", preset], check=True)
    jobs = []
    for line in sorted(Path("build", preset, "tests/tests.tsv").read_text().splitlines()):
        name, tier, seconds, _, packages, targets = line.split("\t")
        cost = float(seconds) * SLOWDOWN[preset] + (COMPILE_SECONDS if preset != "quick" and targets == name else 0)
        jobs.append(Job(name, preset, tier, cost, words(packages), words(targets)))
    return jobs


def default_tier(tests: list[Job]) -> list[Job]:
    short = [replace(job, test=f"{job.test}.short", seconds=job.seconds / SHORT_SHARE) for job in tests if job.tier == "short"]
    return [job for job in tests if job.tier == "default"] + short


def threaded_tests() -> list[Job]:
    tests = tests_of("tsan")
    threaded = ask_ctest("tsan", "-L", "threads")
    return [replace(job, targets=("threaded",)) if job.is_script else job for job in tests if job.test in threaded]


def fuzzers() -> list[Job]:
    """The plain build has a test of the corpus for each fuzzer that this machine can build."""
    run = ("env", ASAN_OPTIONS, "DSDN_BIN=build/sanitized/bin", "tests/fuzz/run", "--fixed")
    names = [job.test.removeprefix("corpus_") for job in tests_of("quick") if job.test.startswith("corpus_")]
    return [Job(f"fuzz-{name}", "sanitized", "check", 6, targets=(f"fuzz-{name}",), command=(*run, name)) for name in names]


def determinism() -> Job:
    command = ("env", "DSDN_BIN=build/quick/bin", "scripts/determinism", os.environ.get("DSDN_EVENTS", "1000000"))
    return Job("determinism", "quick", "check", 400, ("clang",), ("dsdn-replay", "replay_root"), command)


def lint(files: Iterable[str] = ()) -> Job:
    """Without files, it takes all."""
    return Job("lint", tier="check", packages=("lint", "python", "node", "go", "rust"), command=("scripts/lint", *files))


def ask_ctest(preset: str, *selection: str) -> dict[str, Any]:
    listing = subprocess.run(["ctest", "--show-only=json-v1", *selection], cwd=f"build/{preset}", check=True, stdout=subprocess.PIPE)
    return {test["name"]: test for test in json.loads(listing.stdout)["tests"]}


@cache
def if_permitted(*prefix: str) -> tuple[str, ...]:
    return prefix if subprocess.run(["env", *prefix, "true"], capture_output=True).returncode == 0 else ()


@cache
def without_syncs() -> tuple[str, ...]:
    """Makes a disk behave like scratch space in memory.  Tests of durability observe the calls, and never cut the power."""
    file_system = subprocess.check_output(["stat", "-fc", "%T", os.environ["DSDN_SCRATCH"]], text=True).strip()
    return () if file_system == "tmpfs" else if_permitted("eatmydata")


def prefix_of(job: Job) -> tuple[str, ...]:
    # Some tools download what they need.  Any other script can then reach nothing but what it has started.
    prefix = if_permitted(*OWN_NETWORK) if job.is_script and not job.packages else ()
    if job.preset == "quick" and job.tier in ("default", "short"):
        prefix += without_syncs()
    if job.preset == "tsan":  # it cannot run where the kernel randomizes addresses with more bits than it expects
        prefix += if_permitted("setarch", "-R")
    return prefix if job.preset == "quick" else prefix + SANITIZED


def with_commands(jobs: list[Job]) -> list[Job]:
    """Call this after the build: ctest names only programs that exist."""
    known = {preset: ask_ctest(preset) for preset in {job.preset for job in jobs if not job.command}}

    def complete(job: Job) -> Job:
        test = known[job.preset][job.test]
        properties = {entry["name"]: entry["value"] for entry in test["properties"]}
        unknown = properties.keys() - {"COST", "ENVIRONMENT", "LABELS", "SKIP_RETURN_CODE", "TIMEOUT", "WORKING_DIRECTORY"}
        assert not unknown, f"{job.name} has {unknown}, which only ctest would obey"
        command = (*prefix_of(job), "env", *properties.get("ENVIRONMENT", ()), *test["command"])
        return replace(job, command=command, folder=properties["WORKING_DIRECTORY"], timeout=properties["TIMEOUT"])

    return [job if job.command else complete(job) for job in jobs]
