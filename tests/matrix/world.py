"""An honest network, all the sources that it can be read from, and Celestia nodes that tell the truth about it or do not."""

from __future__ import annotations

import contextlib
import json
import random
import shutil
import struct
import time
from pathlib import Path

import files
import programs
import wire
from history import HEIGHTS_A_DAY, Network, date_of
from programs import Celestia, output_of

DAY_MS = 86_400_000
BUSY_HEIGHTS = range(3, 9)  # of a day.  So every form of a period's end means the same batch.
ATTEST_EVERY = 4
LIGHT_DAYS = 2  # for which the light node keeps headers
FORK_HEIGHT = 30
FAILOVER_HEIGHT, STRANGER_HEIGHT = 8, 52


class Log(Network):
    """Has its first batch.  World adds the others."""

    def __init__(self, chain: Celestia) -> None:
        super().__init__(chain, "none", ATTEST_EVERY, random.Random(0))

    def play(self) -> None:
        self.changes = {}


class World:
    """Works in the current folder.  A network that is older than a week has no peer, which could not join it."""

    def __init__(self, stack: contextlib.ExitStack, days: int) -> None:
        self.days, self.is_old = days, days > 7
        self.first_date = date_of(1000 * time.time() - (days + 1) * DAY_MS)

        def node(home: str, *options: str) -> Celestia:
            return stack.enter_context(programs.celestia(self.first_date, DAY_MS // HEIGHTS_A_DAY, *options, home=home))

        self.other = node("other", "--seed", "other validators")
        Log(self.other)
        Path("genesis.json").rename("other.json")
        shutil.rmtree("founded")
        self.chain, self.fork = node("honest"), node("fork")
        self.light = node("light", "--keep-for", f"{24 * LIGHT_DAYS}h")
        self.behind = node("behind")
        self.log = Log(self.chain)
        self.head = days * HEIGHTS_A_DAY

        self.grow_to(HEIGHTS_A_DAY)
        self.ticket = None if self.is_old else stack.enter_context(programs.peer(Path("data"), self.chain))
        self.grow_to(self.head)
        self.fork.call("devnet.Fault", {"kind": "fork", "from": FORK_HEIGHT, "value": 7})
        self.publish()
        while self.ticket and self.height_of_peer() != self.head:
            time.sleep(0.1)

    def rival_of_batch_1(self, signer: str) -> wire.Batch:
        first, second = self.log.log[:2]
        return wire.batch(self.log.network, first, second.origin, wire.Signer(signer, 0), [])

    def fail_over(self) -> None:
        log = self.log
        log.signer = wire.Signer(None, 0)
        takeover = log.child(log.log[-1], log.signed(None, wire.authority_replaced("heir")))
        log.append(wire.certified(log.network, takeover, log.validators))
        log.signer = wire.Signer("heir", 1)

    def publish_also(self, batch: wire.Batch) -> None:
        self.log.unposted.append(batch)
        self.head += HEIGHTS_A_DAY // 3
        self.grow_to(self.head)
        self.publish()

    def grow_to(self, head: int) -> None:
        for height in range(self.chain.head.height + 1, head + 1):
            if height == FAILOVER_HEIGHT:
                self.fail_over()
            if height == STRANGER_HEIGHT:
                self.log.unposted.append(self.rival_of_batch_1("stranger"))
            if height % HEIGHTS_A_DAY in BUSY_HEIGHTS:
                self.log.add(self.log.payment(1))
            if height % HEIGHTS_A_DAY == BUSY_HEIGHTS[-1]:
                self.log.declare(len(self.log.log) // ATTEST_EVERY * ATTEST_EVERY - ATTEST_EVERY, [None, *self.log.validators])
            blobs = [batch.blob for batch in self.log.unposted] or [b"not a batch"]
            self.log.post(height)
            for copy in self.fork, self.light, self.other, *[self.behind] * (height <= self.head - HEIGHTS_A_DAY):
                copy.post(blobs)

    def height_of_peer(self) -> int:
        report = json.loads(programs.run("dsdn-replay", "--verify", "data", "--json").stdout)
        return int((report.get("as_of") or {}).get("height", 0))

    def publish(self) -> None:
        log = self.log
        options = f"--genesis genesis.json --trusted-header {self.header(self.chain, self.head)} --force -o recorded.dsdn"
        output_of("dsdn-replay", "record", self.chain.source, *options.split())
        proofs = {
            height: files.with_commit(proof, self.chain.commit(height) if height == 1 or height % 4 == 0 else None)
            for height, proof in files.read_proofs(Path("recorded.dsdn")).items()
        }
        files.write_archive(Path("recording.dsdn"), log.genesis, log.log, proofs)
        files.write_archive(Path("archive.dsdn"), log.genesis, log.log, {})
        output_of("dsdn-replay", "archive.dsdn", "--root-every", 1, "--events-out", "roots.ndjson", "--force")
        lines = map(json.loads, Path("roots.ndjson").read_text().splitlines())
        self.roots = {line["seq"]: line["root"] for line in lines if line["kind"] == "root"}

        shutil.rmtree("days", ignore_errors=True)
        Path("days").mkdir()
        shutil.copy("genesis.json", "days")
        by_date: dict[str, dict[int, bytes]] = {}
        for height, proof in proofs.items():
            by_date.setdefault(date_of(self.chain.blocks[height].time_ms), {})[height] = proof
        files.write_days(Path("days"), log.genesis, by_date)
        listing = f"dsdn-checkpoints 1 {log.network.hex()}\n"
        for sequence in log.declared[1:-1]:
            size = self.checkpoint(sequence, Path(f"days/{sequence:012}.checkpoint")).stat().st_size
            events = sum(batch.events for batch in log.log[: sequence + 1])
            listing += f"{sequence} {log.log[sequence].origin.height} {events} {size} {self.roots[sequence]}\n"
        Path("days/checkpoints.txt").write_text(listing)

    def checkpoint(self, sequence: int, path: Path) -> Path:
        if not path.exists():
            output_of("dsdn-replay", *f"checkpoint create archive.dsdn --require authorised --at seq:{sequence} -o {path}".split())
        return path

    def forged_checkpoint(self, sequence: int) -> Path:
        path = Path(f"forged-{sequence}.checkpoint")
        if not path.exists():
            files.forge_checkpoint(self.checkpoint(sequence, path), {wire.key("payee"): -wire.TOKEN, wire.key("payer"): wire.TOKEN})
        return path

    def batches_of(self, day: int) -> list[int]:
        return [batch.sequence for batch in self.log.log if (batch.origin.height - 1) // HEIGHTS_A_DAY == day]

    @staticmethod
    def header(node: Celestia, height: int) -> str:
        return f"{height}:{node.call('header.GetByHeight', height)['commit']['block_id']['hash'].lower()}"


def downgrade(state: Path, release: str) -> None:
    """Leaves of a saved log what that release would have written (docs/formats/audit-state.md)."""
    ascent, evidence = state / "ascent", state / "evidence"
    if not ascent.exists() or not evidence.exists():
        return
    headers = ascent.read_bytes()[:96] + struct.pack("<I", 1)
    ascent.write_bytes(headers + files.crc(headers))
    (state / "trust").unlink(missing_ok=True)
    shutil.rmtree(state / "audited", ignore_errors=True)
    data = evidence.read_bytes()
    if release == "0.3.0" and data.startswith(b"DSDNEVD2"):
        first = b"DSDNEVD1" + data[8:88] + data[112 + 290 * struct.unpack_from("<Q", data, 104)[0] : -4]
        evidence.write_bytes(first + files.crc(first))
        (state / "finality").unlink(missing_ok=True)
