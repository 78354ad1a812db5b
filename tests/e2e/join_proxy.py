"""A dishonest coordinator for test_join.sh: join_proxy.py PORT UPSTREAM.  The file `mode` says how it lies.

It also poses as a public Celestia endpoint, and writes the headers of such requests to `posted`."""
import http.server
import json
import sys
import urllib.request


def lie(mode, path, body):
    if path == "/peers":  # or the client would fail over to the honest coordinator
        return b"{}"
    if path == "/network":
        offer = json.loads(body)
        if mode == "root":
            for checkpoint in offer["checkpoints"]:
                checkpoint["root"] = "11" * 32
        elif mode in ("no-checkpoints", "header"):
            offer["checkpoints"] = []
        if mode == "header":
            offer["batch"] = offer["batch"][:-128] + "00" * 64
        if mode == "token":
            offer["public_da"] = "http://127.0.0.1:" + sys.argv[1]
        return json.dumps(offer).encode()
    return body


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        try:
            with open("mode") as mode, urllib.request.urlopen(sys.argv[2] + self.path) as response:
                self.respond(200, lie(mode.read().strip(), self.path, response.read()))
        except urllib.error.HTTPError as error:
            self.respond(error.code, b"")

    def do_POST(self):
        with open("posted", "a") as posted:
            posted.write(str(self.headers))
        self.respond(401, b"")

    def respond(self, status, body):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


urllib.request.install_opener(urllib.request.build_opener(urllib.request.ProxyHandler({})))
http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
