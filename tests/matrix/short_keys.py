"""What the commands do with a private ledger, if the reading key is missing, wrong, or ends before the source does."""

from __future__ import annotations

import json
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

from history import HEIGHTS_A_DAY, PrivateLedger
from oracle import INCOMPLETE, OK, Oracle
from programs import celestia, daemon, run
from sealing import DAY_MS, date_of_day
from wire import sha

Done = subprocess.CompletedProcess[bytes]

USAGE = 1
LAST_DAY = 2  # of the short key.  The deed comes later.
UNREAD_FROM = (LAST_DAY + 1) * HEIGHTS_A_DAY
WITH_AN_END = [
    "--verify {source} --to {end}",
    "--verify {source} --to {end} --jobs 3 --require authorised",
    "report {source} --to {end} -o {out}",
    "statement {source} --account 2 --to {end} -o {out}",
    "cosign {source} --key ../auditor.key --to {end} -o {out}",
    "export {source} --format sqlite --to {end} -o {out}",
    "inspect {source} --to {end}",
    "query {source} --table member --at {end}",
    "why {source} --table member --key 2 --at {end}",
    "prove {source} --table member --key 2 --at {end} -o {out}",
    "checkpoint create {source} --at {end} -o {out}",
    "whatif {source} --without 1 --to {end}",
]
FROM_THE_NETWORK = ["export {source} --to {end} -o {out}", "record {source} --to {end} -o {out}", "diff {source} {source} --to {end}"]


def without_end(line: str) -> str:
    return line.replace(" --to {end}", "").replace(" --at {end}", "")


class Reader:
    """Works in the folder of the history."""

    def __init__(self, oracle: Oracle, servers: dict[str, str]) -> None:
        assert isinstance(oracle.history, PrivateLedger)
        self.oracle, self.history, self.node = oracle, oracle.history, servers["node"]
        self.sources = [self.node, "grown/days", f"{servers['web']}/grown/days", "grown/recording.dsdn"]
        self.master = self.history.master
        self.short = self.history.key_until(LAST_DAY)
        self.foreign = self.master._replace(secret=sha(b"another ledger")).write(Path("foreign.key"))
        self.folder = Path("short-keys")
        self.folder.mkdir()
        self.runs = 0
        self.complaints: list[str] = []

    def date(self, day: int) -> str:
        return date_of_day(self.master.first + day)

    def expect(self, status: int, said: str, line: str, key: Path | None, **names: object) -> Done:
        self.runs += 1
        self.out = self.folder / f"out-{self.runs}"
        words = [*line.format(out=self.out, **names).split(), "--genesis", "genesis.json", *self.history.catalogue]
        done = run("dsdn-replay", *words, *(["--reading-key", key] if key else []), umask=0o022)
        printed = (done.stdout + done.stderr).decode(errors="replace")
        self.require(done, done.returncode == status and said in printed, f"wanted status {status} and {said!r}: {printed[-600:]}")
        for made in [self.out, *self.out.rglob("*")] if key and self.out.exists() else []:
            self.require(done, not made.stat().st_mode & 0o077, f"others can read {made}")
            printed += made.read_bytes().decode(errors="replace") if made.is_file() else ""
        self.require(done, not key or key.read_text().split()[3] not in printed, "it shows the key")
        return done

    def require(self, done: Done, holds: object, complaint: str) -> None:
        if not holds:
            self.complaints.append(f"$ {' '.join(done.args)}  # {done.returncode}: {complaint}")

    def lines(self) -> Iterator[tuple[str, str]]:
        """Each command with one of the sources, and an audit with all."""
        yield from ((WITH_AN_END[0], source) for source in self.sources)
        yield from ((line, self.sources[i % len(self.sources)]) for i, line in enumerate(WITH_AN_END[1:]))
        yield from zip(FROM_THE_NETWORK, self.sources)

    def without_the_key(self) -> None:
        for line, source in [*self.lines(), ("doctor {source}", self.node), ("--verify {source}", "grown/directory")]:
            self.expect(INCOMPLETE, "the ledger is private; pass its key with --reading-key", without_end(line), None, source=source)
        for source in self.sources:
            done = self.expect(INCOMPLETE, "the key of another ledger", "--verify {source} --json", self.foreign, source=source)
            report = json.loads(done.stdout)
            self.require(done, not report["valid"] and not report["root"] and not report["misconduct"]["total"], "it judges the ledger")

    def with_the_short_key(self) -> None:
        how_far = f"the reading key ends on {self.date(LAST_DAY)}, so the source was read only below height {UNREAD_FROM}"
        for line, source in self.lines():
            self.expect(OK, "", line, self.short, source=source, end=self.date(LAST_DAY - 1))
            self.expect(INCOMPLETE, f"ends on {self.date(LAST_DAY + 1)}", line, self.short, source=source, end=self.date(LAST_DAY))
            self.expect(INCOMPLETE, f"ends on {self.date(LAST_DAY + 1)}", without_end(line), self.short, source=source)
        beyond = f"seq:{len(self.history.log) - 1}", f"height:{UNREAD_FROM}"
        for source in self.sources:
            for option, place in zip(("--to", "--to", "--from", "--from"), beyond * 2):
                self.expect(INCOMPLETE, how_far, f"--verify {source} {option} {place}", self.short)
            self.expect(INCOMPLETE, how_far, f"query {source} --table member --at {beyond[0]}", self.short)
            self.expect(OK, "canonical", f"--verify {source} --to height:{UNREAD_FROM - 1}", self.short)
        self.expect(INCOMPLETE, how_far, f"--verify {self.node} --follow --state {{out}}", self.short)

    def with_a_longer_key(self) -> None:
        """The trusted header lies beyond the short key."""
        history, head = self.history, self.history.chain.head
        read = [batch for batch in history.log if history.heights[batch.hash] < UNREAD_FROM]
        for number, source in enumerate(self.sources[:2]):
            line = f"--verify {source} --json -v --jobs 1 --known known.txt --state {self.folder}/state-{number}"
            line += f" --trusted-header {head.height}:{head.hash.hex()}"
            done = self.expect(INCOMPLETE, "", line, self.short)
            report, private = json.loads(done.stdout), {"key_ends": self.date(LAST_DAY), "unread_from_height": UNREAD_FROM}
            self.require(done, (report["root"], report.get("private")) == (self.oracle.roots[len(read) - 1], private), str(report))
            done = self.expect(OK, "canonical", line, history.key_file)
            report = json.loads(done.stdout)
            self.require(done, report["root"] == self.oracle.whole["root"] and report["misconduct"]["total"] == 1, str(report))
            self.require(done, report["batches_applied"] < len(history.log), "it applies all batches again")

        question = f"query grown/recording.dsdn --table member --state {self.folder}/questions"  # which keeps what the proofs have shown
        for status, key in (INCOMPLETE, self.short), (OK, history.key_file), (INCOMPLETE, self.short):
            self.expect(status, "", question, key)

        recording = f"record {self.node} -o {self.folder}/recording"
        self.expect(OK, "", f"{recording} --to height:{UNREAD_FROM + 4}", history.key_file)
        self.expect(INCOMPLETE, "--reading-key", recording, self.short)
        self.expect(OK, f"to {head.height} proven", recording, history.key_file)

    def with_a_renewed_key(self) -> None:
        """The key's file is replaced while --follow runs, before the chain has reached the key's end."""
        history, key, log = self.history, self.folder / "renewed.key", self.folder / "follow.log"
        shutil.copy(self.short, key)
        with celestia(self.date(0), DAY_MS // HEIGHTS_A_DAY, home="growing") as node:
            for height in range(2, UNREAD_FROM):
                node.post(history.posts[height])
            line = f"--verify {node.source} --follow --to {self.date(LAST_DAY)} --genesis genesis.json --state {self.folder}/followed"
            with daemon(log, "dsdn-replay", *line.split(), *history.catalogue, "--reading-key", key) as wait_for:
                wait_for(lambda: "so far" in log.read_text())
                shutil.copy(history.key_file, key)
                for height in range(UNREAD_FROM, UNREAD_FROM + 4):
                    node.post(history.posts[height])
                wait_for(lambda: "verdict:" in log.read_text())
        if "canonical log" not in log.read_text():
            self.complaints.append(f"--follow does not take a renewed key: {log.read_text()[-600:]}")

    def keeping_secrets(self) -> None:
        key, text = self.history.key_file, self.history.key_file.read_text().strip()
        self.expect(USAGE, "plain rows", "--verify grown/archive.dsdn --keep-checkpoints grown/days", key)
        self.expect(USAGE, "would replace the reading key", f"export grown/archive.dsdn -o {key} --force", key)
        self.expect(USAGE, "only on loopback", "serve missing.dsdn --listen 0.0.0.0:0", key)
        done = run("dsdn-replay", "--verify", "grown/days", "--reading-key", text)
        self.require(done, done.returncode == USAGE and text.encode() not in done.stdout + done.stderr, "it repeats the key")


def complaints_about_private_ledger(oracle: Oracle, servers: dict[str, str]) -> list[str]:
    reader = Reader(oracle, servers)
    reader.without_the_key()
    reader.with_the_short_key()
    reader.with_a_longer_key()
    reader.with_a_renewed_key()
    reader.keeping_secrets()
    return reader.complaints
