"""The honest network or ledger that adversary.py attacks, and what is true of it.

It pays a different amount at each height for five days.  Nobody misbehaves, but two midnights are contested.  There the sequencer is
silent until the evening's last batch is final.  It then posts the new day's first batch, which a takeover from the evening displaces.
The heir adds a payment to the old day.  So whoever closes a day before its successor is final gets a wrong figure.
"""

from __future__ import annotations

import contextlib
import json
import random
import time
from pathlib import Path
from typing import NamedTuple

import files
import programs
import wire
from bank import SEQUENCER_CHANGED
from history import DAYS, GROWN_HEAD, HEIGHTS_A_DAY, VALIDATORS, History, Ledger, Network, Private, date_of
from programs import Celestia, output_of
from wire import Batch, Block, Signer

DAY_MS = 86_400_000
HEAD = GROWN_HEAD
ATTEST_EVERY, FORK_WINDOW = 4, 3
CONTESTED_DAYS = 1, 3
STALLED_DAY = CONTESTED_DAYS[-1]
STALLED_HEAD = (STALLED_DAY + 1) * HEIGHTS_A_DAY + 2  # of the node and the peer that withhold the end of that contest
COUNTERFEIT_DAY = 2
LARGE_PAYMENT = 200


def midnight_after(day: int) -> int:
    """The first height of the next day."""
    return (day + 1) * HEIGHTS_A_DAY


def heir_of(signer: Signer) -> Signer:
    return Signer(f"heir of {signer.name}", signer.epoch + 1)


class Standing(NamedTuple):
    """What the batch after a batch must know."""

    signer: Signer
    nonce: int  # the payer's last


class Books(History):
    table: str  # of the accounts
    balance_column: str
    amount_path: tuple[str, ...]  # in the payload of a payment
    theft: dict[bytes, int]  # changes to two balances that keep their sum

    def __init__(self, chain: Celestia, dice: random.Random) -> None:
        self.standings: dict[bytes, Standing] = {}
        self.log_at: dict[int, list[Batch]] = {1: []}  # the canonical log, as far as the heights up to this one show it
        super().__init__(chain, "none", ATTEST_EVERY, dice)

    def found(self) -> dict[str, object]:
        self.parameters.update(fork_window=FORK_WINDOW, origin_lag_max=HEIGHTS_A_DAY)
        self.changes = {}
        return super().found()

    def append(self, batch: Batch) -> None:
        super().append(batch)
        self.standings[batch.hash] = Standing(self.signer, self.nonces["payer"])

    def next_batch(self, parent: Batch, origin: Block, units: int, signer: str | None = None) -> Batch:
        """Valid on any branch.  It has a payment unless `units` is 0."""
        standing = self.standings[parent.hash]
        self.nonces["payer"] = standing.nonce
        author = standing.signer._replace(name=signer or standing.signer.name)
        batch = wire.batch(self.network, parent, origin, author, [self.payment(units)] if units else [])
        self.standings[batch.hash] = standing._replace(nonce=self.nonces["payer"])
        self.payments[batch.hash] = units
        return batch

    def pay(self, origin: Block, units: int) -> None:
        self.append(self.next_batch(self.log[-1], origin, units))

    def takeover_batch(self, origin: Block, heir: Signer) -> Batch:
        raise NotImplementedError

    def fail_over(self, origin: Block) -> None:
        """Displaces the last batch."""
        del self.log[-1]
        self.nonces["payer"] = self.standings[self.log[-1].hash].nonce
        heir = heir_of(self.signer)
        batch, self.signer = self.takeover_batch(origin, heir), heir
        self.append(wire.certified(self.network, batch, VALIDATORS))

    def play(self) -> None:
        amounts = iter(self.dice.sample(range(1, 11), 10) * DAYS * 2)
        self.add(*self.opening())
        for height in range(2, HEAD + 1):
            after_contested_midnight = min((height - midnight_after(day) for day in CONTESTED_DAYS), key=abs)
            if after_contested_midnight == FORK_WINDOW:
                evening = self.chain.blocks[height - FORK_WINDOW - 1]
                self.fail_over(evening)
                self.pay(self.log[-1].origin, next(amounts))
            if after_contested_midnight == 1 or abs(after_contested_midnight) >= FORK_WINDOW:
                self.pay(self.chain.head, next(amounts))
            if height % HEIGHTS_A_DAY == HEIGHTS_A_DAY // 2 + 1:
                self.declare((len(self.log) - 1) // ATTEST_EVERY * ATTEST_EVERY, [None, *self.validators])
            self.posts[height] = self.blobs_of(self.unposted)
            self.chain.post(self.posts[height])
            self.log_at[height], self.unposted = self.log[:], []

    def balance_after(self, batches: list[Batch]) -> int:
        gift = getattr(self, "GIFT", 0) if batches else 0
        return self.first_balance + gift + sum(self.payments.get(batch.hash, 0) for batch in batches)


class NetworkBooks(Books, Network):
    table, balance_column, amount_path = "account", "balance", ("amount", "units")
    theft = {wire.key("payer"): -LARGE_PAYMENT, wire.key("payee"): LARGE_PAYMENT}

    def takeover_batch(self, origin: Block, heir: Signer) -> Batch:
        replaced = self.signed(None, wire.authority_replaced(str(heir.name)))
        return wire.batch(self.network, self.log[-1], origin, self.signer._replace(name=None), [replaced])


class LedgerBooks(Books, Ledger):
    """Its rules are WebAssembly, so that Node and capsules can run them."""

    catalogue = ("--catalogue", "../club.wasm")
    table, balance_column, amount_path = "member", "cash", ("cents",)
    theft = {b"\1": -LARGE_PAYMENT, b"\2": LARGE_PAYMENT}

    def naming_standby_of(self, signer: Signer) -> bytes:
        return self.signed(None, wire.event(SEQUENCER_CHANGED, wire.key(str(heir_of(signer).name))))

    def opening(self) -> list[bytes]:
        return [self.naming_standby_of(self.signer), *super().opening()]

    def takeover_batch(self, origin: Block, heir: Signer) -> Batch:
        return wire.batch(self.network, self.log[-1], origin, heir, [self.naming_standby_of(heir)])


class PrivateBooks(Private, LedgerBooks):
    def fail_over(self, origin: Block) -> None:
        """Without a quorum, the standby cannot displace a batch, and comes after it."""
        heir = heir_of(self.signer)
        batch, self.signer = self.takeover_batch(self.chain.head, heir), heir
        self.append(batch)


BOOKS = {"network": NetworkBooks, "ledger": LedgerBooks, "private": PrivateBooks}


class Chain(NamedTuple):
    """What can be copied from a Celestia node."""

    proofs: dict[int, bytes]  # without steps
    commits: dict[int, bytes]

    @classmethod
    def of(cls, node: Celestia, books: Books) -> Chain:
        output_of("dsdn-replay", "record", node.source, *"--genesis genesis.json --force -o recorded.dsdn".split(), *books.opener)
        proofs = {height: files.with_commit(proof, None) for height, proof in files.read_proofs(Path("recorded.dsdn")).items()}
        return cls(proofs, {height: node.commit(height) for height in proofs})


class Truth:
    """Works in the current folder."""

    def __init__(self, stack: contextlib.ExitStack, kind: str, dice: random.Random) -> None:
        self.first_date = date_of(1000 * time.time() - DAYS * DAY_MS)  # a node is refused if the trusted header is a week old
        self.witness = stack.enter_context(self.celestia("witness"))
        self.blocks = self.witness.blocks
        self.books = BOOKS[kind](self.witness, dice)
        self.chain = Chain.of(self.witness, self.books)

        self.roots: dict[bytes, str] = {}  # by the hash of a batch
        self.note_roots(self.books.log, "--keep-checkpoints", "checkpoints")
        for day in CONTESTED_DAYS:
            self.note_roots(self.books.log_at[midnight_after(day) + 1])

        self.counterfeit_from = midnight_after(COUNTERFEIT_DAY) - dice.randint(1, 4)
        with self.celestia("counterfeit") as node:
            self.counterfeit_log = self.play_counterfeit(node)
            self.counterfeit = Chain.of(node, self.books)
        self.stalled = stack.enter_context(self.celestia("stalled"))
        self.repeat_posts(self.stalled, STALLED_HEAD)
        self.ticket = stack.enter_context(programs.peer(Path("peer"), self.stalled)) if kind == "network" else None
        self.web = stack.enter_context(programs.web_server())

    def celestia(self, home: str) -> contextlib.AbstractContextManager[Celestia]:
        return programs.celestia(self.first_date, DAY_MS // HEIGHTS_A_DAY, home=home)

    def repeat_posts(self, node: Celestia, head: int) -> None:
        for height in range(2, head + 1):
            node.post(self.books.posts[height])
        assert node.head == self.blocks[head]

    def play_counterfeit(self, node: Celestia) -> list[Batch]:
        """Blocks that continue the true chain with other payments.  The adversary gets them without their signatures."""
        self.repeat_posts(node, self.counterfeit_from - 1)
        log = self.books.log_at[node.head.height][:]
        while node.head.height < HEAD:
            log.append(self.books.next_batch(log[-1], node.head, 11))
            node.post(self.books.blobs_of(log[-1:]))
        return log

    def note_roots(self, log: list[Batch], *options: str) -> None:
        """From a serial replay of batches that nobody has tampered with."""
        files.write_archive(Path("so-far.dsdn"), self.books.genesis, log, {})
        serial = "--genesis genesis.json --require authorised --jobs 1 --root-every 1 --events-out roots.ndjson --force"
        output_of("dsdn-replay", "--verify", "so-far.dsdn", *serial.split(), *options, *self.books.opener)
        lines = map(json.loads, Path("roots.ndjson").read_text().splitlines())
        self.roots.update({log[line["seq"]].hash: line["root"] for line in lines if line["kind"] == "root"})

    def header(self, height: int) -> str:
        return f"{height}:{self.blocks[height].hash.hex()}"
