"""The wallet's part in setting a pilot up for its customers.  It runs where the wallet is.

usage: customers.py HOME operators                 prints the keys of the operators that a genesis lists
       customers.py HOME publish STAMP             publishes the bases, unless that was done with this package
       customers.py HOME draft NODE                prints the draft that gives a node to its zone's operator, if it needs one
       customers.py HOME bind NAME NODE            sends the approved draft from standard input, if any, and takes old stakes back
       customers.py HOME check SECONDS NODE=IMAGES...   waits until these nodes can serve customers; IMAGES is True or False

Scripts, private runs, standbys and confirmed S3 writes need nodes of two operators.  And no node works for an account that its
operator has paid a large sum.  So the wallet, which pays the customers, only adopts the nodes, and then gives each zone to an
operator of its own.  A new pilot and one of an earlier release take the same way.

The operators' keys are derived from the wallet's, so its backup restores them.  Which zone has which key is read from the log.
Every command looks first whether its result is there, and so can be repeated.  One that has changed something says `changed` on
standard error.  `check` exits with 3 if only the founders can go on.
"""

import collections
import dataclasses
import hmac
import json
import os
import pathlib
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any

LISTED_CNT = 8  # so many zones need no decision of the founders
TOKEN = 100_000_000
FEE_MONEY = 100 * TOKEN
BASES = ("python", "node", "wasi")  # llama needs micromamba
MACHINES_MIB = (512, 2048)
NEEDS_FOUNDERS = 3

HOME = pathlib.Path(sys.argv[1])
OPERATORS = HOME / "operators"


def run(program: str, *arguments: object, check: bool = True) -> Any:
    """Returns the JSON of a command.  Settings of the owner's shell must not select another key or catalog."""
    environment = {name: value for name, value in os.environ.items() if name not in ("DSDN_KEY", "DSDN_IMAGE_PUBLISHER")}
    words = [program, *map(str, arguments)]
    done = subprocess.run(
        [*words, "--json"], env=environment | {"DSDN_HOME": str(HOME)}, stdin=subprocess.DEVNULL, capture_output=True, text=True
    )
    if check and done.returncode:
        sys.exit(f"`{' '.join(words)}` has failed: {done.stderr.strip() or done.stdout.strip()}")
    return json.loads(done.stdout or "{}") | {"succeeded": not done.returncode}


def dsdn(*arguments: object) -> Any:
    return run("dsdn", *arguments)["details"]


def tokens(units: int) -> str:
    return f"{units // TOKEN}.{units % TOKEN:08}"


def changed(text: str) -> None:
    print("changed:", text, file=sys.stderr)


# ---- keys ----


@dataclasses.dataclass(frozen=True)
class Account:
    file: pathlib.Path
    key: str
    address: str


def account(file: pathlib.Path) -> Account:
    details = dsdn("address", "--key", file)
    return Account(file, details["public_key"], details["address"])


def operator(number: int) -> Account:
    seed = bytes.fromhex((HOME / "key").read_text(encoding="utf-8-sig"))
    secret = hmac.digest(seed, f"dsdn/pilot-operator/1/{number}".encode(), "sha256").hex() + "\n"
    file = OPERATORS / str(number)
    if not file.exists() or file.read_text() != secret:
        OPERATORS.mkdir(exist_ok=True)
        file.with_suffix(".new").write_text(secret)
        file.with_suffix(".new").replace(file)
    return account(file)


# ---- zones ----


@dataclasses.dataclass(frozen=True)
class Node:
    zone: str
    operator: str


class Pilot:
    """The storage nodes and their operators, as the log has them now."""

    def __init__(self) -> None:
        listing = run("dsdn-validator", "operators")
        self.listed = {entry["key"] for entry in listing["operators"] if entry["listed"]}
        self.admitted = self.listed | {entry["key"] for entry in listing["operators"] if entry["changes_at"]}
        self.is_market_closed = listing["market_listed_only"]
        status = run("dsdn", "network", "status", check=False)  # a silent member is no reason to stop
        if "nodes" not in status.get("details", {}):
            sys.exit(f"`dsdn network status` has failed: {status}")
        self.nodes = {node["id"]: Node(node["zone"], node["operator"]) for node in status["details"]["nodes"]}
        zone_cnt = len({node.zone for node in self.nodes.values()})
        self.wallet = account(HOME / "key")
        self.operators = [operator(n) for n in range(1, max(LISTED_CNT, zone_cnt) + 1)]
        self.own = {one.key: one for one in [self.wallet, *self.operators]}

    def zones(self) -> dict[str, Account]:
        """An operator stays with the zone that has most of its nodes.  Other zones get the first operators that are left."""
        taken: dict[str, Account] = {}
        for one in self.operators:
            counts = collections.Counter(sorted(node.zone for node in self.nodes.values() if node.operator == one.key))
            for zone, _ in counts.most_common():
                if taken.setdefault(zone, one) == one:
                    break
        left = (one for one in self.operators if one not in taken.values())
        for zone in sorted({node.zone for node in self.nodes.values() if node.operator in self.own} - set(taken)):
            taken[zone] = next(left)
        return taken

    def node(self, key: str) -> Node:
        return self.nodes.get(key) or sys.exit(f"the log has no node {key}; if it is retired, remove it from the inventory")

    def successor(self, key: str) -> Account | None:
        """Who should take the node over.  One that the owner has given to a stranger stays there."""
        node = self.node(key)
        wanted = self.zones()[node.zone] if node.operator in self.own else None
        return wanted if wanted and wanted.key != node.operator else None


def stake_of(owner: Account, node: str) -> int:
    return sum(int(stake["amount"]) for stake in dsdn("stake", "--key", owner.file)["stakes"] if stake["node"] == node)


def draft(node: str) -> None:
    pilot = Pilot()
    new = pilot.successor(node)
    if not new or new.key not in pilot.listed:
        return
    needed = stake_of(pilot.own[pilot.node(node).operator], node) + FEE_MONEY
    lacking = needed - int(dsdn("balance", "--key", new.file)["balance"])
    if lacking > 0:
        dsdn("pay", new.address, tokens(lacking), "--yes")
    file = OPERATORS / "draft.json"
    file.unlink(missing_ok=True)
    dsdn("node", "rebind", node, "--key", new.file, "-o", file)
    print(file.read_text())


def bind(name: str, node: str) -> None:
    pilot = Pilot()
    key, formers = pilot.node(node).operator, {pilot.wallet}
    if approved := sys.stdin.read().strip():
        new, file = pilot.successor(node), OPERATORS / "draft.json"
        assert new, "the node has changed hands since the draft"
        file.write_text(approved)
        dsdn("send", file, "--key", new.file)
        formers.add(pilot.own[key])
        key = new.key
        changed(f"{new.address} operates {name}")
    if key not in pilot.own:
        return
    for former in formers - {pilot.own[key]}:
        if units := stake_of(former, node):
            dsdn("stake", node, tokens(units), "--withdraw", "--key", former.file, "--yes")
            changed(f"the old stake of {tokens(units)} tokens returns after unbonding")
    link = OPERATORS / f"{name}.key"
    link.unlink(missing_ok=True)
    link.symlink_to(os.path.relpath(pilot.own[key].file, OPERATORS))


# ---- bases ----


def catalog(*options: str) -> tuple[str | None, bool]:
    """Returns the publisher, and whether its catalog has all bases and machines, with their files."""
    answer = run("dsdn", "image", "list", *options, check=False)
    details = answer.get("details", {})
    has_bases = {base["name"] for base in details.get("bases", [])} >= set(BASES)
    has_machines = {machine["memory_mib"] for machine in details.get("machines", [])} >= set(MACHINES_MIB)
    return details.get("publisher"), answer["succeeded"] and has_bases and has_machines


def publish(stamp: str) -> None:
    wallet, file = account(HOME / "key"), HOME / "playbook" / "published"
    publisher, is_complete = catalog()
    if is_complete and publisher != wallet.key:  # the founders have named somebody else
        return
    if file.exists() and file.read_text() == stamp and (is_complete or catalog("--image-publisher", wallet.key)[1]):
        return
    dsdn("image", "publish", *BASES, *(f"machine-{size}" for size in MACHINES_MIB))
    file.parent.mkdir(exist_ok=True)
    file.write_text(stamp)
    changed("the bases are published")


# ---- the result ----


def decisions(pilot: Pilot, images: dict[str, bool]) -> list[str]:
    """What the founders have yet to do."""
    request = "--request request.json --approver FOUNDER --approver FOUNDER"
    steps = []
    if any(new and new.key not in pilot.listed for new in map(pilot.successor, images)):
        unlisted = " ".join(one.address for one in pilot.operators if one.key not in pilot.admitted)
        steps.append(
            f"Admit the zones' operators: dsdn-validator decide admit {unlisted} {request}"
            if unlisted
            else "Wait until `dsdn-validator operators` lists the zones' operators."
        )
    if any(images.values()) and pilot.is_market_closed:
        steps.append(f"Let customers rent slots: dsdn-validator decide open market {request}")
    if any(images.values()) and not catalog()[1]:
        steps.append(f"Name the publisher of the bases, as two founders: dsdn image delegate {pilot.wallet.address} --key FOUNDER_KEY")
    return steps


def without_images(images: dict[str, bool]) -> list[str]:
    """The nodes that should sell slots for images, and do not."""
    workers = {worker["id"] for worker in dsdn("market", "workers")["list"] if worker["images"]}
    return [node for node, wanted in images.items() if wanted and (node not in workers or not sells(node))]


def sells(node: str) -> bool:
    offers = dsdn("market", "book", "--owner", node)["list"]
    contracts = dsdn("market", "contracts", "--owner", node)["list"]
    return any(entry["images"] for entry in offers + [contract for contract in contracts if contract["state"] == "running"])


def check(seconds: str, *nodes: str) -> None:
    images = {node: wanted == "True" for node, wanted in (word.split("=") for word in nodes)}
    pilot = Pilot()
    print(*sorted({pilot.own[node.operator].address for node in pilot.nodes.values() if node.operator in pilot.own}), sep="\n")
    if steps := decisions(pilot, images):
        print(*steps, sep="\n", file=sys.stderr)
        sys.exit(NEEDS_FOUNDERS)
    if unmoved := [node for node in images if pilot.successor(node)]:
        sys.exit(f"these nodes do not have their zone's operator yet; run the playbook again: {' '.join(unmoved)}")
    end = time.monotonic() + float(seconds)
    while waiting := without_images(images):
        if time.monotonic() > end:
            sys.exit(f"these nodes sell no slots for images; `journalctl -u dsdn-node` on each says why: {' '.join(waiting)}")
        time.sleep(5)


def print_operators() -> None:
    if not (HOME / "key").exists():
        HOME.mkdir(parents=True, exist_ok=True)
        dsdn("key", HOME / "key")
    print(*(operator(n).key for n in range(1, LISTED_CNT + 1)), sep="\n")


COMMANDS: dict[str, Callable[..., None]] = {"operators": print_operators, "publish": publish, "draft": draft, "bind": bind, "check": check}
os.umask(0o077)
COMMANDS[sys.argv[2]](*sys.argv[3:])
