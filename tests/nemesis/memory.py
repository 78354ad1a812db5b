"""The memory of the host that is never restarted.  It is anonymous memory, because the kernel can drop mapped files."""

from __future__ import annotations

import statistics
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from history import History
from machines import Machine

SAMPLE_SECONDS = 5
ROWS = 12


def sample(machine: Machine) -> None:
    assert machine.process
    proc = Path(f"/proc/{machine.process.pid}")
    with suppress(OSError, IndexError):  # it has ended, which is noted as an exit
        kib = int((proc / "status").read_text().split("RssAnon:")[1].split()[0])
        files = len(list((proc / "fd").iterdir()))
        machine.history.note("size", who=machine.name, life=machine.life, mib=kib / 1024, files=files)


def report(history: History, name: str) -> Iterator[str]:
    """A row has the least values of its part of the run, which ignores peaks.  The slope is that of the second half."""
    samples = history.find("size", who=name, life=1)
    yield f"{name}, which is never restarted:"
    yield f"{'minute':>8}{'memory MiB':>12}{'open files':>12}"
    for row in range(ROWS):
        if part := samples[row * len(samples) // ROWS : (row + 1) * len(samples) // ROWS]:
            yield f"{part[-1]['t'] / 60:8.1f}{min(e['mib'] for e in part):12.1f}{min(e['files'] for e in part):12}"
    if len(half := samples[len(samples) // 2 :]) > 1:
        middle = statistics.mean(e["t"] for e in half)
        slope = 3600 * sum((e["t"] - middle) * e["mib"] for e in half) / sum((e["t"] - middle) ** 2 for e in half)
        yield f"In the second half, its memory changes by {slope:+.1f} MiB an hour."
