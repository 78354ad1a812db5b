"""The load of bench/ledger-sequencer.  It packs transactions itself, because the SDK's checks would take longer than the sequencer."""

import argparse
import hashlib
import json
import multiprocessing
import os
import struct
import sys
import time
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from dsdn.ledger import Key, connect

PURSES = 10_000
TICK_S = 0.1
DRAIN_S = 120
FLOOD_CONNECTIONS, FLOOD_KEYS, FLOOD_RATE = 16, 250, 4000  # keys of each connection; transactions a second of all
BUNDLE_LEN = 120
FLOODS = {
    "rejected": {"type": "Paid", "payload": {"payer": PURSES, "payee": 0, "amount": 1}},
    "accepted": {"type": "Paid", "payload": {"payer": 0, "payee": 0, "amount": 1}},
    "costly": {"type": "Spun", "payload": {"turns": 4_000_000_000}},  # runs out of fuel
    "heavy": {"type": "Spun", "payload": {"turns": 100_000}},  # accepted, after a long loop
}


class Sequencer:
    def __init__(self, url: str, pid: str) -> None:
        token = Path("api.token").read_text().strip() if Path("api.token").exists() else None
        self.url, self.process, self.ledger = url, Path("/proc", pid), connect(url, token=token)
        self.headers = {"Authorization": f"Bearer {token}"} if token else {}
        self.prefix = b"\x0ddsdn/bundle/1" + bytes.fromhex(self.ledger.schema["genesis"])

    def frame(self, event: dict[str, Any]) -> bytes:
        return self.ledger.sign(Key.generate(), event, nonce=1).bytes[BUNDLE_LEN:]

    def sign(self, key: Key, nonce: int, frame: bytes) -> bytes:
        terms = struct.pack("<B32sQQHI", 1, bytes.fromhex(key.public_key), nonce, 0, 1, len(frame))
        return b"\1" + terms + key.sign(hashlib.sha256(self.prefix + terms + frame).digest()) + frame

    def request(self, path: str, body: bytes | None = None) -> Any:
        return urllib.request.urlopen(urllib.request.Request(self.url + path, body, self.headers), timeout=DRAIN_S)

    def call(self, path: str, body: bytes | None = None) -> Any:
        try:
            return json.load(self.request(path, body))
        except urllib.error.HTTPError as refusal:
            return json.load(refusal)

    def metric(self, name: str) -> int:
        lines = self.request("/metrics").read().decode().splitlines()
        return next(int(line.split()[1]) for line in lines if line.startswith(f"dsdn_{name} "))

    def applied(self) -> int:
        row = self.ledger.row("outcome_count", [0, 0])
        return int(row["count"]) if row else 0

    def processor_seconds(self) -> float:
        user, system = (self.process / "stat").read_text().rpartition(")")[2].split()[11:13]
        return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")

    def megabytes(self, name: str) -> int:
        return int((self.process / "status").read_text().partition(name + ":")[2].split()[0]) * 1024 // 10**6


def flood(sequencer: Sequencer, kind: str, seconds: int) -> None:
    frame, begun, period = sequencer.frame(FLOODS[kind]), time.monotonic(), FLOOD_CONNECTIONS * FLOOD_KEYS / FLOOD_RATE

    def send(_: int) -> None:
        keys = [Key.generate() for _ in range(FLOOD_KEYS)]
        for nonce in range(1, int(seconds / period) + 1):
            sequencer.call("/bundles", b"".join(sequencer.sign(key, nonce, frame) for key in keys))
            time.sleep(max(0, begun + nonce * period - time.monotonic()))

    with ThreadPoolExecutor(FLOOD_CONNECTIONS) as threads:
        list(threads.map(send, range(FLOOD_CONNECTIONS)))


def pay(sequencer: Sequencer, key: Key, rate: int, seconds: int) -> float:
    """Offers payments on a fixed schedule, and returns the longest wait for the log.  Nonce 1 has opened the purses."""
    head = sequencer.frame(FLOODS["accepted"])[: -struct.calcsize("<IIQ")]
    begun, count, sent, included, longest_wait = time.monotonic(), rate * seconds, 0, 0, 0.0
    memory: list[int] = []
    while included < count:
        elapsed = time.monotonic() - begun
        if elapsed > seconds + DRAIN_S:
            sys.exit(f"only {included} of {count} payments are in the log")
        due = range(sent, min(count, int(elapsed * rate), sent + 5000))
        if due:
            payments = (sequencer.sign(key, 2 + i, head + struct.pack("<IIQ", i % PURSES, (7 * i + 1) % PURSES, 1)) for i in due)
            if refused := sequencer.call("/bundles", b"".join(payments))["refused"]:
                sys.exit(f"refused: {refused[0]}")
            sent = due.stop
        oldest, included = included, sequencer.call(f"/nonce/{key.public_key}")["nonce"] - 1
        longest_wait = max(longest_wait, time.monotonic() - begun - oldest / rate)
        if elapsed >= 60 * (len(memory) + 1):
            memory.append(sequencer.megabytes("VmRSS"))
        time.sleep(TICK_S)
    print(f"{count} payments, offered in {seconds} s, were in the log after {elapsed:.1f} s")
    print(f"MB of memory after each minute: {memory}")
    return longest_wait


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("url")
    parser.add_argument("pid")
    parser.add_argument("--seconds", type=int, default=600)
    parser.add_argument("--rate", type=int, default=1000)
    parser.add_argument("--flood", choices=FLOODS)
    options = parser.parse_args()
    sequencer, key = Sequencer(options.url, options.pid), Key.from_seed(Path("app.key").read_text())
    sequencer.ledger.send(key, [{"type": "Opened", "payload": {"id": i}} for i in range(PURSES)], atomic=False)
    count, used, fees = options.rate * options.seconds, sequencer.processor_seconds(), sequencer.metric("fees_utia_total")
    if options.flood:
        multiprocessing.get_context("fork").Process(target=flood, args=(sequencer, options.flood, options.seconds), daemon=True).start()
    longest_wait = pay(sequencer, key, options.rate, options.seconds)
    used, fees = sequencer.processor_seconds() - used, sequencer.metric("fees_utia_total") - fees
    published, applied = sequencer.metric("log_events") - PURSES - count, sequencer.applied() - PURSES - count
    if applied < 0:
        sys.exit(f"{-applied} payments were rejected")
    title = f"With a flood of `{options.flood}` events" if options.flood else "Alone"
    print(
        f"{title} | Payments = {count} | Longest wait = {longest_wait:.1f} s | CPU time = {used:.1f} s",
        f"| Memory = {sequencer.megabytes('VmHWM')} MB | Fees = {fees / 1e6:.3f} TIA",
    )
    print(f"final: {sequencer.metric('log_settled')} of {sequencer.metric('log_next')} batches")
    if options.flood:
        print(f"the flood: {published} published, {applied} of them applied; {sequencer.metric('pool_bundles')} still wait")


if __name__ == "__main__":
    main()
