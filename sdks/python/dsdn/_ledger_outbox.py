"""Carries the calls of `send` and `submit` to their answers.

A call is in one of two places: in the queue, or in flight at the server of the current link. One thread takes calls from the queue into
one request at a time, so each key's transactions reach the pool in order. When a server fails, everything in flight returns to the queue,
and goes to the next server in the order of its nonces. That matters because a nonce 64 below the highest is dead.

Events count once, because of one rule: a call is in doubt from the moment that its bytes may have been accepted anywhere, and it is then
signed again only after a server has said "never". A stored transaction is always in doubt, and has no key to sign with.

One lock guards all of it, and is not held during a request. The thread ends when no call is left.
"""

from __future__ import annotations

import itertools
import math
import threading
import time
from collections import defaultdict
from collections.abc import Iterator
from concurrent.futures import Future
from contextlib import contextmanager
from dataclasses import dataclass, field

from ._ledger_authors import Author, Authors
from ._ledger_http import Servers, pause_s
from ._ledger_links import CONFLICTS, Link, OldLink, had_no_effect
from ._ledger_wire import SIGNED_OVERHEAD, Json, Key, LedgerError, Sent, Transaction, is_signed

_REQUEST_CALLS_MAX = 1024
_REQUEST_BYTES_MAX = 512 << 10
_REQUEST_EVERY_S = 0.02  # a request costs as much CPU time as twenty signatures
_NONCE_REQUESTS_MAX = 32
_QUICK_CONFLICTS_MAX = 16
_SWEEP_S = 0.1
_SHORTAGES = ("POOL_FULL", "AUTHOR_FULL", "NONCE_FAR")
_SERVER_TROUBLES = ("NO_AUTHORITY", "HALTED", "UNAVAILABLE")


@dataclass(eq=False)
class _Lane:
    """How fast one key's calls go out."""

    author: Author
    calls: int = 0  # how many have no answer yet
    window: int = _REQUEST_CALLS_MAX  # how many may be in one request; a refusal wastes the rest, and so halves it
    rests_until: float = 0
    refused_since: float | None = None
    accepted_at: float = 0  # calls do not time out in the queue while earlier ones get through
    submitted_nonce: int = 0  # that of the last call of `submit`
    refusal: Json | None = None  # the last one, unless a transaction was accepted since

    def rest(self) -> None:
        self.refused_since = self.refused_since or time.monotonic()
        self.rests_until = time.monotonic() + pause_s(self.refused_since)


@dataclass(eq=False)
class _Call:
    order: int
    lane: _Lane
    unsigned: tuple[Key, list[bytes]] | None  # only `send` has it
    transaction: Transaction | None
    nonce: int
    in_doubt: bool
    generation: int = 0  # its author's, when it was signed
    was_accepted: bool = False
    since: float = field(default_factory=time.monotonic)
    unknowns: int = 0  # how often a server could not tell its outcome
    answer: Future[Sent] = field(default_factory=Future)

    def doubt(self) -> None:
        self.in_doubt = True
        self.lane.author.keep(self.nonce)

    def needs_signature(self) -> bool:
        return not self.transaction or (not self.in_doubt and self.generation != self.lane.author.generation)

    def size(self) -> int:
        return (
            len(self.transaction.bytes) if self.transaction else SIGNED_OVERHEAD + sum(map(len, self.unsigned[1] if self.unsigned else []))
        )

    def start(self) -> float:
        """When its timeout began."""
        return self.since if self.was_accepted else max(self.since, self.lane.accepted_at)

    def refused(self, line: Json) -> LedgerError:
        transaction = self.transaction if self.in_doubt else None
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

    def unknown(self, reason: str) -> LedgerError:
        assert self.transaction
        message = (
            f"transaction {self.transaction.id} may be in the log, or get there later ({reason}); submit it again to learn its outcome"
        )
        return LedgerError("OUTCOME_UNKNOWN", message, self.transaction.id, outcome="unknown", transaction=self.transaction)


def _in_sending_order(calls: list[_Call]) -> list[_Call]:
    """In the order of the calls, except that each key's signed transactions come first among its own, by nonce."""
    calls = sorted(calls, key=lambda call: call.order)
    lanes: dict[_Lane, list[_Call]] = defaultdict(list)
    for call in reversed(sorted(calls, key=lambda call: math.inf if call.needs_signature() else call.nonce)):
        lanes[call.lane].append(call)
    return [lanes[call.lane].pop() for call in calls]


def _trouble_of(line: Json) -> OSError:
    return OSError(line.get("message", "it cannot report an outcome now"))


class Outbox:
    def __init__(self, servers: Servers, authors: Authors) -> None:
        self._servers, self._authors = servers, authors
        self._changed = threading.Condition()
        self._calls: set[_Call] = set()  # all that have no answer
        self._queue: list[_Call] = []  # it may still hold calls that have ended
        self._is_sorted = True
        self._in_flight: dict[str, _Call] = {}  # by ID
        self._posting: set[_Call] = set()  # those of the request that is being made
        self._submitted: dict[str, Future[Sent]] = {}  # calls of `submit` with the same transaction share an answer
        self._lanes: dict[Author, _Lane] = {}
        self._ended: list[tuple[_Call, Sent | Exception]] = []  # their callers are told once the lock is free
        self._link: Link | OldLink | None = None
        self._troubled_since: float | None = None
        self._troubles: dict[str, str] = {}  # the last of each URL, since the last outcome
        self._next_request_at = self._next_sweep_at = 0.0
        self._orders = itertools.count()
        self._is_running = False

    @contextmanager
    def _locked(self) -> Iterator[None]:
        with self._changed:
            yield
            ended, self._ended = self._ended, []
        for call, result in ended:
            if isinstance(result, Exception):
                call.answer.set_exception(result)
            else:
                call.answer.set_result(result)

    def send(self, key: Key, frames: list[bytes]) -> Future[Sent]:
        with self._changed:
            return self._add(_Call(next(self._orders), self._lane_of(key.public_key), (key, frames), None, 0, in_doubt=False))

    def submit(self, transaction: Transaction, public_key: str, nonce: int) -> Future[Sent]:
        with self._changed:
            if transaction.id not in self._submitted:
                lane = self._lane_of(public_key)
                self._is_sorted &= nonce >= lane.submitted_nonce
                lane.submitted_nonce = nonce
                lane.author.keep(nonce)
                self._submitted[transaction.id] = self._add(_Call(next(self._orders), lane, None, transaction, nonce, in_doubt=True))
            return self._submitted[transaction.id]

    def _lane_of(self, public_key: str) -> _Lane:
        author = self._authors.of(public_key)
        return self._lanes.get(author) or self._lanes.setdefault(author, _Lane(author))

    def _add(self, call: _Call) -> Future[Sent]:
        if not self._is_running:
            threading.Thread(target=self._run, name="dsdn-ledger-outbox", daemon=True).start()
            self._is_running = True
        call.answer.set_running_or_notify_cancel()  # a transaction cannot be taken back
        call.lane.calls += 1
        self._calls.add(call)
        self._enqueue(call)
        return call.answer

    def _enqueue(self, call: _Call) -> None:
        self._queue.append(call)
        self._changed.notify()

    # ---- requests ----

    def _run(self) -> None:
        while True:
            time.sleep(min(max(self._next_request_at - time.monotonic(), 0), _SWEEP_S))
            with self._locked():
                self._sweep()
                if not self._calls:
                    return self._stop()
                is_old = self._link.is_old if self._link else self._servers.is_old(self._servers.url)
                calls = self._take(is_old) if time.monotonic() >= self._next_request_at else []
                if not calls and not self._ended and time.monotonic() >= self._next_request_at:
                    self._changed.wait(_SWEEP_S)
            if calls:
                self._post(calls, is_old)
                with self._locked():
                    for call in list(self._posting):  # those that were not sent
                        self._requeue(call)

    def _stop(self) -> None:
        if self._link:
            self._link.close()
        self._link = self._troubled_since = None
        self._troubles, self._queue, self._is_running = {}, [], False

    def _take(self, is_old: bool) -> list[_Call]:
        """Takes the calls for the next request out of the queue."""
        if not self._is_sorted:
            self._queue, self._is_sorted = _in_sending_order([call for call in self._queue if call in self._calls]), True
        now = time.monotonic()
        room: dict[_Lane, int] = {}
        taken: list[_Call] = []
        passed: list[_Call] = []
        size = nonce_requests = 0
        rest = iter(self._queue)
        for call in rest:
            lane = call.lane
            if call not in self._calls or self._end_if_overdue(call, now):
                continue
            left = room.get(lane, 0 if lane.rests_until > now else lane.window)
            if not left:
                passed.append(call)
                continue
            size += call.size()
            nonce_requests += call.needs_signature() and (is_old or (lane not in room and lane.author.asked_at == -math.inf))
            if taken and (len(taken) == _REQUEST_CALLS_MAX or size > _REQUEST_BYTES_MAX or nonce_requests > _NONCE_REQUESTS_MAX):
                passed.append(call)
                break
            room[lane] = 0 if is_old and not call.in_doubt else left - 1  # an old server would accept the next although it refused this one
            taken.append(call)
        self._queue, self._posting = [*passed, *rest], set(taken)
        if taken and not is_old:
            self._next_request_at = now + _REQUEST_EVERY_S
        return taken

    def _post(self, calls: list[_Call], planned_for_old: bool) -> None:
        since = min(call.start() for call in calls)
        try:
            self._sign(calls, since, planned_for_old)
            if not self._link and not self._servers.is_answering(self._servers.url):
                self._servers.get("/ledger", {}, any_age=True, since=since)
        except Exception as failure:  # whatever it is, the calls must not be left waiting
            return self._handle_silence(calls, failure)
        with self._locked():
            if not self._is_sorted:  # older transactions have come back, and must go first
                return
            url = self._servers.url
            link = self._link = self._link or (OldLink if self._servers.is_old(url) else Link)(self._servers, url, self)
            signed = {call.transaction: call for call in calls if call.transaction and call in self._calls}
            if link.is_old != planned_for_old or not signed:
                return
            self._in_flight.update((transaction.id, call) for transaction, call in signed.items())
        try:
            lines = link.post(list(signed))
            with self._locked():
                if link is self._link:
                    self._handle_first_lines(link, list(signed.values()), lines)
        except Exception as failure:
            with self._locked():
                for call in list(self._posting) if had_no_effect(failure) else []:
                    self._requeue(call)
                self._leave(link, failure)

    def _sign(self, calls: list[_Call], since: float, is_old: bool) -> None:
        """An old server cannot say "never", so a conflict must be rare, and it is asked for the nonces each time."""
        unsigned = [call for call in calls if call.needs_signature()]
        authors = {call.lane.author for call in unsigned if is_old or call.lane.author.asked_at == -math.inf}
        self._authors.ask_all(authors, since)
        for call in unsigned:
            assert call.unsigned and not call.in_doubt
            try:
                call.generation = call.lane.author.generation
                call.transaction, call.nonce = self._authors.sign(*call.unsigned, 1000 * self._servers.timeout)
            except Exception as failure:
                with self._locked():
                    self._end(call, failure)

    def _handle_silence(self, calls: list[_Call], failure: Exception) -> None:
        """No server has answered a question that comes before a submission."""
        with self._locked():
            if isinstance(failure, LedgerError) and failure.code == "UNAVAILABLE":  # each call has its own timeout
                self._troubles = {}  # its message has the reason of each URL
                return self._note_trouble("", failure.message)
            for call in calls:
                self._end(call, call.unknown(str(failure)) if call.in_doubt else failure)

    def _note_trouble(self, url: str, reason: str) -> None:
        self._troubles[url] = reason
        if self._troubled_since:
            self._next_request_at = time.monotonic() + pause_s(self._troubled_since)
        else:
            self._troubled_since = time.monotonic()

    def _leave(self, link: Link | OldLink, failure: Exception) -> None:
        if link is not self._link:
            return
        self._link = None
        link.close()
        self._servers.leave(link.url)
        self._note_trouble(link.url, f"{link.url}: {failure}")
        for lane in self._lanes.values():
            lane.refusal = None
        for call in list(self._in_flight.values()):
            call.doubt()
            self._requeue(call)

    def _requeue(self, call: _Call) -> None:
        self._land(call)
        self._is_sorted = False
        self._enqueue(call)

    def _land(self, call: _Call) -> None:
        self._posting.discard(call)
        if call.transaction:
            self._in_flight.pop(call.transaction.id, None)

    # ---- answers ----

    def on_failure(self, link: Link | OldLink, failure: Exception) -> None:
        with self._locked():
            self._leave(link, failure)

    def on_line(self, link: Link | OldLink, line: Json) -> None:
        with self._locked():
            call = self._in_flight.get(line["id"]) if link is self._link else None
            if not call:
                return
            call.doubt()
            if self._is_server_trouble(call, line):
                self._leave(link, _trouble_of(line))
            else:
                self._handle_line(call, line)

    def _handle_first_lines(self, link: Link | OldLink, calls: list[_Call], lines: list[Json]) -> None:
        not_accepted = {line["id"] for line in lines if line["state"] in ("refused", "never", "unknown")}
        conflicts = {call.lane: call.lane.author.conflicts for call in calls}
        refused, trouble, now = set(), None, time.monotonic()
        for call in self._posting:
            if call.transaction and call.transaction.id in not_accepted:
                refused.add(call.lane)
                continue
            call.doubt()
            if not call.was_accepted:
                call.was_accepted, call.since, call.lane.accepted_at = True, now, now
        self._posting = set()
        for line in lines:
            answered = self._in_flight.get(line["id"])
            if answered and self._is_server_trouble(answered, line):
                trouble = line
                self._requeue(answered)
            elif answered:
                self._handle_line(answered, line)
        for lane, before in conflicts.items():
            if lane.author.conflicts > before:  # against another process, a full request is the quickest way
                continue
            lane.window = math.ceil(lane.window / 2) if lane in refused else min(2 * lane.window, _REQUEST_CALLS_MAX)
            if lane not in refused:
                lane.refused_since, lane.refusal, lane.author.conflicts = None, None, 0
        if trouble:
            self._leave(link, _trouble_of(trouble))

    def _is_server_trouble(self, call: _Call, line: Json) -> bool:
        """Whether the line says more about the server than about the transaction."""
        if line["state"] == "unknown":
            call.unknowns += call.in_doubt
            return call.in_doubt and call.unknowns < len(self._servers.urls)
        return (
            line["code"] in _SERVER_TROUBLES if line["state"] == "refused" else line["state"] not in ("included", "final", "never", "lost")
        )

    def _handle_line(self, call: _Call, line: Json) -> None:
        id, state = line["id"], line["state"]
        if state in ("included", "final"):
            self._troubled_since, self._troubles = None, {}
            if line["rejected_events"] == 0:
                self._end(call, Sent(id, line["sequence"]))
            else:
                self._end(call, LedgerError(line["code"], line["message"], id, line["event"], outcome="rejected"))
        elif state == "lost" or line["code"] == "SKIPPED":
            self._requeue(call)
        elif state == "refused":
            self._handle_refusal(call, line)
        elif state == "unknown" and call.in_doubt:
            self._end(call, call.unknown(line["message"]))
        elif call.unsigned:
            self._sign_again(call, line)
        else:
            call.lane.author.count_again()
            self._end(call, call.never(line))

    def _handle_refusal(self, call: _Call, line: Json) -> None:
        lane, code = call.lane, line["code"]
        lane.refusal = line
        if not call.in_doubt and code in CONFLICTS:
            return self._sign_again(call, line)
        if line.get("waits"):
            return
        if code == "NONCE_FAR" and not any(other.lane is lane and other.nonce < call.nonce for other in self._in_flight.values()):
            lane.author.count_again(from_zero=True)  # it has counted transactions that were never accepted
        is_daily_cost = "--daily-cost" in line["message"]  # waiting does not help against it within a call's timeout
        may_pass = code != "MALFORMED" if call.in_doubt else code in _SHORTAGES and not is_daily_cost
        if not call.unsigned or not may_pass:
            return self._end(call, call.refused(line))
        lane.rest()
        self._requeue(call)

    def _sign_again(self, call: _Call, line: Json) -> None:
        """Its bytes can have no effect. Later calls that were not accepted get new nonces too, and so stay behind it."""
        lane, author = call.lane, call.lane.author
        lane.refusal = line
        if call.generation == author.generation:
            author.keep(call.nonce)
            author.count_again()
            author.conflicts += 1
            if author.conflicts > _QUICK_CONFLICTS_MAX:
                lane.rest()
        self._requeue(call)
        call.transaction, call.in_doubt = None, False

    # ---- the end of a call ----

    def _end(self, call: _Call, result: Sent | Exception) -> None:
        if call not in self._calls:
            return
        self._land(call)
        self._calls.remove(call)
        self._ended.append((call, result))
        if not call.unsigned and call.transaction:
            del self._submitted[call.transaction.id]
        call.lane.calls -= 1
        if not call.lane.calls:
            del self._lanes[call.lane.author]

    def _end_if_overdue(self, call: _Call, now: float) -> bool:
        if now - call.start() < self._servers.timeout:
            return False
        refusal, reason = call.lane.refusal, "; ".join(self._troubles.values())
        if call.in_doubt:
            self._end(call, call.unknown(f"{refusal['code']}: {refusal['message']}" if refusal else reason or "no outcome came in time"))
        else:
            self._end(call, call.refused(refusal) if refusal else LedgerError("UNAVAILABLE", reason or "it was not submitted in time"))
        return True

    def _sweep(self) -> None:
        now = time.monotonic()
        if now >= self._next_sweep_at:
            self._next_sweep_at = now + _SWEEP_S
            for call in [call for call in self._calls if now - call.since >= self._servers.timeout]:
                self._end_if_overdue(call, now)
