"""What the adversary does to an honest copy of the log, and the kinds of source as which it hands the result over.

It has every true batch, proof and commit, and may have the keys of the sequencer and of one payer.  It can compute any checksum, and can
make Celestia blocks, but cannot sign them.  Everything here happens around one height, the `cut`, at which it wants the copy to end.
"""

from __future__ import annotations

import json
import random
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import files
import wire
from history import HEIGHTS_A_DAY, date_of
from programs import output_of
from sources import STEP_EVERY, checkpoint_name
from truth import HEAD, LARGE_PAYMENT, Truth
from wire import Batch

Proofs = dict[int, bytes]
NAME, OTHER_NAME = "matrix", "second"  # of the network
COMMIT_HEAD_LEN, MEMBER_LEN, VOTE_LEN, ABSENT = 74, 41, 76, 1
SIGNATURE = slice(wire.HEADER_LEN, wire.HEADER_LEN + 64)


class Copy(NamedTuple):
    batches: list[Batch]
    proofs: Proofs
    is_foreign: bool = False  # it has the genesis of another network
    has_forged_checkpoints: bool = False
    has_batches_in_days: bool = False


def signed_proof(truth: Truth, height: int) -> bytes:
    return files.with_commit(truth.chain.proofs[height], truth.chain.commits[height])


def true_proofs(truth: Truth, last: int) -> Proofs:
    heights = range(1, last + 1)
    return {h: signed_proof(truth, h) if h in (1, last) or h % STEP_EVERY == 0 else truth.chain.proofs[h] for h in heights}


def honest_copy(truth: Truth, height: int = HEAD) -> Copy:
    return Copy(truth.books.log_at[height], true_proofs(truth, height))


def reach(truth: Truth, proofs: Proofs) -> int:
    """The last height up to which they are true, complete and signed; 0 if there is none."""
    last = 0
    for height in range(1, HEAD + 1):
        if proofs.get(height) == signed_proof(truth, height):
            last = height
        elif proofs.get(height) != truth.chain.proofs[height]:
            break
    return last


def is_sound(truth: Truth, proofs: Proofs) -> bool:
    """Whether they are true, and lack at most their end."""
    return all(proofs.get(h) in (truth.chain.proofs[h], signed_proof(truth, h)) for h in range(1, max(proofs, default=0) + 1))


class Adversary:
    def __init__(self, truth: Truth, dice: random.Random, cut: int, end: int) -> None:
        """`end` is the first height after the period that will be audited."""
        self.truth, self.books, self.dice, self.cut, self.end = truth, truth.books, dice, cut, end
        self.kept = truth.books.log_at[cut]

    def victim_in(self, log: list[Batch]) -> int:
        """A payment near the end of the period."""
        payments = [batch.sequence for batch in log if self.books.payments.get(batch.hash) and batch.origin.height < self.end]
        return self.dice.choice(payments[-6:])

    def closed(self, log: list[Batch], signer: str | None = None) -> list[Batch]:
        """With an empty batch that is dated after the period."""
        height = min(HEAD, max(self.end + self.dice.randint(0, 2), log[-1].origin.height))
        return [*log, self.books.next_batch(log[-1], self.truth.blocks[height], 0, signer)]

    def with_payment(self, signer: str | None = None) -> list[Batch]:
        log = [batch for batch in self.kept if batch.origin.height < self.end]
        return self.closed([*log, self.books.next_batch(log[-1], log[-1].origin, LARGE_PAYMENT, signer)], signer)

    # ---- batches, without a key ----

    def all_batches(self) -> list[Batch]:
        return self.books.log

    def cut_batches(self) -> list[Batch]:
        return self.kept

    def unsigned_payment(self) -> list[Batch]:
        log = self.with_payment()
        return log[:-2] + [b._replace(data=b.data[: SIGNATURE.start] + bytes(64) + b.data[SIGNATURE.stop :]) for b in log[-2:]]

    def strangers_payment(self) -> list[Batch]:
        return self.with_payment("stranger")

    def swapped_body(self) -> list[Batch]:
        log = self.kept[:]
        at = self.victim_in(log)
        other = self.books.next_batch(log[at - 1], log[at].origin, LARGE_PAYMENT)
        log[at] = log[at]._replace(data=log[at].data[: SIGNATURE.stop] + other.data[SIGNATURE.stop :])
        return log

    def swapped_batches(self) -> list[Batch]:
        log = self.kept[:]
        at = self.victim_in(log)
        log[at], log[-1] = log[-1], log[at]
        return log

    def dropped_batch(self) -> list[Batch]:
        at = self.victim_in(self.kept)
        return self.kept[:at] + self.kept[at + 1 :]

    # ---- batches, with the sequencer's key ----

    def unposted_successor(self) -> list[Batch]:
        return self.closed(self.kept)

    def unposted_payment(self) -> list[Batch]:
        return self.with_payment()

    def rewritten_end(self) -> list[Batch]:
        log = self.kept[: self.victim_in(self.kept)]
        for batch in self.kept[len(log) :]:
            log.append(self.books.next_batch(log[-1], batch.origin, 11))
        return self.closed(log)

    # ---- proofs ----

    def all_proofs(self) -> Proofs:
        return true_proofs(self.truth, HEAD)

    def cut_proofs(self) -> Proofs:
        return true_proofs(self.truth, self.cut)

    def shorter_proofs(self) -> Proofs:
        return true_proofs(self.truth, max(2, self.cut - self.dice.randint(1, 8)))

    def no_proofs(self) -> Proofs:
        return {}

    def unsigned_end(self) -> Proofs:
        return {**self.truth.chain.proofs, **self.cut_proofs()}

    def hole(self) -> Proofs:
        """One height, or a day."""
        missing = range(self.cut, self.cut + self.dice.choice([1, HEIGHTS_A_DAY]))
        return {height: proof for height, proof in self.all_proofs().items() if height not in missing}

    def swapped_proofs(self) -> Proofs:
        proofs = self.all_proofs()
        other = self.dice.choice([self.cut - 1, HEAD])
        proofs[self.cut], proofs[other] = proofs[other], proofs[self.cut]
        return proofs

    def counterfeit_proofs(self) -> Proofs:
        """Its own blocks have no commits, or those of the true blocks, or ones whose signatures are its own."""
        proofs, true, own = self.all_proofs(), self.truth.chain, self.truth.counterfeit
        commit_of = self.dice.choice([lambda _: None, true.commits.get, lambda height: with_false_votes(own.commits[height])])
        for height in range(self.truth.counterfeit_from, HEAD + 1):
            proofs[height] = files.with_commit(own.proofs[height], commit_of(height) if height % STEP_EVERY == 0 else None)
        return proofs

    def tamper(self, batches: str, proofs: str) -> Copy:
        own = self.truth.counterfeit_log if (batches, proofs) == ("all", "counterfeit") else BATCHES[batches](self)
        return Copy(own, PROOFS[proofs](self), batches == "other network", batches == "forged checkpoints", self.dice.random() < 0.2)


def with_false_votes(commit: bytes) -> bytes:
    """Spoils each signature (docs/formats/celestia.md#proofs-of-heights)."""
    at = COMMIT_HEAD_LEN
    while at < len(commit):
        at += MEMBER_LEN
        if commit[at - 1] != ABSENT:
            at += VOTE_LEN
            commit = wire.flipped(commit, at - 64)
    return commit


WITH_THE_KEY = {
    "unposted successor": Adversary.unposted_successor,
    "unposted payment": Adversary.unposted_payment,
    "rewritten end": Adversary.rewritten_end,
}
BATCHES: dict[str, Callable[[Adversary], list[Batch]]] = {
    "all": Adversary.all_batches,
    "cut": Adversary.cut_batches,
    "unsigned payment": Adversary.unsigned_payment,
    "stranger's payment": Adversary.strangers_payment,
    "swapped body": Adversary.swapped_body,
    "swapped batches": Adversary.swapped_batches,
    "dropped batch": Adversary.dropped_batch,
    "forged checkpoints": Adversary.cut_batches,
    "other network": Adversary.cut_batches,
    **WITH_THE_KEY,
}
PROOFS: dict[str, Callable[[Adversary], Proofs]] = {
    "all": Adversary.all_proofs,
    "cut": Adversary.cut_proofs,
    "shorter": Adversary.shorter_proofs,
    "none": Adversary.no_proofs,
    "unsigned end": Adversary.unsigned_end,
    "hole": Adversary.hole,
    "swapped": Adversary.swapped_proofs,
    "counterfeit": Adversary.counterfeit_proofs,
}


# ---- kinds of source ----


class Writer:
    """Writes a copy to `path`."""

    def __init__(self, truth: Truth, copy: Copy, path: Path) -> None:
        self.truth, self.copy, self.path = truth, copy, path
        self.genesis = truth.books.genesis.replace(NAME.encode(), OTHER_NAME.encode(), int(copy.is_foreign))
        self.network = wire.tagged("dsdn/genesis/1", self.genesis)
        self.batches = self.signed_for_other_network() if copy.is_foreign else copy.batches

    def signed_for_other_network(self) -> list[Batch]:
        log: list[Batch] = []
        for batch in self.copy.batches:
            log.append(wire.batch(self.network, log[-1] if log else None, batch.origin, wire.Signer("sequencer", 0), []))
        return log

    def checkpoint(self, sequence: int, path: Path) -> str:
        """Returns its root."""
        shutil.copy(Path("checkpoints", checkpoint_name(sequence)), path)
        if self.copy.has_forged_checkpoints:
            files.forge_checkpoint(path, self.truth.books.theft)
        return path.read_bytes()[files.STATE_ROOT].hex()

    def archive(self, kept: bool = False) -> None:
        files.write_archive(self.path, self.genesis, self.batches, self.copy.proofs, kept)

    def directory(self, first: int = 0) -> None:
        """It has a checkpoint that it calls verified, if it begins after one or if that is forged."""
        files.write_log(self.path / "log", self.genesis, self.batches)
        if self.copy.proofs:
            files.write_proof_store(self.path / "proofs", self.copy.proofs, self.truth.blocks[max(self.copy.proofs)].time_ms)
        declared = [sequence for sequence in self.truth.books.declared if sequence < len(self.batches)]
        if first or (declared and self.copy.has_forged_checkpoints):
            file = self.path.with_suffix(".checkpoint")
            root = self.checkpoint(first - 1 if first else declared[-1], file)
            options = "--expect-root", root, *self.truth.books.opener
            output_of("dsdn-replay", "checkpoint", "import", file, self.path / "log", *options, statuses=(0, 3, 4))
        if first:
            shutil.rmtree(self.path / "log/segments")
            files.write_log(self.path / "log", self.genesis, self.batches, first)

    def days(self) -> None:
        self.path.mkdir()
        genesis = json.loads(Path("genesis.json").read_text())
        genesis["payload"]["network_id"] = OTHER_NAME if self.copy.is_foreign else NAME
        (self.path / "genesis.json").write_text(json.dumps(genesis))
        by_date: dict[str, Proofs] = {}
        for height, proof in self.copy.proofs.items():  # a day ends with the step at midnight
            by_date.setdefault(date_of(self.truth.blocks[height].time_ms - 1), {})[height] = proof
        files.write_days(self.path, self.genesis, by_date, self.batches if self.copy.has_batches_in_days else [])

        listing, log = f"dsdn-checkpoints 1 {self.network.hex()}\n", self.truth.books.log
        for sequence in self.truth.books.declared:
            if log[sequence].origin.height < max(self.copy.proofs, default=0):
                file = self.path / checkpoint_name(sequence)
                root, events = self.checkpoint(sequence, file), sum(batch.events for batch in log[: sequence + 1])
                listing += f"{sequence} {log[sequence].origin.height} {events} {file.stat().st_size} {root}\n"
        (self.path / "checkpoints.txt").write_text(listing)
