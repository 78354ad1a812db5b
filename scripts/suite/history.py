"""What earlier runs on this machine found: when each job last passed, and how long it took.

The record is kept with the compiler cache, so that a fresh clone has it.  It orders the queue, and never counts as a pass.  A record
that is missing, damaged or overwritten by another run therefore costs only that order.
"""

from __future__ import annotations

import hashlib
import json
import os
import shutil
import subprocess
import time
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import asdict, dataclass
from pathlib import Path

from jobs import Job


@dataclass
class Entry:
    passed_at: float = 0
    seconds: float = 0
    failed: bool = False  # in its last run
    changed: bool = False  # its own file, since it last passed


def default_path() -> Path:
    folder = subprocess.check_output(["ccache", "--get-config", "cache_dir"], text=True).strip() if shutil.which("ccache") else "build"
    return Path(folder, "dsdn-tests.json")


class History:
    def __init__(self, path: Path) -> None:
        self.path = path
        self.entries: dict[str, Entry] = defaultdict(Entry)
        self.green_commit = ""  # the last one that passed CI
        try:
            record = json.loads(path.read_text())
            self.entries.update({name: Entry(**entry) for name, entry in record["jobs"].items()})
            self.green_commit = str(record["green_commit"])
        except (OSError, ValueError, LookupError, TypeError, AttributeError):
            self.entries.clear()

    def save(self) -> None:
        record = {"green_commit": self.green_commit, "jobs": {name: asdict(entry) for name, entry in self.entries.items()}}
        draft = self.path.with_suffix(f".{os.getpid()}")
        try:
            self.path.parent.mkdir(parents=True, exist_ok=True)
            draft.write_text(json.dumps(record))
            draft.replace(self.path)
        except OSError as error:
            print(f"warning: the next run will not know which tests have passed: {error}")

    def note_pass(self, job: Job, seconds: float) -> None:
        self.entries[job.name] = Entry(time.time(), seconds)

    def note_failure(self, job: Job) -> None:
        self.entries[job.name].failed = True

    def note_change(self, job: Job) -> None:
        self.entries[job.name].changed = True

    def has_failed(self, job: Job) -> bool:
        return self.entries[job.name].failed

    def seconds(self, job: Job) -> float:
        return self.entries[job.name].seconds or job.seconds

    def most_urgent_first(self, jobs: Iterable[Job], commit: str) -> list[Job]:
        """Jobs that have never passed are shuffled by the commit, so that machines without a record do not all take the same ones."""

        def rank(job: Job) -> tuple[bool, bool, float, bytes]:
            entry = self.entries[job.name]
            return not entry.failed, not entry.changed, entry.passed_at, hashlib.sha256(f"{commit} {job.name}".encode()).digest()

        return sorted(jobs, key=rank)
