"""A stand-in for Avail's light client: the routes of its HTTP API v2 that DSDN uses, over a chain in memory.

usage: avail_light.py APP_ID BLOCK_MS    prints its URL; with BLOCK_MS 0, only submissions make blocks

The responses follow the API reference, and the light client's source where that says more.  /rpc is its full node.
POST /test/NAME/NUMBER sets one of the attributes of Chain that are marked as faults or timing; /test/reset/0 starts a new chain.
Avail's own timing is BLOCK_MS 20000, finality 2 and delay 1.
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


def compact(number):
    """An integer in the SCALE encoding."""
    for mode, size in enumerate((1, 2, 4)):
        if number < 1 << (8 * size - 2):
            return (number << 2 | mode).to_bytes(size, "little")
    return b"\3" + number.to_bytes(4, "little")


def vector(items):
    return compact(len(items)) + b"".join(items)


def header_hash(header):
    """Of a header in the full node's form."""
    lookup, kate = (header["extension"]["V3"][name] for name in ("appLookup", "commitment"))
    fields = [
        bytes.fromhex(header["parentHash"][2:]),
        compact(int(header["number"], 16)),
        bytes.fromhex(header["stateRoot"][2:] + header["extrinsicsRoot"][2:]),
        vector([bytes.fromhex(log[2:]) for log in header["digest"]["logs"]]),
        b"\2" + compact(lookup["size"]),
        vector([compact(item["appId"]) + compact(item["start"]) for item in lookup["index"]]),
        compact(kate["rows"]) + compact(kate["cols"]),
        vector([bytes([byte]) for byte in kate["commitment"]]),
        bytes.fromhex(kate["dataRoot"][2:]),
    ]
    return "0x" + hashlib.blake2b(b"".join(fields), digest_size=32).hexdigest()


def block_hash(number):
    """Only finalized blocks have one here."""
    while len(chain.hashes) <= number < len(chain.blocks):
        chain.hashes.append(header_hash(chain.node_header(len(chain.hashes))))
    return chain.hashes[number] if number < len(chain.hashes) else ZERO


class Chain:
    def __init__(self):
        self.app_id = int(sys.argv[1])  # fault; 0: no app mode
        self.down = 0  # fault: the light client is stopped, and misses blocks; 0 restarts it
        self.first = 1  # fault: earlier blocks are unavailable
        self.skipped = 0  # fault: the data of this block could not be verified
        self.forked = 0  # fault: this block has another parent
        self.verifying = 0  # fault: the data of this block is still being verified
        self.broke = 0  # fault: submissions fail
        self.live_from = 1  # fault: earlier blocks were synced, as on a new machine
        self.replaced = 0  # fault: the blocks of so many submissions are replaced, and these land in the next block
        self.node_down = 0  # fault: the full node refuses requests
        self.node_behind = 0  # fault: it has finalized so many blocks less
        self.node_hides = 0  # fault: its header of this block lists no data
        self.finality = 0  # timing: blocks from inclusion to finality; with 0, each submission makes a block at once
        self.delay = 0  # timing: block_processing_delay, in blocks
        self.blocks = [None]  # the finalized ones, each (slot, transactions)
        self.hashes = ["0x" + "11" * 32]
        self.unfinalized = []
        self.pool = {}  # transactions by the block that will have them
        self.missed = set()
        self.nonce_ahead = False
        for _ in range(3):
            self.add()

    def best(self):
        return len(self.blocks) - 1 + len(self.unfinalized)

    def add(self):
        self.unfinalized.append((int(time.time()) // 20, self.pool.pop(self.best() + 1, [])))
        while len(self.unfinalized) > self.finality:
            if self.down:
                self.missed.add(len(self.blocks))
            self.blocks.append(self.unfinalized.pop(0))

    def sampled(self):
        return len(self.blocks) - 1 - self.delay

    def status(self):
        app = {"modes": ["light", "app"], "app_id": self.app_id} if self.app_id else {"modes": ["light"]}
        blocks = {"latest": len(self.blocks) - 1, "available": {"first": self.live_from, "last": self.sampled()}}
        if with_data := [number for number in range(self.live_from, self.sampled() + 1) if self.blocks[number][1]]:
            blocks["app_data"] = {"first": with_data[0], "last": with_data[-1]}
        network = f"ws://127.0.0.1:{server.server_port}/rpc/2.2.0/39"
        return 200, {**app, "genesis_hash": block_hash(0), "network": network, "blocks": blocks}

    def lookup(self, number):
        index = [{"appId": int(sys.argv[1]), "start": 1}] if self.blocks[number][1] else []
        return {"size": 20000 * len(index), "index": index}

    def logs(self, number):
        """Each is (name, type, bytes).  A primary slot has a VRF signature, and a plain secondary one has none."""
        kind, signature = (1, bytes(96)) if number % 2 else (2, b"")
        return [("PreRuntime", 6, struct.pack("<BIQ", kind, 7, self.blocks[number][0]) + signature), ("Seal", 5, b"\1" * 64)]

    def node_header(self, number):
        logs = ["0x" + (bytes([kind]) + b"BABE" + compact(len(data)) + data).hex() for _, kind, data in self.logs(number)]
        kate = {"rows": 1, "cols": 256, "commitment": list(range(160, 256)), "dataRoot": "0x" + "22" * 32}
        return {
            "parentHash": block_hash(number - 1),
            "number": hex(number),
            "stateRoot": "0x" + "33" * 32,
            "extrinsicsRoot": ZERO,
            "digest": {"logs": logs},
            "extension": {"V3": {"appLookup": self.lookup(number), "commitment": kate}},
        }

    def rpc(self, request):
        if self.node_down:
            return 503, ""
        result = None
        if request["method"] == "chain_getFinalizedHead":
            result = block_hash(len(self.blocks) - 1 - self.node_behind)
        elif request["method"] == "chain_getBlockHash" and request["params"][0] < len(self.blocks):
            result = block_hash(request["params"][0])
        elif request["method"] == "chain_getHeader" and request["params"][0] in self.hashes:
            number = self.hashes.index(request["params"][0])
            result = self.node_header(number)
            if number == self.node_hides:
                result["extension"]["V3"]["appLookup"]["index"] = []
        return 200, {"jsonrpc": "2.0", "result": result, "id": request["id"]}

    def header(self, number):
        lookup = self.lookup(number)
        logs = [{name: [list(b"BABE"), list(data)]} for name, _, data in self.logs(number)]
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
        if not 0 < number <= self.sampled() or (part == "/data" and not self.app_id):
            return 404, "Not Found"
        transactions = [] if number == self.skipped else self.blocks[number][1]
        status = "finished" if self.blocks[number][1] else "incomplete"
        status = "unavailable" if number < self.first else "verifying-data" if number == self.verifying else status
        if not part:
            return 200, {"status": status, "confidence": 99.90234375 if status == "finished" else None}
        if part == "/header":
            if number < self.live_from or number in self.missed:
                return 404, "Not Found"  # it has no time of receipt
            return (400, "Block header is not available") if status == "unavailable" else (200, self.header(number))
        if status not in ("finished", "incomplete"):
            return 400, "Block data is not available"
        return 200, {"block_number": number, "data_transactions": [{"data": data} for data in transactions]}

    def submit(self, body):
        if not self.app_id:
            return 404, ""
        data = json.loads(body)["data"]
        if self.broke or self.nonce_ahead or not 0 < len(base64.b64decode(data, validate=True)) <= DATA_MAX:
            self.nonce_ahead = True
            return 500, "Internal Server Error"
        number = self.best() + 1
        landing = number + bool(self.replaced)
        self.replaced = max(self.replaced - 1, 0)
        self.pool.setdefault(landing, ["c3RyYW5nZXI="]).append(data)  # anybody may post under an application ID
        while not self.finality and self.best() < landing:
            self.add()
        lock.wait_for(lambda: self.best() >= number)
        return 200, {"block_number": number, "block_hash": block_hash(number), "hash": ZERO, "index": 2}


chain = Chain()
lock = threading.Condition(threading.Lock())


def respond(method, path, body):
    if control := re.fullmatch(r"/test/(\w+)/(\d+)", path):
        if control[1] == "reset":
            chain.__init__()
        else:
            setattr(chain, control[1], int(control[2]))
        if chain.down:
            chain.nonce_ahead = False  # it is read from the chain at the next start
        return 200, {}
    if (method, path) == ("POST", "/rpc"):
        return chain.rpc(json.loads(body))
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


server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)


def main():
    server.handle_error = lambda *_: None  # clients hang up
    threading.Thread(target=server.serve_forever, daemon=True).start()
    print(json.dumps({"url": f"http://127.0.0.1:{server.server_port}"}, separators=(",", ":")), flush=True)
    if not int(sys.argv[2]):
        sys.stdin.read()  # until the test ends
        return
    while True:
        time.sleep(int(sys.argv[2]) / 1000)
        with lock:
            chain.add()
            lock.notify_all()


main()
