"""An honest sequencer for the faulty rules of bank/, with a model of what breaks their invariants."""

from __future__ import annotations

import itertools
import json
import struct
from pathlib import Path
from typing import NamedTuple

import wire
from history import VALIDATORS, common_members
from programs import NAMESPACE, Celestia, output_of
from wire import Batch, Signer, key

ROOT = Path(__file__).resolve().parents[2]
OPENED, PAID, HELD, MARKED, GROWN = range(0x1E01, 0x1E06)
STRICT_ANNOUNCED, SEQUENCER_CHANGED, RULES_PUBLISHED = 0x3B, 0x3D, 0x3E
PLAIN, LOUD, TRAPPING, ENDLESS = range(4)
SELF_PAYMENT, OVERDRAFT, REFUND_TRAPS, SILENT_BONUS, ALL_FAULTS = 1, 2, 8, 16, 63
PURSES = range(4)

Event = tuple[int, ...]  # its type and its fields


class Rules(NamedTuple):
    number: int
    strict_since: int
    faults: int

    def module(self) -> Path:
        path = Path(f"../bank-{self.number}-{self.strict_since}-{self.faults}.wasm")
        sdk, bank = ROOT / "sdks/ledger/c", ROOT / "tests/matrix/bank"
        defined = f"-DRULES={self.number} -DSTRICT={self.strict_since} -DFAULTS={self.faults}".split()
        if not path.exists():
            output_of("clang", f"@{sdk}/flags.txt", f"-I{sdk}", f"-I{ROOT}", f"-I{bank}", *defined, bank / "bank.c", "-o", path)
        return path


class Entry(NamedTuple):
    batch: Batch
    events: list[Event]
    rules: Rules
    next_rules: Rules


class Forced(NamedTuple):
    height: int
    event: Event
    transaction: bytes


class Bank:
    def __init__(self, chain: Celestia, rules: Rules, attest_every: int) -> None:
        self.chain, self.first_rules = chain, rules
        self.log: list[Entry] = []
        self.forced: list[Forced] = []
        self.unposted: list[bytes] = []
        self.signer = Signer("sequencer", 0)
        self.authors = (f"author {number}" for number in itertools.count())

        Path("sequencer.key").touch(0o600)
        Path("sequencer.key").write_text(wire.sha(b"sequencer").hex() + "\n")
        options = f"--network bank --key sequencer.key --da {chain.source}?namespace={NAMESPACE.hex()} -o genesis.json"
        output_of("dsdn-coordinator", "init", "--public", "--catalogue", rules.module(), *options.split())
        genesis = json.loads(Path("genesis.json").read_text())
        parameters = {parameter["key"]: parameter["value"] for parameter in genesis["payload"]["params"]}
        parameters.update(attest_every=attest_every, fork_window=3, origin_lag_max=4)
        genesis["payload"].update(common_members(parameters), genesis_time=str(chain.head.time_ms))
        # Without the one approver that `init` names, so that the sequencer upgrades alone.
        genesis["payload"].update(version_patch=1, profile=genesis["payload"]["profile"][:-76])
        Path("genesis.json").write_text(json.dumps(genesis))
        output_of("dsdn-replay", chain.source, "--genesis", "genesis.json", "--state", "founded", statuses=(0, 6))
        self.genesis = Path("founded/genesis.bin").read_bytes()
        self.network = wire.tagged("dsdn/genesis/1", self.genesis)
        self.add(*[(OPENED, purse) for purse in PURSES])

    @property
    def rules(self) -> Rules:
        """Of the next batch."""
        return self.log[-1].next_rules if self.log else self.first_rules

    def signed(self, event: Event) -> bytes:
        return wire.by_author(self.network, next(self.authors), 1, wire.event(event[0], bytes(event[1:])))

    def add(self, *events: Event, own: tuple[bytes, ...] = ()) -> int:
        """Returns the batch's number."""
        parent = self.log[-1].batch if self.log else None
        due = [f for f in self.forced if parent and parent.origin.height < f.height <= self.chain.head.height]
        transactions = [*(f.transaction for f in due), *map(wire.by_sequencer, own), *map(self.signed, events)]
        batch = wire.batch(self.network, parent, self.chain.head, self.signer, transactions)
        self.log.append(Entry(batch, [*(f.event for f in due), *events], self.rules, self.rules))
        self.unposted.append(batch.blob)
        return batch.sequence

    def force(self, event: Event) -> None:
        transaction = b"\2" + self.signed(event)[1:]
        self.forced.append(Forced(self.chain.head.height + 1, event, transaction))
        self.unposted.append(b"DSDD" + self.network + transaction)

    def upgrade(self, rules: Rules) -> None:
        module = rules.module().read_bytes()
        published = wire.event(RULES_PUBLISHED, struct.pack("<H", rules.number) + wire.sha(module) + wire.varint(len(module)) + module)
        self.add(own=(wire.event(STRICT_ANNOUNCED, b"\0"), published) if rules.strict_since else (published,))
        self.log[-1] = self.log[-1]._replace(next_rules=rules)

    def name_standby(self) -> None:
        self.add(own=(wire.event(SEQUENCER_CHANGED, key(f"heir of {self.signer.name}")),))

    def take_over(self, fork: int) -> None:
        """The standby wins the race for a batch.  Nobody has signed twice."""
        del self.log[fork:]
        self.signer = Signer(f"heir of {self.signer.name}", self.signer.epoch + 1)
        self.name_standby()
        self.unposted[-1] = wire.certified(self.network, self.log[-1].batch, VALIDATORS).blob

    def post(self) -> None:
        self.chain.post(self.unposted or [b"not a batch"])
        self.unposted = []

    def broken(self) -> list[dict[str, int]]:
        """After each batch, the invariants that do not hold, with what their text depends on."""
        marks: dict[int, int] = {}
        states = []
        for entry in self.log:
            marks.update((event[1], event[2]) for event in entry.events if event[0] == MARKED)
            values = list(marks.values())
            found = {"quiet": values.count(LOUD), "answers": min((mark for mark in values if mark > LOUD), default=0)}
            states.append({name: figure for name, figure in found.items() if figure})
        return states

    def breaches_of_invariants(self) -> set[tuple[int, str]]:
        states = self.broken()
        return {(n, name) for n in range(1, len(states)) for name, figure in states[n].items() if states[n - 1].get(name) != figure}
