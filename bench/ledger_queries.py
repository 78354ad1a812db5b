"""The load of bench/ledger-queries.  Usage: ledger_queries.py URL SEQUENCER_PID KEY_FILE ROWS"""

import hashlib
import random
import socket
import statistics
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from dsdn.ledger import Key, Ledger, connect

PAGE = 20  # rows of each owner
EVENTS = 500  # of a transaction
ROUNDS, QUERIES = 9, 200


def owner(number: int) -> str:
    return hashlib.sha256(str(number).encode()).hexdigest()


def give_rows(ledger: Ledger, key: Key, owners: range, gain: int = 0) -> None:
    payloads = ({"price": i, "number": 0, "count": PAGE, "owner": owner(i), "gain": gain, "label": ""} for i in owners)
    ledger.send(key, [{"type": "Offered", "payload": payload} for payload in payloads], atomic=False)


def processor_ns(pid: str) -> int:
    return int(Path(f"/proc/{pid}/schedstat").read_text().split()[0])


def measure(url: str, pid: str, owners: int) -> float:
    """Microseconds of the server's processor time for a random owner's page.  Requests are pipelined, so that its idle work counts little."""
    paths = (f"/rows/offer?index=by_owner&prefix={owner(random.randrange(owners))}" for _ in range(QUERIES))
    requests = "\r\n".join(f"GET {path} HTTP/1.1\r\nHost: ledger\r\n" for path in paths) + "Connection: close\r\n\r\n"
    with socket.create_connection(("127.0.0.1", int(url.rpartition(":")[2]))) as connection:
        before = processor_ns(pid)
        connection.sendall(requests.encode())
        answers = connection.makefile("rb").read()
        used = processor_ns(pid) - before
    if answers.count(b'"row":{') != QUERIES * PAGE:
        sys.exit("an owner lacks rows")
    return used / QUERIES / 1000


def main(url: str, pid: str, key: Key, rows_max: int) -> None:
    ledger, owners, costs = connect(url), 0, []
    for rows in 10_000, rows_max:
        with ThreadPoolExecutor(10) as pool:
            list(pool.map(lambda first: give_rows(ledger, key, range(first, first + EVENTS)), range(owners, rows // PAGE, EVENTS)))
        owners = rows // PAGE
        rounds = []
        for gain in range(ROUNDS):
            give_rows(ledger, key, range(1), gain + 1)  # so that work after each batch counts too
            rounds.append(measure(url, pid, owners))
        used = statistics.median(rounds)
        print(f"Among {rows:,} rows | CPU time of a request = {used:.0f} µs", flush=True)
        costs.append(used)
    if costs[1] > 2 * costs[0]:
        print("missed: a request should cost at most twice as much in the large table")
        sys.exit(3)


main(sys.argv[1], sys.argv[2], Key.from_seed(Path(sys.argv[3]).read_text()), int(sys.argv[4]))
