"""A server that answers /add/ROW once SQLite has synced that row.  With a file's name, it prints the rows of that database."""

import http.server
import os
import sqlite3
import sys

PROCESS = os.urandom(8).hex()
db = sqlite3.connect(sys.argv[1] if sys.argv[1:] else "/data/ledger.db", isolation_level=None)
db.executescript("PRAGMA journal_mode=WAL; PRAGMA synchronous=FULL; CREATE TABLE IF NOT EXISTS rows(name)")


def rows() -> str:
    if db.execute("PRAGMA integrity_check").fetchone() != ("ok",):
        raise SystemExit("the database is damaged")
    return "\n".join(name for (name,) in db.execute("SELECT name FROM rows"))


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        if self.path == "/crash":
            os._exit(3)
        if self.path.startswith("/add/"):
            db.execute("INSERT INTO rows VALUES (?)", (self.path[len("/add/") :],))
        body = (rows() if self.path == "/rows" else PROCESS).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: object) -> None:
        pass


if sys.argv[1:]:
    print(rows())
else:
    http.server.HTTPServer(("127.0.0.1", int(os.environ["PORT"])), Handler).serve_forever()
