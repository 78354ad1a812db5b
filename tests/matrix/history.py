"""A scripted sequencer: five days of a network or a ledger, and a record of what was planted in them.

    day 0   a batch misses its time and is signed again, which is honest; the first one is posted later
    day 1   a network changes attest_every and fork_window
    day 2   the last of five roots is declared; the young copies end
    day 3   the deed, at a seeded height
    day 4   ordinary batches

A deed is a method of `History`, which is called before each block.
"""

from __future__ import annotations

import json
import random
import struct
import time
from collections import Counter
from pathlib import Path
from typing import NamedTuple

import wire
from files import write_archive
from programs import NAMESPACE, Celestia, output_of
from sealing import DAY_MS, ReadingKey, blob_head
from wire import TOKEN, Batch, Signer, key

DAYS, HEIGHTS_A_DAY = 5, 12
YOUNG_HEAD, GROWN_HEAD = 3 * HEIGHTS_A_DAY, DAYS * HEIGHTS_A_DAY
ORIGIN_LAG_MAX = 4
SILENCE = range(3, 4 + ORIGIN_LAG_MAX)  # heights
CHANGE_HEIGHT = 18
SHORT, LONG = 80, 400  # values of attest_every.  A long log passes two of a follower's own checkpoints.
VALIDATORS = sorted(["v1", "v2", "v3", "v4"], key=key)


def date_of(time_ms: float) -> str:
    return time.strftime("%Y-%m-%d", time.gmtime(time_ms // 1000))


class Misconduct(NamedTuple):
    kind: str
    signer: str | None  # a key; None: the sequencer, in its own transaction, or nobody for a breach
    sequence: int
    published: int  # the batch with a wrong root or a breach, or the height of the second of two headers

    @property
    def is_decisive(self) -> bool:
        return self.kind == "wrong_root" and not self.signer


class History:
    """Writes genesis.json, and posts the log."""

    catalogue: tuple[str, ...] = ()  # options that name its rules
    opener: tuple[str, ...] = ()  # and its reading key
    validators: list[str] = []
    account: str  # who receives all payments
    first_balance: int
    balance_query: str

    def __init__(self, chain: Celestia, deed: str, interval: int, dice: random.Random) -> None:
        self.chain, self.deed, self.dice = chain, deed, dice
        self.deed_height = YOUNG_HEAD + dice.randint(6, 8)
        self.parameters = {"attest_every": interval, "fork_window": 2, "origin_lag_max": ORIGIN_LAG_MAX}
        self.changes = {"attest_every": interval // 2, "fork_window": 3} if self.validators else {}
        self.checkpoints = range(interval, 6 * interval, interval)
        self.disputed = self.checkpoints[1]
        self.log: list[Batch] = []
        self.heights: dict[bytes, int] = {}  # at which a batch was posted
        self.posts: dict[int, list[bytes]] = {}  # the blobs of each height
        self.payments: dict[bytes, int] = {}  # in a batch
        self.misconduct: list[Misconduct] = []
        self.declared: list[int] = []
        self.rejected = 0

        self.signer = Signer("sequencer", 0)
        self.nonces: Counter[str] = Counter()
        self.undeclared = list(self.checkpoints)
        self.unposted: list[Batch] = []
        self.headers: dict[tuple[int, int], Batch] = {}  # the first posted for a sequence in an epoch

        Path("genesis.json").write_text(json.dumps({"type": "GenesisDeclared", "version": 1, "payload": self.found()}))
        output_of("dsdn-replay", chain.source, "--genesis", "genesis.json", "--state", "founded", *self.rules, statuses=(0, 6))
        self.genesis = Path("founded/genesis.bin").read_bytes()
        self.network = wire.tagged("dsdn/genesis/1", self.genesis)
        self.play()

    @property
    def rules(self) -> tuple[str, ...]:
        """The options that every command needs."""
        return *self.catalogue, *self.opener

    def found(self) -> dict[str, object]:
        raise NotImplementedError

    def opening(self) -> list[bytes]:
        raise NotImplementedError

    def payment(self, units: int) -> bytes:
        raise NotImplementedError

    # ---- what the oracle asks ----

    def parameter(self, name: str, after: Batch) -> int:
        changed = name in self.changes and after.origin.height >= CHANGE_HEIGHT
        return self.changes[name] if changed else self.parameters[name]

    def height_of(self, sequence: int) -> int:
        return self.heights[self.log[sequence].hash]

    def final_height(self, sequence: int) -> int:
        """The contest for a batch opens with the first child of its parent."""
        batch, parent = self.log[sequence], self.log[sequence - 1]
        siblings = [b for b in self.headers.values() if b.sequence == sequence and parent.hash in b.data]
        return min(self.heights[b.hash] for b in [batch, *siblings]) + self.parameter("fork_window", parent)

    def balance_before(self, sequence: int) -> int:
        return self.first_balance + sum(self.payments.get(batch.hash, 0) for batch in self.log[:sequence])

    # ---- batches ----

    def signed(self, author: str | None, event: bytes) -> bytes:
        if not author:
            return wire.by_sequencer(event)
        self.nonces[author] += 1
        return wire.by_author(self.network, author, self.nonces[author], event)

    def child(self, parent: Batch | None, *transactions: bytes) -> Batch:
        return wire.batch(self.network, parent, self.chain.head, self.signer, list(transactions))

    def append(self, batch: Batch) -> None:
        self.log.append(batch)
        self.unposted.append(batch)

    def add(self, *transactions: bytes) -> None:
        self.append(self.child(self.log[-1] if self.log else None, *transactions))

    def branch(self, parent: Batch, length: int) -> list[Batch]:
        """Batches that will lose.  Their payments must show nowhere."""
        batches = [parent]
        for _ in range(length):
            batches.append(self.child(batches[-1], self.payment(77)))
        return batches[1:]

    def declare(self, sequence: int, authors: list[str | None]) -> None:
        self.declared.append(sequence)
        write_archive(Path("so-far.dsdn"), self.genesis, self.log[: sequence + 1], {})
        root = bytes.fromhex(json.loads(output_of("dsdn-replay", "so-far.dsdn", "--json", "--jobs", 1, *self.rules))["root"])
        self.add(*[self.signed(author, wire.checkpoint_declared(sequence, root)) for author in authors])

    def declare_wrongly(self, sequence: int, author: str | None) -> None:
        self.misconduct.append(Misconduct("wrong_root", author and key(author).hex(), sequence, len(self.log)))
        self.add(self.signed(author, wire.checkpoint_declared(sequence, self.dice.randbytes(32))))

    def do_business(self, height: int) -> None:
        units = self.dice.randint(1, 15)
        self.add(self.payment(units))
        self.payments[self.log[-1].hash] = units
        for _ in range(self.checkpoints.step * 7 // 40 + self.dice.randint(-1, 1) if height < YOUNG_HEAD else 2):
            self.add()
        if self.undeclared and self.undeclared[0] < len(self.log):
            due = self.undeclared.pop(0)
            sequencer = [] if self.deed == "wrong_root" and due == self.disputed else [None]
            self.declare(due, [*sequencer, *self.validators[:3]])

    def blobs_of(self, batches: list[Batch]) -> list[bytes]:
        """For the next block."""
        return [batch.blob for batch in batches] or [b"not a batch"]

    def post(self, height: int) -> None:
        for batch in self.unposted:
            self.heights[batch.hash] = height
            first = self.headers.setdefault((batch.sequence, self.signer.epoch), batch)
            if first is not batch and abs(first.origin.height - batch.origin.height) <= ORIGIN_LAG_MAX:
                self.misconduct.append(Misconduct("double_signature", key("sequencer").hex(), batch.sequence, height))
        self.posts[height] = self.blobs_of(self.unposted)
        self.chain.post(self.posts[height])
        self.unposted = []

    def play(self) -> None:
        self.add(*self.opening())
        expired = []
        for height in range(2, GROWN_HEAD + 1):
            if height == SILENCE.start:
                expired = self.branch(self.log[-1], 3)
            if height == SILENCE.stop + 1:
                self.unposted += expired
            getattr(self, self.deed)(height)
            if height not in SILENCE:
                self.do_business(height)
            self.post(height)
        assert self.height_of(self.checkpoints[-1]) < YOUNG_HEAD

    # ---- deeds ----

    def none(self, height: int) -> None:
        pass

    def unexpected_root(self, height: int) -> None:
        """Honest: the true root of a batch that could not be declared under the first attest_every."""
        if height == self.deed_height:
            self.declare(3 * self.changes["attest_every"], [None])

    def wrong_root(self, height: int) -> None:
        if height == self.deed_height:
            self.declare_wrongly(self.disputed, None)

    def second_root(self, height: int) -> None:
        """Like wrong_root, but the true one has been declared, so the event is rejected."""
        self.wrong_root(height)
        self.rejected = 1

    def validator_root(self, height: int) -> None:
        """One validator's first root for a batch on day 1, and another's second on day 3."""
        if height == 2 * HEIGHTS_A_DAY - 2:
            self.declare_wrongly(self.disputed, VALIDATORS[3])
        if height == self.deed_height:
            self.declare_wrongly(2 * self.disputed, VALIDATORS[0])
            self.rejected = 1

    def double_signature(self, height: int) -> None:
        """A branch is applied, and then rolled back for a certified rival."""
        if height == self.deed_height - 1:
            self.fork = len(self.log)
        if height == self.deed_height:
            del self.log[self.fork :]
            self.append(wire.certified(self.network, self.child(self.log[-1]), VALIDATORS))

    def old_backup(self, height: int) -> None:
        """A losing branch runs ahead in the last young block.  The log reaches its sequence numbers afterwards."""
        if height == YOUNG_HEAD:
            self.unposted += self.branch(self.log[-3], 12)

    def late_rival(self, height: int) -> None:
        """It is posted when the batch that it competes with is final."""
        if height == self.deed_height - ORIGIN_LAG_MAX:
            self.withheld = self.branch(self.log[-1], 1)
        if height == self.deed_height:
            self.unposted += self.withheld


def common_members(parameters: dict[str, int]) -> dict[str, object]:
    return {
        "quorum_members": [key(name).hex() for name in VALIDATORS],
        "quorum_threshold_pct": 67,
        "da_namespace": NAMESPACE.hex(),
        "params": [{"key": name, "value": str(value)} for name, value in sorted(parameters.items())],
    }


class Network(History):
    """Under the newest protocol that the program knows."""

    validators = VALIDATORS
    account = key("payee").hex()
    first_balance = 1000 * TOKEN
    balance_query = f"SELECT balance FROM account WHERE account = '{account}'"

    def found(self) -> dict[str, object]:
        version = output_of("dsdn-replay", "--version").split()[-1].rstrip(")").split(".")
        keys = [key(name).hex() for name in VALIDATORS]
        funds = {
            "amount": {"asset": 0, "units": str(self.first_balance)},
            "vest_start": "0",
            "vest_cliff_s": "0",
            "vest_len_s": "0",
            "pool": 1,
        }
        return {
            **common_members(self.parameters),
            **dict(zip(["version_major", "version_minor", "version_patch"], map(int, version))),
            "network_id": "matrix",
            "da_chain_id": "devnet-1",
            "da_start": "1",
            "da_start_hash": self.chain.head.hash.hex(),
            "genesis_time": str(self.chain.head.time_ms),
            "chain_profile": 3,
            "feature_level": 2,
            "founder_keys": keys,
            "founder_m": 1,
            "allocations": [{"account": key(name).hex(), **funds} for name in ["payer", "payee", *VALIDATORS]],
            "validators": [{"id": validator, "stake": {"asset": 0, "units": str(50000 * TOKEN)}, "name": ""} for validator in keys],
            "coordinator": key("sequencer").hex(),
            "committee_threshold": 0,
            "tss_transcript": "0" * 64,
            "emergency_members": [],
            "emergency_url": "",
            "profile": "",
        }

    def opening(self) -> list[bytes]:
        return [
            self.signed("v1", wire.param_changed(name, self.parameters[name], new, CHANGE_HEIGHT)) for name, new in self.changes.items()
        ]

    def payment(self, units: int) -> bytes:
        return self.signed("payer", wire.transfer("payee", units))


class Ledger(History):
    """With the rules of tests/e2e/club.  Member 1 pays member 2."""

    JOINED, PAID, GIFT = 0x1E01, 0x1E02, 1000
    catalogue = ("--catalogue", "../club.so")
    account = "2"
    first_balance = 0
    balance_query = "SELECT cash FROM member WHERE number = 2"

    def found(self) -> dict[str, object]:
        options = f"--network matrix --key ../sequencer.key --da {self.chain.source}?namespace={NAMESPACE.hex()} -o genesis.json"
        output_of("dsdn-coordinator", "init", "--public", *self.catalogue, *options.split())
        written = json.loads(Path("genesis.json").read_text())["payload"]
        return {**written, **common_members(self.parameters), "genesis_time": str(self.chain.head.time_ms)}

    def opening(self) -> list[bytes]:
        return [self.signed("payer", wire.event(self.JOINED, bytes([member]))) for member in (1, 2)]

    def payment(self, units: int) -> bytes:
        return self.signed("payer", wire.event(self.PAID, struct.pack("<BBI", 1, 2, units)))

    def balance_before(self, sequence: int) -> int:
        return super().balance_before(sequence) + (self.GIFT if sequence else 0)

    def breaches(self, height: int) -> None:
        """Member 3 is overdrawn on day 1, and its balance overflows on day 3.  Then an invariant is broken for good."""
        events = []
        if height == 2:
            self.add(*[self.signed("payer", wire.event(self.JOINED, bytes([member]))) for member in (3, 4)])
        if height == 2 * HEIGHTS_A_DAY - 2:
            events = [wire.event(self.PAID, struct.pack("<BBI", 3, 4, self.GIFT + 1))]
        if height == self.deed_height:
            events = [wire.event(self.PAID, struct.pack("<BBI", 4, 3, 1)), wire.event(self.JOINED, bytes([13]))]
        for event in events:
            self.misconduct.append(Misconduct("breach", None, len(self.log), len(self.log)))
            self.add(self.signed("payer", event))


class Private(History):
    """Makes a ledger private.  Each of its blocks also has blobs that must not count."""

    key_file = Path("reading.key")
    opener = ("--reading-key", str(key_file))

    def found(self) -> dict[str, object]:
        first = self.chain.head.time_ms // DAY_MS
        self.master = ReadingKey(first, first + DAYS + 2, self.dice.randbytes(32))
        self.master.write(self.key_file)
        return self.master.seal_genesis({**super().found(), "quorum_members": [], "quorum_threshold_pct": 0})

    def key_until(self, day: int) -> Path:
        """The ledger's first day is 0."""
        return self.master.until(self.master.first + day).write(Path(f"until-day-{day}.key"))

    def sealed(self, batch: Batch, days_later: int = 0) -> bytes:
        return self.master.seal_batch(self.network, batch.origin.time_ms // DAY_MS + days_later, batch.data)

    def blobs_of(self, batches: list[Batch]) -> list[bytes]:
        """If the rival counted, the sequencer would have signed twice."""
        rival = wire.batch(
            self.network, self.log[-1], self.chain.head, self.signer, [wire.by_sequencer(wire.checkpoint_declared(0, bytes(32)))]
        )
        today = rival.origin.time_ms // DAY_MS
        junk = [blob_head(self.network, day) + bytes(400) for day in (0, today, today + 1, 2**32 - 1)]
        misdated = [self.sealed(rival, days) for days in (-1, 1) if today + days >= self.master.first]
        return [*junk, rival.data, wire.flipped(self.sealed(rival), -1), *misdated, *map(self.sealed, batches)]


class PrivateLedger(Private, Ledger):
    pass
