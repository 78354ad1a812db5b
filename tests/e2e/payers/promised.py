"""A back end that collects preconfirmations, without a client's care: it offers each transaction to every host, whatever their states.

    promised.py stream URL...   pays until the file `enough` exists
    promised.py one URL         signs one payment, adds it to signed.tx, and prints the state of its answer after at most a second

Every answer goes to promised.journal, and every preconfirmation to preconfirmations.ndjson.
"""

import http.client
import json
import os
import random
import sys
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from dsdn.ledger import Key, Transaction, connect

WORKERS = 6
urls = sys.argv[2:]
ledger = connect(urls, timeout=int(os.environ.get("DSDN_PATIENCE", 120)))


def record(name: str, entry: dict[str, Any]) -> None:
    with open(name, "a") as file:
        file.write(json.dumps(entry) + "\n")


def prepare(key: Key) -> tuple[int, Transaction]:
    """All payments write or erase one note, so that their outcomes depend on their order."""
    tag = random.getrandbits(48)
    contested = {"topic": "contested", "number": 0}
    first = {"type": "Erased", "payload": contested} if tag % 2 else {"type": "Written", "payload": contested | {"add": 1}}
    transaction = ledger.prepare(key, [first, {"type": "Written", "payload": {"topic": "promised", "number": 0, "add": tag}}], atomic=False)
    return tag, transaction


def offer(url: str, tag: int, transaction: Transaction, patience: float) -> str:
    try:
        with urllib.request.urlopen(f"{url}/transactions?wait=preconfirmed&timeout=1", transaction.bytes, patience) as response:
            for line in map(json.loads, response):
                if "preconfirmation" in line:
                    record("preconfirmations.ndjson", line["preconfirmation"])
                if "sequence" in line:
                    record("promised.journal", {"tag": tag} | {name: line[name] for name in ("sequence", "bundle", "rejected_events")})
                if "id" in line and not line.get("waits"):
                    return line["state"]
    except (OSError, ValueError, http.client.HTTPException) as failure:
        print(url, failure, file=sys.stderr, flush=True)
    return "pending"


def work(_: int) -> None:
    key = Key.generate()
    while not Path("enough").exists():
        tag, transaction = prepare(key)
        states = set()
        while not states & {"preconfirmed", "included", "final"}:
            time.sleep(0.05)
            states = {offer(url, tag, transaction, 1.5) for url in random.sample(urls, len(urls))}
            assert "never" not in states, transaction.id


if sys.argv[1] == "one":
    number, signed = prepare(Key.generate())
    with open("signed.tx", "ab") as stored:
        stored.write(signed.bytes)
    print(offer(urls[0], number, signed, int(os.environ.get("DSDN_PATIENCE", 120))))
else:
    with ThreadPoolExecutor(WORKERS) as threads:
        list(threads.map(work, range(WORKERS)))
