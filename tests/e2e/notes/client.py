"""The routes of a ledger, through the Python client.  Usage: client.py PART LEDGER_URL [DEVNET_URL|SECOND_URL]"""

import json
import os
import sys
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import rival
from dsdn.ledger import Key, LedgerError, connect

url = sys.argv[2]
patience = int(os.environ.get("DSDN_PATIENCE", 120))
ledger, key = connect(url, timeout=patience), Key.generate()


def written(topic, number=0, add=1):
    return {"type": "Written", "payload": {"topic": topic, "number": number, "add": add}}


def erased(topic):
    return {"type": "Erased", "payload": {"topic": topic, "number": 0}}


def fails(code, function, *arguments, **options):
    try:
        function(*arguments, **options)
    except LedgerError as error:
        assert error.code == code, error
        return error
    raise AssertionError(f"no {code}: {arguments}")


def request(path, **options):
    try:
        return urllib.request.urlopen(urllib.request.Request(url + path, **options), timeout=patience)
    except urllib.error.HTTPError as response:
        return response


def get(path):
    return json.load(request(path))


def batch_of(events):
    messages = ledger.subscribe()
    sent = ledger.send(key, events)
    batch = next(message for message in messages if message["sequence"] == sent.sequence)
    assert {(event["transaction"], event["author"]) for event in batch["events"]} == {(sent.id, key.public_key)}
    return batch


def encoding():
    samples = json.loads(Path(__file__).with_name("samples.json").read_text())
    assert batch_of({"type": "Sampled", "payload": samples["good"]})["events"][0]["payload"] == samples["good"]
    for name, value in samples["bad"]:
        assert name in fails("INVALID", ledger.sign, key, {"type": "Sampled", "payload": samples["good"] | {name: value}}, nonce=1).message
    for events in [], {"type": "Visited", "payload": {"mood": 1}}, {"type": "SequencerChanged", "payload": {"key": key.public_key}}:
        fails("INVALID", ledger.send, key, events)
    fails("WRONG_GENESIS", connect, url, genesis="00" * 32)
    assert [table["name"] for table in ledger.schema["tables"]] == ["note"]
    assert {"NO_NOTE", "UNDONE"} <= {code["name"] for code in ledger.schema["codes"]}


def outcomes():
    ends = request("/events")
    confirmed = ledger.send(key, [written("both"), written("both")], atomic=True)
    failed = fails("NO_NOTE", ledger.send, key, [written("neither"), erased("absent")], atomic=True)
    assert failed.event == 1 and ledger.row("note", ["neither", 0]) is None
    assert fails("NO_NOTE", ledger.send, key, [erased("absent"), written("one")]).event == 0
    assert [ledger.row("note", [topic, 0])["count"] for topic in ("both", "one")] == ["2", "1"]
    rival.call(sys.argv[3], "devnet.Produce", 25)
    expected = {confirmed.id: (b"event: tx_confirmed\n", None), failed.id: (b"event: tx_failed\n", "NO_NOTE")}
    while expected:
        name = ends.readline()
        if name.startswith(b"event: tx_") and (end := json.loads(ends.readline()[6:]))["id"] in expected:
            assert expected.pop(end["id"]) == (name, end.get("reason"))


def one_key_in_two_programs():
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda client: client.send(key, written("shared")), [ledger, connect(url)] * 4))
    assert ledger.row("note", ["shared", 0])["count"] == "8"


def rows_and_changes():
    topics = ["", "a/b %41+&é", ".."]
    assert [change["row"]["topic"] for change in batch_of([written(topic) for topic in topics])["changes"]] == topics
    assert [ledger.row("note", [topic, 0])["topic"] for topic in topics] == topics
    watcher = ledger.watch("note")
    before = next(watcher)
    changes = batch_of([written("one", add=0), written("brief"), erased("brief"), erased("..")])["changes"]
    assert changes == [{"table": "note", "key": "../0", "row": None}], changes
    assert next(watcher) == [row for row in before if row["topic"] != ".."]
    ledger.send(key, [written("many", number) for number in reversed(range(1100))])
    assert [row["number"] for row in ledger.rows("note") if row["topic"] == "many"] == list(range(1100))
    page = get("/rows/note?after=many/7&limit=2&proof=true")
    assert [entry["key"] for entry in page["rows"]] == ["many/8", "many/9"] and page["more"]
    assert len(get("/rows/note")["rows"]) == 100 and len(get("/rows/note?limit=1000&proof=true")["rows"]) < 1000
    for name, proven in ("listed", page | page["rows"][0]), ("absent", ledger.prove("note", ["absent", 0])):
        Path(f"{name}.proof").write_bytes(bytes.fromhex(proven["proof"]))
        Path(f"{name}.claim").write_text(f"{proven['next'] - 1} {proven['root']}\n")


def refusals():
    statuses = {
        400: [
            "/row/note",
            "/row/note?key=a",
            "/rows/note?after=a/b",
            "/rows/note?limit=0",
            "/rows/note?limit=1001",
            "/rows/note?proof=1",
            "/changes?cursor=1",
            "/changes?final=yes",
        ],
        404: ["/row/other?key=1", "/rows/other"],
        410: ["/changes?cursor=1-" + "0" * 32],
        503: ["/changes?cursor=99999-" + "0" * 32],
        200: ["/schema", "/ledger.js", "/index.txt", "/nonce/" + key.public_key],
    }
    for status, paths in statuses.items():
        for path in paths:
            response = request(path)
            assert (response.status, response.headers["Access-Control-Allow-Origin"]) == (status, "*"), path
            assert json.loads(response.headers["x-dsdn-state"])["genesis"] == ledger.schema["genesis"], path
            assert response.headers["Cache-Control"] == "no-store", path
    assert request("/changes?cursor=0", headers={"Last-Event-ID": "1-" + "0" * 32}).status == 410
    assert request("/bundles", method="OPTIONS").headers["Access-Control-Allow-Origin"] == "*"
    assert "Access-Control-Allow-Origin" not in request("/events").headers
    fails("NOT_FOUND", ledger.rows, "other")


def idle_subscribers():
    """They read nothing, and leave room for others.  The script allows 128 connections."""
    subscribers = [request("/changes?cursor=0") for _ in range(70)]
    assert subscribers[0].status == 200 and subscribers[-1].status == 503
    ledger.send(key, written("crowded"))
    assert any(b'"crowded"' in line for line in subscribers[0])


def rollback():
    head, cursor = ledger.row("head", 0), get("/ledger")["cursor"]
    messages, final = ledger.subscribe(), request(f"/changes?final=true&cursor={cursor}")
    ledger.send(key, written("twice"))
    undone = next(messages)
    rival.roll_back(sys.argv[3], head)
    expected = {"type": "rollback", "cursor": cursor, "next": undone["sequence"]}
    assert next(messages) == expected == next(ledger.subscribe(cursor=undone["cursor"]))
    winner = next(messages)
    assert winner["sequence"] == undone["sequence"] and not winner["events"]
    assert next(messages)["changes"] == undone["changes"]
    rival.call(sys.argv[3], "devnet.Produce", 25)
    assert json.loads(next(line for line in final if line.startswith(b"data: "))[6:]) == winner


def first():
    for part in encoding, outcomes, one_key_in_two_programs, rows_and_changes, refusals, idle_subscribers:
        part()


def restarted():
    """The script kills the sequencer, and upgrades it."""
    messages, rows = ledger.subscribe(cursor="0"), {}
    for sequence, message in enumerate(messages):
        if not sequence:
            print("subscribed", flush=True)
        assert message["sequence"] == sequence
        rows |= {change["key"]: change["row"] for change in message["changes"]}
        if message["rules"] == 2:
            break
    assert sorted(map(str, filter(None, rows.values()))) == sorted(map(str, ledger.rows("note")))
    assert batch_of({"type": "Visited", "payload": {"mood": 3}})["changes"][0]["table"] == "visitor"
    assert ledger.rows("visitor") == [{"author": key.public_key, "mood": 3}]
    rollback()


def busy():
    both = connect(sys.argv[2:], timeout=patience)

    def write(number):
        count = 0
        while count < 2 or not Path("enough").exists():
            both.send(key, written("busy", number))
            count += 1
            print("writing", flush=True)
        assert both.row("note", ["busy", number])["count"] == str(count)

    both.send(key, {"type": "Visited", "payload": {"mood": 1}})
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(write, range(4)))


def scripted():
    watcher = ledger.watch("t")
    assert [[row["v"] for row in next(watcher)] for _ in range(4)] == [["a2", "b2"], ["b2"], ["rolled back"], ["gone"]]
    event = {"type": "E", "payload": {}}
    assert ledger.send(key, event).sequence == 7
    fails("AUTHOR_UNKNOWN", ledger.send, key, event)
    fails("INVALID", ledger.send, key, event, atomic=True)

    flag = {"form": "integer", "width": 1, "signed": False, "optional": False, "max": 1}
    ledger.schema["events"][0].update(
        version=3, fields=[flag | {"name": "a"}, flag | {"name": "b", "since": 2}, flag | {"name": "c", "since": 3}]
    )
    for payload, end in ({"a": True}, [1, 1, 1]), ({"a": 1, "b": False}, [2, 2, 1, 0]), ({"a": 1, "b": 0, "c": 1}, [3, 3, 1, 0, 1]):
        assert ledger.sign(key, {"type": "E", "payload": payload}, nonce=1).bytes.endswith(bytes(end))  # version, length, fields
    assert "E.b is missing" in fails("INVALID", ledger.sign, key, {"type": "E", "payload": {"a": 1, "c": 1}}, nonce=1).message

    fails("UNSUPPORTED", ledger.page, "t", prefix="x")
    fails("UNSUPPORTED", next, ledger.subscribe(cursor="8a", table="t", prefix="x"))
    both, good = connect([url + "/a", url + "/b"]), {"v": "good"}
    assert both.row("t", 1) == good
    fails("WRONG_GENESIS", both.row, "t", 1)
    assert both.send(key, event).sequence == 4
    assert both.row("t", 1) == both.row("t", 1) == good
    assert next(both.subscribe(cursor="4b"))["cursor"] == "5b"
    assert both.row("t", 1) == good


{"first": first, "restarted": restarted, "busy": busy, "scripted": scripted}[sys.argv[1]]()
