"""Preconfirmations over HTTP, without a client that would hide the lines.  Usage: open_batch.py PART URL"""

import json
import os
import signal
import socket
import sys
import time
import urllib.error
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from dsdn.ledger import Key, connect

Json = dict[str, Any]
url = sys.argv[2]
patience = int(os.environ.get("DSDN_PATIENCE", "120"))
ledger, key = connect(url, timeout=patience), Key("07" * 32)
stored = Path("stored.json")


def written(nonce: int, topic: str = "a", valid_until: int = 0) -> bytes:
    event = {"type": "Written", "payload": {"topic": topic, "number": 0, "add": 1}}
    return ledger.sign(key, event, nonce=nonce, valid_until=valid_until).bytes


def get(path: str) -> Json:
    try:
        response = urllib.request.urlopen(url + path, timeout=patience)
    except urllib.error.HTTPError as refusal:
        response = refusal
    answer: Json = json.load(response)
    if "preconfirmed" in answer:
        assert json.loads(response.headers["x-dsdn-state"])["preconfirmed"] == answer["preconfirmed"]
    return answer


def submit(body: bytes, query: str = "wait=preconfirmed") -> Iterator[Json]:
    response = urllib.request.urlopen(f"{url}/transactions?{query}", body, timeout=patience)
    return (line for line in map(json.loads, response) if "type" not in line)


def states(lines: list[Json]) -> list[str]:
    return [" ".join(line[name] for name in ("state", "code") if name in line) for line in lines]


def without_the_option() -> None:
    [line] = submit(written(1))
    assert line["state"] == "final" and "preconfirmation" not in line, line
    answer = get("/row/note?key=a/0&state=preconfirmed")
    assert (answer["preconfirmed"], answer["no_preconfirmations"], answer["row"]["count"]) == (None, "NO_STANDBY", "1")


def check_reads(sequence: int) -> None:
    early, late = get("/row/note?key=a/0&state=preconfirmed"), get("/row/note?key=a/0")
    assert (early["row"]["count"], early["preconfirmed"]) == ("4", {"sequence": sequence, "bundles": 4}), early
    assert (late["row"]["count"], late["preconfirmed"], late["next"]) == ("1", None, sequence), late
    assert [entry["row"]["count"] for entry in get("/rows/note?state=preconfirmed")["rows"]] == ["4"]
    assert get("/status")["preconfirmations"]["open"] == 4


def first() -> None:
    """The batch stays open.  The last transaction expires in it."""
    erased = ledger.sign(key, {"type": "Erased", "payload": {"topic": "absent", "number": 0}}, nonce=3).bytes
    body = written(2) + erased + written(4)
    lines = list(submit(body))
    while True:  # on a slow machine it can expire before it arrives
        valid_until = get("/ledger")["now_ms"] + 1000
        last = next(submit(written(5, valid_until=valid_until)))
        if last.get("code") != "EXPIRED":
            break
    body, lines = body + written(5, valid_until=valid_until), [*lines, last]
    assert states(lines) == ["preconfirmed", "preconfirmed NO_NOTE", "preconfirmed", "preconfirmed"], lines
    assert [line["preconfirmation"]["bundle"] for line in lines] == [0, 1, 2, 3]
    check_reads(lines[0]["sequence"])
    assert get("/row/note?key=a/0&state=soon")["code"] == "PARAMETER"
    assert get("/row/note?key=a/0&state=preconfirmed&proof=true")["code"] == "PARAMETER"
    assert list(submit(body, "wait=preconfirmed&timeout=0")) == lines
    stored.write_text(json.dumps([body.hex(), lines, valid_until]))
    Path("preconfirmations.json").write_text("".join(json.dumps(line["preconfirmation"]) + "\n" for line in lines))


def again() -> None:
    body, lines, valid_until = json.loads(stored.read_text())
    while get("/ledger")["now_ms"] <= valid_until:
        list(submit(bytes.fromhex(body), "timeout=1"))
    assert list(submit(bytes.fromhex(body))) == lines
    check_reads(lines[0]["sequence"])
    assert get(f"/nonce/{key.public_key}") == {"nonce": 1, "pending": 5}
    waiting = list(submit(bytes.fromhex(body), "preconfirm=true&timeout=1"))
    assert waiting[:4] == [line | {"waits": True} for line in lines] and states(waiting[4:]) == ["pending"] * 4, waiting


def kept() -> None:
    body, lines, _ = json.loads(stored.read_text())
    finals = {line["id"]: line for line in submit(bytes.fromhex(body), "wait=final")}
    for line in lines:
        final = finals[line["id"]]
        assert all(final.get(name) == line.get(name) for name in ("sequence", "bundle", "rejected_events", "code")), final
        assert 0 < final["included_height"] <= line["preconfirmation"]["by_height"], final
    assert get("/row/note?key=a/0")["row"]["count"] == "4"


def both_lines() -> None:
    lines = list(submit(written(6), "preconfirm=true"))
    assert states(lines) == ["preconfirmed", "final"] and lines[0]["waits"], lines


def repetition() -> None:
    """While the batch is open, it gets the promise for the first one, whatever its nonce.  Other events get none."""
    payer = Key.generate()

    def paid(nonce: int, add: int = 1, valid_until: int = 0) -> bytes:
        event = {"type": "Written", "payload": {"topic": "once", "number": 0, "add": add}}
        return ledger.sign(payer, event, nonce=nonce, valid_until=valid_until, reference="order 1").bytes

    lines = [*submit(paid(1) + paid(2)), *submit(paid(3)), *submit(paid(1, valid_until=1))]
    assert len(lines) == 4 and "repeated" not in lines[0], lines
    for line in lines[1:]:
        assert line | {"id": lines[0]["id"]} == lines[0] | {"repeated": True, "original": paid(1).hex()}, line
    assert states(list(submit(paid(4, add=2), "wait=preconfirmed&timeout=1"))) == ["pending"]
    assert get("/row/note?key=once/0&state=preconfirmed")["row"]["count"] == "1"


def large_table() -> None:
    events = [{"type": "Written", "payload": {"topic": "many", "number": number, "add": 1}} for number in range(8192)]
    assert states(list(submit(ledger.sign(key, events, nonce=7, atomic=False).bytes, "wait=included"))) == ["final"]
    assert get("/rows/note?state=preconfirmed&limit=1")["preconfirmed"] is None
    assert get("/row/note?key=many/8191&state=preconfirmed")["preconfirmed"] is not None


def silent_standby() -> None:
    """The transaction runs in the open batch, but only this host has it, so no read may show it."""
    standby = int(os.environ["STANDBY_PID"])
    os.kill(standby, signal.SIGSTOP)
    try:
        assert states(list(submit(written(8, "alone"), "wait=preconfirmed&timeout=0"))) == ["pending"]
        with socket.create_connection(("127.0.0.1", int(url.rpartition(":")[2]))) as impatient:
            impatient.sendall(b"GET /row/note?key=alone/0&state=preconfirmed HTTP/1.1\r\nHost: ledger\r\n\r\n")
        answer = get("/row/note?key=alone/0&state=preconfirmed")
        assert (answer["row"], answer["preconfirmed"], answer["no_preconfirmations"]) == (None, None, "STANDBY_SILENT"), answer
    finally:
        os.kill(standby, signal.SIGCONT)
    while (answer := get("/row/note?key=alone/0&state=preconfirmed"))["row"] is None:
        time.sleep(0.05)
    assert answer["preconfirmed"] is not None, answer


{part.__name__: part for part in (without_the_option, first, again, kept, both_lines, repetition, large_table, silent_standby)}[
    sys.argv[1]
]()
