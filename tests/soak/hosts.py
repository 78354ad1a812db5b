"""The machines of a soak: hosts of scripts/lab, each with a folder and at most one daemon.

A daemon that ends without being told to is recorded as a crash, and started again.  The driver itself is on the lab's router, and
opens its sockets inside a host, so daemons keep their default addresses on loopback.
"""

from __future__ import annotations

import ctypes
import http.client
import os
import shutil
import socket
import subprocess
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from typing import Callable, TypeVar

from records import Records

ROOT = Path(__file__).resolve().parents[2]
LAB = ROOT / "scripts/lab"
PATIENCE = float(os.environ.get("DSDN_PATIENCE", 900))
LOG_BYTES_MAX = 8 << 20
CLONE_NEWNET = 0x40000000

T = TypeVar("T")


class Failure(Exception):
    """The product did not do what it was asked to."""


TROUBLE = (Failure, OSError, http.client.HTTPException, subprocess.SubprocessError)


def say(text: str) -> None:
    print(time.strftime("%H:%M:%S"), "".join(c if c.isprintable() else " " for c in text), flush=True)


def lab(*words: str) -> None:
    subprocess.run([LAB, *words], check=True)


def persist(attempt: Callable[[], T], pause: float = 2) -> T:
    """Repeats the attempt until it succeeds, or raises its last failure."""
    deadline = time.monotonic() + PATIENCE
    while True:
        try:
            return attempt()
        except TROUBLE:
            if time.monotonic() > deadline:
                raise
            time.sleep(pause)


class Host:
    def __init__(self, name: str, folder: Path, records: Records, environment: dict[str, str], port: int = 0) -> None:
        self.name, self.folder, self.port = name, folder / name, port
        self.log = folder / "logs" / f"{name}.log"
        self.process: subprocess.Popen[bytes] | None = None
        self.life = ""  # differs with each start, so that no slope spans a restart
        self._records, self._command = records, [""]
        self._environment = {**environment, "HOME": str(self.folder)}
        self._lock = threading.RLock()
        self.folder.mkdir(parents=True, exist_ok=True)
        self.log.parent.mkdir(exist_ok=True)

    # ---- commands ----

    def spawn(self, command: list[str], output: int, errors: int) -> subprocess.Popen[bytes]:
        return subprocess.Popen(
            ["nsenter", f"--net=/run/netns/{self.name}", *command],
            cwd=self.folder,
            env=self._environment,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=errors,
        )

    def run(self, *command: str, timeout: float | None = PATIENCE, statuses: tuple[int, ...] = (0,)) -> str:
        with self.spawn(list(command), subprocess.PIPE, subprocess.PIPE) as process:
            try:
                output, errors = process.communicate(timeout=timeout)
            except subprocess.TimeoutExpired:
                process.kill()
                raise Failure(f"{self.name}: `{' '.join(command[:2])}` did not end in {timeout:.0f} s") from None
        if process.returncode not in statuses:
            said = (output[-300:] + errors[-300:]).decode(errors="replace").strip()
            raise Failure(f"{self.name}: `{' '.join(command[:2])}` exited with {process.returncode}: {said}")
        return output.decode(errors="replace").strip()

    # ---- the daemon ----

    def start(self, *command: str) -> None:
        """Without a command, it starts the previous one."""
        with self._lock, self.log.open("ab") as log:
            assert not self.process
            self._command = list(command) or self._command
            self.process, self.life = self.spawn(self._command, log.fileno(), log.fileno()), str(time.time())

    def kill(self) -> None:
        with self._lock:
            if self.process:
                self.watch()
                self.process.kill()
                self.process.wait()
                self.process = None

    def stop(self) -> int:
        with self._lock:
            process, self.process = self.process, None
        assert process
        process.terminate()
        return process.wait(PATIENCE)

    def watch(self) -> None:
        with self._lock:
            if self.process and self.process.poll() is not None:
                time.sleep(2)  # after Ctrl-C, which the daemons get too, the driver is gone by then
                say(f"{self.name} has ended by itself with status {self.process.returncode}")
                self._records.run("INSERT INTO crashes VALUES (?, ?, ?)", self.name, self._records.now(), self.process.returncode)
                if not self.log.with_suffix(".crash").exists():
                    shutil.copy(self.log, self.log.with_suffix(".crash"))
                self.process = None
                self.start()
            if self.log.exists() and self.log.stat().st_size > LOG_BYTES_MAX:
                shutil.copy(self.log, self.log.with_suffix(".old"))
                os.truncate(self.log, 0)

    # ---- HTTP ----

    def _socket(self) -> socket.socket:
        def inside() -> socket.socket:
            with open(f"/run/netns/{self.name}", "rb") as namespace:
                if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), CLONE_NEWNET):
                    raise OSError(ctypes.get_errno(), f"cannot enter the host {self.name}")
            return socket.socket()

        with ThreadPoolExecutor(1) as thread:  # setns moves only the thread that calls it
            return thread.submit(inside).result()

    @contextmanager
    def open(
        self, path: str, body: bytes | None = None, headers: dict[str, str] | None = None, timeout: float = 30
    ) -> Iterator[http.client.HTTPResponse]:
        with self._socket() as link:
            link.settimeout(timeout)
            link.connect(("127.0.0.1", self.port))
            connection = http.client.HTTPConnection("127.0.0.1", self.port)
            connection.sock = link
            connection.request("GET" if body is None else "POST", path, body, headers or {})
            with connection.getresponse() as response:
                yield response

    def get(self, path: str, headers: dict[str, str] | None = None, timeout: float = 30) -> str:
        with self.open(path, headers=headers, timeout=timeout) as response:
            text = response.read().decode(errors="replace")
        if response.status != 200:
            raise Failure(f"{self.name}: {path} gives {response.status}: {text[:300]}")
        return text
