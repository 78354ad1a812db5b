"""Compares a ledger's pages, streams and watchers with a model.  Usage: queries.py LEDGER_URL DEVNET_URL"""

import contextlib
import json
import os
import random
import sys
from pathlib import Path

import rival
from dsdn.ledger import Key, LedgerError, connect

url, devnet = sys.argv[1:]
seed = int(os.environ.get("DSDN_SEED", 1))
print("seed", seed, flush=True)
rng = random.Random(seed)
ledger, key = connect(url, timeout=int(os.environ.get("DSDN_PATIENCE", 120))), Key.generate()

VALUES = {
    "price": [-(2**63), -9, -1, 0, 16, 1700000000000000, 0x1700000000000000, 2**63 - 1],
    "number": [0, 2, 10],
    "owner": ["00" * 32, "00" * 31 + "01", "00" * 8 + "ff" * 24, "ff" * 32],  # an index mixes the first three
    "gain": [-(2**63), -2, 0, 3, 100],
    "label": ["", "a", "a/b %", '","row":', "\uffe0", "\U0001f600"],
}
ORDERS = {None: ["price", "number"], "by_price": ["price", "number"], "by_owner": ["owner", "gain", "price", "number"]}
model = {}


def plain(row):
    return {"label": "", **row, "price": int(row["price"]), "gain": int(row["gain"])}


def key_of(row):
    return row["price"], row["number"]


def random_selection(index):
    columns = ORDERS[index]
    length = rng.choice([0, 0, 1, 1, 1, 2, len(columns) - 1])
    bounds = {name: rng.choice(VALUES[columns[length]]) for name in ("from_", "to") if length < len(columns) and rng.random() < 0.5}
    selection = {"index": index, "prefix": [rng.choice(VALUES[name]) for name in columns[:length]], **bounds}
    return selection if index or length or bounds else random_selection(index)


def expected(selection):
    prefix = selection["prefix"]
    low, high = (prefix + [selection[name]] if name in selection else prefix for name in ("from_", "to"))
    ranked = sorted(([row[name] for name in ORDERS[selection["index"]]], row) for row in model.values())
    return [row for values, row in ranked if low <= values[: len(low)] and values[: len(high)] <= high]


def change():
    """One transaction, in which rows can come and go several times."""
    events = []
    for _ in range(25):
        row = {name: rng.choice(values) for name, values in VALUES.items()}
        if rng.random() < 0.25:
            events.append({"type": "Withdrawn", "payload": {"price": row["price"], "number": row["number"]}})
            model.pop(key_of(row), None)
        else:
            events.append({"type": "Offered", "payload": row | {"count": 1}})
            model[key_of(row)] = row if "by_label" in ORDERS else row | {"label": ""}
    with contextlib.suppress(LedgerError):  # some of them withdraw nothing
        ledger.send(key, events, atomic=False)


def check_pages(selection):
    page = ledger.page("offer", **selection, limit=2)
    rows = list(map(plain, page.rows))
    while page.after is not None:
        page = ledger.page("offer", **selection, limit=3, after=page.after)
        assert page.rows
        rows += map(plain, page.rows)
    assert sorted(rows, key=key_of) == sorted(expected(selection), key=key_of), selection
    ranged = ORDERS[selection["index"]][len(selection["prefix"]) :]
    if ranged and ranged[0] != "owner":
        assert [row[ranged[0]] for row in rows] == [row[ranged[0]] for row in expected(selection)], selection


class Subscriber:
    """It connects anew for each message, so the server cannot know its rows."""

    def __init__(self, selection):
        self.selection = selection
        self.cursor = ledger.page("offer", limit=1).cursor
        self.rows = {ledger.prove("offer", key_of(row))["key"]: row for row in expected(selection)}
        self.watcher = ledger.watch("offer", **selection)
        self.watched = next(self.watcher)

    def apply(self, message):
        before = set(self.rows)
        assert not message["events"]
        for entry in message["changes"]:
            if entry["row"]:
                self.rows[entry["key"]] = plain(entry["row"])
            else:
                assert entry["key"] in before, entry
                assert entry.get("left", False) == (key_of(self.rows.pop(entry["key"])) in model), entry

    def check(self, cursor):
        while self.cursor != cursor:
            message = next(ledger.subscribe(cursor=self.cursor, table="offer", **self.selection))
            self.apply(message)
            self.cursor = message["cursor"]
        assert sorted(self.rows.values(), key=key_of) == sorted(expected(self.selection), key=key_of), self.selection
        while list(map(plain, self.watched)) != expected(self.selection):
            self.watched = next(self.watcher)


def check_all():
    cursor = ledger.page("offer", limit=1).cursor
    for subscriber in subscribers:
        subscriber.check(cursor)
    for index in 8 * list(ORDERS):
        check_pages(random_selection(index))


def rounds():
    subscribers.extend(Subscriber(random_selection(index)) for index in 5 * list(ORDERS))
    for _ in range(4):
        change()
        check_all()


def failed_deadline(kept):
    streams = ledger.subscribe(), ledger.subscribe(table="offer", prefix=5)
    ledger.send(key, {"type": "Doomed", "payload": {"subject": 7}})
    rival.call(devnet, "devnet.Produce", 2)
    for _ in range(2):
        change()
        check_all()
    for messages in streams:
        (failed,) = next(message["failed_deadlines"] for message in messages if message["failed_deadlines"])
        assert failed.items() >= {"name": "doom", "clock": 2, "code": "TRAPPED", "subject": "07" + "00" * 71, "kept": kept}.items(), failed


def fails(code, call):
    try:
        call()
    except LedgerError as error:
        assert error.code == code, error
    else:
        raise AssertionError(f"no {code}")


def refusals():
    for wrong in {"prefix": "x"}, {"prefix": 2**63}, {"prefix": [1, 2, 3]}, {"prefix": [1, 2], "to": 1}, {"from_": [1, 2]}:
        fails("PARAMETER", lambda wrong=wrong: ledger.page("offer", **wrong))
        fails("PARAMETER", ledger.subscribe(table="offer", **wrong).__next__)
    fails("PARAMETER", lambda: ledger.page("offer", prefix=1, after="2/0"))
    fails("PARAMETER", lambda: ledger.page("offer", index="by_owner", after="2/0"))
    fails("PARAMETER", ledger.subscribe(index="by_owner").__next__)
    fails("PARAMETER", ledger.subscribe(table="nonce").__next__)
    fails("INVALID", lambda: ledger.rows("offer", index="by_owner", prefix=None))
    fails("NOT_FOUND", lambda: ledger.rows("offer", index="by_label"))
    fails("NOT_FOUND", lambda: ledger.page("offer", index="by_label"))


def upgrade():
    """The script kills the sequencer, and starts it with rules 2."""
    messages = ledger.subscribe()
    print("ready for the upgrade", flush=True)
    next(message for message in messages if message["rules"] == 2)
    ORDERS["by_label"] = ["label", "price", "number"]
    fails("CURSOR_GONE", lambda: list(ledger.subscribe(cursor="0", table="offer", index="by_label")))


def rollback():
    """The transaction comes again in a later batch."""
    head, messages = ledger.row("head", 0), ledger.subscribe(table="offer", index="by_owner")
    change()
    undone = next(messages)
    rival.roll_back(devnet, head)
    assert next(messages)["type"] == "rollback"
    assert next(message["changes"] for message in messages if message["changes"]) == undone["changes"]
    check_all()


def in_javascript(selection):
    bounds = {name.rstrip("_"): str(value) for name, value in selection.items() if value is not None}
    return bounds | {"prefix": list(map(str, selection["prefix"]))}


subscribers = []
assert ledger.schema["tables"][0]["indexes"] == [
    {"name": "by_owner", "columns": ["owner", "gain"]},
    {"name": "by_price", "columns": ["price"]},
]
refusals()
rounds()
failed_deadline(kept=False)
upgrade()
rollback()
rounds()
failed_deadline(kept=True)
for row in model.values():
    assert plain(ledger.row("offer", key_of(row))) == row
assert ledger.prove("offer", [-9, 0])["key"] == ledger.prove("offer", ["fffffffffffffff7", 0])["key"] == "fffffffffffffff7/0"
Path("cases.json").write_text(json.dumps([[in_javascript(each.selection), each.watched] for each in subscribers]))
