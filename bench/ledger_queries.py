"""The load of bench/ledger-queries.  Usage: ledger_queries.py URL SEQUENCER_PID KEY_FILE"""

import hashlib
import http.client
import json
import random
import statistics
import sys
import time
from pathlib import Path

from dsdn.ledger import Key, Ledger, connect

PAGE = 20  # rows of each owner
EVENTS = 500  # of a transaction
ROUNDS, QUERIES = 9, 200


def owner(number: int) -> str:
    return hashlib.sha256(str(number).encode()).hexdigest()


def give_rows(ledger: Ledger, key: Key, owners: range, gain: int = 0) -> None:
    payloads = ({"price": i, "number": 0, "count": PAGE, "owner": owner(i), "gain": gain, "label": ""} for i in owners)
    ledger.send(key, [{"type": "Offered", "payload": payload} for payload in payloads])


def processor_ns(pid: str) -> int:
    return int(Path(f"/proc/{pid}/schedstat").read_text().split()[0])


def measure(url: str, pid: str, owners: int) -> tuple[float, float]:
    """Microseconds for a random owner's page: of the server's processor time, and until the answer is there."""
    connection = http.client.HTTPConnection(url.removeprefix("http://"))
    waits, used = [], processor_ns(pid)
    for _ in range(QUERIES):
        begun = time.monotonic_ns()
        connection.request("GET", f"/rows/offer?index=by_owner&prefix={owner(random.randrange(owners))}")
        body = connection.getresponse().read()
        waits.append(time.monotonic_ns() - begun)
        if len(json.loads(body)["rows"]) != PAGE:
            sys.exit("an owner lacks rows")
    return (processor_ns(pid) - used) / QUERIES / 1000, statistics.median(waits) / 1000


def main(url: str, pid: str, key: Key) -> None:
    ledger, owners, costs = connect(url), 0, []
    for rows in 10_000, 1_000_000:
        while owners * PAGE < rows:
            give_rows(ledger, key, range(owners, owners + EVENTS))
            owners += EVENTS
        rounds = []
        for gain in range(ROUNDS):
            give_rows(ledger, key, range(1), gain + 1)  # so that work after each batch counts too
            rounds.append(measure(url, pid, owners))
        used, waited = map(statistics.median, zip(*rounds))
        print(f"{rows} rows: {used:.0f} µs of processor time, answered in {waited:.0f} µs", flush=True)
        costs.append(used)
    print(f"ratio {costs[1] / costs[0]:.2f}")
    sys.exit(costs[1] > 2 * costs[0])


main(sys.argv[1], sys.argv[2], Key.from_seed(Path(sys.argv[3]).read_text()))
