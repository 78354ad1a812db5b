#!/usr/bin/env python3
"""Makes a mix of SDK calls on a healthy network, checks each result, and fails unless all succeed.

    PYTHONPATH=sdks/python DSDN_SDK_LIBRARY=build/release/lib/libdsdn-sdk.so.1 dsdn dev shell -- scripts/sdk-calls.py [CALLS]

It makes 1,000 calls by default, rounded up to a multiple of 20. It uses the home that `dsdn` would use, and spends its tokens.
"""

from __future__ import annotations

import os
import random
import statistics
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import Callable

import dsdn

Step = tuple[str, Callable[[], bool]]


def one_round(net: dsdn.Client, program: Path) -> Iterator[Step]:
    name, bucket = f"calls-{os.urandom(6).hex()}", "sdk-calls"
    data = os.urandom(random.choice([1, 1000, 100_000, 1_500_000]))
    submitted: list[dsdn.Workload] = []

    def run() -> bool:
        submitted.append(net.run(program, [name], audience="public", input=f"a {name}".encode()))
        return True

    def flush() -> bool:
        net.flush()
        return True

    def delete() -> bool:
        net.delete(name)
        return True

    yield "balance", lambda: net.balance() > 0
    yield "upload", lambda: net.upload(name, data).size == len(data)
    yield "download", lambda: net.download(name) == data
    yield "download", lambda: net.download(name, offset=len(data) // 2, length=10) == data[len(data) // 2 :][:10]
    yield "status", lambda: bool(net.status(file=name)["copies"] > 0)
    yield "list", lambda: name in [entry.name for entry in net.list()]
    yield "put", lambda: net.put(bucket, f"{name}/a", data).copied == 1
    yield "get", lambda: net.get(bucket, f"{name}/a") == data
    yield "put, no flush", lambda: net.put(bucket, f"{name}/a", b"new", flush=False).copied == 1
    yield "put, no flush", lambda: net.put(bucket, f"{name}/b", data, flush=False).copied == 1
    yield "get", lambda: net.get(bucket, f"{name}/a") == b"new"
    yield "flush", flush
    yield "get", lambda: net.get(bucket, f"{name}/b") == data
    yield "list", lambda: [entry.name for entry in net.list(bucket, name)] == ["a", "b"]
    yield "run", run
    yield "wait", lambda: submitted[0].wait().output == f'1 of 2 words are "{name}"\n'.encode()
    yield "status", lambda: bool(submitted[0].status()["state"] == "done")
    yield "remove", lambda: net.remove(bucket, name, recursive=True).deleted == 2
    yield "list", lambda: not net.list(bucket, name)
    yield "remove", delete


def measure(program: Path, wanted: int) -> int:
    seconds: dict[str, list[float]] = defaultdict(list)
    calls = failed = 0
    with dsdn.connect() as net:
        while calls < wanted:
            for operation, step in one_round(net, program):
                started = time.monotonic()
                try:
                    problem = "" if step() else "wrong result"
                except (dsdn.Error, IndexError) as error:
                    problem = str(error)
                seconds[operation].append(time.monotonic() - started)
                calls += 1
                if problem:
                    failed += 1
                    print(f"call {calls}, {operation}: {problem}", file=sys.stderr)
    for operation, times in seconds.items():
        print(f"{operation:14} {len(times):4} calls, median {statistics.median(times) * 1000:5.0f} ms, most {max(times) * 1000:5.0f} ms")
    print(f"{failed} of {calls} calls failed")
    return failed


with tempfile.TemporaryDirectory() as folder:
    module, source = Path(folder, "count.wasm"), Path(__file__).resolve().parent.parent / "sdks/tour/count.c"
    subprocess.run(["clang", "--target=wasm32-wasi", "--sysroot=/usr", "-O2", "-Wl,--stack-first", "-o", module, source], check=True)
    sys.exit(1 if measure(module, int(sys.argv[1]) if len(sys.argv) > 1 else 1000) else 0)
