"""The commands that give a verdict or answer a question, and the figures that each of them states."""

from __future__ import annotations

import contextlib
import functools
import http.client
import json
import operator
import re
import subprocess
import tempfile
import time
import urllib.request
from pathlib import Path
from typing import NamedTuple

import files
import outputs
from oracle import Facts
from programs import PATIENCE_S, npm_command, options_of, run
from truth import ATTEST_EVERY, Truth
from wire import Batch

ROW = "--table {table} --key {account}"
VERDICTS = {
    "verify": "--verify {source} --json",
    "npm": "{source} --json",
    "report": "report {source} -o {out}",
    "statement": "statement {source} --account {account} --format json -o {out}",
    "export": "export {source} --format sqlite -o {out}",
    "capsule": "capsule {source} -o {out}",
    "cosign": "cosign {source} --key ../auditor.key -o {out} --json",
    "shard": "shard plan {source} --shards 2 -o {out}",
    "sample": "--verify {source} --checkpoints checkpoints --sample 99 --seed 1 --json",
}
QUESTIONS = {
    "replay": "{source} --json",
    "query": f"query {{source}} {ROW} --format ndjson",
    "why": f"why {{source}} {ROW} --format ndjson",
    "prove": f"prove {{source}} {ROW} -o {{out}} --json",
    "checkpoint": "checkpoint create {source} -o {out}",
    "inspect": "inspect {source} --format ndjson",
    "audit": "audit {source} --type da_sync",
    "whatif": "whatif {source} --without {batch} --json",
    "serve": "serve {source} --listen 127.0.0.1:0",
}
COMMANDS = VERDICTS | QUESTIONS


def takes(command: str, option: str) -> bool:
    if command == "npm":
        return option not in ("--witness", "--state", "--jobs", "--at")
    return option in options_of("" if command in ("verify", "sample", "replay") else command)


class Answer(NamedTuple):
    status: int
    facts: Facts
    complaint: str  # the end of what it has said


def true_facts(truth: Truth, log: list[Batch], first: int) -> Facts:
    """Of the batches of `log` from `first` on."""
    books, period = truth.books, log[first:]
    return {
        "valid": True,
        "first": first,
        "last": len(log) - 1,
        "root": truth.roots[log[-1].hash],
        "tip": log[-1].hash.hex(),
        "events": sum(batch.events for batch in period),
        "opening": books.balance_after(log[:first]) if first else 0,
        "closing": books.balance_after(log),
        "payments": [(batch.sequence, books.payments[batch.hash]) for batch in period if batch.hash in books.payments],
        "hashes": [batch.hash.hex() for batch in period if batch.sequence % ATTEST_EVERY == 0],
        "cases": [],
    }


def read_facts(truth: Truth, command: str, printed: bytes, out: Path) -> Facts:
    """Of a command that has succeeded."""
    books = truth.books
    if command in ("npm", "replay"):  # only an audit calls a log valid
        return outputs.of_report(json.loads(printed)) | ({"valid": True} if command == "replay" else {})
    if command == "statement":
        return {**outputs.of_statement(out), "assurance": json.loads(out.read_text())["assurance"]}
    if command in VERDICTS:
        return outputs.read(command, printed, out, books)
    if command == "checkpoint":
        return {"root": out.read_bytes()[files.STATE_ROOT].hex()}
    lines = [json.loads(line) for line in printed.splitlines()]
    if command == "inspect":
        payments = [line for line in lines if line["type"] in ("Transfer", "Paid")]
        return {"payments": [(int(p["seq"]), int(functools.reduce(operator.getitem, books.amount_path, p["payload"]))) for p in payments]}
    if command == "whatif":
        return next(
            {"tip": table["a"]["batch_hash"], "last": int(table["a"]["sequence"]) - 1}
            for table in lines[0]["tables"]
            if table["table"] == "head"
        )
    if command == "serve":
        return {"tip": lines[0]["batch_hash"]}
    if command == "audit":
        return {"hashes": [line["subject"] for line in lines if "record" in line]}
    last = lines[-1]
    facts = {"closing": int(last.get("row", last)[books.balance_column])}
    return {**facts, "root": last["root"], "last": last["seq"]} if command == "prove" else facts


def head_shown(url: str) -> bytes:
    """The row of the newest batch that a dashboard has read; nothing if it has none, or has ended."""
    with contextlib.suppress(OSError, http.client.HTTPException):
        with urllib.request.urlopen(f"{url}/dashboard/tables?table=system.head", timeout=PATIENCE_S) as response:
            return json.dumps(json.load(response)["state"]["table"]["list"][0]["row"]).encode()
    return b""


def browse(*command: object, input: bytes) -> subprocess.CompletedProcess[bytes]:
    """Stops `serve` once its newest batch stays the same, and returns that batch's row as the output."""
    words, deadline = [str(word) for word in command], time.monotonic() + PATIENCE_S
    with tempfile.TemporaryFile() as piped:
        piped.write(input)
        piped.seek(0)
        process = subprocess.Popen(words, stdin=piped, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    assert process.stdout
    url, shown = json.loads(process.stdout.readline() or "{}").get("listening"), b""
    while url and process.poll() is None and time.monotonic() < deadline:
        before, shown = shown, head_shown(url)
        if shown and shown == before:
            process.terminate()
            break
        time.sleep(0.02)
    else:
        if url:
            process.kill()
    said = process.communicate(timeout=PATIENCE_S)[1]
    return subprocess.CompletedProcess(words, process.returncode, shown, said)


class Auditor:
    """Runs commands, and keeps their lines for a failure's message."""

    def __init__(self, truth: Truth, batch: int, opener: tuple[str, ...]) -> None:
        """`batch` has events, and is near the start of the source.  `opener` names the auditor's reading key, if it needs one."""
        self.truth, self.batch, self.opener = truth, batch, opener
        self.story: list[str] = []

    def run(self, *words: object, piped: Path | None = None) -> subprocess.CompletedProcess[bytes]:
        done = (browse if words[1] == "serve" else run)(*words, input=piped.read_bytes() if piped else b"")
        self.story.append(f"$ {' '.join(done.args)}{f' <{piped}' if piped else ''}  # {done.returncode}")
        return done

    def finish_shards(self, plan: Path, planned: bytes, options: dict[str, str]) -> subprocess.CompletedProcess[bytes]:
        for task in range(int(re.findall(r"^tasks: +(\d+)", planned.decode(), re.M)[0])):
            self.run("dsdn-replay", "shard", "run", plan, task, "--jobs", 1, *self.opener)
        required = ["--require", options["--require"]] if "--require" in options else []
        return self.run("dsdn-replay", "shard", "merge", plan, "--json", *required, *self.opener)

    def ask(self, command: str, source: str, options: dict[str, str], out: Path, piped: Path | None = None) -> Answer:
        books = self.truth.books
        words = COMMANDS[command].format(source=source, out=out, table=books.table, account=books.account, batch=self.batch).split()
        words += [word for pair in options.items() for word in pair]
        done = self.run(*(["node", npm_command()] if command == "npm" else ["dsdn-replay"]), *words, *self.opener, piped=piped)
        if command == "shard" and not done.returncode:
            done = self.finish_shards(out, done.stdout, options)
        facts = {} if done.returncode else read_facts(self.truth, command, done.stdout, out)
        return Answer(
            done.returncode, facts, "".join(re.findall(r'"verdict":"(.*?)",', done.stdout.decode())) or done.stderr.decode()[-500:]
        )
