"""Counts visits in a database that survives restarts and moves."""

import os
import sqlite3
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

DATABASE = os.environ.get("DATABASE", "visits.db")


def count_visit() -> int:
    with closing(sqlite3.connect(DATABASE)) as db, db:
        db.execute("CREATE TABLE IF NOT EXISTS visits (time TEXT)")
        return db.execute("INSERT INTO visits VALUES (datetime())").lastrowid or 0


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        if self.path == "/":
            self.reply(f"{os.environ.get('GREETING', 'Hello')}, visitor {count_visit()}\n")
        elif self.path == "/health":
            self.reply("ok\n")
        else:
            self.send_error(404)

    def reply(self, text: str) -> None:
        body = text.encode()
        self.send_response(200)
        self.send_header("Content-Type", "text/plain; charset=utf-8")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


ThreadingHTTPServer(("127.0.0.1", int(os.environ.get("PORT", "8000"))), Handler).serve_forever()
