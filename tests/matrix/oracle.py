"""What each case must report.

Roots and the IDs of cases come from plain serial replays of the whole log: one thread, no period, no checkpoint and no saved state.
Those are first compared with what the history has planted.  The rest follows from these rules:

- A period selects what is printed.  Everything before it still counts.
- A wrong root or a breach counts from the batch that publishes it.
- What is on Celestia counts up to the height at which the period's last batch is final, in a source that has proofs.
- The proofs up to that height decide which batches there are.  A stored batch that differs from them is a fault, even after the period.
- A source without proofs is audited with `--require authorised`.  Every command has the status of `--verify`.
"""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any, NamedTuple

from factors import AT_THE_DEED, CLOSED, PROVEN, RECORDED, Case, takes
from history import HEIGHTS_A_DAY, History, Misconduct
from programs import output_of
from sources import batches_up_to, damaged_sequence, head_of

Facts = dict[str, Any]

OK, FALSE, DAMAGED, INCOMPLETE, WRONG_ROOT = 0, 3, 4, 6, 7


class Span(NamedTuple):
    first: int
    last: int
    height: int


def misconduct_of(reported: Facts) -> Misconduct:
    evidence = reported["evidence"]
    return Misconduct(reported["kind"], reported["signer"], reported["seq"], evidence.get("batch") or evidence.get("height"))


def refusal(status: int) -> Facts:
    return {"status": status, "valid": False, "signed": False}


class Oracle:
    def __init__(self, history: History) -> None:
        self.history = history
        serial = "--genesis", "genesis.json", "--jobs", 1, "--json", *history.rules
        output_of("dsdn-replay", "grown/archive.dsdn", "--root-every", 1, "--events-out", "roots.ndjson", *serial, statuses=(0, 3, 7))
        lines = map(json.loads, Path("roots.ndjson").read_text().splitlines())
        self.roots = {line["seq"]: line["root"] for line in lines if line["kind"] == "root"}
        self.whole = json.loads(output_of("dsdn-replay", "--verify", "grown/recording.dsdn", *serial, statuses=(0, 3, 6, 7)))
        self.ids = {misconduct_of(case): case["id"] for case in self.whole["misconduct"]["cases"]}

    def doubts(self) -> list[str]:
        """Where the serial audit differs from what was planted."""
        history, whole = self.history, self.whole
        compared = {
            "misconduct": (set(self.ids), set(history.misconduct)),
            "root": (whole["root"], self.roots[len(history.log) - 1]),
            "events": (whole["events"], sum(batch.events for batch in history.log)),
            "rejected events": (sum(whole["rejected"].values()), history.rejected),
            "valid": (whole["valid"], not any(planted.is_decisive for planted in history.misconduct)),
        }
        return [f"{name}: {found}, not {planted}" for name, (found, planted) in compared.items() if found != planted]

    def span(self, case: Case, copy: str) -> Span:
        history = self.history
        first, last = 0, len(batches_up_to(history, head_of(copy))) - 1
        if case.period in AT_THE_DEED:
            height = history.deed_height - (case.period == "final before the deed")
            last = next(sequence for sequence in range(last, 0, -1) if history.final_height(sequence) <= height)
        elif case.period != "whole":
            day = [batch.sequence for batch in history.log if f"day {batch.origin.height // HEIGHTS_A_DAY} " in case.period]
            first, last = day[0] if takes(case.command, "--from") else 0, day[-1]
        if case.option.startswith("trusted"):
            first = max(first, history.checkpoints[0] + 1)
        if case.command == "shard" and case.period in CLOSED:  # a plan divides heights before it knows any batch, and says where it ends
            return Span(first, last, history.height_of(last))
        return Span(first, last, history.final_height(last) if case.period in CLOSED else head_of(copy))

    def misconduct_in(self, case: Case, span: Span) -> list[Misconduct]:
        last_height = span.height if case.source in PROVEN else 0
        return [m for m in self.history.misconduct if m.published <= (last_height if m.kind == "double_signature" else span.last)]

    def status_of_damage(self, case: Case, copy: str, span: Span) -> int:
        if copy in ("altered_proof", "missing_day") and span.height >= self.history.deed_height and case.option != "second copy":
            return FALSE if copy == "altered_proof" else INCOMPLETE
        if copy == "other_batches" and span.height >= self.history.deed_height:
            return FALSE
        has_loser = self.history.deed == "double_signature" and span.height == self.history.deed_height - 1
        if has_loser and case.source in RECORDED | {"data"}:  # which store the rival that wins only at the next height
            return FALSE
        if copy == "forged_signature" and span.last >= damaged_sequence(self.history):
            return FALSE
        return OK

    def of_intact_source(self, case: Case, span: Span) -> Facts:
        history, misconduct = self.history, self.misconduct_in(case, span)
        facts: Facts = {"cases": sorted(self.ids.get(planted, str(planted)) for planted in misconduct)}
        if case.command == "sample" and case.fault == "second root" and misconduct:
            return refusal(FALSE)  # it stops at the contradiction, before it knows which root is wrong
        if case.option == "false root" or any(planted.is_decisive for planted in misconduct):
            return {**facts, **refusal(FALSE), "assurance": "none"}

        unacknowledged = set() if case.option == "known" else {m.kind for m in misconduct}
        falls_short = case.option == "too few cosigners" or (case.option == "require" and case.source not in PROVEN)
        status = FALSE if unacknowledged - {"wrong_root"} else INCOMPLETE if falls_short else WRONG_ROOT if unacknowledged else OK
        return {
            **facts,
            "status": status,
            "valid": not falls_short,
            "signed": status in (OK, WRONG_ROOT),
            "assurance": assurance_of(case),
            "first": span.first,
            "last": span.last,
            "height": span.height if case.source in PROVEN else None,
            "root": self.roots[span.last],
            "events": sum(batch.events for batch in history.log[span.first : span.last + 1]),
            "opening": history.balance_before(span.first) if span.first else 0,
            "closing": history.balance_before(span.last + 1),
        }

    def outcomes(self, case: Case, copy: str) -> list[Facts]:
        """Each of these is right.  There are two only where a command may either refuse a forged checkpoint or ignore it."""
        span = self.span(case, copy)
        if case.option == "false header":
            return [refusal(FALSE)]
        if case.command == "shard" and case.option == "require" and case.source not in PROVEN:
            return [refusal(INCOMPLETE)]  # by the plan, before any work
        if status := self.status_of_damage(case, copy, span):
            return [refusal(status)]
        truth = self.of_intact_source(case, span)
        if copy != "forged_checkpoint" or span.last < self.history.checkpoints[-1]:
            return [truth]
        if case.command == "sample" or (case.command == "shard" and case.option == "checkpoints"):
            return [truth, refusal(INCOMPLETE)]
        if case.source == "directory":  # whose later questions would use it
            return [refusal(FALSE)] if case.command == "verify" else [truth, refusal(FALSE)]
        return [truth]


def assurance_of(case: Case) -> str:
    if case.command == "sample":
        return "none"
    if case.source not in PROVEN:
        return "authorised"
    return "included" if case.option.startswith("trusted") else "canonical"
