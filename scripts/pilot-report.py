#!/usr/bin/env python3
"""Verifies a log, and judges from it whether a network has met the targets of its pilot phase.

The exit status is 0 if it has, 6 if not yet, and otherwise that of dsdn-replay. See docs/reference/pilot-checklist.md.
"""

from __future__ import annotations

import argparse
import hashlib
import json
import re
import sys
from collections import defaultdict
from dataclasses import asdict, astuple, dataclass
from typing import Any

sys.dont_write_bytecode = True  # the folder may belong to a package
from replay_json import objects, rows  # noqa: E402

GB = 10**9
WORKLOAD_TAG = b"dsdn/workload/2"

@dataclass
class Usage:
    stored_bytes: int = 0
    encrypted_bytes: int = 0
    workloads: int = 0
    cycles: int = 0
    compute_ms: int = 0

def total(usages: list[Usage]) -> Usage:
    return Usage(*map(sum, zip(*map(astuple, usages))))

def count_storage(accounts: dict[str, Usage], source: str, options: list[str]) -> None:
    """Counts each chunk that has a live replica once, and no parity pieces."""
    owners = {o["object"]: (o["owner"], o["enc"]) for o in rows(source, "object", *options) if not o["deleted"]}
    for chunk in rows(source, "chunk", *options):
        parity = 0 < chunk["ec_k"] <= chunk["ec_row"]
        if chunk["object"] in owners and chunk["live_cnt"] and not chunk["deleted"] and not parity:
            owner, encrypted = owners[chunk["object"]]
            accounts[owner].stored_bytes += chunk["size"]
            accounts[owner].encrypted_bytes += chunk["size"] if encrypted else 0

def count_compute(accounts: dict[str, Usage], source: str, options: list[str]) -> None:
    """Reads events, because the state forgets old workloads. One that several nodes ran counts once."""
    submitters: dict[str, str] = {}
    wanted = "outcome == OK && (type == WorkloadSubmitted || type == UsageProofSubmitted)"
    for event in objects("inspect", source, "--where", wanted, "--format", "ndjson", *options):
        payload = event["payload"]
        if event["type"] == "WorkloadSubmitted":
            tagged = bytes([len(WORKLOAD_TAG)]) + WORKLOAD_TAG + bytes.fromhex(event["author"] + payload["workload"])
            submitters[hashlib.sha256(tagged).hexdigest()] = event["author"]
        elif submitter := submitters.pop(payload["workload"], None):
            usage = accounts[submitter]
            usage.workloads += 1
            usage.cycles += int(payload["cycles"])
            usage.compute_ms += int(payload["period_end"]) - int(payload["period_start"])

def judge(arguments: argparse.Namespace) -> dict[str, Any]:
    options = ["--genesis", arguments.genesis] if arguments.genesis else []
    options += ["--require", arguments.require] if arguments.require else []
    (verified,) = objects("--verify", arguments.source, "--json", *options)
    last = f"seq:{verified['last_seq']}"  # the log may grow meanwhile
    accounts: dict[str, Usage] = defaultdict(Usage)
    count_storage(accounts, arguments.source, [*options, "--at", last])
    count_compute(accounts, arguments.source, [*options, "--to", last])
    users = {name: total([accounts[key] for key in keys]) for name, keys in arguments.pilot} or dict(sorted(accounts.items()))
    active = [u for u in users.values() if u.stored_bytes and u.workloads]
    large = [u for u in active if u.encrypted_bytes >= arguments.gb * GB]
    minutes = sum(u.compute_ms for u in active) / 60000
    return {
        "log": {key: verified[key] for key in ("genesis", "first_seq", "last_seq", "root", "assurance")},
        "users": {name: asdict(usage) for name, usage in users.items()},
        "active_pilots": len(active),
        "large_pilots": len(large),
        "compute_minutes": minutes,
        "met": len(active) >= arguments.pilots and (len(large) >= arguments.pilots or minutes >= arguments.minutes),
    }

def show(report: dict[str, Any], arguments: argparse.Namespace) -> None:
    print("batches {first_seq} to {last_seq} verified, assurance {assurance}, root {root}\n".format(**report["log"]))
    print(f"{'user':16} {'stored GB':>12} {'encrypted GB':>12} {'workloads':>10} {'minutes':>10} {'cycles':>18}")
    for name, u in report["users"].items():
        storage = f"{u['stored_bytes'] / GB:12.3f} {u['encrypted_bytes'] / GB:12.3f}"
        print(f"{name:16.16} {storage} {u['workloads']:10} {u['compute_ms'] / 60000:10.1f} {u['cycles']:18}")
    print(f"\npilots with data and a workload: {report['active_pilots']} of {arguments.pilots}")
    print(f"and either those with {arguments.gb:g} GB encrypted: {report['large_pilots']} of {arguments.pilots}")
    print(f"or their compute minutes: {report['compute_minutes']:.1f} of {arguments.minutes:g}")
    print("the targets are met" if report["met"] else "the targets are not met")

def pilot(text: str) -> tuple[str, list[str]]:
    name, _, keys = text.partition("=")
    if not name or not re.fullmatch(r"[0-9a-f]{64}(,[0-9a-f]{64})*", keys.lower()):
        raise argparse.ArgumentTypeError("expected NAME=KEY,... with public keys of 64 hex digits")
    return name, keys.lower().split(",")

def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("source", help="an archive, a log directory or a daemon's data directory")
    parser.add_argument("--genesis", metavar="FILE", help="the genesis that the log must have, or its hash")
    parser.add_argument("--require", metavar="LEVEL", help="as for dsdn-replay; `authorised` accepts a log without Celestia's proofs")
    parser.add_argument("--pilot", type=pilot, action="append", default=[], metavar="NAME=KEY,...",
                        help="a pilot and its accounts; may be repeated (default: each account is a pilot)")
    parser.add_argument("--pilots", type=int, default=3, metavar="N", help="pilots required (3)")
    parser.add_argument("--gb", type=float, default=100, help="encrypted GB that each must store (100)")
    parser.add_argument("--minutes", type=float, default=1000, help="or else compute minutes of all together (1000)")
    parser.add_argument("--json", action="store_true", help="print one JSON object")
    arguments = parser.parse_args()
    for what in ([name for name, _ in arguments.pilot], [key for _, keys in arguments.pilot for key in keys]):
        if len(set(what)) < len(what):
            parser.error("--pilot: a name or a key occurs twice")
    report = judge(arguments)
    if arguments.json:
        print(json.dumps(report))
    else:
        show(report, arguments)
    return 0 if report["met"] else 6

if __name__ == "__main__":
    sys.exit(main())
