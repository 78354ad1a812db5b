"""The verdict does not depend on the way to it (docs/contributing/special-tests.md#the-matrix-of-audits).

factors.py    what is crossed                       history.py   the logs, and what is planted in them
oracle.py     what each case must report            sources.py   their copies, and damage to those
commands.py   runs a case                           outputs.py   reads its result
check_options.py   no option of dsdn-replay is left out
short_keys.py      a private ledger, without the key that opens all of it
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
from pathlib import Path

import programs
from commands import Trial
from factors import FAULTS, FROM_PEER, Case, has_capsules, npm_plan, plan
from history import DAYS, HEIGHTS_A_DAY, LONG, SHORT, Ledger, Network, PrivateLedger, date_of
from oracle import Oracle
from short_keys import complaints_about_private_ledger
from sources import Publisher
from wire import key, sha

DAY_MS = 86_400_000
KINDS = {"network": Network, "ledger": Ledger, "private": PrivateLedger}
ROOT = Path(__file__).resolve().parents[2]


def write_keys() -> None:
    for name in "sequencer", "auditor":
        Path(f"{name}.key").touch(0o600)
        Path(f"{name}.key").write_text(sha(name.encode()).hex() + "\n")


def write_common_files(programs_folder: Path) -> None:
    write_keys()
    cosigners = f"assurance canonical\nkey {key('auditor').hex()}\nkey {key('absent').hex()}\n"
    Path("one-cosigner.txt").write_text(f"threshold 1\n{cosigners}")
    Path("two-cosigners.txt").write_text(f"threshold 2\n{cosigners}")
    club = ROOT / "tests/e2e/club"
    includes = [f"-I{folder}" for folder in (club, ROOT, programs_folder.parent / "include")]
    programs.output_of("cc", "-shared", "-fPIC", "-fno-strict-aliasing", *includes, club / "club.c", "-o", "club.so")


def complain(subject: object, lines: list[str]) -> None:
    print(f"FAIL: {subject}", *lines, sep="\n    ", flush=True)


def try_history(kind: str, deed: str, interval: int, cases: dict[int, Case], seed: int) -> int:
    """In the current folder.  Returns the number of failures."""
    with contextlib.ExitStack() as stack:
        # A Celestia node is refused if the trusted header is a week old, so the dates cannot be fixed.
        chain = stack.enter_context(programs.celestia(date_of(1000 * time.time() - DAYS * DAY_MS), DAY_MS // HEIGHTS_A_DAY))
        history = KINDS[kind](chain, deed, interval, random.Random(f"{seed} {kind} {deed}"))
        publisher = Publisher(history)
        for copy in sorted({"young", "grown"} | {FAULTS[case.fault].copy for case in cases.values()}):
            publisher.publish(copy)
        servers = {"node": chain.source, "web": stack.enter_context(programs.web_server())}
        if any(case.source in FROM_PEER for case in cases.values()):
            servers["ticket"] = stack.enter_context(programs.peer(Path("grown/data"), chain))
            shutil.copytree("grown/days", "grown/data/days", ignore=shutil.ignore_patterns("*.dsdn", "index.txt"))  # for its checkpoints

        oracle, failures = Oracle(history), 0
        Path("known.txt").write_text("".join(f"{id}\n" for id in oracle.ids.values()))
        if doubts := oracle.doubts():
            failures += 1
            complain(f"the serial audit of {kind}-{deed}", doubts)
        for number, case in cases.items():
            trial = Trial(oracle, servers, Path(f"case-{number}"))
            trial.play(case)
            if trial.complaints:
                failures += 1
                commands = [" ".join(["$ dsdn-replay", *command["arguments"]]) for command in trial.record]
                complain(f"#{number} {case}", [f"$ cd {Path.cwd()}", *commands, *trial.complaints])
        if kind == "private" and (complaints := complaints_about_private_ledger(oracle, servers)):
            failures += 1
            complain("a key that is missing or short", [f"$ cd {Path.cwd()}", *complaints])
        return failures


def main() -> int:
    parser = argparse.ArgumentParser(description="Compares many kinds of audit with a serial replay.")
    parser.add_argument("programs", type=Path, help="the folder with the programs")
    parser.add_argument("--keep", type=Path, required=True, help="a new folder for the inputs and the expected verdicts")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--thorough", action="store_true", help="make every log long, and pair each option with every other value")
    parser.add_argument("--only", default="", metavar="REGEX", help="the cases whose description matches, such as source=pipe")
    options = parser.parse_args()
    folder, programs_folder = options.keep.resolve(), options.programs.resolve()
    if folder.exists():
        parser.error(f"{folder} exists already")
    folder.mkdir(parents=True)
    os.chdir(folder)
    os.environ.update(PATH=f"{programs_folder}:{os.environ['PATH']}", HOME=str(folder), TMPDIR=str(folder), no_proxy="*")
    write_common_files(programs_folder)
    if not has_capsules():
        print("[  SKIPPED ] capsules (needs the browser verifier)")
    planned = plan(options.seed, options.thorough)
    if programs.npm_command():
        planned += npm_plan(options.seed)
    else:
        print("[  SKIPPED ] dsdn-verify (needs Node and the browser verifier)")

    by_history: dict[tuple[str, str], dict[int, Case]] = {}
    for number, case in enumerate(planned):
        if re.search(options.only, f"#{number} {case}") and (case.command != "capsule" or has_capsules()):
            by_history.setdefault((FAULTS[case.fault].kind, FAULTS[case.fault].deed), {})[number] = case
    failures = 0
    for (kind, deed), cases in by_history.items():
        (folder / f"{kind}-{deed}").mkdir()
        os.chdir(folder / f"{kind}-{deed}")
        is_long = options.thorough or (kind == "network" and deed in ("wrong_root", "double_signature"))
        failures += try_history(kind, deed, LONG if is_long else SHORT, cases, options.seed)
    print(f"seed {options.seed}: {sum(map(len, by_history.values()))} cases on {len(by_history)} histories, {failures} failures")
    return int(failures > 0 or not by_history)


if __name__ == "__main__":
    sys.exit(main())
