#!/usr/bin/env python3
"""Estimates what a storage node or a validator earns in 30 days, from the prices and parameters in a network's log.

See docs/reference/node-rewards.md and run-a-validator.md.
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
MONTH_MS = 30 * 86_400_000
FIXED_ISSUE_PER_MS = 200_000  # issue_model 1
ACTIVE = 1  # validator.status
SIGNED = ("--require", "authorised")  # a client's copy of the log need not have Celestia's proofs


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


def print_result(income: dict[str, Fraction], cost: Fraction, stake: Fraction | int) -> None:
    for i, (name, units) in enumerate(income.items()):
        print(f"{name:7} {tokens(units)}{'' if i else ' tokens in 30 days'}")
    net = sum(income.values()) - cost
    print(f"cost    {tokens(cost)}")
    print(f"{'loss' if net < 0 else 'profit':7} {tokens(abs(net))}")
    print(f"stake   {tokens(stake)} locked")


def estimate_node(arguments: argparse.Namespace, prices: dict[str, int]) -> None:
    per_gib = prices["storage_price"] * OPERATOR_SHARE
    compute = Fraction(arguments.workloads * int(workload_reward(prices, int(arguments.steps)) * OPERATOR_SHARE))
    cost = arguments.cost * TOKEN
    stake = prices["stake_min_datacenter" if arguments.datacenter else "stake_min_reguler"]
    print_result({"storage": arguments.gib * per_gib, "compute": compute}, cost, stake)
    if cost > compute and per_gib:
        print(f"The node covers its cost from {-((compute - cost) // per_gib)} GiB on.")


def issuance(source: str, parameters: dict[str, int], now_ms: int, power: Fraction) -> Fraction:
    """What all validators are issued in 30 days at today's rate (docs/rules/economy.md)."""
    if not parameters.get("duty_ms") or not parameters["issue_model"]:
        return Fraction(0)
    economy = next(iter(list(rows(source, "economy", *SIGNED))), {"windows": 0, "rewards_minted": 0})
    year_ms = 365 * parameters["day_ms"]
    years = (now_ms - int(economy["start_ms"])) // year_ms if int(economy["windows"]) else 0
    if parameters["issue_model"] == 1:
        issued = Fraction(FIXED_ISSUE_PER_MS * MONTH_MS)
    else:
        issued = power * (12 - 2 * min(years, 4)) * MONTH_MS / (100 * year_ms)
    if parameters["reward_years"]:
        issued = min(issued, Fraction(parameters["reward_pool"] * MONTH_MS, parameters["reward_years"] * year_ms))
    issued = min(issued, Fraction(max(parameters["reward_pool"] - int(economy["rewards_minted"]), 0)))
    return issued * (1 - Fraction(parameters["miner_bps"], 10**4))


def estimate_validator(arguments: argparse.Namespace, parameters: dict[str, int], now_ms: int) -> None:
    own, delegated = arguments.stake * TOKEN, arguments.delegated * TOKEN
    if own < parameters["stake_min_validator"]:
        sys.exit(f"a validator needs a stake of at least {tokens(parameters['stake_min_validator']).strip()} tokens")
    others = sorted(int(row["stake"]) for row in rows(arguments.source, "validator", *SIGNED) if row["status"] == ACTIVE)
    if len(others) >= parameters["max_validators"]:
        weakest = others.pop(0)
        if own + delegated <= weakest:
            sys.exit(f"all seats are taken: a new validator needs more power than {tokens(weakest).strip()} tokens")
    power = sum(others) + own + delegated
    share = (own + delegated * arguments.commission / 100) / power
    income = {"issued": share * issuance(arguments.source, parameters, now_ms, power), "fees": share * arguments.fees * TOKEN}
    print_result(income, arguments.cost * TOKEN, own)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("source", help="an archive, a log directory or a daemon's data directory")
    role = parser.add_mutually_exclusive_group(required=True)
    role.add_argument("--gib", type=amount, help="for a node: GiB of replicas that it stores on average")
    role.add_argument("--stake", type=amount, metavar="TOKENS", help="for a new validator: its own stake")
    parser.add_argument("--cost", type=amount, default=0, metavar="TOKENS", help="what running it costs you in 30 days (0)")
    node = parser.add_argument_group("with --gib")
    of_node = [
        node.add_argument("--workloads", type=amount, default=0, metavar="N", help="WebAssembly workloads in 30 days (0)"),
        node.add_argument("--steps", type=amount, default=GIGA, metavar="N", help="instructions of each (1e9)"),
        node.add_argument("--datacenter", action="store_true", help="a node of class DataCenter"),
    ]
    validator = parser.add_argument_group("with --stake")
    of_validator = [
        validator.add_argument("--delegated", type=amount, default=Fraction(0), metavar="TOKENS", help="what others delegate to it (0)"),
        validator.add_argument("--commission", type=amount, default=0, metavar="PERCENT", help="its part of their rewards (0)"),
        validator.add_argument("--fees", type=amount, default=0, metavar="TOKENS", help="fees for all validators in 30 days (0)"),
    ]
    arguments = parser.parse_args()
    is_validator = arguments.stake is not None
    for option in of_node if is_validator else of_validator:
        if getattr(arguments, option.dest) != option.default:
            parser.error(f"--{option.dest} needs {'--gib' if is_validator else '--stake'}")
    if arguments.commission > 100:
        parser.error("--commission is at most 100")

    (head,) = rows(arguments.source, "head", *SIGNED)
    view = objects("query", arguments.source, "--view", "parameters", "--format", "ndjson", *SIGNED)
    parameters = {row["name"]: int(row["value"]) for row in view}
    if head["feature_level"] < 2 or "storage_price" not in parameters:
        sys.exit("this network pays no rewards: that needs feature level 2 and protocol 2.0.0")
    if is_validator:
        estimate_validator(arguments, parameters, int(head["time_ms"]))
    else:
        estimate_node(arguments, parameters)
    return 0


if __name__ == "__main__":
    sys.exit(main())
