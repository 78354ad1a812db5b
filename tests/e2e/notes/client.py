"""The routes of a ledger, through the Python client.  Usage: client.py PART LEDGER_URL [DEVNET_URL|SECOND_URL]"""

import json
import math
import os
import socket
import sys
import threading
import time
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from http.client import HTTPConnection
from pathlib import Path
from types import SimpleNamespace
from unittest import mock
from urllib.parse import quote

import rival
from dsdn._ledger_connections import Connections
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
    assert fails("NO_NOTE", ledger.send, key, [erased("absent"), written("one")], atomic=False).event == 0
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


@contextmanager
def requests_made():
    """Gives a list that gets the `url` and the `response` of each request."""
    made, plain_request = [], Connections.request

    def noting(connections, asked, *arguments):
        exchange, note = plain_request(connections, asked, *arguments), SimpleNamespace(url=asked, response=None)
        made.append(note)

        def response():
            note.response = exchange.response()
            return note.response

        return SimpleNamespace(response=response)

    with mock.patch.object(Connections, "request", noting):
        yield made


def stored_transactions():
    payer = Key.generate()
    stored, spoilt = ledger.prepare(payer, written("stored")), ledger.prepare(payer, erased("absent"))
    loser = ledger.sign(payer, written("stored", add=100), nonce=1)
    sent = ledger.submit(stored)
    assert sent.id == stored.id and connect(url).submit(stored.bytes.hex()) == ledger.submit(memoryview(stored.bytes)) == sent
    assert ledger.submit(f"{stored.bytes.hex()}\n") == ledger.submit({"id": stored.id, "bytes": stored.bytes.hex()}) == sent
    assert [fails("NO_NOTE", ledger.submit, spoilt).outcome for _ in range(2)] == ["rejected"] * 2
    assert fails("NEVER", ledger.submit, loser).outcome == "never"
    fails("NEVER", ledger.submit, ledger.sign(payer, written("stored"), nonce=3, valid_until=1))
    assert fails("NONCE_FAR", ledger.submit, ledger.sign(payer, written("stored"), nonce=10**6)).outcome == "refused"
    damaged = stored.bytes[:-1] + b"\7"
    fails("BAD_SIGNATURE", ledger.submit, damaged)  # "never" would be true of these bytes, and make a back end pay again
    for wrong in stored._replace(bytes=damaged), stored.bytes[:-1], stored.bytes * 2, b"", None:
        fails("INVALID", ledger.submit, wrong)
    assert ledger.row("note", ["stored", 0])["count"] == "1"

    for options, least_s, most_s in ({}, 86400, 87449), ({"expires_in": 30}, 30, 60), ({"expires_in": math.inf}, 10**10, 10**11):
        before, prepared, after = get("/ledger")["now_ms"], ledger.prepare(payer, written("unsent"), **options), get("/ledger")["now_ms"]
        assert before + 1000 * (least_s - 20) <= int.from_bytes(prepared.bytes[42:50], "little") <= after + 1000 * (most_s + 1)
    for options in {"expires_in": 0}, {"expires_in": "60"}, {"atomic": "false"}:
        fails("INVALID", ledger.prepare, payer, written("unsent"), **options)
    fails("INVALID", ledger.send, payer, written("unsent") | {"atomic": True})
    fails("INVALID", ledger.subscribe, final="false")


def calls_keep_their_order():
    """The last call undoes the first, and another program has taken the first nonces. They need two requests."""
    payer = Key.generate()
    ledger.send(payer, written("before"))
    for _ in range(2):
        connect(url).send(payer, written("before"))
    for call in [ledger.send_async(payer, event) for event in [written("in turn"), *[written("between")] * 1100, erased("in turn")]]:
        call.result()
    assert ledger.row("note", ["in turn", 0]) is None


def calls_share_requests():
    with requests_made() as made:
        payer, begun = Key.generate(), time.monotonic()
        calls = [ledger.send_async(payer, written("crowd")) for _ in range(300)]
        calling_s = time.monotonic() - begun
        assert len({call.result().id for call in calls}) == 300
    submissions = sum("/transactions" in each.url for each in made)
    assert sum("?count=" in each.url for each in made) <= submissions and len(made) <= 10 + calling_s / 0.01, made
    child = os.fork() or os._exit(not ledger.send(payer, written("crowd")))
    assert os.waitpid(child, 0)[1] == 0 and ledger.row("note", ["crowd", 0])["count"] == "301"


def a_list_is_atomic_unless_asked():
    events = [written("list"), erased("absent")]
    assert fails("NO_NOTE", ledger.send, key, events).event == 1 and ledger.row("note", ["list", 0]) is None
    assert fails("NO_NOTE", ledger.send, key, events, atomic=False).event == 1 and ledger.row("note", ["list", 0])["count"] == "1"


def connections_are_kept():
    with mock.patch.object(HTTPConnection, "connect", autospec=True, side_effect=HTTPConnection.connect) as dialled:
        client = connect(url, timeout=patience)
        for _ in range(20):
            assert client.row("note", ["absent", 0]) is None
    assert dialled.call_count == 1


def selections_share_a_stream():
    cursor, topics = get("/ledger")["cursor"], [f"shared {number}" for number in range(8)]
    with requests_made() as made:
        client = connect(url, timeout=patience)
        watchers, idle = [client.watch("note", prefix=topic) for topic in topics], client.subscribe(cursor=cursor)
        assert [next(watcher) for watcher in watchers] == [[]] * 8
        for count in range(1, 11):  # `idle` falls behind, and must neither hold up the others nor lose a message
            ledger.send(key, [written(topic, add=add) for add, topic in enumerate(topics, 1)])
            with ThreadPoolExecutor(8) as threads:
                assert [[row["count"] for row in rows] for rows in threads.map(next, watchers)] == [
                    [str(count * add)] for add in range(1, 9)
                ]
            if count == 1:
                next(message for message in idle if message["events"])
        assert [next(message for message in idle if message["events"])["changes"][0]["row"]["count"] for _ in range(9)] == list(
            map(str, range(2, 11))
        )
        fails("NOT_FOUND", next, client.subscribe(table="note", index="absent"))
        idle.close()
        ledger.send(key, [written(topic) for topic in topics])
        assert all(next(watcher) for watcher in watchers)
    assert sum("/changes" in each.url and not each.response.closed for each in made) == 1


def waits_for_celestia():
    """The server gives no preconfirmations."""
    sent, reading = (
        ledger.send(key, written("patient py"), wait="preconfirmed"),
        ledger.read("note", ["patient py", 0], state="preconfirmed"),
    )
    assert (sent.state, sent.preconfirmation, reading.state, reading.row["count"]) == ("included", None, "included", "1")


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
    wrong_selections = (
        "",
        "[]",
        "{}",
        "[1]",
        '[{"prefix":"a"}]',
        '[{"table":"note","prefx":"a"}]',
        '[{"table":"note","to":1}]',
        str([{}] * 257),
    )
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
            "/changes?table=note&select=[{}]",
            *(f"/changes?select={quote(wrong)}" for wrong in wrong_selections),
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
    # A server that is busy with those blocks is stale for a moment, and ends its streams.
    line = next((line for line in final if line.startswith(b"data: ")), None)
    assert (json.loads(line[6:]) if line else next(ledger.subscribe(cursor=cursor, final=True))) == winner


def sending():
    for part in stored_transactions, a_list_is_atomic_unless_asked, connections_are_kept:
        part()
    for part in waits_for_celestia, calls_share_requests, calls_keep_their_order, selections_share_a_stream:
        part()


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


def references_agree():
    """With the other clients, whatever holds the key."""
    vectors, event = json.loads((Path(__file__).parents[2] / "references.json").read_text()), {"type": "E", "payload": {}}
    for vector in vectors["hashes"]:
        client, own = connect(f"{url}/genesis/{vector['genesis']}"), Key.from_seed(vector["seed"])
        for signer in SimpleNamespace(public_key=bytes.fromhex(own.public_key), sign=own.sign), own:
            assert client.sign(signer, event, nonce=1, reference=vector["text"]).bytes.hex().endswith("3a000120" + vector["hash"]), vector
    for text in *vectors["refused"], None, 7, b"invoice", "\ud800":
        fails("INVALID", client.sign, key, event, nonce=1, reference=text)
    fails("INVALID", client.sign, key, event | {"reference": "invoice"}, nonce=1)
    signatures = iter([key.sign, Key.generate().sign])
    for sign in (lambda digest: next(signatures)(digest)), Key.generate().sign, lambda _: b"short":
        fails("INVALID", client.sign, SimpleNamespace(public_key=key.public_key, sign=sign), event, nonce=1, reference="invoice")


def forms_of_http():
    """A proxy that the environment names redirects, answers in other forms than a ledger's server, and is cut off."""
    state = f"x-dsdn-state: {json.dumps({'api': 2, 'genesis': ledger.schema['genesis']})}\r\n"
    schema, row, requests = json.dumps(ledger.schema), '{"row":{"v":"good"}}', []
    connections = [
        ["HTTP/1.1 308 Moved\r\nLocation: /new/schema\r\nContent-Length: 0\r\n\r\n"],
        [
            f"HTTP/1.1 103 Early\r\n\r\nHTTP/1.1 200 OK\r\n{state}CONTENT-LENGTH: {len(schema)}\r\n\r\n{schema}",
            f"HTTP/1.1 200 OK\r\n{state}Transfer-Encoding: chunked\r\n\r\n3;a=b\r\n{row[:3]}\r\n11\r\n{row[3:]}\r\n0\r\nA: b\r\n\r\n",
            f'HTTP/1.1 200 OK\r\n{state}Content-Length: 99\r\n\r\n{{"row":null}}',
        ],
        [f'HTTP/1.1 200 OK\r\n{state}Transfer-Encoding: chunked\r\n\r\nc\r\n{{"row":null}}\r\n'],
        ["SSH-2.0\r\n\r\n"],
        [f"HTTP/1.0 200 OK\r\n{state}\r\n{row}"],
    ]

    def serve():
        for responses in connections:
            with proxy.accept()[0] as peer:
                peer.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                for response in responses:
                    requests.append(peer.recv(9999).decode())
                    for byte in response.encode():
                        peer.sendall(bytes([byte]))

    with socket.create_server(("127.0.0.1", 0)) as proxy:
        threading.Thread(target=serve, daemon=True).start()
        with mock.patch.dict(os.environ, http_proxy=f"user:p%40ss@127.0.0.1:{proxy.getsockname()[1]}", no_proxy=""):
            client = connect(url, timeout=patience)
            assert client.row("t", 1) == client.row("t", 1) == {"v": "good"}
    assert requests[1].startswith(f"GET {url}/new/schema ") and "Proxy-Authorization: Basic dXNlcjpwQHNz\r\n" in requests[1]


def scripted():
    references_agree()
    forms_of_http()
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

    for release in "0.3.0", "0.4.0":
        assert "0.5.0 or later" in fails("UNSUPPORTED", connect, f"{url}/{release}").message
    patient = {"timeout": 36000}  # so that no slow answer makes a client ask all servers
    both, good = connect([url + "/a", url + "/b"], **patient), {"v": "good"}
    assert both.row("t", 1) == good
    fails("WRONG_GENESIS", both.row, "t", 1)
    assert both.send(key, event).sequence == 4
    assert both.row("t", 1) == both.row("t", 1) == good
    assert next(both.subscribe(cursor="4b"))["cursor"] == "5b"
    assert both.row("t", 1) == good

    both, stored = connect([url + "/c", url + "/d"], **patient), ledger.sign(key, {"type": "E", "payload": {"a": 1}}, nonce=9)
    assert both.send(key, event).sequence == 2
    failure = fails("POOL_FULL", both.send, key, event)
    assert (failure.outcome, failure.id) == ("refused", failure.transaction.id)
    assert [fails(code, both.submit, stored).outcome for code in ("POOL_FULL", "OUTCOME_UNKNOWN")] == ["refused", "unknown"]
    assert both.submit(stored).sequence == 2

    proxied = connect(url + "/e")
    assert [proxied.send(key, event).sequence for _ in range(2)] == [2, 2]

    assert connect([url + "/silent", url + "/f"], timeout=60).row("t", 1) == good
    assert connect([url + "/standby", url + "/f"], **patient).send(key, event).sequence == 2

    repeating = connect(url + "/g")
    assert [repeating.send(key, event).repeated for _ in range(2)] == [False, False]
    fails("UNSUPPORTED", repeating.sign, key, event, nonce=1, reference="invoice")
    assert repeating.send(key, event, reference="invoice").repeated


parts = sending, first, restarted, busy, scripted
{part.__name__: part for part in parts}[sys.argv[1]]()
