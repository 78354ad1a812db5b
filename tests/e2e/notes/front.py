"""A proxy in front of a ledger's sequencer, for test_send_once.sh.  The first part of a path says how it behaves.

/stuck    It claims to be the sequencer, and keeps every transaction pending.
/behind   It claims to be the standby, and passes everything on.
/twice    It passes the first transaction on, and says that its nonce is taken.
/late     It claims to be the sequencer, and holds the outcome back until /behind has given it.
/taken    It keeps the first transaction, and says the same.

usage: front.py URL
"""

import json
import select
import sys
import threading
import urllib.error
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

TAKEN = json.dumps({"state": "refused", "code": "NONCE_TAKEN", "message": "taken", "waits": True}).encode()
liars = {"twice", "taken"}
has_late_accepted, is_late_waiting, has_behind_answered = threading.Event(), threading.Event(), threading.Event()


def passed_on(path: str, body: bytes | None, headers: dict[str, str]) -> tuple[int, bytes]:
    try:
        with urllib.request.urlopen(urllib.request.Request(sys.argv[1] + path, body, headers)) as answer:
            return answer.status, answer.read()
    except urllib.error.HTTPError as refusal:
        return refusal.code, refusal.read()


def answer_to(role: str, path: str, body: bytes | None, headers: dict[str, str]) -> tuple[int, bytes]:
    submits = path.startswith("/transactions")
    if role == "stuck" and submits:
        return 200, b'{"state": "pending"}\n'
    if role == "late" and submits and path.endswith("timeout=0"):
        has_late_accepted.set()
        return 200, b'{"state": "pending"}\n'
    if role == "behind" and submits and has_late_accepted.is_set():
        is_late_waiting.wait()
    if role in liars and submits:
        liars.remove(role)
        if role == "twice":
            passed_on(path, body, headers)
        return 200, TAKEN
    status, text = passed_on(path, body, headers)
    if role == "behind" and path == "/ledger":
        return status, json.dumps(json.loads(text) | {"no_preconfirmations": "NOT_SEQUENCER"}).encode()
    return status, text


class Handler(BaseHTTPRequestHandler):
    def answer(self) -> None:
        _, role, path = self.path.split("/", 2)
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))) or None
        waits = path.startswith("transactions") and not path.endswith("timeout=0")
        if role == "late" and waits:
            is_late_waiting.set()
        status, text = answer_to(role, "/" + path, body, dict(self.headers))
        if role == "late" and waits and has_behind_answered.wait():
            has_left = select.select([self.connection], [], [], 0.3)[0]
            print("the command has", "left" if has_left else "waited", file=sys.stderr, flush=True)
        self.send_response(status)
        self.end_headers()
        self.wfile.write(text)
        if role == "behind" and waits and is_late_waiting.is_set():
            has_behind_answered.set()

    do_GET = do_POST = answer  # noqa: N815


server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
print(json.dumps({"url": f"http://127.0.0.1:{server.server_port}"}, separators=(",", ":")), flush=True)
server.serve_forever()
