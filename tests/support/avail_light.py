"""A stand-in for Avail's light client: the routes of its HTTP API v2 that DSDN uses, over a chain in memory.

usage: avail_light.py APP_ID BLOCK_MS    prints its URL; with BLOCK_MS 0, only submissions make blocks

The responses follow the API reference, and the light client's source where that says more.  POST /test/NAME/NUMBER sets one of the
attributes of Chain that are marked as faults; /test/reset/0 starts a new chain.
"""

import base64
import hashlib
import json
import re
import socket
import struct
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

DATA_MAX = 512 * 1024
ZERO = "0x" + "00" * 32


def block_hash(number):
    return "0x" + hashlib.blake2b(str(number).encode(), digest_size=32).hexdigest()


class Chain:
    def __init__(self):
        self.app_id = int(sys.argv[1])  # fault; 0: no app mode
        self.down = 0  # fault: connections are closed
        self.first = 1  # fault: earlier blocks are unavailable
        self.skipped = 0  # fault: the data of this block could not be verified
        self.forked = 0  # fault: this block has another parent
        self.verifying = 0  # fault: the data of this block is still being verified
        self.broke = 0  # fault: submissions fail
        self.blocks = [None]
        for _ in range(3):
            self.add([])

    def add(self, transactions):
        self.blocks.append((int(time.time()) // 20, transactions))
        return len(self.blocks) - 1

    def status(self):
        latest = len(self.blocks) - 1
        known = {"first": self.first, "last": latest}
        app = {"modes": ["light", "app"], "app_id": self.app_id} if self.app_id else {"modes": ["light"]}
        blocks = {"latest": latest, "available": known, "app_data": known}
        return 200, {**app, "genesis_hash": block_hash(0), "network": "ws://127.0.0.1:9944/2.2.0/39", "blocks": blocks}

    def header(self, number):
        slot, transactions = self.blocks[number]
        index = [{"appId": int(sys.argv[1]), "start": 1}] if transactions else []
        lookup = {"size": 2 * len(index), "index": index}
        logs = [{"PreRuntime": [list(b"BABE"), list(struct.pack("<BIQ", 2, 7, slot))]}, {"Seal": [list(b"BABE"), [1] * 64]}]
        return {
            "hash": block_hash(number),
            "parent_hash": ZERO if number == self.forked else block_hash(number - 1),
            "number": number,
            "state_root": ZERO,
            "extrinsics_root": ZERO,
            "extension": {"rows": 1, "cols": 4, "data_root": ZERO, "commitments": [], "app_lookup": lookup},
            "digest": {"logs": logs},
            "received_at": int(time.time()),
        }

    def block(self, number, part):
        if not 0 < number < len(self.blocks) or (part == "/data" and not self.app_id):
            return 404, "Not Found"
        transactions = [] if number == self.skipped else self.blocks[number][1]
        status = "finished" if self.blocks[number][1] else "incomplete"
        status = "unavailable" if number < self.first else "verifying-data" if number == self.verifying else status
        if not part:
            return 200, {"status": status, "confidence": 99.90234375 if status == "finished" else None}
        if part == "/header":
            return (400, "Block header is not available") if status == "unavailable" else (200, self.header(number))
        if status not in ("finished", "incomplete"):
            return 400, "Block data is not available"
        return 200, {"block_number": number, "data_transactions": [{"data": data} for data in transactions]}

    def submit(self, body):
        if not self.app_id:
            return 404, ""
        data = json.loads(body)["data"]
        if self.broke or not 0 < len(base64.b64decode(data, validate=True)) <= DATA_MAX:
            return 500, "Internal Server Error"
        number = self.add(["c3RyYW5nZXI=", data])  # anybody may post under an application ID
        return 200, {"block_number": number, "block_hash": block_hash(number), "hash": ZERO, "index": 2}


chain = Chain()
lock = threading.Lock()


def respond(method, path, body):
    if control := re.fullmatch(r"/test/(\w+)/(\d+)", path):
        if control[1] == "reset":
            chain.__init__()
        else:
            setattr(chain, control[1], int(control[2]))
        return 200, {}
    if chain.down:
        return None, None
    if (method, path) == ("GET", "/v2/status"):
        return chain.status()
    if (method, path) == ("POST", "/v2/submit"):
        return chain.submit(body)
    if method == "GET" and (block := re.fullmatch(r"/v2/blocks/(\d+)(/header|/data)?(\?fields=data)?", path)):
        return chain.block(int(block[1]), block[2])
    return 404, ""


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        with lock:
            status, value = respond(self.command, self.path, body)
        if not status:
            self.connection.shutdown(socket.SHUT_RDWR)
            self.close_connection = True
            return
        text = (value if isinstance(value, str) else json.dumps(value, separators=(",", ":"))).encode()
        self.wfile.write(b"HTTP/1.1 %d -\r\nContent-Length: %d\r\n\r\n%s" % (status, len(text), text))

    do_POST = do_GET  # noqa: N815


def main():
    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    server.handle_error = lambda *_: None  # clients hang up
    threading.Thread(target=server.serve_forever, daemon=True).start()
    print(json.dumps({"url": f"http://127.0.0.1:{server.server_port}"}, separators=(",", ":")), flush=True)
    if not int(sys.argv[2]):
        sys.stdin.read()  # until the test ends
        return
    while True:
        time.sleep(int(sys.argv[2]) / 1000)
        with lock:
            chain.add([])


main()
