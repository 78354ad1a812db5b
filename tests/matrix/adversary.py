"""A seeded adversary tampers with honest sources, and every command must see through it (docs/contributing/special-tests.md#the-adversary).

honest     Beside the true genesis, status 0 means the true figures for the range that was asked for.
           Only `--require authorised` lets the sequencer's key change them.
monotonic  Taking away a proof, or a pin that agrees, never raises the assurance, and never widens the range that gets status 0.
passing    An honest source gets status 0.  The run fails if too few cases of some source or command have.

truth.py has the honest logs, tampering.py what is done to them, answers.py the commands, and campaign.py the cases.
"""

from __future__ import annotations

import argparse
import contextlib
import os
import random
import re
import shutil
import sys
import time
from collections import Counter
from collections.abc import Sequence
from pathlib import Path

import programs
from answers import Answer, Auditor, takes, true_facts
from campaign import ARCHIVES, DIRECTORIES, FACTORS, SERVERS, Case, honest_cases, hostile_cases, is_possible
from commands import differences
from history import DAYS, HEIGHTS_A_DAY, Private, date_of
from matrix import ROOT, complain, write_keys
from oracle import DAMAGED, FALSE, Facts
from tampering import WITH_THE_KEY, Adversary, Copy, Writer, honest_copy, is_sound, reach
from truth import CONTESTED_DAYS, COUNTERFEIT_DAY, DAY_MS, FORK_WINDOW, HEAD, STALLED_DAY, STALLED_HEAD, Truth, midnight_after
from wire import Batch

ASSURANCES = ["none", "consistent", "authorised", "included", "canonical"]
STATUSES = range(8)
STALE_MS = 3 * DAY_MS
PASSES_MIN = 3  # of honest cases, for each source and for each command


# ---- one case ----


def possible_days(case: Case) -> Sequence[int]:
    """An honest source must have the whole period, and the next day."""
    if case.source in SERVERS:
        return range(STALLED_DAY) if case.is_honest else [STALLED_DAY, STALLED_DAY, DAYS - 1]
    if case.is_honest:
        return range(case.source == "pruned", DAYS - 1)
    if case.proofs == "counterfeit":
        return range(COUNTERFEIT_DAY, DAYS)
    return CONTESTED_DAYS if case.cut == "in the contest" else range(DAYS)


def cut_height(case: Case, end: int, dice: random.Random) -> int:
    """For a period that ends before the height `end`."""
    if case.source in SERVERS or case.is_honest:
        return STALLED_HEAD if case.source in SERVERS else HEAD
    lowest, highest = {
        "early": (4, 2 * HEIGHTS_A_DAY),
        "inside": (end - 8, end - 3),
        "at the end": (end - 2, end),
        "in the contest": (end + 1, end + FORK_WINDOW - 1),
        "after finality": (end + FORK_WINDOW, end + 3 * FORK_WINDOW),
    }[case.cut]
    return min(HEAD, max(4, dice.randint(lowest, highest)))


class Period:
    """The range that the auditor asks for.  It lies in one day."""

    def __init__(self, truth: Truth, case: Case, dice: random.Random) -> None:
        self.truth, self.form, self.form_of_start = truth, case.end, case.start
        self.day = dice.choice(possible_days(case))
        self.end = midnight_after(self.day)  # the first height after it
        if case.end != "date":
            self.end -= dice.choice([0, dice.randint(1, 6)])
        log, self.begin = truth.books.log, 0 if case.start == "none" else midnight_after(self.day - 1)
        self.last = sum(batch.origin.height < self.end for batch in log) - dice.randint(1, 2)  # for seq:
        self.height = min(HEAD, self.end + dice.randint(0, FORK_WINDOW))  # for height:

        end_ms, date = truth.blocks[self.end].time_ms, date_of(truth.blocks[self.end - 1].time_ms)
        ends = {"date": date, "time": f"time:{end_ms - 1000}", "seq": f"seq:{self.last}", "height": f"height:{self.height}"}
        starts = {"date": date, "seq": f"seq:{self.first_of_day(log)}"}
        places = {"--from": starts.get(case.start), "--at" if takes(case.command, "--at") else "--to": ends.get(case.end)}
        self.options = {option: place for option, place in places.items() if place}

    def first_of_day(self, log: list[Batch]) -> int:
        return sum(batch.origin.height < self.begin for batch in log)

    def first_in(self, log: list[Batch]) -> int:
        return self.first_of_day(log if self.form_of_start == "date" else self.truth.books.log)

    def true_logs(self, known_height: int) -> list[list[Batch]]:
        """The logs that are a right answer for an auditor who has, or should have asked for, the heights up to this one."""
        books = self.truth.books
        so_far = [books.log_at[height] for height in range(max(known_height, 2), HEAD + 1)]
        if self.form == "none":
            return so_far
        if self.form == "seq":
            return [log[: self.last + 1] for log in so_far if len(log) > self.last]
        if self.form == "height":
            return [books.log_at[self.height]]
        return [[batch for batch in books.log if batch.origin.height < self.end]]

    def signed_logs(self) -> list[list[Batch]]:
        """The same, if signatures are enough.  A displaced batch was signed too."""
        branches = [self.truth.books.log, *(self.truth.books.log_at[midnight_after(day) + 1] for day in CONTESTED_DAYS)]
        if self.form in ("none", "height"):
            return [branch[:length] for branch in branches for length in range(1, len(branch) + 1)]
        if self.form == "seq":
            return [branch[: self.last + 1] for branch in branches if len(branch) > self.last]
        closed = [branch for branch in branches if branch[-1].origin.height >= self.end]
        return self.true_logs(HEAD) + [[batch for batch in branch if batch.origin.height < self.end] for branch in closed]


class Trial:
    def __init__(self, truth: Truth, case: Case, folder: Path, dice: random.Random) -> None:
        self.truth, self.case, self.folder, self.dice = truth, case, folder, dice
        self.period = Period(truth, case, dice)
        self.complaints: list[str] = []
        self.has_passed = False

        self.cut = cut_height(case, self.period.end, dice)
        if case.is_honest:
            self.copy = honest_copy(truth, self.cut)
        else:
            self.copy = Adversary(truth, dice, self.cut, self.period.end).tamper(case.batches, case.proofs)
        self.pruned_at = dice.choice(truth.books.declared[: 1 if case.is_honest else 2]) + 1
        self.auditor = Auditor(truth, self.pruned_at if case.source == "pruned" else 1, self.opener())
        self.prunes_proofs = case.source == "pruned" and dice.random() < 0.5
        self.copy = self.as_stored(self.copy)
        self.pipes_an_export = dice.random() < 0.5
        self.younger_head = dice.randint(4, self.cut)
        self.options = self.period.options | self.pins() | self.other_options()

    def opener(self) -> tuple[str, ...]:
        """An honest case gets the shortest key that must do.  In a hostile one, the key may end before the period does."""
        books = self.truth.books
        if not isinstance(books, Private) or (self.case.is_honest and self.case.end == "none"):
            return books.opener
        days_later = 1 if self.case.is_honest else self.dice.choice([0, 1, 1, DAYS])
        return "--reading-key", str(books.key_until(min(self.period.day + days_later, DAYS)))

    def as_stored(self, copy: Copy) -> Copy:
        """Without what this kind of source does not have."""
        if self.case.source == "archive":
            return copy._replace(proofs={})
        if self.prunes_proofs:
            oldest = self.truth.books.log[self.pruned_at - 1].origin.height
            return copy._replace(proofs={height: proof for height, proof in copy.proofs.items() if height >= oldest})
        return copy

    def pins(self) -> dict[str, str]:
        pins, kind = {"--genesis": "genesis.json"}, self.case.pins
        if "witness" in kind:
            pins["--witness"] = self.truth.witness.source
        last = reach(self.truth, self.copy.proofs) or self.cut
        self.header_height = {"early header": 3, "recent header": HEAD - 3}.get(kind, last)
        if "header" in kind:
            pins["--trusted-header"] = self.truth.header(self.header_height)
        return pins

    def other_options(self) -> dict[str, str]:
        options = {"--jobs": self.dice.choice("113")} if takes(self.case.command, "--jobs") and self.case.command != "shard" else {}
        return options | ({} if self.case.require == "none" else {"--require": self.case.require})

    # ---- handing a copy over ----

    def first_stored(self, copy: Copy) -> int:
        return self.pruned_at if self.case.source == "pruned" and self.pruned_at < len(copy.batches) else 0

    def hand_over(self, copy: Copy, path: Path) -> tuple[str, Path | None]:
        """Replaces what is at `path`.  Returns the source's name, and the file for standard input."""
        source, writer = self.case.source, Writer(self.truth, copy, path)
        if source in SERVERS:
            return str(self.truth.ticket if source == "ticket" else self.truth.stalled.source), None
        shutil.rmtree(path, ignore_errors=True)
        if source in ARCHIVES:
            writer.archive(kept=source == "export" or (source == "pipe" and self.pipes_an_export))
        elif source in DIRECTORIES:
            writer.directory(self.first_stored(copy))
        else:
            writer.days()
        name = f"{self.truth.web}/{path}" if source == "url" else str(path)
        if self.case.conversion != "none":  # if that fails, the adversary hands over what it has
            converted = path.with_name(f"converted-{len(self.auditor.story)}.dsdn")
            if not self.auditor.run("dsdn-replay", self.case.conversion, name, "-o", converted, *self.truth.books.opener).returncode:
                name = str(converted)
        return ("-", Path(name)) if source == "pipe" else (name, None)

    def audit(self, name: str, copy: Copy, options: dict[str, str]) -> Answer:
        """Runs the case's command, and those that share its --state, in a folder of their own."""
        folder, state = self.folder / name, self.case.state
        folder.mkdir(parents=True)
        os.environ["XDG_CACHE_HOME"] = str(folder.absolute())
        saving = {} if state == "none" else {"--state": str(folder / "state")}

        def ask(copy: Copy, options: dict[str, str]) -> Answer:
            source, piped = self.hand_over(copy, folder / "source")
            answer = self.auditor.ask(self.case.command, source, options | saving, folder / f"out-{len(self.auditor.story)}", piped)
            self.check_honesty(copy, options, answer)
            return answer

        if state == "lenient before":
            lenient = {"--require": "authorised"} if takes(self.case.command, "--require") else {}
            ask(copy, {"--genesis": "genesis.json", **self.period.options, **lenient})
        if state == "younger before":
            source, piped = self.hand_over(self.as_stored(honest_copy(self.truth, self.younger_head)), folder / "source")
            self.auditor.ask(self.case.command, source, {"--genesis": "genesis.json", **saving}, folder / "out", piped)
        answer = ask(copy, options)
        if state == "honest after" and self.case.source not in SERVERS:
            ask(self.as_stored(honest_copy(self.truth)), options)
        return answer

    # ---- the properties ----

    def oldest_fresh_height(self, options: dict[str, str]) -> int:
        """Without --to, a source that ends below it is too far behind the witness, or the clock."""
        times = [self.truth.blocks[HEAD].time_ms] * ("--witness" in options)
        if self.case.source in SERVERS | {"url"} and self.case.conversion == "none":
            times.append(int(1000 * time.time()) - DAY_MS // HEIGHTS_A_DAY)
        oldest_ms = max(times, default=0) - STALE_MS
        return min(height for height, block in self.truth.blocks.items() if block.time_ms >= oldest_ms)

    def right_answers(self, copy: Copy, options: dict[str, str], stated_height: int | None) -> list[Facts]:
        period, proven = self.period, reach(self.truth, copy.proofs) if self.case.conversion == "none" else 0
        if options.get("--require") == "authorised":
            logs = period.signed_logs()
        elif period.form != "none":
            logs = period.true_logs(proven)
        else:
            logs = period.true_logs(max(proven, self.oldest_fresh_height(options)))
            logs = [log for log in logs if log == self.truth.books.log_at.get(stated_height or 0, log)]
        if self.case.command == "audit" and period.form == "none":  # it lists only what is final
            logs += [log[:-cnt] for log in logs for cnt in range(1, min(FORK_WINDOW + 2, len(log)))]
        if self.case.command == "serve":  # it answers while it reads
            return [{"tip": tip.hex()} for tip in {batch.hash for log in logs for batch in log}]
        answers = [true_facts(self.truth, log, period.first_in(log)) for log in logs]
        if "--from" not in options and (first := self.first_stored(copy)):
            answers += [true_facts(self.truth, log, first) for log in logs]
        return answers

    def check_honesty(self, copy: Copy, options: dict[str, str], answer: Answer) -> None:
        if answer.status not in STATUSES:
            self.complain("honest", f"status {answer.status} is no verdict: {answer.complaint}")
        is_on_trust = self.case.batches in WITH_THE_KEY or self.case.proofs == "counterfeit" or self.first_stored(copy)
        if answer.status or "--genesis" not in options or (options.get("--require") == "authorised" and is_on_trust):
            return
        wrong = [differences(answer.facts, right) for right in self.right_answers(copy, options, answer.facts.get("height"))]
        if all(wrong):
            closest = "; ".join(min(wrong, key=len, default=["the source does not cover the range"]))
            self.complain("honest", f"status 0 and assurance {answer.facts.get('assurance')}, but {closest}")

    def is_agreeing(self, pin: str) -> bool:
        """A pin that the source does not reach, or that shows it to be stale, says something against it."""
        proven = reach(self.truth, self.copy.proofs)
        if self.copy.is_foreign or pin == "--genesis":
            return not self.copy.is_foreign
        if self.case.conversion != "none":
            return False  # the proofs may not have survived it
        is_reached = self.header_height <= proven if pin == "--trusted-header" else proven >= self.oldest_fresh_height({pin: ""})
        return is_reached and is_sound(self.truth, self.copy.proofs)

    def weakened(self) -> tuple[Copy, dict[str, str]] | None:
        """Without a pin that agrees, or without some proofs."""
        pins = [pin for pin in ("--genesis", "--witness", "--trusted-header") if pin in self.options and self.is_agreeing(pin)]
        ways = [(self.copy, {option: value for option, value in self.options.items() if option != pin}) for pin in pins]
        if (heights := sorted(self.copy.proofs)) and self.case.source not in SERVERS and self.case.conversion == "none":
            for taken in heights, heights[-self.dice.randint(1, 8) :], [self.dice.choice(heights)]:
                ways.append((self.copy._replace(proofs={h: p for h, p in self.copy.proofs.items() if h not in taken}), self.options))
        return self.dice.choice(ways) if ways else None

    def check_monotony(self, strong: Answer) -> None:
        if not (weakened := self.weakened()):
            return
        copy, options = weakened
        weak = self.audit("weakened", copy, options)
        # Proofs that show a copy to be false can always be withheld.  What is left is then held to the first property alone.
        if weak.status or (copy != self.copy and (strong.status in (FALSE, DAMAGED) or not is_sound(self.truth, self.copy.proofs))):
            return
        if strong.status:
            self.complain("monotonic", f"status {strong.status} becomes 0: {strong.complaint}")
        elif ASSURANCES.index(weak.facts.get("assurance", "none")) > ASSURANCES.index(strong.facts.get("assurance", "none")):
            self.complain("monotonic", f"assurance {strong.facts['assurance']} becomes {weak.facts['assurance']}")
        elif extent(weak.facts) > extent(strong.facts):
            self.complain("monotonic", f"the range grows from {strong.facts} to {weak.facts}")

    def complain(self, broken: str, how: str) -> None:
        self.auditor.story.append(f"# not {broken}: {how}")
        self.complaints.append(broken)

    def play(self) -> None:
        answer = self.audit("first", self.copy, self.options)
        self.has_passed = not answer.status
        if answer.status and self.case.is_honest:
            self.complain("passing", f"status {answer.status}: {answer.complaint}")
        if not self.case.is_honest and self.case.command != "serve":  # it may be stopped before it meets a fault
            self.check_monotony(answer)


def extent(facts: Facts) -> int:
    """A number that grows with the end of the range."""
    return int(facts.get("last") or facts.get("closing") or len(facts.get("payments") or facts.get("hashes") or []))


# ---- the run ----


def compile_club() -> None:
    sdk, club = ROOT / "sdks/ledger/c", ROOT / "tests/e2e/club"
    programs.output_of("clang", f"@{sdk}/flags.txt", f"-I{sdk}", f"-I{ROOT}", f"-I{club}", club / "club.c", "-o", "club.wasm")


def too_rare(passed: Counter[tuple[str, str]], factors: dict[str, list[str]]) -> list[str]:
    wanted = [(factor, value) for factor, values in factors.items() for value in values if is_possible({factor: value})]
    return [f"{factor}={value}: {passed[factor, value]}" for factor, value in wanted if passed[factor, value] < PASSES_MIN]


def try_seed(seed: int, factors: dict[str, list[str]], only: str, again: str) -> int:
    """In the current folder.  Returns the number of failures."""
    dice = random.Random(seed)
    planned = enumerate([*honest_cases(factors, dice), *hostile_cases(factors, dice)])
    cases = {number: case for number, case in planned if re.search(only, f"#{number} {case}")}
    passed: Counter[tuple[str, str]] = Counter()
    failures = hostile_passes = runs = 0
    for log in sorted({case.log for case in cases.values()}):
        Path(f"{log}-{seed}").mkdir()
        os.chdir(f"{log}-{seed}")
        with contextlib.ExitStack() as stack:
            truth = Truth(stack, log, random.Random(f"{seed} {log}"))
            for number, case in ((number, case) for number, case in cases.items() if case.log == log):
                trial = Trial(truth, case, Path(f"case-{number}"), random.Random(f"{seed} {number}"))
                trial.play()
                passed.update(case._asdict().items() if trial.has_passed and case.is_honest else [])
                runs += sum(line.startswith("$") for line in trial.auditor.story)
                hostile_passes += trial.has_passed and not case.is_honest
                if trial.complaints:
                    failures += 1
                    lines = [f"$ cd {Path.cwd()}", *trial.auditor.story, f"again: {again} --seed {seed} --only '#{number} '"]
                    complain(f"seed {seed} #{number} {case}, at height {trial.cut}", lines)
                else:
                    shutil.rmtree(trial.folder)
        os.chdir("..")
    if not cases or (not only and (rare := too_rare(passed, factors))):
        failures += 1
        complain(f"seed {seed}: too few honest cases have passed", rare if cases else ["--only matches none"])
    print(f"seed {seed}: {len(cases)} cases, {runs} runs, {failures} failures; {hostile_passes} tampered copies had status 0", flush=True)
    return failures


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("programs", type=Path, help="the folder with the programs")
    parser.add_argument("--keep", type=Path, required=True, help="a new folder, which keeps the files of the cases that fail")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--seeds", type=int, default=1, help="how many seeds to try, from --seed on")
    parser.add_argument("--only", default="", metavar="REGEX", help="the cases whose description matches, such as source=pipe")
    parser.add_argument("--no-ledger", action="store_true", help="for a machine that cannot compile WebAssembly")
    options = parser.parse_args()
    folder, programs_folder = options.keep.resolve(), options.programs.resolve()
    if folder.exists():
        parser.error(f"{folder} exists already")
    folder.mkdir(parents=True)
    os.chdir(folder)
    os.environ.update(PATH=f"{programs_folder}:{os.environ['PATH']}", HOME=str(folder), TMPDIR=str(folder), no_proxy="*")
    write_keys()
    if not options.no_ledger:
        compile_club()
    for command in "capsule", "npm":
        if not is_possible({"command": command}):
            print(f"[  SKIPPED ] command={command} (needs the browser verifier{', and Node' * (command == 'npm')})")
    factors = FACTORS | ({"log": ["network"]} if options.no_ledger else {})
    again = f"bash tests/e2e/test_audit_adversary.sh {programs_folder} --keep DIR"
    return int(sum(try_seed(seed, factors, options.only, again) for seed in range(options.seed, options.seed + options.seeds)) > 0)


if __name__ == "__main__":
    sys.exit(main())
