"""POST /transactions, without a client that would hide its lines.  Usage: waiting.py PART DEVNET_URL LEDGER_URL [ARGUMENT]"""

import contextlib
import json
import os
import signal
import sys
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


def request(path, body=None):
    try:
        return urllib.request.urlopen(url + path, body, timeout=patience)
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


def first():
    answers()
    unknown_names()


def again():
    """Any server, at any later time, gives the same answers."""
    body, expected = json.loads(answered.read_text())
    lines = list(Response(bytes.fromhex(body)))
    assert sorted(lines, key=str) == sorted(expected, key=str), lines
    for line in lines:
        found = request("/transaction/" + line["id"])
        assert found.status == 404 if line["state"] == "never" else json.load(found)["sequence"] == line["sequence"]


def standby():
    again()
    says(Response(signed(1)), "refused NO_AUTHORITY")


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


{"first": first, "again": again, "standby": standby, "grow": grow, "quorum": quorum}[sys.argv[1]]()
