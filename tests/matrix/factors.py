"""What the matrix crosses, and which combinations exist.  Words in braces are filled in when a case runs."""

from __future__ import annotations

import functools
import itertools
import random
from typing import NamedTuple

from covering import Row, cover
from history import Ledger, Private
from programs import options_of, run

Needs = dict[str, set[str]]  # the values that other factors may have


class Value(NamedTuple):
    arguments: str = ""
    needs: Needs = {}


class Fault(NamedTuple):
    kind: str = "network"
    deed: str = "none"  # history.py
    copy: str = "grown"  # sources.py
    needs: Needs = {}


SOURCES = {
    "node": "{node}",
    "ticket": "{ticket}",
    "days": "{copy}/days",
    "mirror": "{web}/{copy}/days",
    "recording": "{copy}/recording.dsdn",
    "pipe": "-",  # the recording
    "data": "{copy}/data",  # of the peer behind the ticket
    "directory": "{copy}/directory",
    "archive": "{copy}/archive.dsdn",
}
ALL = set(SOURCES)
UNPROVEN = {"directory", "archive"}
PROVEN = ALL - UNPROVEN
DAYS = {"days", "mirror"}
RECORDED = {"recording", "pipe"}
FROM_PEER = {"ticket", "data"}

PERIODS = {
    "whole": "",
    "day 1 by date": "--from {first_date} --to {last_date}",
    "day 1 by seq": "--from seq:{first} --to seq:{last}",
    "day 3 by date": "--from {first_date} --to {last_date}",
    "day 3 by seq": "--from seq:{first} --to seq:{last}",
    "day 4 by date": "--from {first_date}",
    "day 4 by seq": "--from seq:{first}",
    "final before the deed": "--to seq:{last}",
    "final at the deed": "--to seq:{last}",
}
AT_THE_DEED = {"final before the deed", "final at the deed"}
CLOSED = {period for period, arguments in PERIODS.items() if "--to" in arguments}
CLEAR_OF_DAMAGE = set(PERIODS) - AT_THE_DEED  # how far beyond its last height an audit reads depends on the source's signed headers

FAULTS = {
    "none": Fault(),
    "unexpected root": Fault(deed="unexpected_root"),
    "wrong root": Fault(deed="wrong_root"),
    "second root": Fault(deed="second_root"),
    "validator's root": Fault(deed="validator_root"),
    "double signature": Fault(deed="double_signature"),
    "old backup": Fault(deed="old_backup", needs={"source": PROVEN}),
    "late rival": Fault(deed="late_rival", needs={"source": PROVEN}),
    "altered proof": Fault(copy="altered_proof", needs={"source": DAYS | RECORDED, "period": CLEAR_OF_DAMAGE}),
    "missing day": Fault(copy="missing_day", needs={"source": DAYS, "period": CLEAR_OF_DAMAGE}),
    "other batches": Fault(copy="other_batches", needs={"source": RECORDED}),
    "forged signature": Fault(copy="forged_signature", needs={"source": UNPROVEN}),
    "forged checkpoint": Fault(copy="forged_checkpoint", needs={"source": DAYS | UNPROVEN}),
    "ledger's wrong root": Fault("ledger", "wrong_root", needs={"source": ALL - FROM_PEER}),
    "ledger's double signature": Fault("ledger", "double_signature", needs={"source": ALL - FROM_PEER}),
    "ledger's breaches": Fault("ledger", "breaches", needs={"source": ALL - FROM_PEER}),
    "private ledger's late rival": Fault("private", "late_rival", needs={"source": ALL - FROM_PEER}),
}
NETWORKS = {name for name, fault in FAULTS.items() if fault.kind == "network"}
UNDAMAGED = {name for name, fault in FAULTS.items() if fault.copy == "grown"}

COMMANDS = {
    "verify": Value("--verify {source} --json"),
    "report": Value("report {source} -o {out}"),
    "statement": Value("statement {source} --account {account} --format json -o {out}"),
    "cosign": Value("cosign {source} --key ../auditor.key -o {out} --json"),
    "capsule": Value("capsule {source} -o {out}", {"source": DAYS | RECORDED | UNPROVEN | {"data"}, "fault": NETWORKS}),
    "export": Value("export {source} --format sqlite -o {out}"),
    "shard": Value(
        "shard plan {source} --shards 3 -o {out}",
        {"source": ALL - {"ticket", "pipe"}, "period": {"whole", "day 1 by date", "day 3 by date"}},
    ),
    "sample": Value(
        "--verify {source} --checkpoints {copy}/checkpoints --json",
        {"source": UNPROVEN, "period": {"whole"} | AT_THE_DEED, "saved": {"nothing"}, "option": {"sample", "confidence"}},
    ),
}

# What has used the directory of --state before the case does (commands.py).
SAVED = {
    "nothing": Value(),
    "an empty directory": Value("--state {state}"),
    "a younger log": Value("--state {state}"),
    "a whole audit": Value("--state {state}"),
    "another period": Value("--state {state}"),
    "a question": Value("--state {state}"),
    "an interrupted audit": Value(
        "--state {state} --resume --fingerprint",
        {"source": UNPROVEN, "period": {"whole", "day 1 by seq", "day 1 by date"}, "option": {"none", "known"}},
    ),
}

THREADS = {"1": "--jobs 1", "3": "--jobs 3"}

FROM_A_STATE = {"source": {"node"}, "fault": UNDAMAGED, "saved": {"nothing"}, "period": {"whole", "day 3 by date", "day 4 by seq"}}
OPTIONS = {
    "none": Value(),
    "true root": Value("--expect-root {root}"),
    "false root": Value("--expect-root {false_hash}", {"fault": UNDAMAGED}),
    "known": Value("--known known.txt", {"fault": UNDAMAGED - {"none", "unexpected root"}}),
    "require": Value("--require canonical"),
    "true header": Value("--trusted-header 8:{header_8}", {"source": PROVEN}),
    "false header": Value("--trusted-header 8:{false_hash}", {"source": PROVEN, "fault": UNDAMAGED}),
    "witness": Value("--witness {node}/witness", {"source": PROVEN}),
    "second copy": Value("--mirror grown/days", {"source": DAYS, "fault": {"altered proof", "missing day"}}),
    "state on disk": Value("--state-dir {scratch}"),
    "checkpoints": Value("--checkpoints {copy}/checkpoints", {"source": DAYS | UNPROVEN | {"recording", "ticket"}}),
    "keep checkpoints": Value("--keep-checkpoints {scratch}"),
    "trusted state": Value("--trusted-state {early_root}:{early_state}", FROM_A_STATE),
    "trusted validators": Value(
        "--trusted-state {early_state} --trusted-validators {validators} --trusted-header 8:{header_8}", {**FROM_A_STATE, "fault": {"none"}}
    ),
    "cosigners": Value("--cosigners ../one-cosigner.txt --cosignatures {cosignature}"),
    "too few cosigners": Value("--cosigners ../two-cosigners.txt --cosignatures {cosignature}"),
    "every batch": Value("--hashes --root-every 97 --fingerprint --events-out {out}"),
    "receipts": Value("--receipts --reexecute --objects {scratch}", {"fault": NETWORKS}),
    "repeat": Value("--repeat 2 --perturb", {"source": ALL - {"pipe"}}),
    "more errors": Value("--max-errors 9"),
    "follow": Value("--follow", {"source": {"node", "directory"}, "saved": set(SAVED) - {"nothing"}, "period": {"day 3 by seq"}}),
    "signed results": Value("--expect-plan {plan} --worker-key ../auditor.key --workers {auditor} --source {source}"),
    "sample": Value("--sample 99 --seed 1", {"command": {"sample"}}),  # both draw every range
    "confidence": Value("--confidence 1 --of 0.01", {"command": {"sample"}}),
}

FACTORS = {
    "fault": FAULTS,
    "source": SOURCES,
    "command": COMMANDS,
    "option": OPTIONS,
    "period": PERIODS,
    "saved": SAVED,
    "threads": THREADS,
}

# Short cuts that it takes more than two values to reach.
PINNED = [
    {"fault": "wrong root", "source": "days", "command": "verify", "period": "day 3 by date"},
    {"fault": "wrong root", "source": "node", "command": "report", "period": "day 4 by seq", "saved": "a whole audit"},
    {"fault": "forged checkpoint", "source": "directory", "command": "verify", "period": "whole"},
    {"fault": "forged checkpoint", "source": "directory", "command": "statement", "period": "day 3 by date"},
    {"fault": "forged checkpoint", "source": "days", "command": "verify", "period": "whole", "saved": "nothing", "threads": "3"},
    {"fault": "old backup", "source": "node", "command": "verify", "period": "whole", "saved": "a younger log"},
    {"fault": "old backup", "source": "days", "command": "verify", "period": "whole", "saved": "nothing", "threads": "3"},
    {"fault": "double signature", "source": "days", "command": "capsule", "period": "whole"},
    {"fault": "double signature", "source": "recording", "command": "verify", "period": "day 1 by date"},
    {"fault": "other batches", "source": "pipe", "command": "verify", "period": "whole"},
    {"fault": "unexpected root", "source": "days", "command": "verify", "period": "whole", "saved": "nothing", "threads": "3"},
    {"fault": "ledger's breaches", "source": "days", "command": "verify", "period": "whole", "saved": "nothing", "threads": "3"},
]

PINNED += [{"fault": "private ledger's late rival", "source": source, "command": "shard"} for source in ("node", "days", "recording")]

# Ranges that write a log.  With the fault "none", they must really be joined.
HEAD_STARTS = [
    {"source": "ticket", "command": "verify", "period": "whole", "saved": "nothing"},
    {"source": "days", "command": "verify", "period": "whole", "saved": "an empty directory"},
    {"source": "ticket", "command": "statement", "period": "day 3 by date", "saved": "an empty directory"},
    {"source": "days", "command": "verify", "period": "day 3 by date", "saved": "nothing"},
    {"source": "mirror", "command": "report", "period": "whole", "saved": "nothing"},
]
PINNED += [{**way, "fault": fault, "threads": "3"} for fault in FAULTS for way in (HEAD_STARTS if fault == "none" else HEAD_STARTS[:2])]


class Case(NamedTuple):
    fault: str
    source: str
    command: str = "verify"
    option: str = "none"
    period: str = "whole"
    saved: str = "nothing"
    threads: str = "1"

    def __str__(self) -> str:
        return ", ".join(f"{factor}={value}" for factor, value in self._asdict().items())

    def must_join_ranges(self) -> bool:
        is_plain = (self.fault, self.option, self.threads) == ("none", "none", "3")
        return is_plain and any(way.items() <= self._asdict().items() for way in HEAD_STARTS)


def subcommand(command: str) -> str:
    return "" if command in ("verify", "sample") else command


@functools.cache
def takes(command: str, arguments: str) -> bool:
    return all(word in options_of(subcommand(command)) for word in arguments.split() if word.startswith("--"))


@functools.cache
def has_capsules() -> bool:
    return b"without the browser verifier" not in run("dsdn-replay", "capsule", "none").stderr


def is_possible(row: Row) -> bool:
    for factor, name in row.items():
        value = FACTORS[factor][name]
        if isinstance(value, Value) and "command" in row and not takes(row["command"], value.arguments):
            return False
        if not isinstance(value, str) and any(row[other] not in allowed for other, allowed in value.needs.items() if other in row):
            return False
    command, period = row.get("command", "verify"), row.get("period", "whole")
    if command == "shard" and (period != "whole" or row.get("option") in ("true header", "false header", "witness")):
        return row.get("source", "node") == "node"
    if command == "shard" and row.get("option") == "checkpoints":
        return row.get("source") not in DAYS
    if row.get("option") == "checkpoints" and period != "whole" and row.get("source") in UNPROVEN | RECORDED:
        return False  # a part of a stored log is read in one pass, so the option is refused
    return period in CLOSED or takes(command, PERIODS[period])


def plan(seed: int, thorough: bool = False) -> list[Case]:
    """Every pair of values.  An option is only sure to meet every command, unless the plan is thorough."""
    dice = random.Random(seed)
    crossed = [pair for pair in itertools.combinations(FACTORS, 2) if thorough or "option" not in pair or "command" in pair]
    wanted = [{**row, "option": "none"} for row in PINNED]
    for a, b in sorted(crossed, key=lambda pair: -len(FACTORS[pair[0]]) * len(FACTORS[pair[1]])):
        wanted += [{a: x, b: y} for x, y in dice.sample(list(itertools.product(FACTORS[a], FACTORS[b])), len(FACTORS[a]) * len(FACTORS[b]))]
    return [Case(**row) for row in cover({factor: list(values) for factor, values in FACTORS.items()}, wanted, is_possible, dice)]


def npm_plan(seed: int) -> list[Case]:
    """For dsdn-verify: every recording and folder of days as a whole, and each other source, period and option that it takes."""
    sources = ["days", "recording", "mirror", "pipe", "archive"]
    options = ["none", "true root", "false root", "known", "require", "true header", "false header", "second copy", "more errors"]
    factors = {"fault": sorted(NETWORKS), "source": sources, "option": options, "period": list(PERIODS)}
    wanted = [
        {"fault": fault, "source": source, "option": "none", "period": "whole"} for fault in factors["fault"] for source in sources[:2]
    ]
    wanted += [{factor: value} for factor, values in factors.items() for value in values]
    return [Case(**row, command="npm") for row in cover(factors, wanted, is_possible, random.Random(seed))]


def arguments_of(case: Case) -> list[str]:
    """Without the start of the period, for a command that cannot take it."""
    period = PERIODS[case.period].split()
    words = COMMANDS[case.command].arguments.split() + (period if takes(case.command, "--from") else period[-2:])
    words += f"{SAVED[case.saved].arguments} {THREADS[case.threads]} {OPTIONS[case.option].arguments}".split()
    words += ["--genesis", "genesis.json"]
    if case.source in UNPROVEN and "--require" not in words:
        words += ["--require", "authorised"]
    if case.fault not in NETWORKS:
        words += Ledger.catalogue
    if FAULTS[case.fault].kind == "private":
        words += Private.opener
    return [SOURCES[case.source] if word == "{source}" else word for word in words]
