"""The senders of test_ledger_pool.sh.  Usage: client.py flood|oversize|large|pay|over-daily-cost URL"""

import json
import sys
import time
import urllib.request
from collections import Counter
from pathlib import Path
from typing import Any

from dsdn.ledger import Key, LedgerError, Transaction, connect

URL = sys.argv[2]
LEDGER = connect(URL)
ENDLESS = {"type": "Spun", "payload": {"turns": 4_000_000_000}}
PAYMENT = {"type": "Paid", "payload": {"payer": 1, "payee": 2, "amount": 1}}


def call(path: str, body: bytes | None = None) -> Any:
    with urllib.request.urlopen(URL + path, body) as response:
        return json.load(response)


def batch_of(transaction: Transaction) -> int:
    for _ in range(3000):
        try:
            return int(call(f"/transaction/{transaction.id}")["sequence"])
        except OSError:
            time.sleep(0.1)
    raise TimeoutError(transaction.id)


def submit(transactions: list[Transaction]) -> None:
    answer = call("/bundles", b"".join(t.bytes for t in transactions))
    assert not answer["refused"], answer["refused"][0]


def key_of(name: str) -> Key:
    return Key.from_seed(Path(f"{name}.key").read_text())


def flood() -> None:
    """With --batch-fuel 20000000, strangers get five endless events into a batch, and those who came later pass them."""
    strangers = [LEDGER.sign(Key.generate(), ENDLESS, nonce=1) for _ in range(20)]
    members = [LEDGER.sign(key_of(name), PAYMENT, nonce=2) for name in ("app", "user")]
    submit(strangers + members)
    batches = Counter(map(batch_of, strangers))
    assert max(batches.values()) <= 5, batches
    assert max(map(batch_of, members)) < max(batches), batches


def oversize() -> None:
    try:
        LEDGER.send(Key.generate(), [ENDLESS] * 1000)
    except LedgerError as refusal:
        if refusal.code == "TOO_LARGE":
            return
    sys.exit("one transaction may use more than a batch has")


def large() -> None:
    """A batch and a state for which the stream's message, the invariant and the root are made on another thread."""
    ids = range(100, 9100)
    changes = LEDGER.subscribe(cursor=call("/ledger")["cursor"])
    opened = LEDGER.sign(key_of("app"), [{"type": "Opened", "payload": {"id": i}} for i in ids], nonce=3, atomic=False)
    submit([opened])
    while not (proved := call(f"/row/purse?key={ids[-1]}&proof=true"))["row"]:
        assert proved["proof"], proved
        time.sleep(0.005)
    message = next(message for message in changes if message["events"])
    assert len(message["events"]) == len(message["changes"]) == len(ids) and message["next"] <= proved["next"]


def pay() -> None:
    """More than the pool keeps in memory.  Sending the first again is harmless."""
    key = key_of("app")
    payments = [LEDGER.sign(key, PAYMENT, nonce=2 + i) for i in range(17_000)]
    for first in range(0, len(payments), 1000):
        submit(payments[first : first + 1000])
    batch_of(payments[-1])
    submit(payments[:1])


def over_daily_cost() -> None:
    """The test would end before this timeout."""
    try:
        connect(URL, timeout=36000).send(key_of("user"), PAYMENT)
    except LedgerError as refusal:
        if (refusal.code, refusal.outcome) == ("POOL_FULL", "refused"):
            return
    sys.exit("the daily cost is not reported as a refusal")


{"over-daily-cost": over_daily_cost, "flood": flood, "oversize": oversize, "large": large, "pay": pay}[sys.argv[1]]()
