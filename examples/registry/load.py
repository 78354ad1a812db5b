"""Imports accounts.csv and blocks.csv from the registry's old database. It can be repeated after any failure.

usage: load.py URL
"""

import csv
import sys
from datetime import datetime
from itertools import batched
from pathlib import Path
from typing import Any

from dsdn.ledger import Key, Ledger, connect

EVENTS_PER_TRANSACTION = 1000


def rows_of(name: str) -> list[dict[str, str]]:
    with open(name, newline="", encoding="utf-8-sig") as file:
        return list(csv.DictReader(file))


def account_of(row: dict[str, str]) -> dict[str, Any]:
    return {"type": "AccountOpened", "payload": {"id": int(row["id"]), "key": row["key"]}}


def block_of(row: dict[str, str]) -> dict[str, Any]:
    numbers = {name: int(row[name]) for name in ("first", "to", "quantity", "facility", "vintage")}
    expires_ms = 1000 * int(datetime.fromisoformat(row["expires"]).timestamp())
    return {"type": "Imported", "payload": {**numbers, "source": row["source"], "expires": expires_ms}}


def load(ledger: Ledger, issuer: Key, name: str, events: list[dict[str, Any]]) -> None:
    """Each part has a reference, so it counts once. One key's transactions keep their order."""
    parts = batched(events, EVENTS_PER_TRANSACTION, strict=False)
    calls = [ledger.send_async(issuer, list(part), reference=f"import of {name}, part {i}") for i, part in enumerate(parts)]
    repeated = sum(call.result().repeated for call in calls)
    print(f"{len(events)} {name} in {len(calls)} transactions, of which the ledger had {repeated} already")


def main(url: str) -> None:
    ledger = connect(url, token=Path("api.token").read_text())
    issuer = Key.from_seed(Path("issuer.key").read_text().strip())
    load(ledger, issuer, "accounts", [account_of(row) for row in rows_of("accounts.csv")])
    load(ledger, issuer, "blocks", [block_of(row) for row in rows_of("blocks.csv")])


if __name__ == "__main__":
    main(*sys.argv[1:])
