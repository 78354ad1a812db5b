"""Reads a log through the JSON output of dsdn-replay, for pilot-report.py and estimate-rewards.py."""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
from collections.abc import Iterator
from typing import Any


def objects(*arguments: str) -> Iterator[dict[str, Any]]:
    """Yields each line of output. If dsdn-replay fails, it has said why, and this process exits with the same status."""
    if not shutil.which("dsdn-replay"):
        print("dsdn-replay is not on the PATH", file=sys.stderr)
        sys.exit(2)
    with subprocess.Popen(["dsdn-replay", *arguments, "--quiet"], stdout=subprocess.PIPE) as process:
        assert process.stdout
        for line in process.stdout:
            yield json.loads(line)
    if process.returncode not in (0, 7):  # with 7 the log is valid, and a validator has been named
        sys.exit(process.returncode)


def rows(source: str, table: str, *options: str) -> Iterator[dict[str, Any]]:
    return objects("query", source, "--table", table, "--format", "ndjson", *options)
