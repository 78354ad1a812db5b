"""A Celestia node whose account is empty while the file `empty` exists.  All else goes to the devnet.

usage: empty_account.py PORT DEVNET_PORT
"""

import contextlib
import http.client
import json
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

WHILE_EMPTY: dict[str, dict[str, object]] = {
    "blob.Submit": {"error": {"code": 1, "message": "spendable balance 0utia is smaller than 400utia: insufficient funds"}},
    "state.Balance": {"result": {"denom": "utia", "amount": "0"}},
}


class Node(BaseHTTPRequestHandler):
    def answer(self, body: bytes) -> tuple[int, bytes]:
        call = json.loads(body)
        if isinstance(call, dict) and call["method"] in WHILE_EMPTY and Path("empty").exists():
            return 200, json.dumps({"jsonrpc": "2.0", "id": call["id"], **WHILE_EMPTY[call["method"]]}).encode()
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", int(sys.argv[2]))) as devnet:
            devnet.request("POST", "/", body, {"Authorization": self.headers["Authorization"]})
            response = devnet.getresponse()
            return response.status, response.read()

    def do_POST(self) -> None:
        with contextlib.suppress(OSError):
            status, body = self.answer(self.rfile.read(int(self.headers["Content-Length"])))
            self.send_response_only(status)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)


with ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Node) as server:
    print("{}", flush=True)
    server.serve_forever()
