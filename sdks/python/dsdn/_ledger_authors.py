"""Counts each key's nonces, and signs with the next one.

The server is asked for a key's highest nonce at its first use, and when another process has turned out to use the key too. Two busy
processes would take each other's nonces for ever, so each conflict in a row leaves a larger random gap.
"""

from __future__ import annotations

import math
import secrets
import threading
import time

from ._ledger_http import Servers
from ._ledger_wire import Key, Transaction, seal

_GAP_MAX = 4096
_EXPIRY_SPREAD_MS = 1 << 20
_LIFETIME_MAX_MS = 1000 * 365 * 86_400_000  # stands for infinity, and leaves room for the random part
_PREPARE_TRUSTS_COUNT_S = 1.0  # a conflict costs a stored transaction a whole block, so `prepare` asks more often


class Author:
    """What a client knows about one key."""

    def __init__(self, public_key: str) -> None:
        self.public_key = public_key
        self.asked_at = -math.inf  # when the server was last asked for its nonce, unless it must be asked before the next signature
        self.asking = threading.Lock()
        self.conflicts = 0  # how many times in a row its nonces were taken
        self.generation = 0  # it rises when the nonces that were handed out, but not accepted, are given up
        self._nonce = 0  # the highest that this client has used or heard of
        self._counting = threading.Lock()

    def count(self, *, at_least: int = 0, add: int = 0) -> int:
        with self._counting:
            self._nonce = max(self._nonce, at_least) + add
            return self._nonce

    def count_again(self, *, from_zero: bool = False) -> None:
        with self._counting:
            self.generation += 1
            self.asked_at = -math.inf
            if from_zero:
                self._nonce = 0


class Authors:
    def __init__(self, servers: Servers, genesis: str) -> None:
        self._servers, self._genesis = servers, genesis
        self._authors: dict[str, Author] = {}

    def of(self, public_key: str) -> Author:
        return self._authors.get(public_key) or self._authors.setdefault(public_key, Author(public_key))

    def ask(self, author: Author, trusted_s: float, since: float) -> None:
        """Asks unless the last answer is younger than `trusted_s`. Threads that come meanwhile share the request."""
        with author.asking:
            if time.monotonic() - author.asked_at < trusted_s:
                return
            answer = self._servers.get(f"/nonce/{author.public_key}", {}, any_age=True, since=since)
            gap = secrets.randbelow(min(1 << max(author.conflicts - 1, 0), _GAP_MAX))
            author.count(at_least=max(answer["nonce"], answer.get("pending", 0)), add=gap)
            author.asked_at = time.monotonic()

    def ask_all(self, authors: set[Author], since: float) -> None:
        """Asks for all at once. A ThreadPoolExecutor would refuse that once the main thread has ended."""
        failures: list[Exception] = []

        def ask(author: Author) -> None:
            try:
                self.ask(author, 0, since)
            except Exception as failure:
                failures.append(failure)

        threads = [threading.Thread(target=ask, args=(author,), daemon=True) for author in authors]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        if failures:
            raise failures[0]

    def sign(self, key: Key, frames: list[bytes], lifetime_ms: float, spread_ms: int = _EXPIRY_SPREAD_MS) -> tuple[Transaction, int]:
        """Gives the nonce too. The random part of the expiry keeps equal events of two processes with one key apart."""
        valid_until = int(self._servers.now_ms + min(lifetime_ms, _LIFETIME_MAX_MS)) + secrets.randbelow(spread_ms)
        nonce = self.of(key.public_key).count(add=1)
        return seal(self._genesis, key, frames, nonce, valid_until), nonce

    def prepare(self, key: Key, frames: list[bytes], lifetime_ms: float) -> Transaction:
        self.ask(self.of(key.public_key), _PREPARE_TRUSTS_COUNT_S, time.monotonic())
        return self.sign(key, frames, lifetime_ms, int(min(lifetime_ms, _EXPIRY_SPREAD_MS)))[0]
