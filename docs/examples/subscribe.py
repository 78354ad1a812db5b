#!/usr/bin/env python3
"""Prints every message of a daemon's feed once and in order, from the oldest that the daemon still has.

usage: subscribe.py DATA_DIRECTORY

It speaks nng's wire protocol itself, so it needs no library.  See docs/reference/peers.md.
"""
import json
import os
import socket
import struct
import sys
import time
from typing import Any, Optional

SUB, REQ = 0x21, 0x30


def read(connection: socket.socket, size: int) -> bytes:
    data = b""
    while len(data) < size:
        part = connection.recv(size - len(data))
        if not part:
            raise ConnectionError("the daemon closed the connection")
        data += part
    return data


def greet(connection: socket.socket, path: str, protocol: int) -> None:
    connection.connect(path)
    connection.sendall(struct.pack(">4sHH", b"\0SP\0", protocol, 0))
    read(connection, 8)


def receive(connection: socket.socket) -> bytes:
    _, size = struct.unpack(">BQ", read(connection, 9))
    return read(connection, size)


def ask(request: str) -> Any:
    with socket.socket(socket.AF_UNIX) as connection:
        greet(connection, "control.sock", REQ)
        body = b"\x80\0\0\1" + request.encode()  # a request starts with its ID
        connection.sendall(struct.pack(">BQ", 1, len(body)) + body)
        return json.loads(receive(connection)[4:])


class Reader:
    run: Optional[str] = None
    number = 1  # of the message that is due

    def take(self, message: dict[str, Any]) -> None:
        try:
            print(json.dumps(message), flush=True)
        except BrokenPipeError:  # as in `subscribe.py node | head`
            os._exit(0)
        self.number = message["number"] + 1

    def fill_gap(self) -> None:
        while True:
            page = ask(f"feed {self.number}")
            if page["run"] != self.run:  # every start of the daemon numbers from 1
                self.run, self.number = page["run"], 1
                continue
            if not page["messages"]:
                return
            what = "recovering" if page["first"] <= self.number else "some messages are lost; continuing"
            print(f"{what} from {page['messages'][0]['number']}", file=sys.stderr)
            for message in page["messages"]:
                self.take(message)

    def follow(self) -> None:
        with socket.socket(socket.AF_UNIX) as feed:
            greet(feed, "feed.sock", SUB)
            self.fill_gap()
            while True:
                _topic, _, text = receive(feed).partition(b" ")
                message = json.loads(text)
                if message["run"] != self.run or message["number"] > self.number:
                    self.fill_gap()
                elif message["number"] == self.number:
                    self.take(message)


os.chdir(sys.argv[1])  # the path of a socket must be short
reader = Reader()
while True:
    try:
        reader.follow()
    except (ConnectionError, FileNotFoundError):
        time.sleep(1)
