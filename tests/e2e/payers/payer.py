"""A back end of test_ledger_exactly_once.sh, which may be killed at any time.  Usage: payer.py in-order|stored URL...

payer.mjs does the same.  Each transaction adds a random tag to a note, so the audit can tell it from all others.
"""

import itertools
import json
import os
import random
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from dsdn.ledger import Key, LedgerError, connect

NAME, WORKERS = "python", 70
ledger = connect(sys.argv[2:], timeout=int(os.environ.get("DSDN_PATIENCE", 120)))
key, shared = (Key.from_seed(Path(f"{name}.key").read_text()) for name in (NAME, "shared"))


def written(topic, number, add):
    return {"type": "Written", "payload": {"topic": topic, "number": number, "add": add}}


def in_order():
    calls = [ledger.send_async(key, written(f"order {NAME}", number, 1)) for number in range(150)]
    while not Path("lost").exists():
        time.sleep(0.02)
    calls += [ledger.send_async(key, written(f"order {NAME}", number, 1)) for number in range(150, 160)]
    for call in calls:
        call.result()


def record(**entry):
    with open(f"{NAME}.journal", "a") as journal:
        journal.write(json.dumps(entry) + "\n")


def answer_to(stored):
    while True:
        try:
            return {"answer": "applied", "sequence": ledger.submit(stored).sequence}
        except LedgerError as failure:
            if failure.outcome in ("rejected", "never"):
                return {"answer": failure.outcome}
            print(failure, flush=True)
            time.sleep(0.1)


def pay(number, entry=None):
    """Some payments break a rule, and some are held back until they have expired."""
    is_held_back = not entry and number % 50 == 3
    while not entry or entry.get("answer") not in ("applied", "rejected"):
        if not entry or "answer" in entry:
            tag = random.getrandbits(48)
            events = [written(NAME, number, tag), *[{"type": "Erased", "payload": {"topic": "absent", "number": 0}}] * (number % 7 == 0)]
            transaction = ledger.prepare(key, events, atomic=True, **({"expires_in": 1} if is_held_back else {}))
            entry = {"number": number, "tag": tag, "bytes": transaction.bytes.hex()}
            record(**entry)
        if is_held_back:
            time.sleep(2.1)
        is_held_back = False
        entry |= answer_to(entry["bytes"])
        record(**entry)


def send_with_shared_key():
    tag = random.getrandbits(48)
    record(tag=tag)
    record(tag=tag, answer="applied", sequence=ledger.send(shared, written("sent", 0, tag)).sequence)


def stored():
    entries = {entry["number"]: entry for entry in map(json.loads, Path(f"{NAME}.journal").read_text().splitlines()) if "number" in entry}
    numbers = itertools.count(max(entries, default=-1) + 1)

    def work(worker):
        while not Path("enough").exists():
            send_with_shared_key() if worker < 5 else pay(next(numbers))

    unfinished = [entry for entry in entries.values() if entry.get("answer") not in ("applied", "rejected")]
    with ThreadPoolExecutor(len(unfinished) + WORKERS) as threads:
        calls = [threads.submit(pay, entry["number"], entry) for entry in unfinished]
        for call in calls + [threads.submit(work, worker) for worker in range(WORKERS)]:
            call.result()


{"in-order": in_order, "stored": stored}[sys.argv[1]]()
