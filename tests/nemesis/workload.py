"""What users and monitors do during the faults.  Each attempt is noted in the history, with its result."""

from __future__ import annotations

import hashlib
import itertools
import random
import struct
import sys
import threading
from collections.abc import Iterator
from typing import Callable

from history import Entry, background
from machines import ROOT, Machine
from network import HOSTS, Network

sys.path.insert(0, str(ROOT / "sdks/python"))
from dsdn._ledger_wire import Key, seal  # noqa: E402

TRANSFER = 0x0801
MAX_FEE = 10**8


def key_of(name: str) -> Key:
    return Key(hashlib.sha256(f"nemesis {name}".encode()).digest())


RECIPIENT = key_of("recipient").public_key  # of the transfers that are posted to the hosts
SHOP = key_of("shop").public_key  # of a light client's payments


def content_of(serial: int) -> bytes:
    return random.Random(serial).randbytes(20000)


class Workload:
    def __init__(self, network: Network) -> None:
        self.network, self.history = network, network.history
        self.user, self.laptop = network.machines["user"], network.machines["laptop"]
        self.authors = {name: key_of(name) for name in HOSTS}
        self._serials, self._quiet = itertools.count(1), threading.Event()
        self._users: list[threading.Thread] = []

    def start(self) -> None:
        network = self.network
        for key in self.authors.values():
            network.fund(key.public_key)
        self.genesis = network.machines["v1"].json("/peers")["genesis"]
        self._users = [repeat(1.5, self._quiet, self.post, network.machines[n], itertools.count(1)) for n in HOSTS]
        self._users += [repeat(3, self._quiet, self.read), repeat(1, self._quiet, self.pay)]
        if network.shape.nodes:
            network.fund(self.user.must("dsdn", "address"))
            self._users += [repeat(5, self._quiet, self.upload), repeat(10, self._quiet, self.ask_status)]
        for machine in network.daemons:
            repeat(1.5, threading.Event(), self.watch, machine)

    def stop_users(self) -> None:
        self._quiet.set()
        for thread in self._users:
            thread.join()

    def post(self, host: Machine, nonces: Iterator[int]) -> None:
        """An author keeps to one host, so that a transfer which waits there is not overtaken.  The amount identifies it."""
        if host.http("/health")[0] != 200:
            return
        asked, serial, nonce = self.history.now(), next(self._serials), next(nonces)
        payload = bytes.fromhex(RECIPIENT) + struct.pack("<xQxxQ", serial, MAX_FEE)
        event = struct.pack("<HBB", TRANSFER, 1, len(payload)) + payload
        status, _ = host.http("/bundles", seal(self.genesis, self.authors[host.name], [event], nonce, 0).bytes)
        self.history.note("post", asked=asked, who=host.name, serial=serial, nonce=nonce, acknowledged=status == 202)

    def pay(self) -> None:
        """A light client's transaction goes through the peers."""
        asked, serial = self.history.now(), next(self._serials)
        status, _ = self.laptop.run("dsdn", "pay", SHOP, f"{serial / 10**8:.8f}", "--yes", seconds=150)
        self.history.note("pay", asked=asked, serial=serial, acknowledged=status == 0)

    def read(self) -> None:
        asked = self.history.now()
        status, text = self.user.run("dsdn", "balance", "--owner", RECIPIENT, seconds=45)
        self.history.note("read", asked=asked, status=status, tokens=None if status else float(text.split()[0]))

    def upload(self) -> None:
        asked, serial = self.history.now(), next(self._serials)
        file = self.user.home / f"f{serial}"
        file.write_bytes(content_of(serial))
        status, name = self.user.run("dsdn", "upload", "--public", file.name, seconds=150)
        file.unlink()
        entry = self.history.note("upload", asked=asked, status=status, serial=serial, object=name[:64])
        if status == 0:
            self.download(entry)

    def download(self, upload: Entry) -> bool:
        asked = self.history.now()
        status, body = self.network.machines["gateway"].http(f"/object/{upload['object']}")
        right = body == content_of(upload["serial"])
        self.history.note("download", asked=asked, status=status, right=right, object=upload["object"])
        return status == 200

    def ask_status(self) -> None:
        asked = self.history.now()
        status, text = self.laptop.run("dsdn", "network", "status", seconds=45)
        self.history.note("status", asked=asked, status=status, text=text if status else "")

    def watch(self, machine: Machine) -> None:
        asked, answer = self.history.now(), machine.json("/status?envelope=true")
        status, audit = answer.get("summary", {}) | answer.get("details", {}), answer.get("audit", {})
        code = "ready" if status.get("ready") else (status.get("reason") or {}).get("code", "silent")
        facts = {"next": audit.get("next") or 0, "root": audit.get("state_root"), "nonce": 0}
        facts["pending"] = (status.get("fallback") or {}).get("pending")
        if machine.name in HOSTS and status:
            facts["nonce"] = int(machine.json(f"/nonce/{self.authors[machine.name].public_key}").get("nonce", 0))
        self.history.note("state", asked=asked, who=machine.name, code=code, **facts)


def repeat(pause: float, until: threading.Event, step: Callable[..., object], *arguments: object) -> threading.Thread:
    def loop() -> None:
        while not until.wait(pause):
            step(*arguments)

    return background(loop)
