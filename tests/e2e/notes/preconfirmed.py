"""Preconfirmations in the Python client.  Usage: preconfirmed.py lies|kept|lapsed URL"""

import json
import os
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

from dsdn._ledger_connections import Exchange
from dsdn.ledger import Key, LedgerError, connect

part, url = sys.argv[1:]
patience, key = int(os.environ.get("DSDN_PATIENCE", 120)), Key.generate()
EARLY, AHEAD, NOTE = {"wait": "preconfirmed"}, {"state": "preconfirmed"}, [f"py {part}", 0]
ABSENT = {"type": "Erased", "payload": {"topic": "absent", "number": 0}}


def written(add=1):
    return {"type": "Written", "payload": {"topic": NOTE[0], "number": 0, "add": add}}


def fails(code, function, *arguments, **options):
    try:
        function(*arguments, **options)
    except LedgerError as error:
        assert error.code == code, (error, arguments)
        return error
    raise AssertionError(f"no {code}: {arguments}")


def lies():
    def send(lie, ledger=None, **options):
        return (ledger or connect(f"{url}/{lie}", timeout=patience)).send(key, {"type": "E", "payload": {}}, **EARLY, **options)

    for lie in "ledger", "transaction", "events", "stranger", "epoch", "signature", "member":
        error = fails("BAD_PRECONFIRMATION", send, lie)
        assert (error.outcome, error.preconfirmation, error.transaction.id) == ("unknown", None, error.id)
    repetition = send("repeated", reference="invoice")
    assert repetition.repeated and repetition.preconfirmation["transaction"] != repetition.id == repetition.transaction.id
    fails("BAD_PRECONFIRMATION", send, "other-events", reference="invoice")
    fails("BAD_PRECONFIRMATION", send, "unreferenced")
    assert [send(lie).state for lie in ("replaced", "version")] == ["included"] * 2
    assert fails("CONFLICT", send, "rejected").state == "preconfirmed"  # although the line says otherwise

    for code, cases in {"NOT_KEPT": ("moved", "postponed", "late", "misreported"), "OUTCOME_UNKNOWN": ("undated", "missing")}.items():
        for lie in cases:
            fails(code, connect(f"{url}/{lie}").confirm, send(lie).preconfirmation)
    ledger = connect(f"{url}/none", timeout=patience)
    assert ledger.confirm(send("none", ledger).preconfirmation).state == "included"
    assert ledger.read("t", 1, **AHEAD) == ({"has_it": True}, "preconfirmed", "7a", 7)

    ledger = connect(f"{url}/never-py", timeout=patience)
    lost = send("never-py", ledger)
    outcome = ledger.submit_async(lost.transaction)
    ledger.row("t", 1)
    assert (fails("NEVER", outcome.result).id, ledger.row("t", 1)) == (lost.id, {"posted": [lost.id]})

    vectors = json.loads((Path(__file__).parents[2] / "log/preconfirmation_vectors.json").read_text())
    for number, vector in enumerate(vectors["valid"]):
        try:
            sent = connect(f"{url}/vector/{number}").confirm(vector["preconfirmation"])
            assert (sent.sequence, vector["rejected_events"]) == (vector["preconfirmation"]["sequence"], 0)
        except LedgerError as failure:
            assert (failure.outcome, failure.event) == ("rejected", vector["event"])
    for vector in [*vectors["invalid"], {}]:
        fails("BAD_PRECONFIRMATION", connect(f"{url}/vector/0").confirm, vector.get("preconfirmation"))


def requests_overlap(ledger):
    """Three requests leave while no response is read, and their transactions keep their order."""
    payment = {"type": "Written", "payload": {"topic": "py overlap", "number": 0, "add": 1}}
    stored = [ledger.prepare(key, payment) for _ in range(4)]
    ledger.submit(stored[0], **EARLY)
    has_left, may_read, plain_response, calls = threading.Semaphore(0), threading.Event(), Exchange.response, []

    def response(exchange):
        has_left.release()
        may_read.wait()
        return plain_response(exchange)

    with mock.patch.object(Exchange, "response", response):
        for transaction in stored[1:]:
            calls.append(ledger.submit_async(transaction, **EARLY))
            assert has_left.acquire(timeout=patience)
        may_read.set()
    places = [(call.result().sequence, call.result().preconfirmation["bundle"]) for call in calls]
    assert places == sorted(places)


def kept():
    """Celestia takes no batch until this has printed "promised"."""
    ledger, other = connect(url, timeout=patience), connect(url, timeout=patience)
    requests_overlap(ledger)
    patient = ledger.send_async(key, written())
    id, sequence = sent = ledger.send(key, written(10), **EARLY)
    assert (sent.state, sent.preconfirmation["transaction"], sent.transaction.id) == ("preconfirmed", id, id)
    assert [change["row"]["count"] for change in sent.changes] == ["11"]

    stored = ledger.prepare(key, written(100))
    submitted = ledger.submit_async(stored)
    ledger.send(key, written(1000), **EARLY)  # so the stored one waits at the server already
    assert [client.submit(stored, **EARLY).preconfirmation["transaction"] for client in (ledger, ledger, other)] == [stored.id] * 3
    rejected = fails("NO_NOTE", other.send, key, [written(), ABSENT], atomic=True, **EARLY)
    assert (rejected.event, rejected.outcome, rejected.state, rejected.changes) == (1, "rejected", "preconfirmed", [])

    reading, page = ledger.read("note", NOTE, **AHEAD), ledger.page("note", prefix=NOTE[0], **AHEAD)
    assert (reading.row["count"], reading.state, page.rows, page.state) == ("1111", "preconfirmed", [reading.row], "preconfirmed")
    assert ledger.read("note", NOTE)[:2] == (None, "included")
    fails("INVALID", ledger.send, key, written(), wait="preconfirm")
    fails("INVALID", ledger.submit, stored, wait=True)
    fails("INVALID", ledger.page, "note", state="final")

    copy = json.loads(json.dumps(sent))
    with ThreadPoolExecutor(2) as threads:
        answers = [
            *(threads.submit(client.confirm, copy["preconfirmation"]) for client in (ledger, other)),
            ledger.submit_async(copy["transaction"]),
        ]
        print("promised", flush=True)
        assert [(*answer.result(), answer.result().state) for answer in answers] == [(id, sequence, "included")] * 3
        assert [answer.result().changes for answer in answers] == [copy["changes"]] * 3
    failure = fails("NO_NOTE", other.confirm, rejected.preconfirmation)
    assert (failure.event, failure.outcome, failure.state) == (1, "rejected", "included")
    assert int.from_bytes(sent.transaction.bytes[42:50], "little") / 1000 > time.time() + 23 * 3600, "it outlives its promise"
    assert [patient.result().state, submitted.result().state, ledger.submit(stored, **EARLY).state] == ["included"] * 3
    assert ledger.row("note", NOTE)["count"] == "1111"


def lapsed():
    """The sequencer loses its disk. A later call would make most of these nonces stale, if it got there first."""
    ledger = connect(url, timeout=patience)
    promised = [call.result() for call in [ledger.send_async(key, written(), **EARLY) for _ in range(100)]]
    assert {sent.state for sent in promised} == {"preconfirmed"}
    print("promised", flush=True)
    while not Path("lost").exists():
        time.sleep(0.02)
    ledger.send(key, written(1000))
    assert ledger.row("note", NOTE)["count"] == "1100"
    for sent in promised[0], promised[99]:
        assert fails("NOT_KEPT", ledger.confirm, sent.preconfirmation).id == ledger.submit(sent.transaction).id == sent.id


{"lies": lies, "kept": kept, "lapsed": lapsed}[part]()
