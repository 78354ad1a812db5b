"""Which tests belong to the files that have changed."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from itertools import chain, zip_longest
from pathlib import Path

import tree
from jobs import Job, tests_of

FOLDERS = Path("tests/folders.txt")
RELATED_SECONDS = 150  # what `scripts/test changed` spends on tests that belong to changed files, besides the default tier


def names_in_file(path: str) -> set[str]:
    """The names that a test in this file would have."""
    file = Path(path)
    if file.parts[0] == "replay-fixtures":
        return {f"fixture_{file.parts[1]}"}
    if file.parts[:2] in (("tests", "fuzz"), ("tests", "corpus")):
        return {f"fuzz-{Path(file.parts[2]).stem}"}
    if file.parts[:2] == ("tests", "simulator") and file.suffix == ".c" and file.exists():
        lines = [line for line in file.read_text().splitlines() if line.startswith("SCENARIO(")]
        return {"simulator_" + line.removeprefix("SCENARIO(").partition(",")[0] for line in lines}
    if file.parts[:2] == ("scripts", "suite") or path in (".ci/run", "scripts/test", "tests/tools/mutants"):
        return {"check_suite"}
    return {file.name, file.stem} if file.parts[0] in ("tests", "scripts") else set()


def changed_tests(changes: Sequence[str], jobs: Sequence[Job]) -> list[Job]:
    """The tests whose own file has changed, each in the plain build if that has it."""
    names = {name for path in changes for name in names_in_file(path)}
    plain = {job.test for job in jobs if job.preset == "quick"}
    return [job for job in jobs if job.test in names and (job.preset == "quick" or job.test not in plain)]


def rows() -> dict[str, list[str]]:
    """The scripts of each folder, the most telling one first."""
    fields = (line.split() for line in FOLDERS.read_text().splitlines() if line.strip() and not line.startswith("#"))
    return {folder: [f"test_{name}.sh" for name in names] for folder, *names in fields}


def scripts_of(path: str, table: dict[str, list[str]]) -> list[str]:
    """Those of the innermost folder come first."""
    return [name for folder in Path(path).parents for name in table.get(f"{folder}/", [])]


def unit_tests_by_header() -> dict[str, list[str]]:
    users: dict[str, list[str]] = {}
    for source in map(Path, tree.git("ls-files", "tests/*/test_*.c").splitlines()):
        text = source.read_text(errors="replace") if source.exists() else ""
        for header in re.findall(r'^#include "([^"]+)"', text, re.MULTILINE):
            users.setdefault(header, []).append(source.stem)
    return users


def related_tests(changes: Sequence[str], taken: Sequence[Job]) -> tuple[list[Job], list[Job]]:
    """The scripts of the changed folders and the unit tests that include a changed module: those that fit the time, and the others.

    Each folder and each module gets its first test before any gets its second.
    """
    table, users = rows(), unit_tests_by_header()
    covered = {job.test.removesuffix(".short") for job in taken}
    tests = {job.test: job for job in tests_of("quick") if job.test not in covered}
    lists = [scripts_of(path, table) for path in changes]
    lists += [users.get(f"{path[:-2]}.h", []) for path in changes if path.endswith((".c", ".h"))]
    in_turn = chain.from_iterable(zip_longest(*([name for name in names if name in tests] for names in lists)))
    chosen: list[Job] = []
    others: list[Job] = []
    for job in (tests[name] for name in dict.fromkeys(in_turn) if name):
        fits = job.seconds + sum(earlier.seconds for earlier in chosen) <= RELATED_SECONDS
        (chosen if fits else others).append(job)
    return chosen, others


def faults_of_folders() -> Iterator[str]:
    """The table names only folders and scripts that exist, and no folder of the product's C code is without scripts."""
    table = rows()
    for folder, names in table.items():
        if not folder.endswith("/") or not Path(folder).is_dir():
            yield f"{FOLDERS}: there is no folder {folder}"
        yield from (f"{FOLDERS}: there is no script {name}" for name in names if not any(Path("tests").glob(f"*/{name}")))
    for build_file in sorted([*Path().glob("*/CMakeLists.txt"), *Path().glob("products/*/CMakeLists.txt")]):
        if build_file.parent.name != "tests" and not table.get(f"{build_file.parent}/"):
            yield f"{FOLDERS}: no script belongs to {build_file.parent}/"
