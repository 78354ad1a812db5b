"""The rows that a transaction has changed, as the server's lines have them.  Usage: changed_rows.py PART URL..."""

import json
import os
import sys
import time
import urllib.request
from pathlib import Path
from typing import Any

from dsdn.ledger import Key, connect

type Json = dict[str, Any]

part, *urls = sys.argv[1:]
patience = int(os.environ.get("DSDN_PATIENCE", 120))
ledger = connect(urls, timeout=patience)
key = Key.from_seed(Path("app.key").read_text())
told_file = Path("changed_rows.json")
told: dict[str, Json] = json.loads(told_file.read_text()) if told_file.exists() else {}


def written(topic: str, add: int = 1, number: int = 0) -> Json:
    return {"type": "Written", "payload": {"topic": topic, "number": number, "add": add}}


def erased(topic: str) -> Json:
    return {"type": "Erased", "payload": {"topic": topic, "number": 0}}


def note(topic: str, count: int | None, number: int = 0) -> Json:
    row = None if count is None else {"topic": topic, "number": number, "count": str(count)}
    return {"table": "note", "key": f"{topic}/{number}", "row": row}


def rows_of(line: Json) -> Json:
    return {name: value for name, value in line.items() if name.startswith("changes")}


def submit(url: str, transactions: list[bytes], wait: str = "included") -> list[Json]:
    with urllib.request.urlopen(f"{url}/transactions?wait={wait}&timeout={patience}", b"".join(transactions), timeout=patience) as lines:
        return [line for line in map(json.loads, lines) if "id" in line and not line.get("waits")]


def get(url: str, path: str) -> Json:
    with urllib.request.urlopen(url + path, timeout=patience) as response:
        return json.load(response)


def run(cases: list[tuple[bytes, Json]], wait: str) -> None:
    """One request, so that later transactions overwrite the rows of earlier ones in the same batch."""
    lines = sorted(submit(urls[0], [signed for signed, _ in cases], wait), key=lambda line: (line["sequence"], line["bundle"]))
    assert {line["state"] == "preconfirmed" for line in lines} == {wait == "preconfirmed"}, lines
    for (signed, expected), line in zip(cases, lines, strict=True):
        assert rows_of(line) == expected, (line, expected)
        told[signed.hex()] = expected
    told_file.write_text(json.dumps(told))


def cases(topic: str) -> list[tuple[bytes, Json]]:
    first, second, many = topic + "1", topic + "2", topic + "3"
    table: list[tuple[list[Json], bool, list[Json]]] = [
        ([written(first, 5)], False, [note(first, 5)]),
        ([written(second), written(first), written(second)], True, [note(second, 2), note(first, 6)]),
        ([written(first), erased("absent")], True, []),
        ([written(first), erased("absent")], False, [note(first, 7)]),
        ([written(first, 0), written("passing"), erased("passing")], True, []),
        ([erased(first), written(first, 7), erased(second)], False, [note(second, None)]),
        ([written(many, 1, n) for n in range(100)], True, [note(many, 1, n) for n in range(100)]),
    ]
    all_cases = [(ledger.prepare(key, events, atomic=atomic).bytes, {"changes": rows}) for events, atomic, rows in table]
    too_many = ledger.prepare(key, [written(many, 1, n) for n in reversed(range(101))]).bytes
    kept = [note(many, 1 + (n < 100), n) for n in reversed(range(1, 101))]
    return [*all_cases, (too_many, {"changes": kept, "changes_truncated": True})]


def referenced(topic: str) -> bytes:
    """Each call signs anew."""
    return ledger.prepare(key, written(topic), reference="serial of " + topic).bytes


def run_with_reference(topic: str, wait: str) -> None:
    run(
        [(referenced(topic), {"changes": [note(topic, 1)]}), (ledger.prepare(key, written(topic)).bytes, {"changes": [note(topic, 2)]})],
        wait,
    )
    Path(topic + ".tx").write_bytes(repetition := referenced(topic))
    (line,) = submit(urls[0], [repetition], wait)
    assert line["repeated"] and line["changes"] == [note(topic, 1)], line


def included() -> None:
    run(cases("rows"), "included")
    run_with_reference("serial", "included")


def promised() -> None:
    """Celestia takes no batch."""
    run(cases("early"), "preconfirmed")
    run_with_reference("ticket", "preconfirmed")


def promised_again() -> None:
    """The sequencer has run its journal again."""
    for signed, expected in told.items():
        (line,) = submit(urls[0], [bytes.fromhex(signed)], "preconfirmed")
        assert rows_of(line) == expected, (line, expected)
    assert line["state"] == "preconfirmed", line


def remembered() -> None:
    """The last server says what the first one did."""
    url, end = urls[-1], time.monotonic() + patience
    last = max(line["sequence"] for line in submit(urls[0], [bytes.fromhex(signed) for signed in told], "final"))
    while get(url, "/ledger")["final"] <= last and time.monotonic() < end:
        time.sleep(0.05)
    for signed, expected in told.items():
        (line,) = submit(url, [bytes.fromhex(signed)], "final")
        assert line["state"] == "final" and rows_of(line) == expected, (line, expected)
        assert rows_of(get(url, "/transaction/" + line["id"])) == expected
    for repetition in Path().glob("*.tx"):
        expected = {"changes": [note(repetition.stem, 1)]}
        (line,) = submit(url, [repetition.read_bytes()])
        assert line["repeated"] and rows_of(line) == expected, line
        assert rows_of(get(url, f"/reference/{key.public_key}/{repetition.read_bytes()[-32:].hex()}")) == expected


def crowded() -> None:
    """The rows of one request are more than a response holds in memory."""
    signed, expected = max(told.items(), key=lambda item: len(item[1]["changes"]))
    lines = submit(urls[0], [bytes.fromhex(signed)] * 1500)
    assert len(lines) == 1500 and all(rows_of(line) == expected for line in lines)


{each.__name__: each for each in (included, promised, promised_again, remembered, crowded)}[part]()
