"""Answers a client with races and broken connections in a fixed order, which a real sequencer cannot be made to do."""

import json
from http.server import BaseHTTPRequestHandler, HTTPServer

SCHEMA = {"genesis": "00" * 32, "events": [{"name": "E", "type": 1, "version": 1, "fields": []}], "atomic": None, "tables": [{"name": "t"}]}


def entries(rows):
    return [{"table": "t", "key": key, "row": value and {"v": value}} for key, value in rows.items()]


def page(cursor, more=False, **rows):
    return {"cursor": cursor, "next": int(cursor[0]), "more": more, "rows": entries(rows)}


def message(cursor, kind="batch", **rows):
    return f"data: {json.dumps({'type': kind, 'cursor': cursor, 'next': int(cursor[0]), 'changes': entries(rows)})}\n\n"


def refused(code):
    return {"refused": [{"code": code, "message": ""}]}


# A part of the expected request, the status, and the response.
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
    ("/bundles nonce 5", 409, refused("NONCE_TAKEN")),
    ("/nonce/", 200, {"nonce": 4}),
    ("/bundles nonce 6", 502, "a proxy has failed"),
    ("/bundles nonce 6", 409, refused("NONCE_USED")),
    ("/transaction/", 200, {"rejected_events": 0, "sequence": 7}),
    ("/nonce/", 200, {"nonce": 9}),
    ("/bundles nonce 10", 403, refused("AUTHOR_UNKNOWN")),
    ("/schema", 200, SCHEMA),
]


class Handler(BaseHTTPRequestHandler):
    def answer(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        asked = f"{self.path} nonce {body[34]}" if body else self.path
        expected, status, response = script.pop(0)
        if expected not in asked:
            status, response = 400, {"code": "UNEXPECTED", "message": f"{asked} instead of {expected}"}
        self.send_response(status)
        self.send_header("Content-Type", "text/event-stream" if isinstance(response, str) else "application/json")
        self.end_headers()
        self.wfile.write((response if isinstance(response, str) else json.dumps(response)).encode())

    def log_message(self, *_):
        pass

    do_GET = do_POST = answer


server = HTTPServer(("127.0.0.1", 0), Handler)
print(f'{{"url":"http://127.0.0.1:{server.server_port}"}}', flush=True)
while script:
    server.handle_request()
