"""What users do to the network, apart from paying.

A load is prepared once, and then repeats `write` at its own pace.  A write that succeeds is recorded with what must come back.
`check` reads all of that from the network, and returns a line of evidence or raises a Failure.
"""

from __future__ import annotations

import hashlib
import json
import os
import random
import shutil
import time
import urllib.parse
from abc import ABC, abstractmethod
from collections.abc import Iterable
from functools import partial
from pathlib import Path

from hosts import ROOT, Failure, persist
from network import COMPUTING, Network


def digest_of(path: Path) -> str:
    """Of a file's bytes, or of a folder's names and files."""
    if path.is_dir():
        return hashlib.sha256(repr([(p.name, digest_of(p)) for p in sorted(path.iterdir())]).encode()).hexdigest()
    return hashlib.sha256(path.read_bytes()).hexdigest() if path.exists() else "missing"


class Load(ABC):
    name: str
    pause: float  # seconds between two writes

    def __init__(self, network: Network) -> None:
        self.network, self.records = network, network.records

    @abstractmethod
    def prepare(self) -> None: ...

    @abstractmethod
    def write(self) -> tuple[str, str]:
        """Returns the name and the digest of what was acknowledged."""

    @abstractmethod
    def check(self) -> str: ...

    def step(self) -> None:
        at, begun = self.records.now(), time.monotonic()
        name, digest = self.write()
        row = self.name, name, digest, at, time.monotonic() - begun
        self.records.run("INSERT INTO writes VALUES (?, ?, ?, ?, ?)", *row)

    def acknowledged(self) -> Iterable[tuple[str, str]]:
        return ((row[0], row[1]) for row in self.records.scan("SELECT name, digest FROM writes WHERE load = ?", self.name))

    def count(self, lost: list[str]) -> int:
        """The number of acknowledged writes, provided that there are some and that none is lost."""
        count = int(self.records.value("SELECT count(*) FROM writes WHERE load = ?", self.name))
        if lost:
            raise Failure(f"{len(lost)} of {count} acknowledged writes are lost or changed: {', '.join(lost[:5])}")
        if not self.records.value("SELECT count(*) FROM writes WHERE load = ? AND at < ?", self.name, self.records.now()):
            raise Failure("no write was acknowledged under load")
        return count


class S3(Load):
    """The gateway acknowledges from its spool, as it does by default."""

    name, pause = "s3", 2

    def prepare(self) -> None:
        self.host = self.network.hosts["s3"]
        self.network.once("funding the S3 user", lambda: self.network.add_user(self.host))
        self.network.once("making an access key", self._add_key)
        self.host.start("dsdn-s3", "--data", "s3")
        self.network.await_answer(self.host, "/ready")
        self.network.once("making a bucket", lambda: persist(lambda: self._request("", "-X", "PUT")))

    def _add_key(self) -> None:
        answer = self.host.run("dsdn", "s3", "key", "add", f"soak-{time.time_ns()}", "--json", "--data", "s3")
        key = json.loads(answer)["details"]
        self.records.set_note("access key", f"{key['access_key_id']}:{key['secret_access_key']}")

    def _request(self, key: str, *options: str) -> None:
        signature = ["--aws-sigv4", "aws:amz:us-east-1:s3", "-u", self.records.note("access key")]
        url = f"http://127.0.0.1:{self.host.port}/soak/{key}".rstrip("/")
        self.host.run("curl", "-sS", "--fail-with-body", "-m", "120", *signature, "-Hx-amz-content-sha256:UNSIGNED-PAYLOAD", url, *options)

    def write(self) -> tuple[str, str]:
        name, file = f"{time.time_ns()}", self.host.folder / "object"
        file.write_bytes(os.urandom(int(2 ** random.uniform(8, 18))))
        self._request(name, "-T", str(file))
        return name, digest_of(file)

    def check(self) -> str:
        if status := self.host.stop():  # it commits its spool first
            raise Failure(f"the gateway could not commit its spool, and exited with {status}")
        copy = self.network.hosts["checker"].folder / "objects"
        shutil.rmtree(copy, ignore_errors=True)
        self.network.copy_of(self.host)("get", "dsdn://soak", "-o", str(copy))
        count = self.count([name for name, digest in self.acknowledged() if digest_of(copy / name) != digest])
        shutil.rmtree(copy)
        return f"all {count} objects were read back by a new home"


class Backups(Load):
    """Each backup follows a few changes to a folder of at most 20 files."""

    name, pause = "backups", 120

    def prepare(self) -> None:
        self.host = self.network.hosts["server"]
        self.files = self.host.folder / "files"
        self.files.mkdir(exist_ok=True)
        self.network.once("funding the backup user", lambda: self.network.add_user(self.host))

    def write(self) -> tuple[str, str]:
        removed, *changed = random.sample(range(20), 4)
        (self.files / str(removed)).unlink(missing_ok=True)
        for number in changed:
            (self.files / str(number)).write_bytes(os.urandom(int(2 ** random.uniform(10, 20))))
        answer = self.host.run("dsdn", "backup", str(self.files), "dsdn://backup", "--yes", "--json")
        return json.loads(answer)["details"]["snapshot"], digest_of(self.files)

    def check(self) -> str:
        dsdn, copy, lost = self.network.copy_of(self.host), self.network.hosts["checker"].folder / "restored", []
        for snapshot, digest in self.acknowledged():
            shutil.rmtree(copy, ignore_errors=True)
            try:
                dsdn("restore", f"dsdn://backup{self.files}", str(copy), "--at", snapshot)
            except Failure as failure:
                lost.append(f"{snapshot} ({failure})")
                continue
            if digest_of(copy) != digest:
                lost.append(snapshot)
        return f"all {self.count(lost)} snapshots were restored by a new home"


class Service(Load):
    """A server that syncs each row to SQLite.  No move may lose one."""

    name, pause = "service", 1

    def prepare(self) -> None:
        network = self.network
        self.host, self.gateway = network.hosts["developer"], network.hosts["gateway"]
        network.once("funding the developer", lambda: network.add_user(self.host))
        self.gateway.start("dsdn-ingress", "--join", network.ticket, "--apps")
        network.once("deploying the service", self._deploy)
        persist(lambda: self._visit("/"))

    def _deploy(self) -> None:
        project = self.host.folder / "ledger"
        project.mkdir(exist_ok=True)
        shutil.copy(ROOT / "tests/e2e/ledger_server.py", project / "server.py")
        (project / "dsdn.yaml").write_text("command: python3 server.py\nhealth: /\nvisibility: public\nstart_seconds: 600\n")
        for name in COMPUTING:
            persist(partial(self._check_takes_images, name), pause=5)
        publisher = f"DSDN_IMAGE_PUBLISHER={self.network.publisher()}"
        answer = persist(lambda: self.host.run("env", publisher, "dsdn", "deploy", "ledger", "--yes", "--json"), pause=20)
        self.records.set_note("service", urllib.parse.urlsplit(json.loads(answer)["details"]["url"]).netloc)

    def _check_takes_images(self, node: str) -> None:
        if "\ndsdn_worker_images 1" not in self.network.hosts[node].get("/metrics"):
            raise Failure(f"{node} takes no images; see its log")

    def _visit(self, path: str, timeout: float = 30) -> str:
        return self.gateway.get(path, {"Host": self.records.note("service")}, timeout)

    def write(self) -> tuple[str, str]:
        name = str(time.time_ns())
        self._visit(f"/add/{name}")
        return name, ""

    def check(self) -> str:
        rows = set(persist(lambda: self._visit("/rows", 600)).split())
        total = self.count([name for name, _ in self.acknowledged() if name not in rows])
        return f"{total} of {total} rows are in the database"
