#!/usr/bin/env python3
"""Verifies a log, and judges from it whether a network has met the targets of its pilot phase.

The exit status is 0 if it has, 6 if not yet, and otherwise that of dsdn-replay. See docs/reference/pilot-report.md.
"""

from __future__ import annotations

import argparse
import json
import re
import subprocess
import sys
from collections.abc import Iterable
from dataclasses import asdict, astuple, dataclass
from decimal import Decimal
from typing import Any

sys.dont_write_bytecode = True  # the folder may belong to a package
from replay_json import objects  # noqa: E402

GB = 10**9

@dataclass
class Usage:
    stored_bytes: int = 0
    encrypted_bytes: int = 0
    workloads: int = 0
    cycles: int = 0
    compute_ms: int = 0

def total(usages: list[Usage]) -> Usage:
    return Usage(*map(sum, zip(*map(astuple, usages))))

def usage_of(invoice: dict[str, Any]) -> Usage:
    """Leaves out its parts, because each has an invoice of its own."""
    runs = [run for run in invoice["runs"] if run["results"]]
    return Usage(
        stored_bytes=sum(bucket["data_bytes"] for bucket in invoice["buckets"]),
        encrypted_bytes=sum(bucket["encrypted_bytes"] for bucket in invoice["buckets"]),
        workloads=len(runs),
        cycles=sum(int(run["steps"]) for run in runs),
        compute_ms=sum(int(Decimal(run["quantity"]) * 1000) for run in runs),
    )

def share_out(invoices: Iterable[dict[str, Any]], pilots: list[tuple[str, list[str]]]) -> dict[str, Usage]:
    """Counts each key once: for the pilot that lists it, or else for the first account that has paid for it."""
    names = {key: name for name, keys in pilots for key in keys}
    usages: dict[str, Usage] = {}
    payers: dict[str, str] = {}
    temporary: set[str] = set()
    for invoice in invoices:
        usages[invoice["owner"]] = usage_of(invoice)
        for part in invoice["parts"]:
            if part["label"] == "workloads":
                temporary.add(part["owner"])
            elif not pilots or invoice["owner"] in names:
                payers.setdefault(part["owner"], invoice["owner"])
    shares: dict[str, list[Usage]] = {name: [] for name, _ in pilots}
    for key, usage in usages.items():
        user = names.get(key) or names.get(payers.get(key, key)) if pilots else payers.get(key, key)
        if user and usage != Usage() and (key in names or key not in temporary):
            shares.setdefault(user, []).append(usage)
    return {name: total(shares[name]) for name in (shares if pilots else sorted(shares))}

def judge(arguments: argparse.Namespace) -> dict[str, Any]:
    options = ["--genesis", arguments.genesis] if arguments.genesis else []
    options += ["--require", arguments.require] if arguments.require else []
    (verified,) = objects("--verify", arguments.source, "--json", *options)
    last = f"seq:{verified['last_seq']}"  # the log may grow meanwhile
    users = share_out(objects("invoice", arguments.source, "--to", last, "--json", *options), arguments.pilot)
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

def public_key(account: str) -> str:
    """Customers tell their addresses, and `dsdn address` checks those."""
    if re.fullmatch(r"[0-9a-f]{64}", account.lower()):
        return account.lower()
    if not account.lower().startswith("dsdn1"):
        raise argparse.ArgumentTypeError("expected NAME=ACCOUNT,... with addresses, or public keys of 64 hex digits")
    try:
        answer = json.loads(subprocess.run(["dsdn", "address", account, "--json"], capture_output=True, check=False).stdout)
    except OSError:
        raise argparse.ArgumentTypeError("an address needs dsdn on the PATH") from None
    if not answer["summary"]["ok"]:
        raise argparse.ArgumentTypeError(f"{account}: {answer['summary']['error']['cause']}")
    return str(answer["details"]["public_key"])

def pilot(text: str) -> tuple[str, list[str]]:
    name, _, keys = text.partition("=")
    if not name:
        raise argparse.ArgumentTypeError("expected a name before the =")
    return name, [public_key(account) for account in keys.split(",")]

def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("source", help="an archive, a log directory or a daemon's data directory")
    parser.add_argument("--genesis", metavar="FILE", help="the genesis that the log must have, or its hash")
    parser.add_argument("--require", metavar="LEVEL", help="as for dsdn-replay; `authorised` accepts a log without Celestia's proofs")
    parser.add_argument("--pilot", type=pilot, action="append", default=[], metavar="NAME=ACCOUNT,...",
                        help="a pilot and its addresses or public keys; may be repeated (default: each account is a pilot)")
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
