"""same_history.py EXPORT.sqlite SCHEMA [NAME=NUMBER... | any]: fails unless the mirror's history is that of the export.

It compares every column of every row.  The mirror has these names of enumerations where the export has numbers.
"""

import json
import os
import sqlite3
import subprocess
import sys
from decimal import Decimal
from itertools import zip_longest

type Row = dict[str, object]

export, schema = sqlite3.connect(sys.argv[1]), sys.argv[2]
export.row_factory = sqlite3.Row
any_name = sys.argv[3:] == ["any"]
numbers = dict(pair.split("=") for pair in sys.argv[3:] if not any_name)


def plain(value: object) -> object:
    """Makes numbers, digits and names comparable."""
    match value:
        case dict():
            return {key: plain(member) for key, member in value.items()}
        case list():
            return [plain(item) for item in value]
        case None:
            return None
        case Decimal():
            return f"{value:f}"
    return numbers.get(str(value), str(value))


def agree(want: object, have: object) -> bool:
    """With the argument `any`, any name may stand for a number."""
    if isinstance(want, dict) and isinstance(have, dict):
        return want.keys() == have.keys() and all(agree(want[key], have[key]) for key in want)
    if isinstance(want, list) and isinstance(have, list):
        return len(want) == len(have) and all(map(agree, want, have, strict=True))
    return want == have or (any_name and str(want).isdigit() and str(have)[:1].isalpha() and have is not None)


def exported(table: str, order: str) -> list[Row]:
    rows = [dict(row) for row in export.execute(f"SELECT * FROM {table} ORDER BY {order}")]
    for row in rows:
        if table == "events":
            row["payload"] = json.loads(row["payload"])
        else:  # only SQLite needs floats
            del row["units_real"]
            row["amount"] = row["tokens"]
        row["time"] = row["time_ms"]
    return rows


def mirrored(table: str, order: str) -> list[Row]:
    query = f"""SELECT to_jsonb(t) || jsonb_build_object('time', (extract(epoch FROM time) * 1000)::bigint)
                FROM {schema}.dsdn_{table} t ORDER BY {order}"""
    lines = subprocess.check_output([os.environ["PSQL"], "-XAtc", query]).splitlines()
    return [json.loads(line, parse_float=Decimal) for line in lines]


for table, order in ("events", "seq, bundle, event"), ("movements", "id"):
    for want, have in zip_longest(exported(table, order), mirrored(table, order)):
        if not agree(plain(want), plain(have)):
            sys.exit(f"{table}: the export has {want}, and the mirror {have}")
