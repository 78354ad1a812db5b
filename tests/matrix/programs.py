"""The programs under test, which are on the path, and the servers that they read from."""

from __future__ import annotations

import base64
import calendar
import contextlib
import functools
import http.client
import http.server
import json
import re
import shutil
import socket
import struct
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from wire import Block, key

PATIENCE_S = 300
NAMESPACE = bytes(19) + b"the-matrix"


def run(*command: object, **options: Any) -> subprocess.CompletedProcess[bytes]:
    return subprocess.run([str(word) for word in command], capture_output=True, timeout=PATIENCE_S, **options)


def output_of(*command: object, statuses: tuple[int, ...] = (0,)) -> str:
    done = run(*command)
    assert done.returncode in statuses, f"{' '.join(done.args)}: status {done.returncode}: {done.stderr.decode()}"
    return done.stdout.decode()


@functools.cache
def npm_command() -> Path | None:
    """The dsdn-verify that was built with the programs, if Node is there to run it."""
    script = Path(shutil.which("dsdn-replay") or "").parent.parent / "verifier/dist/verify.js"
    return script if script.exists() and shutil.which("node") else None


@functools.cache
def options_of(command: str) -> frozenset[str]:
    """The rows of dsdn-replay's table of options for a command, as its help prints them."""
    return frozenset(re.findall(r"^  (?:-\w, | {4})(--[\w-]+)", output_of("dsdn-replay", "help", command or "options"), re.M))


@contextlib.contextmanager
def daemon(log: Path, *command: object) -> Iterator[Callable[[Callable[[], Any]], Any]]:
    """Yields a function that waits for a condition while the daemon lives."""

    def wait_for(condition: Callable[[], Any]) -> Any:
        deadline = time.monotonic() + PATIENCE_S
        while not (result := condition()):
            assert process.poll() is None and time.monotonic() < deadline, log.read_text()[-2000:]
            time.sleep(0.1)
        return result

    with log.open("w") as file, subprocess.Popen([str(word) for word in command], stdout=file, stderr=file) as process:
        try:
            yield wait_for
        finally:
            process.terminate()


def seconds_and_nanos(text: str) -> tuple[int, int]:
    whole, _, fraction = text.rstrip("Z").partition(".")
    return calendar.timegm(time.strptime(whole, "%Y-%m-%dT%H:%M:%S")), int(fraction.ljust(9, "0"))


class Celestia:
    """A dsdn-devnet that makes one block for each post."""

    def __init__(self, address: str) -> None:
        self.address = address
        self.source = f"celestia:http://{address}"
        self.blocks: dict[int, Block] = {}
        self.note_head()

    def call(self, method: str, *params: object) -> Any:
        with contextlib.closing(http.client.HTTPConnection(self.address, timeout=PATIENCE_S)) as link:
            link.request("POST", "/", json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}))
            return json.load(link.getresponse())["result"]

    def note_head(self) -> None:
        head = self.call("header.LocalHead")
        seconds, nanos = seconds_and_nanos(head["header"]["time"])
        height = int(head["header"]["height"])
        assert height == len(self.blocks) + 1
        self.head = self.blocks[height] = Block(height, 1000 * seconds + nanos // 10**6, bytes.fromhex(head["commit"]["block_id"]["hash"]))

    def post(self, blobs: list[bytes]) -> None:
        fixed = {"namespace": base64.b64encode(NAMESPACE).decode(), "share_version": 0}
        self.call("devnet.Post", [{**fixed, "data": base64.b64encode(blob).decode()} for blob in blobs])
        self.note_head()

    def commit(self, height: int) -> bytes:
        """As a step has it after its header."""
        block = self.call("header.GetByHeight", height)
        commit, members = block["commit"], block["validator_set"]["validators"]
        parts = commit["block_id"]["parts"]
        data = struct.pack(
            "<i32sI32sH", commit["round"], self.blocks[height].hash, parts["total"], bytes.fromhex(parts["hash"]), len(members)
        )
        for member, vote in zip(members, commit["signatures"]):
            data += base64.b64decode(member["pub_key"]["value"]) + struct.pack("<qB", int(member["voting_power"]), vote["block_id_flag"])
            if vote["signature"]:
                data += struct.pack("<qI", *seconds_and_nanos(vote["timestamp"])) + base64.b64decode(vote["signature"])
        return data


@contextlib.contextmanager
def celestia(first_date: str, block_ms: int, *options: str, home: str = "celestia") -> Iterator[Celestia]:
    log = Path(f"{home}.log")
    pace = f"--blocks submit --first-blocks 1 --time-step {block_ms} --genesis-time {first_date}T00:00:00Z"
    with daemon(log, "dsdn-devnet", "--listen", "127.0.0.1:0", "--skip-auth", "--home", home, *pace.split(), *options) as wait_for:
        yield Celestia(wait_for(lambda: re.search(r"(127\.0\.0\.1:\d+)\D", log.read_text()))[1])


class QuietHandler(http.server.SimpleHTTPRequestHandler):
    def log_message(self, format: str, *args: Any) -> None:
        pass

    def handle(self) -> None:
        with contextlib.suppress(ConnectionError):  # an audit stops reading at the end of its period
            super().handle()


@contextlib.contextmanager
def web_server() -> Iterator[str]:
    """Serves the current folder, and yields its URL."""
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), QuietHandler) as server:
        threading.Thread(target=server.serve_forever, args=(0.1,), daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def free_address() -> str:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return f"127.0.0.1:{listener.getsockname()[1]}"


@contextlib.contextmanager
def peer(data: Path, chain: Celestia) -> Iterator[str]:
    """A storage node that has followed the whole chain.  Yields its ticket."""

    def ticket() -> re.Match[str] | None:
        return re.search(r"dsdnticket\w+", run("dsdn", "peers", "invite", "--data", data).stdout.decode())

    def has_all() -> bool:
        report = json.loads(run("dsdn-replay", "--verify", data, "--json").stdout)
        return (report.get("as_of") or {}).get("height") == chain.head.height

    common, address = ("--data", data, "--genesis", "genesis.json"), free_address()
    output_of("dsdn-node", "init", *common, "--zone", "here", "--capacity", 1, "--address", address, "--operator", key("operator").hex())
    local = f"--peers {address} --listen 127.0.0.1:0 --http 127.0.0.1:0 --mdns off --port-mapping off"
    with daemon(Path("peer.log"), "dsdn-node", "run", *common, "--da", chain.source, *local.split()) as wait_for:
        wait_for(ticket)
        wait_for(has_all)
        yield wait_for(ticket)[0]
