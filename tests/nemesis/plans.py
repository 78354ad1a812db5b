"""Rounds of faults, drawn from a seed or read from text (docs/contributing/nemesis.md#plans)."""

from __future__ import annotations

import random
from collections.abc import Iterable, Iterator, Sequence
from typing import Callable, NamedTuple

from network import HOSTS

# The arguments of each kind: m for machines, n for a number and w for a word.
ARGUMENTS = {
    "kill": "m",
    "pause": "m",
    "stutter": "mn",
    "clock": "mn",
    "full": "m",
    "cut": "mm",
    "drop": "mmn",
    "devnet": "wnn",
}
RESTARTING = ("kill", "full")  # a daemon may exit when its disk is full
CELESTIA_FAULTS = ("latency 3000 1", "submit_late 8 2", "submit_lost 0 2", "submit_taken 0 2", "submit_twice 3 2")
CLOCK_ERRORS = (-86400, -3600, -90, -15, 15, 90, 3600, 86400)


class Fault(NamedTuple):
    start: float
    seconds: float | None  # None: it stays until the others have made progress
    kind: str
    arguments: Sequence[str]

    def __str__(self) -> str:
        seconds = "-" if self.seconds is None else f"{self.seconds:g}"
        return " ".join([f"{self.start:g}", seconds, self.kind, *self.arguments])


Round = list[Fault]


def parse_fault(line: str, daemons: Sequence[str]) -> Fault:
    """Raises ValueError."""
    start, seconds, kind, *arguments = line.split()
    if len(arguments) != len(ARGUMENTS.get(kind, "")) or not arguments:
        raise ValueError("there is no such fault with so many arguments")
    for i, meaning in enumerate(ARGUMENTS[kind]):
        if meaning == "n":
            arguments[i] = str(int(arguments[i]))
        elif meaning == "m" and arguments[i] == "all":
            arguments[i] = ",".join(daemons)
        elif meaning == "m" and (unknown := set(arguments[i].split(",")) - {*daemons, "celestia"}):
            raise ValueError(f"there is no machine {min(unknown)}")
    return Fault(float(start), None if seconds == "-" else float(seconds), kind, arguments)


def read_rounds(lines: Iterable[str], daemons: Sequence[str]) -> list[Round]:
    """Raises ValueError."""
    rounds: list[Round] = [[]]
    for number, line in enumerate((line.partition("#")[0].strip() for line in lines), 1):
        try:
            if line == "heal":
                rounds.append([])
            elif line:
                rounds[-1].append(parse_fault(line, daemons))
        except ValueError as why:
            raise ValueError(f"line {number} is not `START SECONDS KIND ARGUMENT...`: {why}") from None
    if not any(rounds):
        raise ValueError("it has no fault")
    return list(filter(None, rounds))


def sparing(faults: Round, name: str) -> Iterator[Fault]:
    """The same round without whatever would restart that machine."""
    for fault in faults:
        if fault.kind not in RESTARTING:
            yield fault
        elif others := [other for other in fault.arguments[0].split(",") if other != name]:
            yield fault._replace(arguments=[",".join(others)])


def draw_round(seed: int, number: int, daemons: Sequence[str]) -> Round:
    """A round has only some kinds, so that they meet more often.  Half of the rounds have a fault that stays."""
    dice = random.Random(f"{seed} {number}")

    def some(pool: Sequence[str] = (*HOSTS, *HOSTS, *daemons)) -> str:
        return ",".join(sorted(set(dice.choices(pool, k=dice.choice([1, 1, 2, 3])))))

    def sides() -> list[str]:
        side, everybody = some(), [*daemons, *["celestia"] * dice.randrange(2)]
        return [side, ",".join(name for name in everybody if name not in side.split(","))]

    kinds: list[Callable[[], str]] = [
        lambda: f"pause {some()}",
        lambda: f"stutter {','.join(HOSTS)} {dice.randrange(1000)}",
        lambda: f"kill {dice.choice([some(), some(), 'all'])}",
        lambda: f"cut {' '.join(sides())}",
        lambda: f"drop {' '.join(dice.sample(sides(), 2))} {dice.choice([30, 100])}",
        lambda: f"clock {some()} {dice.choice(CLOCK_ERRORS)}",
        lambda: f"full {some()}",
        lambda: dice.choice(["pause celestia", "kill celestia", "cut celestia all", f"cut celestia {some(HOSTS)}"]),
        lambda: f"devnet {dice.choice(CELESTIA_FAULTS)}",
    ]
    enabled, lines = dice.sample(kinds, dice.randint(2, 4)), []
    for _ in range(dice.randint(3, 6)):
        seconds = dice.choice([0.1 * 600 ** dice.random(), dice.uniform(20, 60)])
        lines.append(f"{dice.uniform(0, 30):.1f} {seconds:.1f} {dice.choice(enabled)()}")
    if dice.randrange(2):
        host = dice.choice(HOSTS)
        tolerated = [f"kill {host}", f"pause {host}", f"cut celestia {host}", "kill celestia", "cut celestia all"]
        lines.append(f"{dice.uniform(0, 30):.1f} - {dice.choice(tolerated)}")
    return [parse_fault(line, daemons) for line in lines]
