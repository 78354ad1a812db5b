"""Measures what each daemon uses.  Memory is anonymous memory, because the kernel can drop mapped files at any time."""

from __future__ import annotations

import os
import time
from collections import Counter
from contextlib import suppress
from pathlib import Path

from hosts import TROUBLE, Host
from records import Records


def disk_use(folder: Path) -> Counter[str]:
    """Bytes by the first two parts of the path, such as data/log."""
    use: Counter[str] = Counter()
    for parent, _, files in os.walk(folder):
        parts = Path(parent).relative_to(folder).parts
        for file in files:
            with suppress(OSError):
                use["/".join((*parts, file)[:2])] += os.lstat(f"{parent}/{file}").st_blocks * 512
    return use


def latency_of(host: Host) -> float | None:
    begun = time.monotonic()
    try:
        with host.open("/metrics", timeout=5) as response:
            response.read()
    except TROUBLE:
        return None
    return time.monotonic() - begun


def sample(host: Host, records: Records) -> None:
    process, life, now = host.process, host.life, records.now()
    if not process:
        return
    try:
        proc = Path(f"/proc/{process.pid}")
        memory = 1024 * int((proc / "status").read_text().split("RssAnon:")[1].split()[0])
        files = len(os.listdir(proc / "fd"))
        cpu = sum(map(int, (proc / "stat").read_text().rpartition(")")[2].split()[11:13])) / os.sysconf("SC_CLK_TCK")
    except OSError, IndexError:
        return  # it has just been killed
    use = disk_use(host.folder)
    row = host.name, life, now, memory, files, cpu, sum(use.values()), latency_of(host) if host.port else None
    records.run("INSERT INTO samples VALUES (?, ?, ?, ?, ?, ?, ?, ?)", *row)
    records.run_each("INSERT INTO folders VALUES (?, ?, ?, ?)", [(host.name, name, now, size) for name, size in use.most_common(8)])
