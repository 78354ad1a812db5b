"""Trains a linear model by federated averaging, with a process and a key for each party.  This is a prototype."""
from __future__ import annotations

import argparse
import json
import math
import os
import secrets
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict
from pathlib import Path
from typing import Callable

import dataset
import protocol
from model import Model
from party import Party
from protocol import NODES, Round, require

HERE = Path(__file__).parent
TOKENS = "90"  # for each party that stores files or rents a slot
ROUNDS_MAX = 50
NOTICE = """This is a prototype, outside the protocol and not audited.
Hidden: each participant's rows, row count and update, from the coordinator, the other participants, the public, and any two of the
three nodes with their aggregators.
Not hidden: who takes part, each round's average and what follows from it, and the total row count.  All three nodes together can
recover every update.  So can you, because this demonstration keeps all keys on one machine.
"""


def choose_nodes(user: Party, prefixes: list[str]) -> list[str]:
    operators = user.operators()
    if not prefixes:
        ready = {node["id"] for node in user.dsdn("network", "status", partial="nodes")["nodes"] if node["health"] == "ready"}
        chosen: dict[str, str] = {}
        for node in sorted(operators, key=lambda node: (node not in ready, node)):
            chosen.setdefault(operators[node], node)
        return list(chosen.values())[:NODES]
    nodes = []
    for prefix in prefixes:
        matches = [node for node in operators if node.startswith(prefix)]
        require(len(matches) == 1, f"node {prefix!r} is {'ambiguous' if matches else 'missing'}; see `dsdn network status`")
        nodes += matches
    return nodes


def make_party(user: Party, name: str) -> Party:
    """Homes stay with the development network, so that the next session reuses the rented slots."""
    home = user.board.with_name(name)
    home.mkdir(mode=0o700, parents=True, exist_ok=True)
    for file in ("network", "genesis.json"):
        shutil.copy(user.home / file, home)
    return Party(home, user.board)


def step(round: Round, party: Party, *files: Path) -> str:
    process = subprocess.run([sys.executable, "-B", HERE / "party.py", party.home, party.board, *files], input=json.dumps(asdict(round)),
                             text=True, capture_output=True)
    require(process.returncode == 0, f"round {round.number}, {party.home.name}: {process.stderr.strip()}")
    return process.stdout.strip()


def play(round: Round, participants: dict[Party, Path], aggregators: list[Party], coordinator: Party) -> list[float]:
    with ThreadPoolExecutor(NODES) as pool:
        list(pool.map(lambda party: step(round, party, participants[party]), participants))
    with ThreadPoolExecutor(NODES if round.number else 1) as pool:  # a network's first run publishes the Python base
        for line in pool.map(lambda party: step(round, party), aggregators):
            print(f"  {line}")
    return list(json.loads(step(round, coordinator)))


def compare(average: list[float], updates: list[list[float]], weights: list[int]) -> None:
    for value, column in zip(average, zip(*updates)):
        plain = math.fsum(each * weight for each, weight in zip(column, weights)) / sum(weights)
        tolerance = 1e-14 * max(map(abs, column)) + 1 / protocol.ONE
        require(abs(value - plain) <= tolerance, f"the result is {value}, but the plain weighted average is {plain}")


def expect_refusal(what: str, reason: str, attempt: Callable[..., object], *arguments: object) -> None:
    try:
        attempt(*arguments)
    except (ValueError, OSError) as error:
        require(reason in str(error), f"{what} failed for another reason: {error}")
        print(f"  {what}: {error}")
    else:
        raise ValueError(f"{what} was not refused")


def tamper(round: Round, subject: str, sender: Party, reader: Party, outsider: Party) -> None:
    """Alters a message of a finished round on the network, and has its reader repeat its step."""
    name, kind = round.message_name(subject), subject.partition("-")[0]
    expect_refusal(f"{outsider.home.name} reads another's {kind}", "not for this key", outsider.receive, sender.key, name)
    vector = protocol.receive(round, sender, sender.key, subject, subject)
    sender.announcements(sender.key, name)[0].unlink()
    expect_refusal(f"missing {kind}", "is missing", step, round, reader)
    protocol.send(round, sender, subject, [*vector[:-1], vector[-1] + 1], [reader.key])
    expect_refusal(f"changed {kind}", "was changed", step, round, reader)
    protocol.send(round, sender, subject, vector, [reader.key])
    expect_refusal(f"second {kind}", "is duplicated", step, round, reader)


def load_tables(files: list[Path]) -> tuple[Model, list[list[list[float]]]]:
    """Refuses bad input before anything is paid.  Only a demonstration can read all files, to check the result."""
    protocol.check_count(len(files))
    require(len({file.resolve() for file in files}) == len(files), "a file is given twice; each participant needs its own")
    model = Model(dataset.load(files[0])[0])
    tables = [dataset.load(file, model.columns)[1] for file in files]
    for file, rows in zip(files, tables):
        require(max(model.update(rows)) <= protocol.VALUE_MAX,
                f"{file}: fixed-point overflow: keep the numbers within {math.sqrt(protocol.VALUE_MAX):.1e}")
    return model, tables


def train(files: list[Path], rounds: int, prefixes: list[str]) -> None:
    require(1 <= rounds <= ROUNDS_MAX, f"--rounds must be between 1 and {ROUNDS_MAX}")
    model, tables = load_tables(files)
    print(NOTICE)
    home = Path(os.environ["DSDN_HOME"])
    user = Party(home, home / "federated-averaging" / "board")
    coordinator = make_party(user, "coordinator")
    participants = {make_party(user, f"participant-{number}"): file for number, file in enumerate(files, 1)}
    aggregators = [make_party(user, f"aggregator-{index + 1}") for index in range(NODES)]
    round = Round(secrets.token_hex(16), 0, coordinator.key, [party.key for party in participants], [party.key for party in aggregators],
                  choose_nodes(user, prefixes), 0, None)
    operators = user.operators()
    protocol.check_parties(round, operators)
    for index, node in enumerate(round.nodes):
        print(f"{round.node_name(index)} has the operator {operators[node][:8]}")
    for party in (*participants, *aggregators):
        user.dsdn("pay", party.key, TOKENS, "--yes")

    for number in range(rounds + 1):
        print(f"\nRound {number}:", "training" if number else "the scale of each column (a first Python run takes a few minutes)")
        updates = [model.update(rows) for rows in tables]
        round.number, round.width, round.task = number, len(updates[0]), asdict(model)
        average = play(round, participants, aggregators, coordinator)
        compare(average, updates, [len(rows) for rows in tables])
        model = model.after(average)
        print(f"  the result equals the plain weighted average; the model's error is {model.error(sum(tables, [])):.5g}")
    print(f"\nModel: {model.formula()}\n\nEach of these attempts on the last round is refused:")
    tamper(round, "share-1", next(iter(participants)), aggregators[0], coordinator)
    tamper(round, "sum", aggregators[1], coordinator, aggregators[0])


if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="run.sh", description=__doc__)
    parser.add_argument("files", nargs="*", type=Path, metavar="CSV", help="one for each participant; the last column is predicted")
    parser.add_argument("--rounds", type=int, default=3, help="rounds of training (3)")
    parser.add_argument("--on", action="append", default=[], metavar="NODE", help="a node's ID or its first digits; give three, or none")
    options = parser.parse_intermixed_args()
    try:
        train(options.files or sorted(HERE.glob("data/*.csv")), options.rounds, options.on)
    except (ValueError, OSError) as error:
        sys.exit(f"error: {error}")
