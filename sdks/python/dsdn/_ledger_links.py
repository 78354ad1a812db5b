"""Hands transactions to one server, and reports what it says about each, as the lines of POST /transactions.

`post` returns the lines that the server knows at once. A thread passes later ones to the listener. The state "lost" is a link's own: it
will not report on that transaction. A link makes one attempt: after a failure its owner closes it, and submits everything again through
a new one.
"""

from __future__ import annotations

import itertools
import json
import math
import threading
import time
from collections.abc import Generator
from contextlib import closing
from dataclasses import dataclass
from typing import Any, Protocol

from ._ledger_http import Connection, Servers, may_pass, open_url, read_answer, refusal, stamp_from
from ._ledger_wire import Json, Transaction

CONFLICTS = ("NONCE_USED", "NONCE_TAKEN", "EXPIRED")

_ANSWERS_SILENT_S = 12.0  # the response has a line every 5 seconds
_SERVER_WAIT_MAX_S = 3600
_POLL_S = 0.1
_RESEND_S = 2.0


class Listener(Protocol):
    def on_line(self, link: Link | OldLink, line: Json) -> None: ...

    def on_failure(self, link: Link | OldLink, failure: Exception) -> None: ...


class _NothingAccepted(OSError):
    """The server has failed before it could accept anything of the request."""


def had_no_effect(failure: Exception) -> bool:
    refused = isinstance(getattr(failure, "reason", None), ConnectionRefusedError)
    return refused or isinstance(failure, _NothingAccepted) or getattr(failure, "code", None) == "WRONG_GENESIS"


def _refuse_all(transactions: list[Transaction], status: int, answer: Json) -> list[Json]:
    """Turns the refusal of a whole request into lines, or raises if another attempt may succeed."""
    code, message = answer.get("code", "TOO_LARGE" if status == 413 else "MALFORMED"), answer.get("message", f"HTTP status {status}")
    if code in ("NO_AUTHORITY", "HALTED") or status == 404:
        raise _NothingAccepted(message)
    if may_pass(status) or status < 400:
        raise OSError(message)
    return [{"id": transaction.id, "state": "refused", "code": code, "message": message} for transaction in transactions]


def _lost(ids: set[str] | list[str]) -> list[Json]:
    return [{"id": id, "state": "lost"} for id in ids]


@dataclass(eq=False)
class _OpenResponse:
    token: str
    connection: Connection
    ids: set[str]  # those whose last line it owes


class Link:
    """One response stays open for the answers, and later requests join it. So any number of calls needs two connections."""

    is_old = False

    def __init__(self, servers: Servers, url: str, listener: Listener) -> None:
        self.url = url
        self._servers, self._listener = servers, listener
        self._lock = threading.Lock()  # for the next three; it is never held during a call of the listener
        self._open: _OpenResponse | None = None
        self._posted: set[str] = set()  # the IDs of the request under way; a last line can overtake its head
        self._is_closed = False

    def close(self) -> None:
        with self._lock:
            self._is_closed = True
            self._close_open()

    def _close_open(self) -> list[Json]:
        """Gives a line for each transaction that it has left without one."""
        response, self._open = self._open, None
        if not response:
            return []
        response.connection.cut()
        return _lost(response.ids)

    def post(self, transactions: list[Transaction]) -> list[Json]:
        with self._lock:
            joined, self._posted = self._open, {transaction.id for transaction in transactions}
        query = f"timeout={min(math.ceil(self._servers.timeout) + 1, _SERVER_WAIT_MAX_S)}" + (f"&join={joined.token}" if joined else "")
        body = b"".join(transaction.bytes for transaction in transactions)
        response = open_url(f"{self.url}/transactions?{query}", body, min(self._servers.attempt_s, _ANSWERS_SILENT_S))
        if response.status != 200:
            with response:
                answer = read_answer(response)
            self._servers.identify(self.url, response, answer)
            return _refuse_all(transactions, response.status, answer)
        connection = Connection()
        lines = self._lines(response, connection)
        head = next(lines)
        first = [{"id": transaction.id, "state": "refused", "code": "SKIPPED"} for transaction in transactions[head["judged"] :]]
        for line in itertools.islice(lines, None if head["joined"] else head["lines"]):
            first.append(line | {"id": line["id"] or transactions[line["index"]].id})
        with self._lock:
            self._posted -= {line["id"] for line in first if not line.get("waits")}
            if head["joined"] and joined and joined is self._open:
                joined.ids |= self._posted
            elif head["joined"] or self._is_closed:
                first += _lost(self._posted)
            else:
                first += self._close_open()  # another server may have the same URL now, and know nothing of the earlier transactions
                self._open = _OpenResponse(head["join"], connection, self._posted)
                threading.Thread(target=self._listen, args=(lines, self._open), name="dsdn-ledger-answers", daemon=True).start()
        return first

    def _lines(self, response: Any, connection: Connection) -> Generator[Json, None, None]:
        """An outcome that a rollback could undo counts only if the server has the current state."""
        is_current = False
        with connection.reading(response):
            self._servers.identify(self.url, response, {})
            for text in response:
                line = json.loads(text)
                kind = line.get("type")
                if kind == "end":
                    return
                if kind in ("head", "state"):
                    is_current = self._servers.note(stamp_from(self.url, line))
                if kind == "state" and line.get("stale"):  # it may have been replaced
                    raise OSError(f"its state may be out of date ({line['stale']})")
                if kind == "head" or (not kind and "state" in line):
                    yield line | {"state": "pending"} if line.get("state") == "included" and not is_current else line
        raise ConnectionError("the response was cut off")

    def _listen(self, lines: Generator[Json, None, None], response: _OpenResponse) -> None:
        try:
            with closing(lines):
                for line in lines:
                    with self._lock:
                        if self._open is not response:
                            return
                        if not line.get("waits"):
                            response.ids.discard(line["id"])
                            self._posted.discard(line["id"])
                    self._listener.on_line(self, line)
            with self._lock:
                unanswered = self._close_open() if self._open is response else []
            for line in unanswered:
                self._listener.on_line(self, line)
        except Exception as failure:  # whatever it is, the calls must not be left waiting
            if self._open is response:
                self._listener.on_failure(self, failure)


class OldLink:
    """A server of 0.4.0 or earlier takes transactions at /bundles, and must be polled. It forgets outcomes, so there is no "never"."""

    is_old = True

    def __init__(self, servers: Servers, url: str, listener: Listener) -> None:
        self.url = url
        self._servers, self._listener = servers, listener
        self._lock = threading.Lock()
        self._submitted: dict[str, float] = {}  # when each transaction without an outcome was submitted
        self._closed = threading.Event()
        threading.Thread(target=self._poll, name="dsdn-ledger-answers", daemon=True).start()

    def close(self) -> None:
        self._closed.set()

    def post(self, transactions: list[Transaction]) -> list[Json]:
        response, answer = self._servers.request(self.url, "/bundles", {}, b"".join(transaction.bytes for transaction in transactions))
        self._servers.identify(self.url, response, answer)
        if "refused" not in answer:
            return _refuse_all(transactions, response.status, answer)
        lines = [
            each | {"id": transactions[each["index"]].id, "state": "refused", "waits": each["code"] in CONFLICTS}
            for each in answer["refused"]
        ]
        ended = {line["id"] for line in lines if not line["waits"]}
        with self._lock:
            self._submitted.update((transaction.id, time.monotonic()) for transaction in transactions if transaction.id not in ended)
        return lines

    def _poll(self) -> None:
        try:
            while not self._closed.wait(_POLL_S):
                with self._lock:
                    ids = list(self._submitted)
                for id in itertools.takewhile(lambda _: not self._closed.is_set(), ids):
                    self._ask(id)
                self._give_back()
        except Exception as failure:  # whatever it is, the calls must not be left waiting
            self._listener.on_failure(self, failure)

    def _ask(self, id: str) -> None:
        response, answer = self._servers.request(self.url, f"/transaction/{id}", {})
        stamp = self._servers.identify(self.url, response, answer)
        if stamp.api:
            raise OSError("it has been upgraded")
        if not self._servers.note(stamp):
            raise OSError("its state may be out of date")
        if response.status == 404:
            return
        if response.status != 200 or not answer:
            raise refusal(answer)
        with self._lock:
            self._submitted.pop(id, None)
        self._listener.on_line(self, {"state": "included", **answer, "id": id})

    def _give_back(self) -> None:
        """Only another submission shows whether the server still has them. They go back together, and so keep their order."""
        with self._lock:
            if time.monotonic() - min(self._submitted.values(), default=math.inf) < _RESEND_S:
                return
            ids, self._submitted = list(self._submitted), {}
        for line in _lost(ids):
            self._listener.on_line(self, line)
