"""Runs builds, ctest and other checks, and counts their results."""

from __future__ import annotations

import os
import re
import subprocess
import sys
import time
from collections import defaultdict
from collections.abc import Iterable, Sequence
from pathlib import Path

from table import Test

CORES = len(os.sched_getaffinity(0))
RESULT = re.compile(r" *\d+/\d+ Test +#(\d+): (\S+) \.*(?:\*\*\*| +)(\w+)")
NO_VECTORS = "no test vectors"


class Run:
    """Each case of a C program counts as a test, and so does each script, fixture, scenario and check."""

    def __init__(self, journal: Path | None = None) -> None:
        """What the journal lists has passed in an earlier run, and is not run again."""
        self.passed = 0
        self.failures: list[str] = []
        self.skips: dict[str, list[str]] = defaultdict(list)  # the tests, by reason
        self.start = time.monotonic()
        self.journal = journal
        self.earlier: dict[str, int] = {}
        if journal and journal.exists():
            self.earlier = {name: int(cases) for name, cases in re.findall(r"(.+)\t(\d+)\n", journal.read_text())}
            print(f"resuming: {len(self.earlier)} programs and checks have passed already; remove {journal} to start again")

    def has_passed(self, name: str) -> bool:
        self.passed += self.earlier.get(name, 0)
        return name in self.earlier

    def count(self, name: str, status: str, output: str) -> None:
        if status not in ("Passed", "Skipped"):
            self.failures.append(name)
            print(f"\n---- {name}: {status} ----", *output.splitlines()[-200:], sep="\n")
            return
        skips: dict[str, str] = {}
        for found in re.finditer(r"^\[  SKIPPED \] (?!(?:\w+: )?\d+ test)(.+?)(?:(?: \(|: )(.*?)\)?)?$", output, re.MULTILINE):
            said = output[: found.start()].rpartition("[ RUN ")[2]
            skips.setdefault(found[1], found[2] or (NO_VECTORS if NO_VECTORS in said else "not possible on this machine"))
        for reason in skips.values() or ["no reason given"] * (status == "Skipped"):
            self.skips[reason].append(name)
        cases = output.count("[       OK ]")
        if not cases and status == "Passed" and "[ RUN " not in output:
            cases = 1
        self.passed += cases
        if self.journal and status == "Passed" and not skips:
            with self.journal.open("a") as journal:
                journal.write(f"{name}\t{cases}\n")

    def timed(self, name: str, since: tuple[os.times_result, int]) -> None:
        before, failures = since
        now = os.times()
        cpu = now.children_user + now.children_system - before.children_user - before.children_system
        verdict = "ok" if len(self.failures) == failures else "FAILED"
        print(f"{name:<20} {verdict:<6} {now.elapsed - before.elapsed:5.0f} s  {cpu:5.0f} s of CPU time")

    def mark(self) -> tuple[os.times_result, int]:
        return os.times(), len(self.failures)

    def prepare(self, name: str, *command: str) -> bool:
        """Runs a command that shows its own progress and errors, and that is no test."""
        since = self.mark()
        succeeded = subprocess.run(command, stdin=subprocess.DEVNULL).returncode == 0
        if not succeeded:
            self.failures.append(name)
        self.timed(name, since)
        return succeeded

    def build(self, preset: str, targets: Iterable[str]) -> bool:
        return self.prepare(f"build {preset}", "scripts/build", preset, *sorted(set(targets)))

    def check(self, name: str, *command: str) -> None:
        """Runs a command that counts as one test."""
        if self.has_passed(name):
            return
        since = self.mark()
        log = Path(f"build/{name}.log")
        with log.open("w") as file:
            status = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=file, stderr=file).returncode
        self.count(name, "Failed" if status else "Passed", log.read_text(errors="replace"))
        self.timed(name, since)

    def ctest(self, title: str, preset: str, tests: Sequence[Test], prefix: Sequence[str] = ()) -> None:
        """Runs the tests in one queue.  The output of all is in build/TITLE.log."""
        tag = "" if preset == "quick" else f" ({preset})"
        names = {test.name for test in tests if not self.has_passed(test.name + tag)}
        if not names:
            return
        since = self.mark()
        ctest = ["ctest", "--test-dir", f"build/{preset}"]
        listing = subprocess.run([*ctest, "-N"], check=True, capture_output=True, text=True).stdout
        numbers = [number for number, name in re.findall(r"Test +#(\d+): (\S+)", listing) if name in names]
        # Scripts spend most of their time waiting, so there are more jobs than cores.
        command = [*prefix, *ctest, "-V", "-j", str(min(2 * CORES + 1, 32)), "-I", ",".join(["0,0,0", *numbers])]
        outputs: dict[str, list[str]] = defaultdict(list)
        total, shown = len(names), time.monotonic()
        with open(f"build/{title}.log", "w") as log, subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace"
        ) as process:
            for line in process.stdout or ():
                number, colon, text = line.partition(": ")
                if colon and number.isdigit():
                    outputs[number].append(text)
                elif result := RESULT.match(line):
                    output = "".join(outputs.pop(result[1], ()))
                    log.write(f"{line}{output}\n")
                    names.discard(result[2])
                    self.count(result[2] + tag, result[3], output)
                    progress = f"{title}: {total - len(names)} of {total} programs"
                    if sys.stdout.isatty():
                        print(progress, end="\033[K\r")
                    elif time.monotonic() - shown >= 30:
                        print(progress)
                        shown = time.monotonic()
        self.failures += [f"{name}{tag}, which ctest did not run" for name in sorted(names)]
        self.timed(title, since)

    def finish(self) -> int:
        """Prints the summary, and returns the exit status."""
        for reason, names in sorted(self.skips.items()):
            if reason == NO_VECTORS:
                folder = os.environ.get("DSDN_VECTORS", "../shared/vectors")
                print(f"skipped: {len(names)} cases in {len(set(names))} programs, because their test vectors are not in {folder}")
            else:
                print(f"skipped, in whole or part: {', '.join(sorted(set(names)))}: {reason}")
        for name in self.failures:
            print(f"FAILED: {name}")
        if self.journal and not self.failures:
            self.journal.unlink(missing_ok=True)
        print(f"suite: {time.monotonic() - self.start:.0f} s")
        print(f"{self.passed} passed, {len(self.failures)} failed, {sum(map(len, self.skips.values()))} skipped")
        return 1 if self.failures else 0
