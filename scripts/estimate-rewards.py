#!/usr/bin/env python3
"""Estimates what the operator of a storage node earns in 30 days, at the prices in a network's log.

See docs/how-to/claim-rewards.md.
"""

from __future__ import annotations

import argparse
import sys
from fractions import Fraction

sys.dont_write_bytecode = True  # the folder may belong to a package
from replay_json import objects, rows  # noqa: E402

TOKEN = 10**8
GIGA = 10**9
OPERATOR_SHARE = Fraction(70, 100)
WORKLOAD_GIB = Fraction(1, 4)  # the memory that a WebAssembly workload pays for


def amount(text: str) -> Fraction:
    value = Fraction(str(float(text)))
    if value < 0:
        raise ValueError
    return value


def workload_reward(prices: dict[str, int], steps: int) -> int:
    """Memory is billed for one second for every 10^9 steps or part of that."""
    seconds = -(-steps // GIGA)
    used = steps * prices["cycle_price"] // GIGA + seconds * WORKLOAD_GIB * prices["memory_price"] // 3600
    return max(used, prices["receipt_min"], prices.get("work_min", 0))


def tokens(units: Fraction | int) -> str:
    whole, part = divmod(int(units), TOKEN)
    return f"{whole:10}.{part:08}"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("source", help="an archive, a log directory or a daemon's data directory")
    parser.add_argument("--gib", type=amount, required=True, help="GiB of replicas that the node stores on average")
    parser.add_argument("--workloads", type=amount, default=0, metavar="N", help="WebAssembly workloads in 30 days (0)")
    parser.add_argument("--steps", type=amount, default=GIGA, metavar="N", help="instructions of each (1e9)")
    parser.add_argument("--cost", type=amount, default=0, metavar="TOKENS", help="what the node costs you in 30 days (0)")
    parser.add_argument("--datacenter", action="store_true", help="a node of class DataCenter")
    arguments = parser.parse_args()
    (head,) = rows(arguments.source, "head")
    prices = {row["name"]: int(row["value"]) for row in objects("query", arguments.source, "--view", "parameters", "--format", "ndjson")}
    if head["feature_level"] < 2 or "storage_price" not in prices:
        sys.exit("this network pays no rewards: that needs feature level 2 and protocol 2.0.0")

    per_gib = prices["storage_price"] * OPERATOR_SHARE
    storage = arguments.gib * per_gib
    compute = arguments.workloads * int(workload_reward(prices, int(arguments.steps)) * OPERATOR_SHARE)
    cost = arguments.cost * TOKEN
    net = storage + compute - cost
    print(f"storage {tokens(storage)} tokens in 30 days")
    print(f"compute {tokens(compute)}")
    print(f"cost    {tokens(cost)}")
    print(f"{'loss' if net < 0 else 'profit':7} {tokens(abs(net))}")
    print(f"stake   {tokens(prices['stake_min_datacenter' if arguments.datacenter else 'stake_min_reguler'])} locked")
    if cost > compute and per_gib:
        print(f"The node covers its cost from {-((compute - cost) // per_gib)} GiB on.")
    return 0


if __name__ == "__main__":
    sys.exit(main())
