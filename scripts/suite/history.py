"""What earlier runs on this machine found: the last green commit, the next slice, the jobs that are owed, and how long each job took.

The record is kept with the compiler cache, so that a fresh clone has it.  It never counts as a pass.  Without it, the commit chooses
the slice, and nothing is owed.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
from pathlib import Path

from jobs import Job


def default_path() -> Path:
    folder = subprocess.check_output(["ccache", "--get-config", "cache_dir"], text=True).strip() if shutil.which("ccache") else "build"
    return Path(folder, "dsdn-tests.json")


class History:
    def __init__(self, path: Path) -> None:
        self.path = path
        self.green_commit = ""  # the last one that passed CI
        self.turn: int | None = None  # grows by one with each slice that is done in its turn
        self.owed: set[str] = set()  # the jobs that failed in their last run, or that CI owed to a change and did not reach
        self.durations: dict[str, float] = {}  # these only decide which job starts first
        try:
            record = json.loads(path.read_text())
            self.green_commit = str(record["green_commit"])
            self.owed = set(map(str, record["owed"]))
            self.durations = {name: float(seconds) for name, seconds in record["durations"].items()}
            self.turn = int(record["turn"])
        except OSError, ValueError, LookupError, TypeError, AttributeError:
            pass

    def save(self) -> None:
        record = {"green_commit": self.green_commit, "turn": self.turn, "owed": sorted(self.owed), "durations": self.durations}
        draft = self.path.with_suffix(f".{os.getpid()}")
        try:
            self.path.parent.mkdir(parents=True, exist_ok=True)
            draft.write_text(json.dumps(record))
            draft.replace(self.path)
        except OSError as error:
            print(f"warning: the next run will not know which slice is next, or which tests have failed: {error}")

    def note_pass(self, job: Job, seconds: float) -> None:
        self.owed.discard(job.name)
        self.durations[job.name] = round(seconds, 1)

    def owe(self, job: Job) -> None:
        self.owed.add(job.name)

    def seconds(self, job: Job) -> float:
        return self.durations.get(job.name, job.seconds)
