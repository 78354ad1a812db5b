"""Kills and partitions, one at a time.  The seed and a fault's number decide it, so a resumed run goes on with the same plan.

A restart hides a leak.  So v4 and node4 are never killed, and the daemons of which there is only one are killed only in the first
third of the run.
"""

from __future__ import annotations

import random
import threading
from typing import NamedTuple

from hosts import lab, say
from network import NODES, PORTS, VALIDATORS, Network

SPARED = ("v4", "node4")
SINGLE = ("s3", "gateway", "auditor", "celestia")


class Fault(NamedTuple):
    kind: str  # kill or partition
    host: str
    seconds: float


def plan(seed: int, number: int, longest: float, is_early: bool, running: set[str]) -> Fault:
    """Kills and partitions alternate, and each kind takes validators, nodes and the others in turn."""
    rng = random.Random(f"{seed} {number}")
    kind = ("kill", "partition")[number % 2]
    group = (VALIDATORS, NODES, SINGLE)[number // 2 % 3]
    if kind == "kill" and group == SINGLE and not is_early:
        group = VALIDATORS
    hosts = [host for host in group if host in running and (kind != "kill" or host not in SPARED)]
    return Fault(kind, rng.choice(hosts), round(rng.uniform(longest / 10, longest), 1))


def cause(network: Network, number: int, fault: Fault, ending: threading.Event) -> None:
    host = network.hosts[fault.host]
    say(f"fault {number}: {fault.kind} of {fault.host} for {fault.seconds:g} s")
    if fault.kind == "kill":
        host.kill()
    else:
        lab("cut", fault.host, ",".join(name for name in PORTS if name != fault.host))
    try:
        network.records.run(
            "INSERT INTO faults VALUES (?, ?, ?, ?, ?)", number, fault.kind, fault.host, network.records.now(), fault.seconds
        )
        ending.wait(fault.seconds)
    finally:
        if fault.kind == "kill":
            host.start()
        else:
            lab("heal")
