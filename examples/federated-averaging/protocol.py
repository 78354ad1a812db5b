"""One round of averaging by additive secret sharing.  Every failed check raises ValueError, which names the party.

A share or a sum is a vector modulo MODULUS: a blinding factor, the weight, and the weighted values in fixed point.
"""
from __future__ import annotations

import hashlib
import json
import math
import secrets
from dataclasses import astuple, dataclass
from typing import Any, Callable, Protocol

import pedersen
from add import MODULUS, add

NODES = 3
PARTICIPANTS_MIN = 3  # of two, each could subtract its own update from the average
PARTICIPANTS_MAX = 32
ONE = 1 << 96         # 1.0 in fixed point
VALUE_MAX = 1 << 112
WEIGHT_MAX = 1 << 32
assert PARTICIPANTS_MAX * WEIGHT_MAX * VALUE_MAX * ONE < MODULUS // 2


class Mailbox(Protocol):
    """Carries authenticated messages, which only their sender and their readers can open."""

    def send(self, name: str, message: bytes, readers: list[str]) -> None: ...

    def receive(self, sender: str, name: str) -> list[bytes]: ...


@dataclass
class Round:
    """What all parties know and agree on.  Parties and nodes are public keys."""
    session: str
    number: int
    coordinator: str
    participants: list[str]
    aggregators: list[str]
    nodes: list[str]  # one for each aggregator
    width: int        # the number of values in an update
    task: Any         # what the participants compute them from

    def digest(self) -> str:
        return hashlib.sha256(json.dumps(astuple(self), sort_keys=True).encode()).hexdigest()

    def message_name(self, subject: str) -> str:
        return f"{self.digest()[:16]}-{subject}"

    def node_name(self, index: int) -> str:
        return f"node {index + 1} ({self.nodes[index][:8]})"


def require(condition: object, message: str) -> None:
    if not condition:
        raise ValueError(message)


def check_count(participants: int) -> None:
    require(participants >= PARTICIPANTS_MIN, f"too few participants: with fewer than {PARTICIPANTS_MIN}, the average reveals an update")
    require(participants <= PARTICIPANTS_MAX, f"too many participants: the limit is {PARTICIPANTS_MAX}")


def check_parties(round: Round, operators: dict[str, str]) -> None:
    """Makes sure that no key can read two shares of another.  `operators` maps nodes to their operators."""
    check_count(len(round.participants))
    require(len(round.nodes) == len(round.aggregators) == NODES, f"a round needs {NODES} nodes, not {len(round.nodes)}")
    for index, node in enumerate(round.nodes):
        require(node in operators, f"{round.node_name(index)} is missing: it is not an active worker")
    node_operators = {operators[node] for node in round.nodes}
    require(len(node_operators) == NODES, f"the nodes must have {NODES} different operators")
    keys = [round.coordinator, *round.participants, *round.aggregators, *node_operators.union(round.nodes)]
    require(len(set(keys)) == len(keys), "two parties have the same key")


def send(round: Round, mailbox: Mailbox, subject: str, body: object, readers: list[str]) -> None:
    mailbox.send(round.message_name(subject), json.dumps({"round": round.digest(), "body": body}).encode(), readers)


def receive(round: Round, mailbox: Mailbox, sender: str, subject: str, what: str) -> Any:
    try:
        messages = mailbox.receive(sender, round.message_name(subject))
    except OSError as error:
        raise ValueError(f"{what} cannot be read: {error}") from error
    require(messages, f"{what} is missing")
    require(len(messages) == 1, f"{what} is duplicated")
    try:
        message = json.loads(messages[0])
        digest, body = message["round"], message["body"]
    except (ValueError, TypeError, KeyError, RecursionError) as error:
        raise ValueError(f"{what} is malformed") from error
    require(digest == round.digest(), f"{what} is stale: it belongs to another round")
    return body


def receive_commitments(round: Round, mailbox: Mailbox) -> list[list[bytes]]:
    """Returns a row for each participant, with a commitment for each node."""
    rows = []
    for number, participant in enumerate(round.participants, 1):
        what = f"the list of commitments of participant {number}"
        body = receive(round, mailbox, participant, "commitments", what)
        try:
            row = [bytes.fromhex(text) for text in body]
        except (ValueError, TypeError):
            row = []
        require(len(row) == NODES and all(map(pedersen.is_point, row)), f"{what} is malformed")
        rows.append(row)
    return rows


def check_vector(round: Round, vector: Any, commitment: bytes, what: str) -> list[int]:
    require(isinstance(vector, list) and len(vector) == 2 + round.width and all(type(x) is int and 0 <= x < MODULUS for x in vector),
            f"{what} is malformed")
    require(pedersen.commit(vector) == commitment, f"{what} was changed: it does not match the commitments")
    return list(vector)


def encode(values: list[float], weight: int) -> list[int]:
    require(1 <= weight <= WEIGHT_MAX, f"the weight must be between 1 and {WEIGHT_MAX}")
    require(all(abs(value) <= VALUE_MAX for value in values), f"fixed-point overflow: an update must stay within {VALUE_MAX:.1e}")
    return [weight, *(math.trunc(value * ONE) * weight for value in values)]


def contribute(round: Round, mailbox: Mailbox, values: list[float], weight: int) -> None:
    """A participant's step.  Any two of the three shares are uniformly random, and each attempt draws new ones."""
    secret = [secrets.randbelow(MODULUS), *encode(values, weight)]
    shares = [[secrets.randbelow(MODULUS) for _ in secret] for _ in range(NODES - 1)]
    shares.append(add([secret, [-value for value in add(shares)]]))
    send(round, mailbox, "commitments", [pedersen.commit(share).hex() for share in shares], [round.coordinator, *round.aggregators])
    for index, share in enumerate(shares):
        send(round, mailbox, f"share-{index + 1}", share, [round.aggregators[index]])


def aggregate(round: Round, mailbox: Mailbox, index: int, add_on_node: Callable[[str, list[list[int]]], object]) -> None:
    """An aggregator's step.  It never adds a subset, because the difference of two sums would reveal a share."""
    commitments = [row[index] for row in receive_commitments(round, mailbox)]
    shares = []
    for number, (participant, commitment) in enumerate(zip(round.participants, commitments), 1):
        what = f"the share of participant {number} for {round.node_name(index)}"
        share = check_vector(round, receive(round, mailbox, participant, f"share-{index + 1}", what), commitment, what)
        require(share not in shares, f"{what} is duplicated: another participant has sent the same")
        shares.append(share)
    what = f"the sum of {round.node_name(index)}"
    try:
        total = add_on_node(round.nodes[index], shares)
    except (OSError, ValueError) as error:
        raise ValueError(f"{what} is missing: {error}") from error
    send(round, mailbox, "sum", check_vector(round, total, pedersen.add(commitments), what), [round.coordinator])


def combine(round: Round, mailbox: Mailbox) -> list[float]:
    """The coordinator's step.  Returns the weighted average."""
    commitments = receive_commitments(round, mailbox)
    sums = []
    for index, aggregator in enumerate(round.aggregators):
        what = f"the sum of {round.node_name(index)}"
        expected = pedersen.add(row[index] for row in commitments)
        sums.append(check_vector(round, receive(round, mailbox, aggregator, "sum", what), expected, what))
    _, weight, *totals = (value - MODULUS if value > MODULUS // 2 else value for value in add(sums))
    require(len(commitments) <= weight <= len(commitments) * WEIGHT_MAX and max(map(abs, totals)) <= weight * VALUE_MAX * ONE,
            "fixed-point overflow: a participant has shared a value that is out of range")
    return [total / (weight * ONE) for total in totals]
