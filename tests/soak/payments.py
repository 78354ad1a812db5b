"""Transfers at a chosen rate, through POST /bundles of the four hosts in turn.

The status 202 is the acknowledgement: that transfer must be in the log exactly once.  Its amount is its serial number, by which
the check finds it.  The latency runs until that host has applied it from a Celestia block.

An author always uses the same host.  The log accepts only the last 64 nonces, so a transfer that waits in a killed host must not
be overtaken by later ones of its author.
"""

from __future__ import annotations

import bisect
import hashlib
import itertools
import json
import struct
import subprocess
import sys
from functools import partial

from hosts import ROOT, TROUBLE, Failure, Host, persist
from network import Network

sys.path.insert(0, str(ROOT / "sdks/python"))
from dsdn._ledger_wire import Key, seal  # noqa: E402

TRANSFER = 0x0801
MAX_FEE = 10**8
BACKLOG_SECONDS = 15  # what could not be sent for longer is left out, and lowers the sustained rate


def key_of(name: str) -> Key:
    return Key(hashlib.sha256(f"soak {name}".encode()).digest())


class Payments:
    name, pause = "payments", 0.5

    def __init__(self, network: Network, rate: float) -> None:
        self.network, self.records, self.rate = network, network.records, rate
        self.authors = {host.name: key_of(host.name) for host in network.validators}
        self.recipient = key_of("recipient").public_key
        self._seen: dict[str, int] = {}  # each author's highest nonce in the log
        self._turns = itertools.cycle(network.validators)
        self._offered_until = self.records.now()

    def prepare(self) -> None:
        for name, key in self.authors.items():
            self.network.once(f"funding the payer at {name}", partial(self.network.fund, key.public_key))
        self.genesis = json.loads(persist(lambda: self.network.validators[0].get("/peers")))["genesis"]

    def step(self) -> None:
        now = self.records.now()
        self._offered_until = max(self._offered_until, now - max(BACKLOG_SECONDS, 2 / self.rate))
        count = int((now - self._offered_until) * self.rate)
        for _ in self.authors if count else ():
            host = next(self._turns)
            try:
                self._send(host, count)
            except TROUBLE as failure:
                self.records.add_failure(self.name, f"{host.name}: {failure}")
            else:
                self._offered_until += count / self.rate
                return

    def _send(self, host: Host, count: int) -> None:
        host.get("/health", timeout=2)  # so that a host that is down uses up no nonces
        key = self.authors[host.name]
        serial = 1 + (self.records.value("SELECT max(serial) FROM payments") or 0)
        nonce = 1 + (self.records.value("SELECT max(nonce) FROM payments WHERE author = ?", key.public_key[:8]) or 0)
        rows = [(serial + i, key.public_key[:8], nonce + i, self.records.now()) for i in range(count)]
        self.records.run_each("INSERT INTO payments(serial, author, nonce, sent) VALUES (?, ?, ?, ?)", rows)
        transactions = [seal(self.genesis, key, [self._transfer(serial + i)], nonce + i, 0) for i in range(count)]
        with host.open("/bundles", b"".join(t.bytes for t in transactions), timeout=10) as response:
            answer = json.load(response)
        accepted = set(answer.get("accepted", ()))
        serials = [(serial + i,) for i, t in enumerate(transactions) if t.id in accepted]
        self.records.run_each("UPDATE payments SET acknowledged = 1 WHERE serial = ?", serials)
        if len(serials) < count:
            raise Failure(f"refused: {answer['refused'][0] if answer.get('refused') else answer}")

    def _transfer(self, units: int) -> bytes:
        payload = bytes.fromhex(self.recipient) + struct.pack("<xQxxQ", units, MAX_FEE)
        return struct.pack("<HBB", TRANSFER, 1, len(payload)) + payload

    def watch(self, host: Host) -> None:
        """Notes the latency of the transfers that this host has applied since the last call."""
        author = self.authors[host.name].public_key
        highest = int(json.loads(host.get(f"/nonce/{author}", timeout=5))["nonce"])
        statement = "UPDATE payments SET latency = ? - sent WHERE author = ? AND nonce > ? AND nonce <= ? AND latency IS NULL"
        self.records.run(statement, self.records.now(), author[:8], self._seen.get(author, 0), highest)
        self._seen[author] = highest

    def note_destroyed(self, host: Host) -> None:
        """The status 202 means "on this host's disk".  What it had not applied yet may be gone with that disk."""
        author = self.authors[host.name].public_key
        statement = "SELECT serial FROM payments WHERE author = ? AND nonce > ?"
        if self.records.note("at risk") is None:
            serials = [serial for (serial,) in self.records.run(statement, author[:8], self._seen.get(author, 0))]
            self.records.set_note("at risk", json.dumps(serials))

    def check_arrived(self) -> None:
        for host in self.network.validators:
            self.watch(host)
            author = self.authors[host.name].public_key
            last = self.records.value("SELECT max(nonce) FROM payments WHERE author = ? AND acknowledged", author[:8]) or 0
            if self._seen[author] < last:
                raise Failure(f"the last transfers through {host.name} do not reach the log")

    def check(self, log: str, last_batch: int) -> str:
        times = bytearray(1 + (self.records.value("SELECT max(serial) FROM payments") or 0))  # how often each serial was paid
        sessions = self.records.run("SELECT begun_unix, begun_unix + seconds FROM sessions ORDER BY 1")
        edges, under_load = [edge for session in sessions for edge in session], 0
        where = f"type == Transfer && outcome == OK && payload.to == {self.recipient}"
        command = ["dsdn-replay", "inspect", log, "--to", f"seq:{last_batch}", "--where", where, "--format", "ndjson", "--no-cache", "-q"]
        command += ["--require", "authorised"]  # a host may have pruned its oldest proofs
        with self.network.hosts["checker"].spawn(command, subprocess.PIPE, sys.stderr.fileno()) as listing:
            assert listing.stdout
            for event in map(json.loads, listing.stdout):
                serial = int(event["payload"]["amount"]["units"])
                if serial >= len(times) or times[serial]:
                    raise Failure(f"transfer {serial} was paid more often than it was sent")
                times[serial] = 1
                under_load += bisect.bisect(edges, int(event["time_ms"]) / 1000) % 2
        if listing.returncode:
            raise Failure(f"`dsdn-replay inspect` exited with {listing.returncode}")
        self.records.set_note("paid under load", under_load)
        count = self.records.value("SELECT count(*) FROM payments WHERE acknowledged")
        missing = [serial for (serial,) in self.records.scan("SELECT serial FROM payments WHERE acknowledged") if not times[serial]]
        at_risk = set(json.loads(self.records.note("at risk") or "[]"))
        lost = [str(serial) for serial in missing if serial not in at_risk]
        if lost:
            raise Failure(f"{len(lost)} of {count} acknowledged transfers are not in the log: {', '.join(lost[:5])}")
        if not count:
            raise Failure("no transfer was acknowledged")
        if missing:
            return f"{len(missing)} transfers were only on the destroyed disk; the other {count - len(missing)} are in the audited log, each once"
        return f"all {count} transfers are in the audited log, each once"
