"""What the nemesis has done and seen, in the order of time.  The checks read nothing else.

An entry has its `kind`, the second `t` at which it was noted, and for a request the second at which that was `asked`.
"""

from __future__ import annotations

import bisect
import json
import threading
import time
from collections import defaultdict
from typing import Any, Callable, TextIO

Entry = dict[str, Any]


class History:
    def __init__(self, journal: TextIO) -> None:
        self._journal, self._begun, self._lock = journal, time.monotonic(), threading.Lock()
        self._by_kind: dict[str, list[Entry]] = defaultdict(list)
        self._times: dict[str, list[float]] = defaultdict(list)

    def now(self) -> float:
        return round(time.monotonic() - self._begun, 2)

    def say(self, text: str) -> None:
        print(f"{self.now():7.1f} {text}", flush=True)

    def note(self, kind: str, **facts: object) -> Entry:
        with self._lock:
            now = self.now()
            entry = {"t": now, "kind": kind, **facts}
            self._by_kind[kind].append(entry)
            self._times[kind].append(now)
            if not self._journal.closed:
                print(json.dumps(entry), file=self._journal, flush=True)
        return entry

    def close(self) -> None:
        """The watchers' threads go on until the process ends."""
        with self._lock:
            self._journal.close()

    def find(self, kind: str, since: float = 0, **wanted: object) -> list[Entry]:
        """The entries with these facts that were asked for at that second or later."""
        with self._lock:
            recent = self._by_kind[kind][bisect.bisect_left(self._times[kind], since) :]
        return [e for e in recent if e.get("asked", since) >= since and wanted.items() <= e.items()]


def background(work: Callable[..., object], *arguments: object) -> threading.Thread:
    thread = threading.Thread(target=work, args=arguments, daemon=True)
    thread.start()
    return thread


def within(seconds: float, condition: Callable[[], object]) -> bool:
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            return False
        time.sleep(0.5)
    return True
