"""What _ledger_outbox.py knows about a call of `send` or `submit` and about its key, and the errors that such a call can end with."""

from __future__ import annotations

import math
import time
from collections import defaultdict
from concurrent.futures import Future
from dataclasses import dataclass, field
from typing import NamedTuple

from ._ledger_authors import Author
from ._ledger_http import pause_s
from ._ledger_links import Answers, Request
from ._ledger_wire import SIGNED_OVERHEAD, Json, LedgerError, Sent, SigningKey, Transaction, is_signed

REQUEST_CALLS_MAX = 1024


@dataclass(eq=False, slots=True)
class Lane:
    """How fast one key's calls go out."""

    author: Author
    calls: int = 0  # how many have no answer yet
    window: int = REQUEST_CALLS_MAX  # how many may be in one request; a refusal wastes the rest, and so halves it
    signatures_max: int = REQUEST_CALLS_MAX  # the same for a slow key
    conflicts: int = 0  # how many times in a row its nonces were taken
    rests_until: float = 0
    refused_since: float | None = None
    accepted_at: float = 0  # calls do not time out in the queue while earlier ones get through
    submitted_nonce: int = 0  # that of the last call of `submit`
    refusal: Json | None = None  # the last one, unless a transaction was accepted since

    def rest(self) -> None:
        self.refused_since = self.refused_since or time.monotonic()
        self.rests_until = time.monotonic() + pause_s(self.refused_since)


class Unsigned(NamedTuple):
    key: SigningKey
    frames: list[bytes]
    has_reference: bool


@dataclass(eq=False, slots=True)
class Call:
    order: int
    lane: Lane
    unsigned: Unsigned | None  # only `send` has it, until it is preconfirmed
    transaction: Transaction | None = None  # the last bytes that may still count
    nonce: int = 0
    needs_signature: bool = False
    may_be_taken: bool = False  # by an earlier attempt, as far as this client knows; a refusal then does not end `send`
    was_accepted: bool = False  # these bytes were
    owed_by: Request | Answers | None = None  # where its next line comes, while it is in flight
    since: float = field(default_factory=time.monotonic)
    unknowns: int = 0  # how often a server could not tell its outcome
    last_line: Json | None = None  # with its outcome on Celestia, or "never"
    answer: Future[Sent] | None = None  # that from Celestia, if a caller has asked for it
    early: Future[Sent] | None = None  # the same for the preconfirmation, or else that answer
    is_checking: bool = False  # a preconfirmation; if that came first, it is the early answer
    result: Sent | Exception | None = None  # once the call has ended
    was_answered_early: bool = False  # its callers have the transaction, and will not learn of a refusal

    def wants_preconfirmation(self) -> bool:
        return self.early is not None and not self.was_answered_early

    def may_sign_at_once(self) -> bool:
        return self.unsigned is not None and self.unsigned.has_reference

    def size(self) -> int:
        if self.transaction:
            return len(self.transaction.bytes)
        return SIGNED_OVERHEAD + sum(map(len, self.unsigned.frames if self.unsigned else []))

    def start(self) -> float:
        """When its timeout began."""
        return self.since if self.was_accepted else max(self.since, self.lane.accepted_at)

    def refused(self, line: Json) -> LedgerError:
        transaction = self.transaction
        return LedgerError(
            line["code"], line["message"], transaction.id if transaction else None, outcome="refused", transaction=transaction
        )

    def never(self, line: Json) -> LedgerError:
        """That is true of damaged bytes too, but the application would take it for the answer to the intact ones, and pay again."""
        assert self.transaction
        try:
            if not is_signed(self.transaction):
                return LedgerError("BAD_SIGNATURE", "these bytes are damaged, or were signed for another ledger", outcome="refused")
        except LedgerError as unsupported:
            return unsupported
        message = f"transaction {self.transaction.id} has had no effect, and never can ({line['code']}: {line['message']})"
        return LedgerError("NEVER", message, self.transaction.id, outcome="never")

    def unknown(self, reason: str, *, lacks_token: bool = False) -> LedgerError:
        """A refused token says nothing about bytes that have left, but somebody must replace it."""
        assert self.transaction
        message = (
            f"transaction {self.transaction.id} may be in the log, or get there later ({reason}); submit it again to learn its outcome"
        )
        code = "UNAUTHORIZED" if lacks_token else "OUTCOME_UNKNOWN"
        return LedgerError(code, message, self.transaction.id, outcome="unknown", transaction=self.transaction)


def in_sending_order(calls: list[Call]) -> list[Call]:
    """In the order of the calls, except that each key's signed transactions come first among its own, by nonce."""
    calls = sorted(calls, key=lambda call: call.order)
    lanes: dict[Lane, list[Call]] = defaultdict(list)
    for call in reversed(sorted(calls, key=lambda call: math.inf if call.needs_signature else call.nonce)):
        lanes[call.lane].append(call)
    return [lanes[call.lane].pop() for call in calls]
