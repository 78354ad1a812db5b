"""Works with the account of this machine's Celestia light node, and prints the result as JSON.

    address SECONDS            its address, as soon as the node answers
    synced SECONDS             its address, chain and balance, once the node has synced
    level SECONDS ADDRESS...   pays those accounts until none is much poorer than this one; prints the payments and all balances

The exit status is 0 if that is done, 6 if the node is still syncing after five minutes, and 1 if it has made no progress for SECONDS.

A transfer whose answer was lost may still land, and the node cannot be asked about it. So `level` first sends one utia to itself, and
waits for that. An account's transactions are numbered, so by then each earlier one has landed, or has lost its number to this one.
The balances that it reads afterwards are final, and it needs no record of earlier runs.
"""

import argparse
import calendar
import fcntl
import http.client
import json
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeVar

ROUND_S = 300
FRESH_S = 120  # the age of the newest header of a node that has synced
TRANSFER_S = 300  # as long as the node itself waits
LEAST_UTIA = 10_000  # a smaller payment is not worth its fee
# A node that has started before its account existed cannot estimate the gas of a transfer.  The price is five times the lowest.
FEE = {"gas": 150_000, "gas_price": 0.02, "is_gas_price_set": True}
T = TypeVar("T")


class NoAnswer(Exception):
    pass


class Node:
    def __init__(self, port: int, token_file: Path, patience_s: int) -> None:
        self.port, self.token_file, self.patience_s = port, token_file, patience_s
        self.moved = time.monotonic()

    def ask(self, method: str, *params: Any, timeout_s: int = 30) -> Any:
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=timeout_s)
        try:
            headers = {"Authorization": "Bearer " + self.token_file.read_text().split()[-1], "Content-Type": "application/json"}
            connection.request("POST", "/", json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}), headers)
            answer = json.load(connection.getresponse())
        except (OSError, ValueError, http.client.HTTPException) as error:
            raise NoAnswer(f"it does not answer {method}: {error}") from error
        finally:
            connection.close()
        if "result" not in answer:
            advice = "; check dsdn_celestia_endpoints" if method.startswith("state.") else ""
            raise NoAnswer(f"it refuses {method}: {answer.get('error')}{advice}")
        return answer["result"]

    def insist(self, read: Callable[[], T]) -> T:
        """`read` sets `moved` when it sees the node make progress."""
        begun = self.moved = time.monotonic()
        while True:
            try:
                return read()
            except NoAnswer as why:
                if time.monotonic() > self.moved + self.patience_s:
                    sys.exit(f"The light node is not usable: {why}. See `journalctl -u dsdn-celestia`.")
                if self.moved > begun + ROUND_S:
                    print(f"The light node is still syncing: {why}", file=sys.stderr)
                    sys.exit(6)
            time.sleep(1)


def address(node: Node) -> str:
    return str(node.insist(lambda: node.ask("state.AccountAddress")))


def synced(node: Node) -> dict[str, Any]:
    height = None

    def read() -> dict[str, Any]:
        nonlocal height
        head, sync = node.ask("header.LocalHead")["header"], node.ask("header.SyncState")
        if height is not None and height < sync["height"] < sync["to_height"]:
            node.moved = time.monotonic()
        height = sync["height"]
        age_s = time.time() - calendar.timegm(time.strptime(head["time"][:19], "%Y-%m-%dT%H:%M:%S"))
        if height + 2 < sync["to_height"] or age_s > FRESH_S:
            raise NoAnswer(
                f"it is at height {height} of {sync['to_height']} on {head['chain_id']}, and its newest header is {age_s:.0f} s old; "
                "a node that stands still has no peers, or is too old a release for this chain"
            )
        return {"address": node.ask("state.AccountAddress"), "chain": head["chain_id"], "utia": int(node.ask("state.Balance")["amount"])}

    return node.insist(read)


# ---- levelling ----


def payments(balances: dict[str, int], own: str) -> dict[str, int]:
    """Raises the poorest accounts to the level that this one then has. One that lacks less than a tenth of it gets nothing."""
    total, count = balances[own], 1
    for utia in sorted(utia for account, utia in balances.items() if account != own):
        if utia < total // count:
            total, count = total + utia, count + 1
    share = total // count
    return {account: share - utia for account, utia in balances.items() if share - utia >= max(share // 10, LEAST_UTIA)}


def transfer(node: Node, to: str, utia: int) -> int:
    """Returns the height at which it has landed. It is never repeated."""
    try:
        answer = node.ask("state.Transfer", to, str(utia), FEE, timeout_s=TRANSFER_S)
        if answer.get("code") or not int(answer.get("height", 0)):
            raise NoAnswer(f"its answer is {answer}")
    except NoAnswer as why:
        sys.exit(
            f"The light node has not confirmed the transfer of {utia} utia to {to}: {why}. Run the playbook again; it pays nothing twice."
        )
    return int(answer["height"])


def balances_after(node: Node, height: int, accounts: list[str]) -> dict[str, int]:
    def read() -> dict[str, int]:
        if int(node.ask("header.LocalHead")["header"]["height"]) <= height:  # a header proves the balances before its block
            raise NoAnswer(f"it has no header after {height}")
        return {account: int(node.ask("state.BalanceForAddress", account)["amount"]) for account in accounts}

    return node.insist(read)


def level(node: Node, accounts: list[str]) -> dict[str, Any]:
    own = address(node)
    accounts = [own, *accounts]
    paid: dict[str, int] = {}
    with node.token_file.open() as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # an interrupted playbook may have left its run of this script
        balances = balances_after(node, 0, accounts)
        if payments(balances, own):
            height = transfer(node, own, 1)
            paid = payments(balances_after(node, height, accounts), own)
            for account, utia in paid.items():
                height = transfer(node, account, utia)
            balances = balances_after(node, height, accounts)
    return {"paid": paid, "balances": balances}


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("--port", type=int, default=26658)
    parser.add_argument("--token-file", type=Path, default=Path("/var/lib/dsdn-celestia/token.write"))
    parser.add_argument("action", choices=["address", "synced", "level"])
    parser.add_argument("seconds", type=int)
    parser.add_argument("accounts", nargs="*")
    given = parser.parse_args()
    node = Node(given.port, given.token_file, given.seconds)
    actions: dict[str, Callable[[], object]] = {
        "address": lambda: address(node),
        "synced": lambda: synced(node),
        "level": lambda: level(node, given.accounts),
    }
    print(json.dumps(actions[given.action]()))


main()
