"""The load of bench/ledger-sequencer.  Usage: ledger_load.py URL SEQUENCER_PID TRANSACTIONS"""

import json
import os
import sys
import time
import urllib.error
import urllib.request
from pathlib import Path

from dsdn.ledger import Key, Ledger, connect

AUTHORS = 1000  # a request has one transaction of each
PAUSE_S = 0.05


def processor_seconds(pid: str) -> float:
    user, system = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:13]
    return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")


def submit(url: str, transactions: list[bytes]) -> None:
    while transactions:
        try:
            response = urllib.request.urlopen(url + "/bundles", b"".join(transactions))
        except urllib.error.HTTPError as refusal:
            response = refusal
        refused = json.load(response)["refused"]
        if any(item["code"] != "POOL_FULL" for item in refused):
            sys.exit(f"refused: {refused[0]}")
        transactions = [transactions[item["index"]] for item in refused]
        time.sleep(PAUSE_S if refused else 0)


def sign(ledger: Ledger, count: int) -> list[bytes]:
    keys = [Key.generate() for _ in range(AUTHORS)]
    events = ({"type": "TicketIssued", "payload": {"seat": seat, "valid_s": 86400}} for seat in range(count))
    return [ledger.sign(keys[i % AUTHORS], event, nonce=1 + i // AUTHORS).bytes for i, event in enumerate(events)]


def applied(ledger: Ledger) -> int:
    row = ledger.row("outcome_count", [0, 0])
    return int(row["count"]) if row else 0


def main(url: str, pid: str, count: int) -> None:
    ledger = connect(url)
    transactions = sign(ledger, count)
    goal, begun, used = applied(ledger) + count, time.monotonic(), processor_seconds(pid)
    for first in range(0, count, AUTHORS):
        submit(url, transactions[first : first + AUTHORS])
    while applied(ledger) < goal:
        time.sleep(PAUSE_S)
    elapsed, used = time.monotonic() - begun, processor_seconds(pid) - used
    print(f"{count} transactions in {elapsed:.1f} s: {count / elapsed:.0f} a second, {1e6 * used / count:.0f} µs of processor time each")


main(sys.argv[1], sys.argv[2], int(sys.argv[3]))
