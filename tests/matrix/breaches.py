"""Faulty rules end no audit, and hide no breach.  usage: breaches.py BIN SCRATCH [--seed N] [--histories N]"""

from __future__ import annotations

import argparse
import contextlib
import json
import os
import random
import re
import shutil
import time
import urllib.request
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

import programs
import wire
from bank import (
    ALL_FAULTS,
    ENDLESS,
    GROWN,
    HELD,
    LOUD,
    MARKED,
    OVERDRAFT,
    PAID,
    PLAIN,
    PURSES,
    REFUND_TRAPS,
    ROOT,
    SELF_PAYMENT,
    SILENT_BONUS,
    TRAPPING,
    Bank,
    Event,
    Rules,
)
from files import write_archive
from history import date_of
from programs import output_of

SIGNED = "--require", "authorised"  # for an archive without proofs

Report = dict[str, Any]
Cases = dict[tuple[int, str], str]  # IDs, by batch and invariant


def same(found: object, expected: object) -> None:
    assert found == expected, f"in {Path.cwd()}:\n{found}\nis not\n{expected}"


@contextlib.contextmanager
def new_bank(name: str, rules: Rules, attest_every: int) -> Iterator[Bank]:
    print(name, flush=True)
    Path(name).mkdir()
    os.chdir(name)
    with programs.celestia(date_of(1000 * (time.time() - 86400)), 6000) as chain:
        yield Bank(chain, rules, attest_every)
    os.chdir("..")


def archive_of(bank: Bank) -> str:
    write_archive(Path("log.dsdn"), bank.genesis, [entry.batch for entry in bank.log], {})
    return "log.dsdn"


def known(ids: Iterable[str]) -> tuple[str, str]:
    Path("known.txt").write_text("".join(f"{id}\n" for id in ids))
    return "--known", "known.txt"


def all_rules() -> tuple[str, str]:
    """Acknowledges every module that has been built."""
    Path("rules.txt").write_text("".join(f"{wire.sha(path.read_bytes()).hex()}\n" for path in Path("..").glob("*.wasm")))
    return "--rules", "rules.txt"


def audit(*arguments: object) -> Report:
    """The log is valid, and only a breach that is not acknowledged gives status 3."""
    done = programs.run("dsdn-replay", *arguments, *all_rules(), "--json")
    report: Report = json.loads(done.stdout)
    assert report.get("valid") and report["assurance"] != "none", f"{arguments}: {done.stderr.decode()}"
    same(done.returncode, 3 if report["misconduct"]["known"] < report["misconduct"]["total"] else 0)
    return report


def cases_of(report: Report) -> Cases:
    """Those that are not acknowledged."""
    return {(case["seq"], case["evidence"]["invariant"]): case["id"] for case in report["misconduct"]["cases"] if not case["known"]}


def findings_of(report: Report) -> object:
    undone = [warning for warning in report["warnings"] if "undone" in warning]
    return cases_of(report), report["root"], report["rules"], report["rule_changes"], undone


def check_other_ways(bank: Bank, whole: Report, checkpoints: Iterable[int]) -> None:
    log = archive_of(bank)
    for folder in "checkpoints", "plan":
        shutil.rmtree(folder, ignore_errors=True)
    Path("checkpoints").mkdir()
    for sequence in checkpoints:
        options = f"--at seq:{sequence} -o checkpoints/{sequence:012}.checkpoint"
        output_of("dsdn-replay", "checkpoint", "create", log, *SIGNED, *options.split())
    same(findings_of(audit("--verify", log, *SIGNED, "--jobs", 3, "--checkpoints", "checkpoints")), findings_of(whole))
    output_of("dsdn-replay", "shard", "plan", log, *SIGNED, "--shards", 2, "--checkpoints", "checkpoints", "-o", "plan")
    for task in range(2):
        output_of("dsdn-replay", "shard", "run", "plan", task)
    same(findings_of(audit("shard", "merge", "plan", *SIGNED)), findings_of(whole))
    if verifier := os.environ.get("VERIFIER"):
        printed = programs.run("node", ROOT / "tests/tools/verify_in_node.mjs", verifier, log, "rules.txt").stdout
        same(findings_of(json.loads(printed)), findings_of(whole))


# ---- random histories ----


def random_event(dice: random.Random) -> Event:
    purse, cents = dice.choice(PURSES), dice.randint(1, 255)
    payment, mark = (PAID, purse, dice.choice(PURSES), cents), dice.choice([PLAIN] * 5 + [LOUD, LOUD, TRAPPING])
    return dice.choice([payment, payment, (HELD, purse, cents), (MARKED, purse, mark)])


def play(bank: Bank, dice: random.Random, strict_since: int) -> None:
    """One of the three upgrades is rolled back.  An auditor with saved state looks at each branch before it loses."""
    upgrades = dice.sample(range(2, 20, 2), 3)
    lost = {upgrades[0], *dice.sample(range(3, 20, 2), 2)}
    bank.name_standby()
    for turn in range(22):
        bank.add()
        fork = len(bank.log)
        if turn in upgrades:
            number = bank.rules.number + 1
            bank.upgrade(Rules(number, strict_since if number >= strict_since else 0, dice.randint(0, ALL_FAULTS)))
        for _ in range(dice.randint(1, 4)):
            bank.add(*[random_event(dice) for _ in range(dice.randint(0, 4))])
        if dice.random() < 0.5:
            bank.force(random_event(dice))
        bank.post()
        if turn in lost:
            same(audit("--verify", bank.chain.source, "--genesis", "genesis.json", "--state", "saved")["batches"], len(bank.log))
            bank.take_over(fork)


def unexplained_batches(bank: Bank, cases: Cases) -> set[int]:
    """Every statement must lead to the balance in the state."""
    log, batches = archive_of(bank), set()
    listing = output_of("dsdn-replay", "query", log, *SIGNED, "--table", "purse", "--format", "ndjson")
    rows = [json.loads(line) for line in listing.splitlines()]
    for purse in PURSES:
        for column in "cash", "held":
            options = "--account", f"purse.{column}:{purse}", "--format", "json", *known(cases.values()), *all_rules()
            movements = json.loads(output_of("dsdn-replay", "statement", log, *SIGNED, *options))["movements"]
            same(sum(int(movement["amount"]) for movement in movements), int(rows[purse][column]))
            batches |= {movement["seq"] for movement in movements if movement["reason"] == "unexplained"}
    return batches


def check_books(bank: Bank, cases: Cases) -> None:
    unbalanced = {sequence for sequence, name in cases if name == "movements"}
    same(unbalanced, unexplained_batches(bank, cases))
    for before, entry in zip(bank.log, bank.log[1:]):
        faults = entry.rules.faults
        pays_itself = any(event[0] == PAID and event[1] == event[2] for event in entry.events)
        if entry.rules.strict_since:
            assert entry.batch.sequence not in unbalanced, entry
        elif (pays_itself and faults & SELF_PAYMENT and faults & OVERDRAFT) or (before.rules != entry.rules and faults & SILENT_BONUS):
            assert entry.batch.sequence in unbalanced, entry


def alerts_of_standby(bank: Bank) -> set[str]:
    """Starts one, or starts it again."""

    def page() -> str:
        with contextlib.suppress(OSError), urllib.request.urlopen(f"http://{address}/metrics") as answer:
            text: str = answer.read().decode()
            if f"\ndsdn_log_height {bank.chain.head.height}\n" in text:
                return text
        return ""

    address = programs.free_address()
    if not Path("standby.key").exists():
        Path("standby.key").touch(0o600)
        Path("standby.key").write_text(wire.sha(b"onlooker").hex() + "\n")
    options = f"--genesis genesis.json --key standby.key --data standby --da {bank.chain.source} --listen {address} --poll 30"
    with programs.daemon(Path("standby.log"), "dsdn-coordinator", *options.split()) as wait_for:
        return set(re.findall(r"^dsdn_ledger_\S*(books|invariants|rule_failed)\S* 1$", wait_for(page), re.M))


def random_history(seed: int) -> None:
    dice, strict_since = random.Random(seed), seed % 3  # never, from the start, or after an upgrade
    with new_bank(f"seed-{seed}", Rules(1, int(strict_since == 1), dice.randint(1, ALL_FAULTS)), 16) as bank:
        play(bank, dice, strict_since)
        node = "--verify", bank.chain.source, "--genesis", "genesis.json"
        whole = audit(*node)
        cases = cases_of(whole)
        same((whole["assurance"], whole["batches"]), ("canonical", len(bank.log)))
        same({case for case in cases if case[1] != "movements"}, bank.breaches_of_invariants())
        check_books(bank, cases)

        starts = {entry.rules: entry.batch for entry in reversed(bank.log)}
        listed = [(wire.sha(rules.module().read_bytes()).hex(), b.sequence, b.origin.time_ms) for rules, b in sorted(starts.items())]
        same([(rules["identity"], rules["first_seq"], rules["time"]) for rules in whole["rules"]], listed)
        assert f"the rules changed to 3 ({listed[-1][0][:16]}) on {date_of(listed[-1][2])}" in whole["verdict"]

        last = dice.randrange(1, len(bank.log))
        earlier = cases_of(audit(*node, "--state", "saved", "--from", f"seq:{last // 2}", "--to", f"seq:{last}"))
        same(cases_of(audit(*node, *known(earlier.values()))), {case: id for case, id in cases.items() if case[0] > last})
        same(findings_of(audit(*node, "--state", "saved")), findings_of(whole))
        check_other_ways(bank, whole, dice.sample(range(10, len(bank.log) - 10), 3))

        since = starts[bank.rules].sequence
        alerts = {"books": any(n >= since and name == "movements" for n, name in cases), "invariants": any(bank.broken()[since:])}
        same(alerts_of_standby(bank) - {"rule_failed"}, {name for name, is_raised in alerts.items() if is_raised})


# ---- histories that chance would not find ----


def idle_until(bank: Bank, sequence: int) -> None:
    while len(bank.log) < sequence:
        bank.add()


def large_state() -> None:
    """Its invariants are checked only at batches 200, 400 and 600, and around an upgrade."""
    with new_bank("large-state", Rules(1, 1, 0), 200) as bank:
        bank.add(*[(GROWN, 255)] * 12)
        acknowledged: list[str] = []
        for sequence, purse, mark in (123, 0, LOUD), (170, 1, LOUD), (333, 2, TRAPPING):
            idle_until(bank, sequence)
            bank.add((MARKED, purse, mark))
            idle_until(bank, sequence + 20)
            news = cases_of(audit("--verify", archive_of(bank), *SIGNED, *known(acknowledged)))
            same(list(news), [(sequence, "quiet" if mark == LOUD else "answers")])
            acknowledged += news.values()
        idle_until(bank, 420)
        report = audit("--verify", archive_of(bank), *SIGNED, *known(acknowledged))
        assert report["ok"] and 'the last state breaks the invariant "quiet"' in report["verdict"]

        worse = bank.add((MARKED, 3, LOUD))
        bank.upgrade(Rules(2, 1, 0))
        bank.add(*[(MARKED, purse, PLAIN) for purse in PURSES])
        idle_until(bank, 610)
        again = bank.add((MARKED, 0, LOUD))
        same(list(cases_of(audit("--verify", archive_of(bank), *SIGNED, *known(acknowledged)))), [(worse, "quiet"), (again, "quiet")])
        whole = audit("--verify", "log.dsdn", *SIGNED, "--jobs", 1)
        for checkpoint in 200, 300, 350, 500:
            check_other_ways(bank, whole, [checkpoint])


def endless_invariant() -> None:
    """If each batch burnt its fuel, this would take an hour."""
    with new_bank("endless-invariant", Rules(1, 0, ALL_FAULTS), 10000) as bank:
        bank.add((MARKED, 0, ENDLESS))
        payments = [bank.add((PAID, 1, 1, 1)) for _ in range(3000)]
        report = audit("--verify", archive_of(bank), *SIGNED)
        same(list(cases_of(report)), [(1, "answers"), *[(sequence, "movements") for sequence in payments]])
        assert "ran out of fuel" in report["verdict"]


def lasting_alerts() -> None:
    with new_bank("lasting-alerts", Rules(1, 0, SELF_PAYMENT | REFUND_TRAPS), 16) as bank:
        bank.name_standby()
        fork = bank.add((PAID, 1, 1, 1))
        bank.post()
        same(alerts_of_standby(bank), {"books"})
        bank.take_over(fork)
        bank.post()
        same(alerts_of_standby(bank), set())

        bank.add((PAID, 1, 1, 1), (HELD, 2, 1), (MARKED, 3, LOUD))
        bank.add((MARKED, 3, PLAIN))
        for _ in range(12):  # a restart begins at a later checkpoint
            bank.post()
            idle_until(bank, len(bank.log) + 200)
        for _ in range(2):
            same(alerts_of_standby(bank), {"books", "invariants", "rule_failed"})
        bank.upgrade(Rules(2, 0, 0))
        bank.add()
        bank.post()
        same(alerts_of_standby(bank), set())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=Path)
    parser.add_argument("scratch", type=Path)
    parser.add_argument("--seed", type=int, help="play only random histories, from this one on")
    parser.add_argument("--histories", type=int, default=3)
    options = parser.parse_args()
    scratch = str(options.scratch.resolve())
    os.environ.update(PATH=f"{options.programs.resolve()}:{os.environ['PATH']}", HOME=scratch, TMPDIR=scratch, no_proxy="*")
    os.chdir(scratch)
    for number in range(options.histories):
        random_history((options.seed or 0) + number)
    if options.seed is None:
        large_state()
        endless_invariant()
        lasting_alerts()


if __name__ == "__main__":
    main()
