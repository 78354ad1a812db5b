"""A sequencer whose preconfirmations are wrong in the way that the first part of the path names, which a real one cannot be made to give.

Under /never-NAME it says "never" after a promise, once a row has been read. That row lists the IDs that were posted there.
Under /repeated, /other-events and /unreferenced it promises the place of an earlier transaction, which is right only in the first case.
Under /vector/N it has the ledger of that vector of the format, and says that it was kept.
"""

import hashlib
import json
import struct
import threading
from collections import defaultdict
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from dsdn.ledger import Key

VECTORS = json.loads((Path(__file__).parents[2] / "log/preconfirmation_vectors.json").read_text())
GENESIS, OTHER = "00" * 32, "11" * 32
sequencer, stranger = Key.generate(), Key.generate()
NAMES = {4: "CONFLICT", 10: "NO_EFFECT"}

# What is changed before it is signed, after that, and in the outcome on Celestia.
BEFORE = {
    "ledger": {"genesis": OTHER},
    "transaction": {"transaction": OTHER},
    "events": {"outcomes": [0, 0]},
    "stranger": {"signer": stranger.public_key},
    "epoch": {"epoch": 2},
    "replaced": {"signer": stranger.public_key, "epoch": 0},
    "rejected": {"outcomes": [4]},
    "repeated": {"outcomes": [0, 0]},
    "other-events": {"outcomes": [0, 0]},
}
AFTER = {"signature": {"bundle": 4}, "member": {"amount": 1}, "version": {"version": 2}}
LATER = {
    "moved": {"bundle": 4},
    "postponed": {"sequence": 8},
    "late": {"included_height": 101},
    "undated": {"included_height": None},
    "misreported": {"rejected_events": 1, "event": 0, "code": "LIMIT"},
}
KEPT = {"state": "final", "sequence": 7, "bundle": 3, "included_height": 100, "rejected_events": 0, "message": ""}
reads = 0
posted, was_read = defaultdict(set), defaultdict(threading.Event)


def tagged(tag, message):
    return hashlib.sha256(bytes([len(tag)]) + tag + message).digest()


def id_of(transaction):
    return tagged(b"dsdn/bundle/1", bytes(32) + transaction[1:56] + transaction[120:]).hex()


def preconfirmation(case, id):
    p = {"version": 1, "genesis": GENESIS, "signer": sequencer.public_key, "epoch": 1, "sequence": 7, "parent": OTHER, "by_height": 100}
    p |= {"transaction": id, "bundle": 3, "outcomes": [0], "path": []} | BEFORE.get(case, {})
    genesis, signer, parent, transaction = (bytes.fromhex(p[name]) for name in ("genesis", "signer", "parent", "transaction"))
    leaf = tagged(b"dsdn/preconf/leaf/1", transaction + struct.pack(f"<{1 + len(p['outcomes'])}I", p["bundle"], *p["outcomes"]))
    digest = tagged(b"dsdn/preconf/1", genesis + signer + struct.pack("<QQ32sQ", p["epoch"], 7, parent, 100) + leaf)
    key = sequencer if p["signer"] == sequencer.public_key else stranger
    return p | {"signature": key.sign(digest).hex()} | AFTER.get(case, {})


def about_vector(vector):
    p, outcome = vector["preconfirmation"], vector.get("outcome", 0)
    answer = {"genesis": p["genesis"], "sequence": p["sequence"], "bundle": p["bundle"], "included_height": p["by_height"]}
    answer |= {"rejected_events": vector["rejected_events"], "codes": [{"name": "OWN", "doc": "", "code": outcome >> 8}]}
    return answer | ({"event": vector["event"], "code": "OWN" if outcome >> 8 else NAMES[outcome]} if outcome else {})


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        global reads
        _, case, route, *_ = self.path.split("?")[0].split("/")
        event = {"name": "E", "type": 1, "version": 1, "fields": []}
        answer = self.stamp() | {"events": [event], "codes": [], "first": 1, "nonce": 0, "sequencer": sequencer.public_key, "epoch": 1}
        answer |= {"reference": {"type": 0x3A, "version": 1}} | KEPT | LATER.get(case, {})
        if case == "vector":
            answer |= about_vector(VECTORS["valid"][int(route)])
        if route == "row" and case.startswith("never"):
            answer["row"] = {"posted": list(posted[case])}
            was_read[case].set()
        elif route == "row":  # only every third answer has the promised transaction
            reads += 1
            answer |= {
                "row": {"has_it": reads % 3 == 0},
                "preconfirmed": [{"sequence": 7, "bundles": 4}, None, {"sequence": 7, "bundles": 3}][reads % 3],
            }
        missing = case == "missing" and route == "transaction"
        self.answer(404 if missing else 200, [self.stamp() | {"code": "NOT_FOUND", "message": ""} if missing else answer])

    def do_POST(self):
        case, body = self.path.split("/")[1], self.rfile.read(int(self.headers["Content-Length"]))
        id = id_of(body)
        head = self.stamp() | {"type": "head", "join": "token", "joined": False, "judged": 1, "lines": 1}
        early = KEPT | {"id": id, "state": "preconfirmed", "waits": True, "preconfirmation": preconfirmation(case, id)}
        if case in ("repeated", "other-events", "unreferenced"):
            original = body[:34] + b"\xff" + body[35:-1] + bytes([body[-1] ^ (case == "other-events")])
            early |= {"repeated": True, "original": original.hex(), "preconfirmation": preconfirmation(case, id_of(original))}
        last = KEPT | {"id": id} | LATER.get(case, {})
        posted[case].add(id)
        if case.startswith("never"):
            last |= {"state": "never", "code": "NONCE_USED"}
            self.answer(200, [head, early])
            was_read[case].wait()
            self.write([last, {"type": "end"}])
        else:
            self.answer(200, [head | {"lines": 2}, early, last, {"type": "end"}])

    def stamp(self):
        return {"api": 2, "genesis": GENESIS, "cursor": "7a", "next": 7, "final": 7, "height": 101, "now_ms": 1 << 40, "stale": None}

    def answer(self, status, lines):
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("x-dsdn-state", json.dumps(self.stamp() | {"genesis": lines[0].get("genesis", GENESIS)}))
        self.end_headers()
        self.write(lines)

    def write(self, lines):
        self.wfile.write("".join(f"{json.dumps(line)}\n" for line in lines).encode())

    def log_message(self, *_):
        pass


server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
print(f'{{"url":"http://127.0.0.1:{server.server_port}"}}', flush=True)
server.serve_forever()
