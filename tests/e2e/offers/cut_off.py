"""A client leaves a standby that has lost its Celestia node.  Usage: cut_off.py LINK_PORT DEVNET_URL STANDBY_URL SEQUENCER_URL"""

import json
import os
import select
import socket
import socketserver
import sys
import threading
import time
import urllib.request

from dsdn.ledger import Key, LedgerError, connect

port, devnet, standby, sequencer = sys.argv[1:]
patience = int(os.environ.get("DSDN_PATIENCE", 120))
cut = threading.Event()


class Link(socketserver.BaseRequestHandler):
    def handle(self):
        with socket.create_connection(("127.0.0.1", int(devnet.rpartition(":")[2]))) as node:
            others = {self.request: node, node: self.request}
            while True:
                source = select.select(others, [], [])[0][0]
                data = source.recv(65536)
                if cut.is_set() or not data:
                    return
                others[source].sendall(data)


def set_gain(ledger, gain):
    ledger.send(
        Key.generate(),
        {"type": "Offered", "payload": {"price": 77, "number": 0, "count": 1, "owner": bytes(32), "gain": gain, "label": ""}},
    )


def gain(ledger):
    return ledger.row("offer", [77, 0])["gain"]


socketserver.ThreadingTCPServer.allow_reuse_address = True  # an earlier test may have used the port a moment ago
link = socketserver.ThreadingTCPServer(("127.0.0.1", int(port)), Link)
link.daemon_threads = True
threading.Thread(target=link.serve_forever, daemon=True).start()
print("linked", flush=True)
time.time = lambda: 0.0

writer, reader = connect(sequencer, timeout=patience), connect(standby, timeout=patience)
set_gain(writer, 1)
next(rows for rows in reader.watch("offer", prefix=77) if rows)
watcher = connect([standby, sequencer], timeout=patience).watch("offer", prefix=77)
assert next(watcher)[0]["gain"] == "1"
plain_stream = urllib.request.urlopen(standby + "/changes", timeout=patience)
assert plain_stream.readline().decode() == f"id: {json.loads(plain_stream.headers['x-dsdn-state'])['cursor']}\n"

cut.set()
set_gain(writer, 42)
assert next(watcher)[0]["gain"] == "42"
assert json.loads(plain_stream.read().rpartition(b": state ")[2])["stale"]
assert gain(connect([standby, sequencer], timeout=patience)) == "42"
assert gain(connect(standby, timeout=patience, allow_stale=True)) == "1"
try:
    sys.exit(f"the standby alone gives {gain(connect(standby, timeout=1))}")
except LedgerError as error:
    assert error.code == "UNAVAILABLE", error

cut.clear()
next(rows for rows in reader.watch("offer", prefix=77) if rows[0]["gain"] == "42")
