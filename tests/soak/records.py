"""What a soak remembers, in one SQLite file.

Everything that a later session or the final check needs is written here as it happens, so the driver's memory does not grow and
it may be killed at any time.  Times are those of the run's own clock, which counts only the seconds under load.
"""

from __future__ import annotations

import sqlite3
import threading
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import closing
from pathlib import Path
from typing import Any

SCHEMA = """
PRAGMA journal_mode = WAL;
PRAGMA synchronous = NORMAL;
CREATE TABLE IF NOT EXISTS notes(name PRIMARY KEY, value);
CREATE TABLE IF NOT EXISTS sessions(begun_unix, seconds);
CREATE TABLE IF NOT EXISTS payments(serial INTEGER PRIMARY KEY, author, nonce, sent, acknowledged, latency);
CREATE UNIQUE INDEX IF NOT EXISTS payments_by_nonce ON payments(author, nonce);
CREATE TABLE IF NOT EXISTS writes(load, name, digest, at, latency);
CREATE TABLE IF NOT EXISTS failures(source, at, message);
CREATE TABLE IF NOT EXISTS crashes(host, at, status);
CREATE TABLE IF NOT EXISTS samples(host, life, at, memory, files, cpu, disk, latency);
CREATE TABLE IF NOT EXISTS folders(host, name, at, bytes);
"""

Row = tuple[Any, ...]


class Records:
    def __init__(self, path: Path) -> None:
        self.path = path
        self._lock = threading.Lock()
        self._db = sqlite3.connect(path, check_same_thread=False, timeout=60)
        self._db.executescript(SCHEMA)
        self._earlier = float(self.value("SELECT total(seconds) FROM sessions"))
        self._session: tuple[float, float] | None = None  # its beginning, as Unix time and as monotonic time

    def run(self, statement: str, *values: object) -> list[Row]:
        with self._lock, self._db:
            return self._db.execute(statement, values).fetchall()

    def run_each(self, statement: str, rows: Iterable[Sequence[object]]) -> None:
        with self._lock, self._db:
            self._db.executemany(statement, rows)

    def value(self, statement: str, *values: object) -> Any:
        rows = self.run(statement, *values)
        return rows[0][0] if rows else None

    def scan(self, statement: str, *values: object) -> Iterator[Row]:
        """For results that grow with the run."""
        with closing(sqlite3.connect(self.path, timeout=60)) as db:
            yield from db.execute(statement, values)

    def note(self, name: str) -> Any:
        return self.value("SELECT value FROM notes WHERE name = ?", name)

    def set_note(self, name: str, value: object) -> None:
        self.run("INSERT OR REPLACE INTO notes VALUES (?, ?)", name, value)

    def add_failure(self, source: str, failure: object) -> None:
        self.run("INSERT INTO failures VALUES (?, ?, ?)", source, self.now(), str(failure)[-400:])

    # ---- the clock ----

    def now(self) -> float:
        session = self._session
        return self._earlier + (time.monotonic() - session[1] if session else 0)

    def start_clock(self) -> None:
        self._session = time.time(), time.monotonic()
        self.run("INSERT INTO sessions VALUES (?, 0)", self._session[0])

    def save_clock(self) -> None:
        assert self._session
        self.run("UPDATE sessions SET seconds = ? WHERE begun_unix = ?", self.now() - self._earlier, self._session[0])

    def stop_clock(self) -> None:
        self.save_clock()
        self._earlier, self._session = self.now(), None
