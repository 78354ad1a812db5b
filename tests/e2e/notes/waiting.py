"""POST /transactions, without a client that would hide its lines.  Usage: waiting.py PART DEVNET_URL LEDGER_URL [ARGUMENT]"""

import contextlib
import hashlib
import http.client
import json
import os
import resource
import signal
import sys
import time
import urllib.error
import urllib.request
from pathlib import Path

import rival
from dsdn.ledger import Key, connect

devnet, url = sys.argv[2:4]
patience = int(os.environ.get("DSDN_PATIENCE", 120))
ledger, key = connect(url, timeout=patience), Key.generate()
answered = Path("answered.json")


def signed(nonce, topic="a", **terms):
    return ledger.sign(key, {"type": "Written", "payload": {"topic": topic, "number": 0, "add": 1}}, nonce=nonce, **terms).bytes


def request(path, body=None, **headers):
    try:
        return urllib.request.urlopen(urllib.request.Request(url + path, body, headers), timeout=patience)
    except urllib.error.HTTPError as response:
        return response


class Response:
    def __init__(self, body, query=f"timeout={patience}"):
        self.lines = map(json.loads, request("/transactions?" + query, body))
        self.head = self.stamp = next(self.lines)
        assert self.head["type"] == "head" and self.head["api"] == 2, self.head

    def __iter__(self):
        return self

    def __next__(self):
        for line in self.lines:
            if line.get("type") == "end":
                raise StopIteration
            if "type" not in line:
                assert line.get("sequence", -1) < self.stamp["next"], (line, self.stamp)
                return line
            self.stamp = line
        raise AssertionError("the response has no end")


def says(lines, *expected):
    found = [" ".join(line[name] for name in ("state", "code") if name in line) + " waits" * line.get("waits", False) for line in lines]
    assert found == list(expected), found


@contextlib.contextmanager
def no_blocks():
    os.kill(int(os.environ["DEVNET_PID"]), signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(int(os.environ["DEVNET_PID"]), signal.SIGCONT)


def count(topic):
    return int((ledger.row("note", [topic, 0]) or {"count": 0})["count"])


def answers():
    paid, rejected = signed(1), ledger.sign(key, {"type": "Erased", "payload": {"topic": "absent", "number": 0}}, nonce=2).bytes
    first = list(Response(paid + rejected))
    says(first, "final", "final NO_NOTE")
    assert list(Response(paid + rejected)) == first and count("a") == 1
    assert json.load(request("/bundles", paid))["accepted"] == [first[0]["id"]]

    with no_blocks():
        third, taken = Response(signed(3)), Response(signed(3, "rival"))
        says([next(taken)], "refused NONCE_TAKEN waits")
        joined = Response(signed(4) + paid + signed(5), f"timeout={patience}&join={third.head['join']}")
        assert joined.head["joined"] and list(joined) == first[:1]
        says(Response(signed(4), "timeout=0"), "pending")
        says(Response(signed(4), "timeout=1"), "pending")
        passing = Response(signed(3, "rival") + signed(4) + signed(6), "timeout=0")
        says(passing, "refused NONCE_TAKEN waits", "pending", "pending", "refused SKIPPED")
        assert json.load(request(f"/nonce/{key.public_key}")) == {"nonce": 2, "pending": 5}
    lines = list(third)
    says(lines, "final", "final", "final")
    assert [line["id"] for line in lines] == [line["id"] for line in Response(signed(3) + signed(4) + signed(5))]
    says(taken, "never NONCE_USED")
    assert not Response(paid, "join=" + third.head["join"]).head["joined"]

    last_ms = int(ledger.row("head", 0)["time_ms"])
    expired = Response(signed(6, valid_until=last_ms))
    says([next(expired)], "refused EXPIRED waits")
    says(Response(signed(100)), "final")
    says(expired, "never NONCE_USED")
    says(Response(signed(101, valid_until=last_ms)), "never EXPIRED")

    forged = signed(102)[:-1] + b"\2"
    says(Response(forged), "refused BAD_SIGNATURE")
    cut = Response(paid + paid[:-1])
    says(cut, "final", "refused MALFORMED")
    assert cut.head["judged"] == 2 and (count("a"), count("rival")) == (5, 0)
    body = paid + rejected + signed(3, "rival") + signed(7) + signed(101, valid_until=last_ms)
    answered.write_text(json.dumps([body.hex(), list(Response(body))]))


def unknown_names():
    for path in [
        "/rows/note?prefx=a",
        "/rows/note?limit=1&limit=2",
        "/row/note?key=a/0&table=other",
        "/changes?finall=true",
        "/ledger?final=true",
        f"/nonce/{key.public_key}?pending=true",
        f"/transaction/{key.public_key}?wait=final",
    ]:
        assert json.load(request(path)).get("code") == "PARAMETER", path
    for path in "/transactions?until=final", "/transactions?wait=soon", "/transactions?timeout=3601", "/bundles?wait=final":
        assert json.load(request(path, signed(103))).get("code") == "PARAMETER", path
    assert '"prefx" is unknown; this route takes after, proof, limit, index, prefix' in json.load(request("/rows/note?prefx=a"))["message"]
    assert [request(path).status for path in ("/rows/note?_=1&&_=2&", "/schema?prefix=a", "/ledger.js?v=2")] == [200] * 3


class Unanswered:
    """A request that the server has read, or reads before any later one."""

    def __init__(self, body, query):
        self.connection = http.client.HTTPConnection(url.removeprefix("http://"), timeout=patience)
        self.connection.request("POST", "/transactions?" + query, body)
        request("/health").read()

    def head(self):
        return json.loads(self.connection.getresponse().readline())


def overlapping():
    with no_blocks():
        opened = Response(signed(201))
        join = f"timeout={patience}&join={opened.head['join']}"
        early = Unanswered(signed(203), f"{join}&number=2&after=1")
        assert json.load(request(f"/nonce/{key.public_key}"))["pending"] == 201
        assert not Response(signed(202), f"{join}&number=1").head["skipped"]
        if early.head()["skipped"]:  # on a machine that needs a second for two requests
            Response(signed(203), f"{join}&number=3")
        Response(signed(204), f"{join}&number=4")
        assert not Response(signed(205), f"{join}&number=5&after=4").head["skipped"]

        behind = [Unanswered(signed(200 + n), f"{join}&number={n}&after={n - 1}") for n in (8, 7)]
        says(Response(signed(206)[:-1] + b"\2", f"{join}&number=6&after=5"), "refused BAD_SIGNATURE")
        heads = [each.head() for each in behind]
        heads.append(Response(signed(209), f"{join}&number=10&after=9").head)  # which never comes
        heads.append(Response(signed(209), "join=%ff&number=2&after=1").head)
        assert [(head["skipped"], head["joined"], head["judged"]) for head in heads] == [(True, True, 0)] * 4, heads
        assert json.load(request(f"/nonce/{key.public_key}"))["pending"] == 205
        Response(signed(206), f"{join}&number=11")
        assert not Response(signed(207), f"{join}&number=12&after=11").head["skipped"]
        for query in "number=1", f"{join}&number=0", f"{join}&number=x", f"{join}&after=1", f"{join}&number=1&after=1":
            assert json.load(request("/transactions?" + query, signed(208)))["code"] == "PARAMETER", query
    says(opened, *["final"] * 7)


def nonces(worker, query="count=1", signer=None, lasts_ms=60000):
    state = json.load(request("/ledger"))
    claim = bytes([worker] * 16) + (state["now_ms"] + lasts_ms).to_bytes(8, "little")
    digest = hashlib.sha256(b"\x0ddsdn/nonces/1" + bytes.fromhex(state["genesis"]) + claim).digest()
    proof = claim + (signer or key).sign(digest)
    answer = json.load(request(f"/nonce/{key.public_key}?{query}", **{"Dsdn-Nonce-Proof": proof.hex()}))
    return answer.get("code") or (answer["first"], answer["shared"])


def shared_key():
    assert [nonces(1, signer=Key.generate()), nonces(1, lasts_ms=-1), nonces(1, lasts_ms=7200000)] == [
        "BAD_SIGNATURE",
        "EXPIRED",
        "EXPIRED",
    ]
    assert [nonces(1, query) for query in ("count=0", "count=16385", f"count=1&above={2**63}")] == ["PARAMETER"] * 3
    malformed = [{"Dsdn-Nonce-Proof": proof} for proof in ("00", "0" * 178, "x" * 176, "Bearer " + "0" * 176, "")]
    for headers in [*malformed, {"Authorization": "Bearer " + "0" * 176}]:
        assert json.load(request(f"/nonce/{key.public_key}?count=1", **headers))["code"] == "PARAMETER", headers
    assert [nonces(1, "count=2"), nonces(1, "count=1&above=299")] == [(208, False), (300, False)]
    assert "shared" not in Response(signed(208) + signed(209) + signed(300) + signed(301)).head

    late, many = signed(334), b"".join(map(signed, range(335, 435)))
    begun = time.monotonic()
    assert [nonces(2), nonces(1, "count=100")] == [(334, True), (335, True)]
    passing = Response(many)
    assert passing.head["shared"] == [key.public_key]
    next(passing)  # a batch has run, with all that could
    late = Response(late)
    if time.monotonic() < begun + 1.5:  # else it may have lapsed
        says(late, "final")
    says(passing, *["final"] * 99)

    assert nonces(2, "count=100")[0] == 435
    says(Response(signed(534)), "final")  # the others lapse
    firsts = [nonces(2, "count=16384")[0] for _ in range(5)]
    assert firsts == [535 + i % 4 * 16384 for i in range(5)], firsts  # no higher one could ever run


def references():
    def same(line, first):
        return line | {"id": first["id"]} == first | {"repeated": True}

    with no_blocks():
        both = Response(signed(1, "once", reference="x") + signed(2, "once", reference="x") + signed(3, "other", reference="x") + signed(4))
        dead = Response(signed(1, "once", reference="x", valid_until=1))
        assert dead.head["lines"] == 0, "it has expired, but its original is on its way"
    lines = {line["id"]: line for line in both}
    first, second, other, plain = (
        lines[line["id"]]
        for line in Response(
            signed(1, "once", reference="x") + signed(2, "once", reference="x") + signed(3, "other", reference="x") + signed(4)
        )
    )
    says([first, second, other, plain], "final", "final", "refused REFERENCE_USED", "final")
    assert "repeated" not in first and same(second, first) and same(next(dead), first), (first, second)
    assert (plain["sequence"], plain["bundle"]) == (first["sequence"], first["bundle"] + 1), "a repetition was published"

    erased = {"type": "Erased", "payload": {"topic": "absent", "number": 0}}
    rejected = next(Response(ledger.sign(key, erased, nonce=5, reference="y").bytes))
    body = signed(4, "once", reference="x") + signed(99999, "once", reference="x") + signed(6, "once", reference="x", valid_until=1)
    body += ledger.sign(key, erased, nonce=7, reference="y").bytes + signed(8, "other", reference="y") + signed(9)
    lines = list(Response(body))
    says(lines, "final", "final", "final", "final NO_NOTE", "refused REFERENCE_USED", "final")
    assert all(same(line, first) for line in lines[:3]) and same(lines[3], rejected), lines
    assert (count("once"), count("other"), lines[5]["bundle"]) == (1, 0, 0)

    row = json.load(request(f"/reference/{key.public_key}/{signed(1, reference='y')[-32:].hex()}"))
    assert len(row.pop("digest")) == 32 and row.items() <= rejected.items() and row["code"] == "NO_NOTE", row
    assert request(f"/reference/{key.public_key}/{'0' * 64}").status == 404
    stored, expected = json.loads(answered.read_text())
    answered.write_text(json.dumps([stored + body.hex(), expected + list(Response(body))]))


def first():
    global key
    answers()
    key = Key.generate()
    overlapping()
    shared_key()
    key = Key.generate()
    references()
    unknown_names()


def again():
    """Any server, at any later time, gives the same answers."""
    body, expected = json.loads(answered.read_text())
    lines = list(Response(bytes.fromhex(body)))
    assert sorted(lines, key=str) == sorted(expected, key=str), lines
    for line in lines:
        found = request("/transaction/" + line["id"])
        has_not_run = line["state"] in ("never", "refused") or "repeated" in line
        assert found.status == 404 if has_not_run else json.load(found)["sequence"] == line["sequence"]


def crowd():
    """Strangers take all the room that they can get."""
    global key
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    body, strangers = signed(1), []
    with no_blocks():
        while not (last := Response(body)).head["lines"]:
            strangers.append(last)
        says(last, "pending TOO_MANY_WAITING")
        key = Key(Path("app.key").read_text().strip())
        own = Response(signed(1))
        assert own.head["lines"] == 0 and 0 < len(strangers) <= 1024
    for response in own, *strangers:
        says(response, "final")


def standby():
    again()
    says(Response(signed(1)), "refused NO_AUTHORITY")
    assert nonces(1) == "NO_AUTHORITY"


def grow():
    """Past the next checkpoint."""
    for nonce in range(1, int(sys.argv[4]) + 2):
        says(Response(signed(nonce)), "final")


def quorum():
    """Its certificate can displace an included batch, so nothing is certain before the fork window has closed."""
    says(Response(signed(1)), "included")
    head = ledger.row("head", 0)
    winner, loser, expired = signed(2, "winner"), signed(2, "loser"), signed(3, valid_until=int(head["time_ms"]))
    included = next(Response(winner))
    final = Response(winner, f"timeout={patience}&wait=final")
    says(Response(loser, "timeout=0"), "refused NONCE_USED waits", "pending")
    says(Response(expired, "timeout=0"), "refused EXPIRED waits", "pending")
    waiting = Response(loser)

    changes = ledger.subscribe()
    rival.roll_back(devnet, head)
    assert next(changes)["type"] == "rollback"
    later = next(Response(winner))
    assert later["state"] == "included" and later["sequence"] > included["sequence"]
    rival.call(devnet, "devnet.Produce", 25)
    assert list(final) == [later | {"state": "final"}]
    assert list(waiting)[-1]["state"] in ("never", "pending")
    says(Response(loser + expired), "never NONCE_USED", "never EXPIRED")

    says(Response(signed(3)), "included")  # the author's newer transactions do not hide the final state
    says(Response(loser, "timeout=0"), "never NONCE_USED")

    says(Response(signed(4, reference="x")), "included")
    says(Response(signed(1, reference="x")), "included")
    says(Response(signed(1, reference="x") + signed(1, "other", reference="x"), "timeout=0&wait=final"), "pending", "pending")


{"first": first, "again": again, "standby": standby, "crowd": crowd, "grow": grow, "quorum": quorum}[sys.argv[1]]()
