#!/usr/bin/env python3
"""A web server for a folder of days that misbehaves as the first part of the path says.

usage: sick_mirror.py PORT FOLDER.  It prints a line for each request: path, and the first byte asked for.
"""
import http.server
import os
import sys
import time

PIECE = 20000
refused = {}


class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self, status, length=0, **headers):
        self.send_response(status)
        self.send_header('Content-Length', str(length))
        for name, value in headers.items():
            self.send_header(name.replace('_', '-'), value)
        self.end_headers()

    def do_GET(self):
        _, mode, name = self.path.split('/')
        start = int(self.headers.get('Range', 'bytes=0-')[6:-1])
        os.write(1, f'{self.path} {start}\n'.encode())  # one write, so that the lines of two threads do not mix
        if not os.path.exists(os.path.join(sys.argv[2], name)):
            return self.answer(404)
        with open(os.path.join(sys.argv[2], name), 'rb') as file:
            body = file.read()
        is_day = name.endswith('.dsdn')
        if mode == 'moved':
            return self.answer(302, Location=f'/well/{name}')
        if mode == 'loop':
            return self.answer(302, Location=self.path)
        if mode == 'file':
            return self.answer(302, Location=f'file://{os.path.abspath(sys.argv[2])}/{name}')
        if mode == 'busy' and name == 'index.txt' and time.monotonic() < refused.setdefault(name, time.monotonic() + 1.9):
            return self.answer(429, Retry_After='2')
        if mode == 'endless':
            body = b'#' * (5 << 20)
        if mode == 'ranges' and start:
            self.answer(206, len(body) - start, Content_Range=f'bytes {start}-{len(body) - 1}/{len(body)}')
            return self.wfile.write(body[start:start + PIECE])
        self.answer(200, len(body))
        if mode in ('ranges', 'drops') and not start:
            body = body[:PIECE]
        if mode == 'stalls' and is_day:
            self.wfile.write(body[:PIECE])
            return self.rfile.read()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


http.server.ThreadingHTTPServer(('127.0.0.1', int(sys.argv[1])), Handler).serve_forever()
