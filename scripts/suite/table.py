"""The tests of a build tree, with their rows of tests/tiers.txt."""

from __future__ import annotations

from dataclasses import dataclass, replace
from pathlib import Path

SHORT_SHARE = 7  # a short form, and a run under sanitizers, takes every seventh repetition


@dataclass(frozen=True)
class Test:
    name: str
    tier: str
    seconds: float
    builds: str
    packages: tuple[str, ...]
    covers: tuple[str, ...]
    targets: tuple[str, ...]


def read_tests(preset: str) -> list[Test]:
    """Reads what tests/tiers.cmake wrote when the tree was configured."""

    def words(field: str) -> tuple[str, ...]:
        return tuple(word for word in field.split(",") if word not in ("", "-"))

    tests = []
    for line in sorted(Path("build", preset, "tests/tests.tsv").read_text().splitlines()):
        name, tier, seconds, builds, packages, covers, targets = line.split("\t")
        tests.append(Test(name, tier, float(seconds), builds, words(packages), words(covers), words(targets)))
    return tests


def default_tier(tests: list[Test]) -> list[Test]:
    short = [replace(test, name=f"{test.name}.short", seconds=test.seconds / SHORT_SHARE) for test in tests if test.tier == "short"]
    return [test for test in tests if test.tier == "default"] + short
