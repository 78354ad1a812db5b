"""Decides which differences between two outputs could break a script that reads them.

A script finds a JSON member or an SQL table by its name, so new ones are harmless.  It may find a column by its position, even from
the end, so every new column counts.  In text it looks for a line, or takes the first or the last, so new lines are harmless only between
these two.  Everything that the old output had must still be there, with the same type and value and, except in JSON, in the same order.
"""

from __future__ import annotations

import contextlib
import csv
import difflib
import hashlib
import io
import json
import re
import sqlite3
import tempfile
from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple

ABSENT = "(none)"
MISSING = object()  # a member that is not there, unlike one that is null

# These differ between two runs of one program.  Of such a member only the type is compared.
MEASURED_MEMBERS = {"seconds", "events_per_second", "peak_rss_bytes", "apply_cpu_seconds"}
VARYING_TEXT = [
    (re.compile(r"(?<=dsdn-replay )\d+\.\d+\.\d+"), "VERSION"),
    (re.compile(r"[\d.]+ s, \d+ events/s"), "N s, N events/s"),
]


class Difference(NamedTuple):
    place: str
    old: str
    new: str


Differences = Iterator[Difference]


def steady(text: str) -> str:
    for pattern, word in VARYING_TEXT:
        text = pattern.sub(word, text)
    return text


def shown(value: object) -> str:
    return steady(json.dumps(value, ensure_ascii=False))


def in_values(place: str, old: object, new: object) -> Differences:
    if old != new and shown(old) != shown(new):
        yield Difference(place, shown(old), shown(new))


def in_bytes(old: bytes, new: bytes) -> Differences:
    yield from in_values("bytes", hashlib.sha256(old).hexdigest(), hashlib.sha256(new).hexdigest())


def in_text(old: bytes, new: bytes) -> Differences:
    before, after = (steady(text.decode()).splitlines() for text in (old, new))
    for place, index in [("last line", -1), ("first line", 0)][: 2 if len(before) > 1 else 1]:
        ends = [lines[index] if lines else ABSENT for lines in (before, after)]
        if ends[0] != ends[1]:
            yield Difference(place, *ends)
    for kind, start, end, new_start, new_end in difflib.SequenceMatcher(None, before, after, autojunk=False).get_opcodes():
        if kind != "equal":
            for line in before[max(start, 1) : min(end, len(before) - 1)]:
                similar = difflib.get_close_matches(line, after[new_start:new_end][:20], n=1, cutoff=0.3)
                yield Difference("line", line, similar[0] if similar else ABSENT)


def type_of(value: object) -> type:
    return float if type(value) is int else type(value)


def in_members(old: Any, new: Any, path: str = "", is_measured: bool = False) -> Differences:
    place = f"member {path or '.'}"
    if new is MISSING or type_of(old) is not type_of(new) or (isinstance(old, list) and len(old) != len(new)):
        show = (lambda value: type_of(value).__name__) if is_measured else shown
        yield Difference(place, show(old), ABSENT if new is MISSING else show(new))
    elif isinstance(old, dict):
        for name, value in old.items():
            yield from in_members(value, new.get(name, MISSING), f"{path}.{name}", is_measured or name in MEASURED_MEMBERS)
    elif isinstance(old, list):
        for pair in zip(old, new):
            yield from in_members(*pair, f"{path}[]", is_measured)
    elif not is_measured:
        yield from in_values(place, old, new)


def in_json(old: bytes, new: bytes) -> Differences:
    yield from in_members(json.loads(old), json.loads(new))


def in_types(old: bytes, new: bytes) -> Differences:
    """For JSON whose values depend on the machine's speed."""
    yield from in_members(json.loads(old), json.loads(new), is_measured=True)


def in_page(old: bytes, new: bytes) -> Differences:
    """A page is for people, so it only has to be there."""
    if old and not new:
        yield Difference("bytes", "a page", ABSENT)


def in_ndjson(old: bytes, new: bytes) -> Differences:
    before, after = ([json.loads(line) for line in text.splitlines()] for text in (old, new))
    yield from in_values("rows", len(before), len(after))
    for pair in zip(before, after):
        yield from in_members(*pair)


def in_cells(place: str, old: object, new: object) -> Differences:
    """A cell may hold JSON, such as an event's payload."""
    if old != new and isinstance(old, str) and isinstance(new, str) and old.startswith(("{", "[")):
        with contextlib.suppress(ValueError):
            yield from in_members(json.loads(old), json.loads(new))
            return
    yield from in_values(place, old, new)


def in_table(old: Sequence[Sequence[Any]], new: Sequence[Sequence[Any]], table: str = "") -> Differences:
    """The first row has the columns' names."""
    if not new or any(len(row) != len(new[0]) for row in new):
        raise ValueError("the header is missing, or a row has another number of columns")
    of_table = f" of {table}" if table else ""
    yield from in_values(f"columns{of_table}", ",".join(old[0]), ",".join(new[0]))
    yield from in_values(f"rows{of_table}", len(old) - 1, len(new) - 1)
    for before, after in zip(old[1:], new[1:]):
        cells = dict(zip(new[0], after))
        for name, cell in zip(old[0], before):
            yield from in_cells(f"column {name}{of_table}", cell, cells.get(name, cell))


def in_csv(old: bytes, new: bytes) -> Differences:
    before, after = (list(csv.reader(io.StringIO(text.decode(), newline=""))) for text in (old, new))
    yield from in_table(before, after)


def tables_of(database: bytes) -> dict[str, list[Sequence[Any]]]:
    """Tables and views, each with a first row of names.  A value's type is that of SQLite, and a blob is written as in SQL."""
    with tempfile.NamedTemporaryFile() as file:
        file.write(database)
        file.flush()
        with contextlib.closing(sqlite3.connect(file.name)) as link:
            tables: dict[str, list[Sequence[Any]]] = {}
            for (name,) in link.execute("SELECT name FROM sqlite_master WHERE type IN ('table', 'view')").fetchall():
                rows = link.execute(f'SELECT * FROM "{name}"')
                tables[name] = [[column[0] for column in rows.description]]
                tables[name] += [[f"x'{cell.hex()}'" if isinstance(cell, bytes) else cell for cell in row] for row in rows]
            return tables


def in_sql(old: bytes, new: bytes) -> Differences:
    after = tables_of(new)
    for name, rows in tables_of(old).items():
        yield from in_table(rows, after[name], name) if name in after else [Difference("table", name, ABSENT)]


FORMATS: dict[str, Callable[[bytes, bytes], Differences]] = {
    "text": in_text,
    "json": in_json,
    "types": in_types,
    "ndjson": in_ndjson,
    "csv": in_csv,
    "sql": in_sql,
    "bytes": in_bytes,
    "page": in_page,
}
UNREADABLE = ValueError, csv.Error, sqlite3.Error


def differences(form: str, old: bytes, new: bytes) -> list[Difference]:
    """Raises one of UNREADABLE if the old output does not have that format."""
    try:
        return list(FORMATS[form](old, new))
    except UNREADABLE as error:
        list(FORMATS[form](old, old))
        return [Difference("format", form, str(error))]
