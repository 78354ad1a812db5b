"""The tiers of scripts/test, which describes the arguments."""

from __future__ import annotations

import argparse
import hashlib
import os
import re
import subprocess
import sys
import textwrap
from collections import Counter
from collections.abc import Iterable, Sequence
from pathlib import Path

from plan import BUDGET, Plan, git, make_plan
from run import Run
from table import SHORT_SHARE, Test, default_tier, read_tests

STEPS = ("lint", "release", "sanitized", "tsan", "fuzz", "determinism")
# The sanitizers need every path, and a share of the repetitions reaches those.  ASan maps the shadow of a large block anew to clear it,
# and then takes a fault on each page; up to 6 MiB, memset is faster.  It would also record 30 frames for each allocation.
ASAN_OPTIONS = "ASAN_OPTIONS=clear_shadow_mmap_threshold=786432:malloc_context_size=6:" + os.environ.get("ASAN_OPTIONS", "")
SANITIZED = ("env", f"DSDN_STEP={SHORT_SHARE}", "DSDN_CRASH_CYCLES=12", ASAN_OPTIONS)
FUZZ = ("env", ASAN_OPTIONS, "DSDN_BIN=build/sanitized/bin", "tests/fuzz/run", "--fixed")
LINT_PACKAGES = {".py": "python", ".js": "node", ".mjs": "node", ".cjs": "node", ".ts": "node", ".go": "go", ".rs": "rust"}


def configured_tests(preset: str) -> list[Test]:
    if subprocess.run(["scripts/build", preset]).returncode:
        sys.exit(1)
    return read_tests(preset)


def packages_of(tests: Iterable[Test]) -> set[str]:
    return {group for test in tests for group in test.packages}


def targets_of(tests: Iterable[Test]) -> list[str]:
    return [target for test in tests for target in test.targets]


def install(run: Run, groups: set[str]) -> bool:
    return not groups or run.prepare("packages", "scripts/packages", *sorted(groups))


def run_quick(tests: list[Test], groups: set[str], only_list: bool) -> int:
    if only_list:
        print(*sorted(test.name for test in tests), sep="\n")
        return 0
    run = Run()
    if install(run, groups) and run.build("quick", targets_of(tests)):
        run.ctest("tests", "quick", tests)
    return run.finish()


def run_matching(patterns: Sequence[str], only_list: bool) -> int:
    every = configured_tests("quick")
    tests: set[Test] = set()
    for pattern in patterns:
        try:
            found = {test for test in every if re.search(pattern, test.name)}
            found = found or {test for test in default_tier(every) if re.search(pattern, test.name)}
        except re.error as error:
            sys.exit(f"scripts/test: '{pattern}' is not a regular expression: {error}")
        if not found:
            sys.exit(f"scripts/test: no test matches '{pattern}'; `scripts/test --list .` lists them.  The steps are: all {' '.join(STEPS)}")
        tests |= found
    return run_quick(list(tests), packages_of(test for test in tests if test.tier != "default"), only_list)


def journal_of_this_tree() -> Path | None:
    """A run is resumed only with the same sources and settings."""
    if not Path(".git").exists():
        return None
    state = hashlib.sha256(git("rev-parse", "HEAD^{tree}").encode())
    for path in git("diff", "--name-only", "HEAD").splitlines() + git("ls-files", "--others", "--exclude-standard").splitlines():
        state.update(path.encode() + (Path(path).read_bytes() if Path(path).is_file() else b""))
    state.update(repr(sorted(item for item in os.environ.items() if item[0].startswith("DSDN_"))).encode())
    Path("build/passed").mkdir(parents=True, exist_ok=True)
    return Path("build/passed", state.hexdigest()[:16])


def run_steps(steps: Sequence[str], only_list: bool) -> int:
    if only_list:
        print(*steps, sep="\n")
        return 0
    run = Run(journal_of_this_tree())
    needs = {"lint": {"lint", *LINT_PACKAGES.values()}, "tsan": {"clang", "postgres", "wasm"}, "fuzz": {"clang"}, "determinism": {"clang"}}
    if not install(run, {group for step in steps for group in needs.get(step, {"test"})}):
        return run.finish()
    if "lint" in steps:
        run.check("lint", "scripts/lint")
    if {"release", "determinism"} & set(steps) and run.build("release", ["all"]):
        if "release" in steps:
            run.ctest("release", "release", read_tests("release"))
        if "determinism" in steps:
            run.check("determinism", "env", "DSDN_BIN=build/release/bin", "scripts/determinism", os.environ.get("DSDN_EVENTS", "1000000"))
    if {"sanitized", "fuzz"} & set(steps) and run.build("sanitized", ["all" if "sanitized" in steps else "fuzzers"]):
        if "sanitized" in steps:
            run.ctest("sanitized", "sanitized", read_tests("sanitized"), SANITIZED)
        if "fuzz" in steps:
            run.check("fuzz", *FUZZ)
    if "tsan" in steps and run.build("tsan", ["threaded"]):
        # ThreadSanitizer cannot run where the kernel randomizes addresses with more bits than it expects.
        fixed = ("setarch", "-R") if subprocess.run("setarch -R true", shell=True, capture_output=True).returncode == 0 else ()
        threaded = subprocess.run(["ctest", "--test-dir", "build/tsan", "-N", "-L", "threads"], capture_output=True, text=True).stdout.split()
        run.ctest("tsan", "tsan", [test for test in read_tests("tsan") if test.name in threaded], (*SANITIZED, *fixed))
    return run.finish()


def describe(plan: Plan) -> None:
    def kinds(jobs: Iterable[str]) -> str:
        count = Counter(jobs)
        return f"{count['slow']} slow tests, {count['sanitized']} sanitized tests and {count['fuzz']} fuzzers"

    print(f"changed since {plan.base[:10]}: {plan.changed} files; {len(plan.lint)} are linted")
    for reason, title in ("changed", "for the changes"), ("rotation", "by rotation"):
        print(f"selected {title}:", kinds(job.kind for job, why in plan.reasons.items() if why == reason))
    print(f"estimated from nothing: {plan.seconds:.0f} of {BUDGET} CPU seconds")
    print("left out: the build with -O3, ThreadSanitizer, determinism,", kinds(job.kind for job in plan.left_out))
    print("left out although they cover a change:", kinds(job.kind for job in plan.left_out if job in plan.wanted))
    slow = " ".join(job.test.name for job in plan.left_out if job.kind == "slow")
    print(textwrap.fill(f"slow tests left out: {slow or 'none'}", 140, subsequent_indent="    "))


def run_ci(since: str | None, only_list: bool) -> int:
    every = configured_tests("quick")
    plan = make_plan(every, since)
    default, slow, sanitized, fuzzers = default_tier(every), plan.tests("slow"), plan.tests("sanitized"), plan.tests("fuzz")
    listing = [f"lint {path}" for path in plan.lint] + sorted(f"{job} ({why})" for job, why in plan.reasons.items())
    Path("build/ci-selection.txt").write_text("\n".join(listing + [f"left out: {job}" for job in plan.left_out]) + "\n")
    if only_list:
        print(*listing, sep="\n")
    describe(plan)
    print("build/ci-selection.txt lists all that is selected or left out; `scripts/test all` runs everything")
    if only_list:
        return 0

    run = Run()
    linters = {LINT_PACKAGES.get(Path(path).suffix, "lint") for path in plan.lint}
    if not install(run, {"clang", "lint"} | linters | packages_of(default + slow + sanitized)):
        return run.finish()
    if run.build("quick", [*targets_of(default + slow), "bench/all"]):
        in_full = {f"{test.name}.short" for test in slow}
        run.ctest("tests", "quick", [test for test in default if test.name not in in_full] + slow)
    if plan.lint:
        run.check("lint", "scripts/lint", *plan.lint)
    if (sanitized or fuzzers) and run.build("sanitized", targets_of(sanitized + fuzzers)):
        run.ctest("sanitized", "sanitized", sanitized, SANITIZED)
        if fuzzers:
            run.check("fuzz", *FUZZ, *(fuzzer.name for fuzzer in fuzzers))
    return run.finish()


def main() -> int:
    parser = argparse.ArgumentParser(prog="scripts/test")
    parser.add_argument("words", nargs="*", metavar="all|STEP|PATTERN")
    parser.add_argument("--ci", action="store_true")
    parser.add_argument("--since", metavar="COMMIT")
    parser.add_argument("--list", action="store_true")
    arguments = parser.parse_intermixed_args()
    words = arguments.words
    steps = [word for word in words if word == "all" or word in STEPS]
    if (arguments.ci and words) or (arguments.since and not arguments.ci) or 0 < len(steps) < len(words):
        parser.error("give either steps, or patterns, or --ci with or without --since")
    if arguments.ci:
        return run_ci(arguments.since, arguments.list)
    if steps:
        return run_steps(STEPS if "all" in steps else steps, arguments.list)
    if words:
        return run_matching(words, arguments.list)
    return run_quick(default_tier(configured_tests("quick")), set(), arguments.list)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
    except subprocess.CalledProcessError as error:
        sys.exit(f"scripts/test: `{' '.join(error.cmd)}` failed")
