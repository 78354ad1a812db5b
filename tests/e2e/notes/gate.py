"""Stands for servers that refuse a token, and for an auditor behind a path that cheats.  It is the clients' HTTP proxy too.

The first part of a path says how it behaves, and has a suffix for each client.  /seen lists the requests so far.

/locked    It takes only the right token, and quotes a wrong one.
/revoking  The same until it has read a transaction.  Then it hangs up, and takes no token.
/403, /503 They refuse with that status, and quote the token.
/moved     It redirects to /elsewhere.
/honest    It signs two pages.
/unsigned  It drops the signature.
/replay    It repeats its first answer.
/old       It has read no block for a day.
/moving    A batch comes between its first two pages.
/restless  A batch comes between any two.
"""

import json
import time
from collections import Counter
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

from dsdn._ledger_wire import tagged_hash
from dsdn.ledger import Key

STAMP = {"api": 2, "genesis": "00" * 32}
SCHEMA = {"events": [{"name": "E", "type": 1, "version": 1, "fields": []}], "atomic": None, "tables": [{"name": "t"}]}
auditor = Key.from_seed(Path("auditor.key").read_text())
seen, revoked, asked, first_answers = [], set(), Counter(), {}


class Handler(BaseHTTPRequestHandler):
    def answer(self):
        url = urlsplit(self.path)
        _, name, *route = url.path.split("/")
        role, token = name.partition("-")[0], self.headers.get("Authorization")
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        seen.append({"path": url.path, "token": token, "is_proxied": bool(url.netloc)})
        if role == "seen":
            self.respond(200, json.dumps(seen))
        elif role.isdigit():
            self.respond(int(role), json.dumps({"code": "REFUSED", "message": f"{token} is unknown"}))
        elif role == "moved":
            self.respond(307, "{}", {"Location": "/elsewhere/schema"})
        elif role not in ("locked", "revoking"):
            self.vouch(role, name, f"/{'/'.join(route)}?{url.query}", "after" in parse_qs(url.query))
        elif token != "Bearer right-0123456789" or name in revoked:
            self.respond(401, json.dumps({"code": "UNAUTHORIZED", "message": f"{token} is wrong"}))
        elif body:
            revoked.add(name)
        else:
            self.respond(200, json.dumps(STAMP | SCHEMA | {"first": 1, "cursor": "3a"}), {"x-dsdn-state": json.dumps(STAMP)})

    def vouch(self, role, name, question, is_last):
        asked[name] += 1
        state = {"moving": min(asked[name], 2), "restless": asked[name]}.get(role, 0)
        rows = {"row": {"v": "é"}, "rows": [{"row": {"v": state + is_last}}], "more": not is_last, "after": "a%2F/1"}
        as_of_ms = int(1000 * (time.time() - 86400 * (role == "old")))
        body = json.dumps(
            STAMP | rows | {"question": question, "cursor": f"{state}a", "next": state, "as_of_ms": as_of_ms}, ensure_ascii=False
        )
        body = first_answers.setdefault(name, body) if role == "replay" else f"{body}\n"
        signature = auditor.public_key + auditor.sign(tagged_hash(b"dsdn/answer/1", body.encode())).hex()
        self.respond(200, body, {"x-dsdn-state": json.dumps(STAMP)} | ({} if role == "unsigned" else {"Dsdn-Answer": signature}))

    def respond(self, status, body, headers=None):
        self.send_response(status)
        for header in ({"Content-Type": "application/json"} | (headers or {})).items():
            self.send_header(*header)
        self.end_headers()
        self.wfile.write(body.encode())

    def log_message(self, *_):
        pass

    do_GET = do_POST = answer  # noqa: N815


server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
print(f'{{"url":"http://127.0.0.1:{server.server_port}"}}', flush=True)
server.serve_forever()
