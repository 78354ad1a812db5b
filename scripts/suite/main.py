"""The tiers of scripts/test, which describes the arguments."""

from __future__ import annotations

import argparse
import fcntl
import os
import re
import signal
import subprocess
import sys
from collections.abc import Callable, Iterable, Sequence
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path

import tree
from history import History, default_path
from jobs import Job, default_tier, determinism, fuzzers, lint, names_in_file, tests_of, threaded_tests
from run import Run

DEADLINE_MINUTES = 45
STEPS: dict[str, Callable[[], list[Job]]] = {
    "lint": lambda: [lint()],
    "release": lambda: tests_of("quick"),
    "sanitized": lambda: tests_of("sanitized"),
    "tsan": threaded_tests,
    "fuzz": fuzzers,
    "determinism": lambda: [determinism()],
}


def print_lines(lines: Iterable[str]) -> int:
    print(*lines, sep="\n")
    return 0


def matching(patterns: Sequence[str]) -> list[Job]:
    every = tests_of("quick")
    tests: set[Job] = set()
    for pattern in patterns:
        try:
            found = {job for job in every if re.search(pattern, job.name)}
            found = found or {job for job in default_tier(every) if re.search(pattern, job.name)}
        except re.error as error:
            sys.exit(f"scripts/test: '{pattern}' is not a regular expression: {error}")
        if not found:
            sys.exit(f"scripts/test: no test matches '{pattern}'; `scripts/test --list .` lists them.  The steps: all {' '.join(STEPS)}")
        tests |= found
    return list(tests)


def run_tests(tests: list[Job]) -> int:
    """A test of the default tier does without its packages."""
    run = Run(History(default_path()))
    run.prepare_and_test("tests", run.admit([replace(job, packages=()) if job.tier == "default" else job for job in tests]))
    return run.finish()


def build_what_ships(run: Run, jobs: list[Job]) -> bool:
    """Every target, with the tools for the browser verifier.  The preset differs from `release` only in its debugging information."""
    return run.install(["clang", "wasm", *(group for job in jobs for group in job.packages)]) and run.build("quick", ["all"])


def run_steps(steps: Sequence[str]) -> int:
    run = Run(History(default_path()), tree.journal())
    if not run.install(["clang"]):
        return run.finish()
    jobs = {step: run.admit(STEPS[step]()) for step in STEPS if step in steps}
    failed = {job for own in jobs.values() for job in own if run.history.has_failed(job)}
    if "release" not in steps or build_what_ships(run, jobs["release"]):
        with run.with_twin() if "release" in steps else nullcontext():
            run.prepare_and_test("earlier failures", list(failed))
            for step, own in jobs.items():
                run.prepare_and_test(step, [job for job in own if job not in failed])
    return run.finish()


def run_all() -> int:
    if not tree.head():
        return run_steps(list(STEPS))
    folder = Path("build/all")
    folder.mkdir(parents=True, exist_ok=True)
    lock = os.open(folder, os.O_RDONLY)
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        sys.exit(f"scripts/test: another `scripts/test all` is running in {folder}")
    os.set_inheritable(lock, True)
    tree.check_out(folder)
    print(f"testing commit {tree.head()[:10]} in {folder}")
    if tree.changes_since("HEAD"):
        print("warning: your uncommitted changes are not tested")
    os.environ["DSDN_VECTORS"] = os.path.abspath(os.environ.get("DSDN_VECTORS", "../shared/vectors"))
    script = str(folder / "scripts/test")
    os.execv(script, [script, *STEPS])


def make_queue(history: History, changes: list[str]) -> list[Job]:
    queue = [job for step in STEPS.values() for job in step() if not job.is_fixed]
    changed = {name for path in changes for name in names_in_file(path)}
    for job in queue:
        if job.test in changed:
            history.note_change(job)
    return history.most_urgent_first(queue, tree.head())


def run_ci(since: str | None, minutes: float, only_list: bool) -> int:
    history, commit = History(default_path()), tree.head()
    if not commit:
        sys.exit("scripts/test: --ci needs a git checkout, to see what has changed")
    run = Run(history)
    base = since or tree.default_base(history.green_commit)
    changes = tree.changes_since(base)
    is_committed = not tree.changes_since(commit)
    files = tree.files_to_lint(changes)
    linting = run.admit([lint(files)] if files else [])
    fixed = run.admit([job for job in tests_of("quick") if job.is_fixed])
    print(f"changed since {base[:10]}: {len(changes)} files; {len(files)} are linted")
    print(f"the fixed list has {len(fixed)} tests; the queue ends at minute {minutes:g}")
    if only_list:
        print_lines([f"lint {path}" for path in files] + [f"fixed {job.name}" for job in fixed])
        return print_lines(f"queue {job.name}" for job in make_queue(history, changes)) if run.install(["clang"]) else 1

    if build_what_ships(run, linting + fixed):
        run.test("lint", linting)
        with run.with_twin():
            run.test("fixed list", fixed)
            if not run.failures:
                run.deadline = run.start + 60 * minutes
                run.work_off(run.admit(make_queue(history, changes)))
    if is_committed and not run.failures:
        history.green_commit = commit
    return run.finish()


def main() -> int:
    parser = argparse.ArgumentParser(prog="scripts/test")
    parser.add_argument("words", nargs="*", metavar="all|STEP|PATTERN")
    parser.add_argument("--ci", action="store_true")
    parser.add_argument("--since", metavar="COMMIT")
    parser.add_argument("--deadline", metavar="MINUTES", type=float)
    parser.add_argument("--list", action="store_true")
    arguments = parser.parse_intermixed_args()
    words = arguments.words
    steps = [word for word in words if word == "all" or word in STEPS]
    if (arguments.ci and words) or 0 < len(steps) < len(words):
        parser.error("give either steps, or patterns, or --ci")
    if arguments.ci or steps:  # a warning stops those who change the code, and nobody else
        os.environ.setdefault("DSDN_WERROR", "ON")
    if arguments.ci:
        minutes = DEADLINE_MINUTES if arguments.deadline is None else arguments.deadline
        if not minutes >= 0:
            parser.error("--deadline takes a number of minutes, 0 or more")
        return run_ci(arguments.since, minutes, arguments.list)
    if arguments.since or arguments.deadline is not None:
        parser.error("--since and --deadline need --ci")
    if "all" in steps:
        return print_lines(STEPS) if arguments.list else run_all()
    if steps:
        return print_lines(steps) if arguments.list else run_steps(steps)
    tests = matching(words) if words else default_tier(tests_of("quick"))
    return print_lines(sorted(job.name for job in tests)) if arguments.list else run_tests(tests)


if __name__ == "__main__":
    for number in signal.SIGTERM, signal.SIGHUP:  # the jobs have sessions of their own, and must be ended from here
        if signal.getsignal(number) == signal.SIG_DFL:
            signal.signal(number, signal.default_int_handler)
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
    except subprocess.CalledProcessError as error:
        sys.exit(f"scripts/test: `{' '.join(error.cmd)}` failed")
