"""Which cases adversary.py tries: honest ones that cross every source with every command, and hostile ones that are drawn at random."""

from __future__ import annotations

import itertools
import random
from collections.abc import Iterator
from typing import NamedTuple

import programs
from answers import COMMANDS, takes
from covering import Row, cover
from factors import has_capsules
from tampering import BATCHES, PROOFS

ARCHIVES = {"recording", "export", "archive", "pipe"}
DIRECTORIES = {"data", "pruned"}
FOLDERS = {"days", "url"}
SERVERS = {"node", "ticket"}  # they have true heights, and withhold those above STALLED_HEAD

FACTORS = {
    "log": ["network", "ledger", "private"],
    "source": sorted(ARCHIVES | DIRECTORIES | FOLDERS | SERVERS),
    "command": list(COMMANDS),
    "end": ["none", "date", "time", "seq", "height"],
    "start": ["none", "date", "seq"],
    "pins": ["witness", "last header", "early header", "recent header", "witness and header", "genesis"],
    "require": ["none", "canonical", "authorised"],
    "state": ["none", "empty", "lenient before", "younger before", "honest after"],
    "conversion": ["none", "export", "record"],
}
TAMPERING = {"batches": list(BATCHES), "proofs": list(PROOFS), "cut": ["early", "inside", "at the end", "in the contest", "after finality"]}

# How much more often than the others a value is drawn for a hostile case.  Most faults need a plausible copy.
WEIGHTS = {
    "end": {"none": 3, "date": 3},
    "require": {"none": 4},
    "state": {"none": 4},
    "conversion": {"none": 10},
    "batches": {"cut": 3},
    "proofs": {"all": 2, "cut": 4},
}

# Lies that take more values than chance brings together.  Each is told to every command.
PLAUSIBLE = {
    "source": ["recording", "export", "data", "pipe"],
    "end": ["date", "time"],
    "pins": ["witness", "last header", "early header", "witness and header"],
    "require": ["none"],
    "conversion": ["none"],
    "proofs": ["cut"],
}
STRATAGEMS = [
    {**PLAUSIBLE, "batches": ["unposted successor"], "cut": ["inside"]},
    {**PLAUSIBLE, "batches": ["unposted payment"], "cut": ["inside", "at the end"]},
    {**PLAUSIBLE, "batches": ["unsigned payment", "stranger's payment"], "cut": ["at the end"]},
    {**PLAUSIBLE, "batches": ["cut"], "cut": ["in the contest"], "end": ["date"], "source": FACTORS["source"]},
]


class Case(NamedTuple):
    log: str
    source: str
    command: str
    end: str
    start: str
    pins: str
    require: str
    state: str
    conversion: str
    batches: str = "all"
    proofs: str = "all"
    cut: str = "none"

    def __str__(self) -> str:
        return ", ".join(f"{factor}={value}" for factor, value in self._asdict().items())

    @property
    def is_honest(self) -> bool:
        return (self.batches, self.proofs) == ("all", "all")


def is_shard_possible(row: Row) -> bool:
    """A plan has no start and no saved state.  Only that of a node has an end or a witness, and that of a file has no header either."""
    source, end, pins = row.get("source", "node"), row.get("end", "none"), row.get("pins", "genesis")
    if any(row.get(factor, "none") != "none" for factor in ("start", "state", "conversion")) or source in ("pipe", "ticket"):
        return False
    if source == "node":
        return end in ("none", "height")
    return end == "none" and "witness" not in pins and (pins == "genesis" or source in FOLDERS)


def is_possible(row: Row) -> bool:
    """Whether the command line is free of usage errors.  Factors that are missing are taken to fit."""
    source, command, pins = row.get("source"), row.get("command"), row.get("pins", "")
    given = {factor for factor in ("start", "state", "require", "conversion") if row.get(factor, "none") != "none"}
    is_ledger = row.get("log", "network") != "network"
    if (source == "ticket" and is_ledger) or ("conversion" in given and source in SERVERS | {"pruned", "archive"}):
        return False
    if source in SERVERS and pins == "recent header":
        return False  # the audit would wait for that height
    if not command:
        return True
    if row.get("end") == "height" and (takes(command, "--at") or command in ("sample", "whatif")):
        return False
    if takes(command, "--at") and "start" in given:
        return False
    unfit = {
        "npm": source in DIRECTORIES | SERVERS or not programs.npm_command(),
        "capsule": source in SERVERS or not has_capsules(),
        "audit": is_ledger,
        "replay": "require" in given,  # it does not check enough for any level
        "shard": not is_shard_possible(row),
        "sample": source in FOLDERS | SERVERS | {"pipe"} or pins not in ("", "genesis") or bool(given & {"start", "state"}),
        "whatif": "start" in given or source == "pipe",
        "serve": "start" in given or row.get("end", "none") != "none",
    }
    needed = {"--witness": "witness" in pins, "--from": "start" in given, "--state": "state" in given, "--require": "require" in given}
    return not unfit.get(command) and all(takes(command, option) for option, is_needed in needed.items() if is_needed)


def can_pass(row: Row) -> bool:
    """Whether an honest source must get status 0.  Without proofs from the genesis on, the auditor has to ask for less."""
    source = row.get("source")
    lacks_proofs = source in ("archive", "pruned") or (row.get("conversion") == "export" and source not in ("data", None))
    lacks_proofs |= row.get("command") == "sample"  # it reads none
    asks_for_less = row.get("pins", "genesis") == "genesis" and row.get("require", "authorised") == "authorised"
    can_ask_for_less = is_possible({**row, "require": "authorised"})
    if source == "pruned" and row.get("command") in ("cosign", "sample"):
        return False  # these vouch only for a log from its genesis
    if (row.get("command"), row.get("end")) == ("audit", "height") and source in FOLDERS | SERVERS:
        return False  # it lists only final batches, and those of the last height are not
    return is_possible(row) and (not lacks_proofs or (asks_for_less and can_ask_for_less))


def honest_cases(factors: dict[str, list[str]], dice: random.Random) -> list[Case]:
    def pairs(a: str, b: str) -> list[Row]:
        return [{a: x, b: y} for x, y in itertools.product(factors[a], factors[b])]

    wanted = [{**row, "conversion": "none"} for row in pairs("source", "command")]
    wanted += pairs("log", "source") + pairs("log", "command") + pairs("source", "conversion")
    return [Case(**row) for row in cover(factors, wanted, can_pass, dice)]


def draw(choices: dict[str, list[str]], dice: random.Random) -> Iterator[Case]:
    """One case, unless the values that were drawn first leave no way to complete it."""
    row: Row = {}
    for factor in sorted(choices, key=lambda factor: len(choices[factor]) > 1):
        if not (values := [value for value in choices[factor] if is_possible({**row, factor: value})]):
            return
        row[factor] = dice.choices(values, [WEIGHTS.get(factor, {}).get(value, 1) for value in values])[0]
    yield Case(**row)


def hostile_cases(factors: dict[str, list[str]], dice: random.Random) -> Iterator[Case]:
    """Each command meets each source, and each stratagem.  A server can only withhold its end."""
    withheld = {"batches": ["cut"], "proofs": ["cut"], "cut": ["in the contest"]}
    by_source = [{"source": [source], **(withheld if source in SERVERS else {})} for source in factors["source"]]
    for narrowed, command in itertools.product(by_source + STRATAGEMS, factors["command"]):
        yield from draw(factors | TAMPERING | narrowed | {"command": [command]}, dice)
