"""The Python client takes the names of an enumeration's values.  Usage: names.py LEDGER_URL"""

import sys
from typing import Any

from dsdn.ledger import Key, LedgerError, connect

ledger, key = connect(sys.argv[1]), Key.generate()


def metered(**reading: object) -> dict[str, Any]:
    return {"type": "Metered", "payload": {"readings": [{"plant": 2, **reading}]}}


named = metered(source="Wave Power", grade="green", shift="day")
numbered = metered(source="7", grade=2**64 - 1, shift=0)
assert ledger.sign(key, named, nonce=1) == ledger.sign(key, numbered, nonce=1)
ledger.send(key, named)
row = {"source": 7, "plant": 2, "grade": str(2**64 - 1)}
assert ledger.row("plant", ["wave power", 2]) == row
assert ledger.rows("plant", index="by_grade", prefix=["green", "wave power"]) == [row]

try:
    ledger.send(key, metered(source="coal", grade=1))
    raise AssertionError("an unknown name was sent")
except LedgerError as refusal:
    assert refusal.message == 'Metered.readings[0].source must be an integer or one of "wind", "solar", "wave power"', refusal
