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
from changes import changed_tests, faults_of_folders, related_tests
from history import History, default_path
from jobs import Job, default_tier, determinism, fuzzers, lint, tests_of, threaded_tests, werror_of_build
from planted import planted_bugs
from run import Run, print_names
from slices import SLICES, Slice, all_slices, costs, every_run, promises_without_test, runs_over_budget

LAST_STOP_MINUTES = 85
STEPS: dict[str, Callable[[], list[Job]]] = {
    "lint": lambda: [lint()],
    "release": lambda: tests_of("quick"),
    "sanitized": lambda: tests_of("sanitized"),
    "tsan": threaded_tests,
    "fuzz": fuzzers,
    "determinism": lambda: [determinism()],
    "planted": lambda: [planted_bugs(current_turn(History(default_path())) // SLICES)],
}
COMMANDS = ("changed", "plan", *(f"slice-{number}" for number in range(1, SLICES + 1)))


def current_turn(history: History) -> int:
    """Divided by the number of slices, it gives the round, and its remainder gives the slice."""
    return tree.commit_number() if history.turn is None else history.turn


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


def as_developers_run(tests: Sequence[Job]) -> list[Job]:
    """A test of the default tier does without its packages."""
    return [replace(job, packages=()) if job.tier == "default" else job for job in tests]


def run_tests(tests: list[Job]) -> int:
    run = Run(History(default_path()))
    run.prepare_and_test("tests", run.admit(as_developers_run(tests)))
    return run.finish()


def run_changed(since: str | None, only_list: bool) -> int:
    history = History(default_path())
    base = since or tree.upstream_base() or tree.default_base(history.green_commit)
    changes = tree.changes_since(base)
    files = tree.files_to_lint(changes)
    tests = default_tier(tests_of("quick"))
    own = [job for job in changed_tests(changes, tests_of("quick")) if job not in tests]
    related, left_out = related_tests(changes, tests + own)
    print(f"changed since {base[:10]}: {len(changes)} files; {len(files)} are linted, and {len(own + related)} tests join the default tier")
    if left_out:
        print("These tests also belong to the changes, but would take too long.  Run them with `scripts/test PATTERN`:")
        print_names(job.name for job in left_out)
    if only_list:
        return print_lines([f"lint {path}" for path in files] + sorted(job.name for job in tests + own + related))
    run = Run(history)
    run.prepare_and_test("tests", run.admit(as_developers_run(tests + own + related) + ([lint(files)] if files else [])))
    return run.finish()


def build_what_ships(run: Run, jobs: list[Job]) -> bool:
    """Every target, with the tools for the browser verifier.  The preset differs from `release` only in its debugging information."""
    return run.install(["clang", "wasm", *(group for job in jobs for group in job.packages)]) and run.build("quick", ["all"])


def run_steps(steps: Sequence[str]) -> int:
    run = Run(History(default_path()), tree.journal("steps"))
    if not run.install(["clang"]):
        return run.finish()
    jobs = {step: run.admit(STEPS[step]()) for step in STEPS if step in steps}
    failed = {job for own in jobs.values() for job in own if job.name in run.history.owed}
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


def check_plan(run: Run, slices: Sequence[Slice]) -> None:
    with run.stage("plan"):
        print_lines(costs(slices))
        run.failures += [*runs_over_budget(slices), *promises_without_test(), *faults_of_folders()]
    run.passed += not run.failures


def run_plan() -> int:
    run = Run(History(default_path()))
    if run.install(["clang"]):
        check_plan(run, all_slices(current_turn(run.history) // SLICES))
    return run.finish()


def run_slice(number: int, only_list: bool) -> int:
    """The slice alone, without the tests of every run.  It does not take the slice's turn in CI."""
    run = Run(History(default_path()), None if only_list else tree.journal(f"slice-{number}"))
    if not run.install(["clang"]):
        return run.finish()
    chosen = all_slices(current_turn(run.history) // SLICES)[number - 1]
    if only_list:
        return print_lines(job.name for job in chosen.jobs)
    jobs = run.admit(list(chosen.jobs))
    if all(job.preset != "quick" for job in jobs) or build_what_ships(run, jobs):
        with run.with_twin(is_required=False):
            run.prepare_and_test(chosen.name, jobs)
    return run.finish()


def run_ci(since: str | None, number: int | None, minutes: float, only_list: bool) -> int:
    """Without a number it takes the slice whose turn it is, and with 0 it takes none."""
    history, commit = History(default_path()), tree.head()
    run = Run(history)
    if not run.install(["clang"]):
        return run.finish()
    base = since or tree.default_base(history.green_commit)
    changes = tree.changes_since(base)
    is_committed = not tree.changes_since(commit)
    files = tree.files_to_lint(changes)
    turn = current_turn(history)
    due = turn % SLICES + 1
    slices = all_slices(turn // SLICES)
    chosen = next((one for one in slices if one.number == (due if number is None else number)), None)

    common, sliced = every_run(), [job for one in slices for job in one.jobs]
    changed = changed_tests(changes, common + sliced)
    owed = [job for job in sliced if job in changed or job.name in history.owed]
    rest = [job for job in chosen.jobs if job not in owed] if chosen else []
    print(f"changed since {base[:10]}: {len(changes)} files; {len(files)} are linted")
    print(f"this run has the {len(common)} tests of every run, {len(owed)} more that have changed or failed, and", end=" ")
    print(f"{chosen.name} ({chosen.title})" if chosen else "no slice")
    if only_list:
        parts = {"lint": files, "always": [job.name for job in common], "changed": [job.name for job in owed]}
        parts["slice"] = [job.name for job in chosen.jobs] if chosen else []
        return print_lines(f"{part} {name}" for part, names in parts.items() for name in names)

    linting = [lint(files)] if files else []
    run.admit(linting + common + owed + rest)
    for job in owed:
        history.owe(job)
    run.stop = run.start + 60 * max(minutes, LAST_STOP_MINUTES)
    check_plan(run, slices)
    if build_what_ships(run, linting + common):
        run.test("lint", linting)
        with run.with_twin():
            run.test("every run", common)
            if any(job.name in run.not_reached for job in linting + common):
                run.failures.append("the last stop came before the tests of every run had ended")
            run.stop = run.start + 60 * minutes
            for title, jobs in ("changed or failed", owed), (chosen.name if chosen else "", rest):
                if not run.failures:
                    run.prepare_and_test(title, jobs)
    elif not run.failures:
        run.failures.append("the last stop came before the build had ended")

    is_done = not run.failures and not run.not_reached
    if is_committed and not run.failures:
        history.green_commit = commit
    if chosen and chosen.number == due:
        history.turn = turn + is_done
    if chosen:
        print(f"{chosen.name} is {'done' if is_done else 'NOT done'}; the next run takes slice {current_turn(history) % SLICES + 1}")
    return run.finish()


def read_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/test")
    parser.add_argument("words", nargs="*", metavar="all|changed|plan|slice-N|STEP|PATTERN")
    parser.add_argument("--ci", action="store_true")
    parser.add_argument("--since", metavar="COMMIT")
    parser.add_argument("--slice", metavar="N", type=int, choices=range(SLICES + 1))
    parser.add_argument("--deadline", metavar="MINUTES", type=float)
    parser.add_argument("--list", action="store_true")
    arguments = parser.parse_intermixed_args()
    words = arguments.words
    arguments.steps = [word for word in words if word == "all" or word in STEPS]
    arguments.command = next((word for word in words if word in COMMANDS), None)
    if (arguments.ci and words) or 0 < len(arguments.steps) < len(words) or (arguments.command and len(words) > 1):
        parser.error("give either steps, or patterns, or one of changed, plan, slice-N and --ci")
    if not arguments.ci and (arguments.slice is not None or arguments.deadline is not None):
        parser.error("--slice and --deadline need --ci")
    if arguments.deadline is not None and not arguments.deadline >= 0:
        parser.error("--deadline takes a number of minutes, 0 or more")
    if arguments.list and arguments.command == "plan":
        parser.error("plan runs no test, so it takes no --list; for the tests of a slice, use slice-N --list")
    if arguments.deadline == 0 and arguments.slice:
        parser.error("--deadline 0 leaves no time for a slice")
    if arguments.ci or arguments.command == "changed":
        if not tree.head():
            parser.error("this needs a git checkout, to see what has changed")
    elif arguments.since:
        parser.error("--since needs --ci or changed")
    return arguments


def main() -> int:
    arguments = read_arguments()
    command, steps = arguments.command, arguments.steps
    if command in ("changed", "plan"):  # another setting would rebuild the tree
        os.environ.setdefault("DSDN_WERROR", werror_of_build())
    elif arguments.ci or command or steps:  # a warning stops those who change the code, and nobody else
        os.environ.setdefault("DSDN_WERROR", "ON")
    if arguments.ci:
        number = 0 if arguments.deadline == 0 else arguments.slice
        return run_ci(arguments.since, number, arguments.deadline or LAST_STOP_MINUTES, arguments.list)
    if command == "changed":
        return run_changed(arguments.since, arguments.list)
    if command == "plan":
        return run_plan()
    if command:
        return run_slice(int(command.removeprefix("slice-")), arguments.list)
    if "all" in steps:
        return print_lines(STEPS) if arguments.list else run_all()
    if steps:
        return print_lines(steps) if arguments.list else run_steps(steps)
    tests = matching(arguments.words) if arguments.words else default_tier(tests_of("quick"))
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
