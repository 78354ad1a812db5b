"""Answers a client with races and broken connections in a fixed order, which a real sequencer cannot be made to do."""

import hashlib
import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs, urlsplit

SCHEMA = {"genesis": "00" * 32, "events": [{"name": "E", "type": 1, "version": 1, "fields": []}], "atomic": None, "tables": [{"name": "t"}]}
REMEMBERING = SCHEMA | {"reference": {"name": "Referenced", "type": 0x3A, "version": 1}}
NOW_MS, OTHER = 5 << 32, "11" * 32
GOOD, BAD = {"row": {"v": "good"}}, {"row": {"v": "bad"}}


def entries(rows):
    return [{"table": "t", "key": key, "row": value and {"v": value}} for key, value in rows.items()]


def page(cursor, more=False, **rows):
    return {"cursor": cursor, "next": int(cursor[0]), "more": more, "rows": entries(rows)}


def message(cursor, kind="batch", **rows):
    return f"data: {json.dumps({'type': kind, 'cursor': cursor, 'next': int(cursor[0]), 'changes': entries(rows)})}\n\n"


def stamp(cursor, height, **others):
    state = {"cursor": cursor, "next": int(cursor[0]), "final": 2, "height": height}
    return {"api": 2, "genesis": SCHEMA["genesis"], "now_ms": NOW_MS} | state | others


def heartbeat(*state, **others):
    return f": state {json.dumps(stamp(*state, **others))}\n\n"


NEW = stamp("3a", 10)
FINAL = {"state": "final", "sequence": 2, "rejected_events": 0}


def answers(first=(), later=(), ends=True, **state):
    """Of POST /transactions, about one transaction."""
    head = NEW | state | {"type": "head", "join": "token", "joined": False, "judged": 1, "lines": len(first)}
    lines = [head, *({"id": "ID", "message": ""} | line for line in [*first, *later]), *[{"type": "end"}] * ends]
    return "".join(f"{json.dumps(line)}\n" for line in lines)


def refusal(code, waits=False, message=""):
    return {"state": "refused", "index": 0, "code": code, "waits": waits, "message": message}


# A part of the expected request, the status, the response, and its stamp if that is not NEW.
script = [
    ("/schema", 503, {}),
    ("/schema", 200, SCHEMA),
    # The second page is of a state that is rolled back before the client subscribes.
    ("/rows/t", 200, page("1a", True, a="a1")),
    ("after=a", 200, page("2x", b="never")),
    ("cursor=1a", 200, message("2a")),
    # A batch comes between two pages, and a connection breaks within a message.
    ("/rows/t", 200, page("2a", True, a="a1")),
    ("after=a", 200, page("4a", b="b2")),
    ("cursor=2a", 200, message("3a", b="b1") + message("4a", a="a2", b="b2") + message("5a")[:20]),
    ("cursor=4a", 200, message("5a") + message("6a", a=None) + message("5a", "rollback")),
    ("/rows/t", 200, page("5a", a="rolled back")),
    ("cursor=5a", 410, {"code": "CURSOR_GONE", "message": ""}),
    ("/rows/t", 200, page("9a", a="gone")),
    # Another program has the nonce.  Then a response is lost, and the events must not be signed again.
    ("/nonce/", 200, {"nonce": 4}),
    ("/transactions nonce 5", 200, answers([refusal("NONCE_TAKEN", waits=True)], [{"state": "never", "code": "NONCE_USED"}])),
    ("/nonce/", 200, {"nonce": 4}),
    ("/transactions nonce 6", 502, "a proxy has failed", None),
    ("/ledger", 200, NEW),
    ("/transactions nonce 6", 200, answers([refusal("NONCE_USED", waits=True)], [FINAL | {"sequence": 7}])),
    ("/transactions nonce 7", 200, answers([refusal("AUTHOR_UNKNOWN")])),
    ("/schema", 200, SCHEMA),
    # Earlier releases have no stamp, or one without "api".
    ("/0.3.0/schema", 200, SCHEMA, None),
    ("/0.4.0/schema", 200, SCHEMA, {name: value for name, value in NEW.items() if name != "api"}),
    # From here on the client has the URLs /a and /b.  One has another ledger, then both.
    ("/a/schema", 200, SCHEMA),
    ("/a/row/", 404, {"code": "NOT_FOUND"}, stamp("9a", 99, genesis=OTHER)),
    ("/b/row/", 200, GOOD),
    ("/b/row/", 200, BAD, stamp("9a", 99, genesis=OTHER)),
    ("/a/row/", 200, BAD, stamp("9a", 99, genesis=OTHER)),
    # The standby's clock is slow, and the sequencer's is used instead.
    ("/b/ledger", 200, NEW),
    ("/b/nonce/", 200, {"nonce": 0}, stamp("3a", 10, now_ms=1)),
    ("/b/transactions nonce 1 era 0", 503, {"code": "NO_AUTHORITY", "message": ""}),
    ("/a/ledger", 200, {"epoch": 0}),
    ("/a/transactions nonce 1 era 0", 200, answers([refusal("EXPIRED", waits=True)], [{"state": "never", "code": "EXPIRED"}])),
    ("/a/nonce/", 200, {"nonce": 0}),
    ("/a/transactions nonce 2 era 5", 200, answers(later=[stamp("5a", 12, type="state"), FINAL | {"sequence": 4}])),
    # Behind that write, cut off, without a final batch, on another chain.  At last a rollback, and a server that has missed it.
    ("/a/row/", 200, BAD, stamp("4a", 11)),
    ("/b/row/", 200, BAD, stamp("5a", 12, stale="NODE_SILENT")),
    ("/a/row/", 200, BAD, stamp("1x", 50)),
    ("/b/row/", 200, BAD, stamp("5x", 12)),
    ("/a/row/", 200, GOOD, stamp("4b", 14)),
    ("/a/row/", 200, BAD, stamp("6a", 13)),
    ("/b/row/", 200, GOOD, stamp("4b", 14)),
    # The same for a stream, whose messages count as seen.
    ("/b/changes", 200, heartbeat("5b", 15, genesis=OTHER) + message("5x")),
    ("/a/changes", 410, {"code": "CURSOR_GONE"}, stamp("6a", 13)),
    ("/b/changes", 200, heartbeat("4b", 14) + heartbeat("4b", 14, stale="READING") + message("5x")),
    ("/a/changes", 200, heartbeat("5b", 15) + message("5b")),
    ("/a/row/", 200, BAD, stamp("4b", 14)),
    ("/b/row/", 200, GOOD, stamp("5b", 15)),
    # From here on the servers are /c and /d.  A response is cut off, so only "never" allows a new signature.
    ("/c/schema", 200, SCHEMA),
    ("/c/nonce/", 200, {"nonce": 1, "pending": 2}),
    ("/c/transactions nonce 3", 200, answers(ends=False)),
    ("/d/ledger", 200, NEW),
    ("/d/transactions nonce 3", 200, answers([refusal("NO_AUTHORITY")])),
    ("/c/ledger", 200, NEW),
    ("/c/transactions nonce 3", 200, answers([refusal("POOL_FULL")])),
    ("/c/transactions nonce 3", 200, answers([refusal("NONCE_TAKEN", waits=True)], [NEW | {"type": "state", "stale": "READING"}])),
    ("/d/ledger", 200, NEW),
    ("/d/transactions nonce 3", 200, answers([{"state": "never", "code": "NONCE_USED"}])),
    ("/d/nonce/", 200, {"nonce": 3}),
    ("/d/transactions nonce 4", 200, answers(later=[FINAL])),
    # The nonce is counted.  A full pool is waited for, but not the daily cost.
    ("/d/transactions nonce 5", 200, answers([refusal("POOL_FULL")])),
    ("/d/transactions nonce 5", 200, answers([refusal("POOL_FULL", message="--daily-cost")])),
    # A stored transaction: a refusal, two servers that cannot tell, and an outcome from a server that is cut off.
    ("/d/transactions nonce 9", 200, answers([refusal("POOL_FULL")])),
    ("/d/transactions nonce 9", 200, answers([{"state": "unknown", "code": "INDEX_INCOMPLETE"}])),
    ("/c/ledger", 200, NEW),
    ("/c/transactions nonce 9", 200, answers([{"state": "unknown", "code": "INDEX_INCOMPLETE"}])),
    ("/c/transactions nonce 9", 200, answers([FINAL | {"state": "included", "sequence": 1}], stale="READING")),
    ("/d/ledger", 200, NEW),
    ("/d/transactions nonce 9", 200, answers([FINAL])),
    # Behind /e is a proxy that may have passed each request on.  Neither its refusal nor a standby's allows another signature.
    ("/e/schema", 200, SCHEMA),
    ("/e/nonce/", 200, {"nonce": 0}),
    ("/e/transactions nonce 1", 403, {"code": "Forbidden", "message": "log in again"}, None),
    ("/e/ledger", 200, NEW),
    ("/e/transactions nonce 1", 200, answers([refusal("NONCE_USED", waits=True)], [FINAL])),
    ("/e/transactions nonce 2", 200, answers([refusal("NO_AUTHORITY")])),
    ("/e/ledger", 200, NEW),
    ("/e/transactions nonce 2", 200, answers([refusal("NONCE_USED", waits=True)], [FINAL])),
    # The first URL is silent, or is the standby's.
    ("/f/schema", 200, SCHEMA),
    ("/f/row/", 200, GOOD),
    ("/f/ledger", 200, NEW),
    ("/f/nonce/", 200, {"nonce": 0}),
    ("/f/transactions nonce 1", 200, answers([FINAL])),
    # A proxy has repeated the first attempt, so the conflict is with the transaction itself.  Then too many wait at the server.
    ("/g/schema", 200, SCHEMA),
    ("/g/nonce/", 200, {"nonce": 0}),
    ("/g/transactions nonce 1", 200, answers([refusal("NONCE_USED", waits=True)], [FINAL])),
    ("/g/transactions nonce 2", 200, answers([{"state": "pending", "code": "TOO_MANY_WAITING"}])),
    ("/g/transactions nonce 2", 200, answers([FINAL])),
    # With a reference, a conflict is not waited for.
    ("/g/schema", 200, REMEMBERING),
    ("/g/transactions nonce 3", 200, answers([refusal("NONCE_TAKEN", waits=True)])),
    ("/g/transactions nonce 4", 200, answers([FINAL | {"repeated": True}])),
]
asked_before = set()
posted = []  # the IDs
turn = threading.Lock()  # Node opens connections that it does not use, so each has a thread


class Handler(BaseHTTPRequestHandler):
    def answer(self):
        if self.path == "/0.4.0/ledger":  # for `dsdn send`
            self.send_response(200)
            self.end_headers()
            self.wfile.write(json.dumps({"catalogue": "notes", "genesis": OTHER, "protocol": "7.0.0"}).encode())
            return
        if self.path.startswith("/silent/"):
            threading.Event().wait()
        if self.path.startswith("/standby/"):
            return self.respond(200, SCHEMA, NEW | {"no_preconfirmations": "NOT_SEQUENCER"})
        if self.path.startswith("/genesis/"):
            other = {"genesis": self.path.split("/")[2]}
            return self.respond(200, REMEMBERING | other, NEW | other)
        with turn:
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            if "Dsdn-Nonce-Proof" in self.headers:
                self.hand_out_nonces()
            else:
                self.answer_in_turn(body)

    def hand_out_nonces(self):
        """A client may ask more often than the script demands, and then nobody else has used the key."""
        url = urlsplit(self.path)
        _, _, known, state, *_ = *(script.pop(0) if script and url.path.startswith(script[0][0]) else ("", 200, {})), NEW
        above = int(parse_qs(url.query).get("above", [0])[0])
        self.respond(200, {"first": 1 + max([above, *known.values()]), "shared": False}, state)

    def answer_in_turn(self, body):
        asked = f"{self.path.split('?')[0]} nonce {body[34]} era {body[46]}" if body else self.path  # the era is valid_until >> 32
        if body:
            posted.append(hashlib.sha256(b"\x0ddsdn/bundle/1" + bytes(32) + body[1:56] + body[120:]).hexdigest())
        expected, status, response, state, *_ = *script.pop(0), NEW
        if expected not in asked:
            status, response = 400, {"code": "UNEXPECTED", "message": f"{asked} instead of {expected}"}
        if not body and asked in asked_before:
            status, response = 400, {"code": "CACHED", "message": f"a cache could have answered {asked}"}
        asked_before.add(asked)
        self.respond(status, response, state)

    def respond(self, status, response, state):
        self.send_response(status)
        if state:
            self.send_header("x-dsdn-state", json.dumps(state))
        self.send_header("Content-Type", "text/event-stream" if isinstance(response, str) else "application/json")
        self.end_headers()
        text = response if isinstance(response, str) else json.dumps(response)
        self.wfile.write(text.replace('"ID"', json.dumps(posted and posted[-1])).encode())

    def log_message(self, *_):
        pass

    do_GET = do_POST = answer


server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
print(f'{{"url":"http://127.0.0.1:{server.server_port}"}}', flush=True)
server.serve_forever()
