"""A machine is a host of scripts/lab with a disk and a clock of its own, and at most one daemon.

The disk is a tmpfs, so that it can be made full.  libfaketime reads the clock's error from a file.  The nemesis itself runs
on the lab's router, which reaches every machine whatever is cut.
"""

from __future__ import annotations

import http.client
import json
import signal
import subprocess
import threading
import time
import urllib.error
import urllib.request
from collections import Counter
from pathlib import Path
from typing import Any

from history import History, background

ROOT = Path(__file__).resolve().parents[2]
LAB = ROOT / "scripts/lab"
FAKETIME = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)
MACHINES = Path("/run/machines")  # only the lab sees it
DISK_SIZE = "size=8g"
HTTP_PORT = 8080
FINAL_STATUSES = (0, 1, 3, 4)  # after which the systemd units do not start a daemon again
RESTART_SECONDS = 5
# libfaketime names its files in /dev/shm by process ID, which other labs use too, and a daemon that is killed leaves them.
OWN_SHM = ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs shm /dev/shm && exec "$@"', "sh"]


class Failure(Exception):
    """The product did not do what it was asked to."""


def sh(*command: object, text: str | None = None) -> str:
    words = list(map(str, command))
    return subprocess.run(words, input=text, text=True, check=True, stdout=subprocess.PIPE).stdout.strip()


class Machine:
    def __init__(self, name: str, folder: Path, history: History) -> None:
        sh(LAB, "host", name)
        self.name, self.ip, self.history = name, sh(LAB, "address", name), history
        self.home, self.clock, self.log = MACHINES / name, MACHINES / f"{name}.clock", folder / f"{name}.log"
        self.process: subprocess.Popen[str] | None = None
        self._killed: subprocess.Popen[str] | None = None  # by the nemesis, and not by the kernel
        self.life = 0  # counts the daemon's starts
        self.faults: Counter[str] = Counter()  # that are in force, by kind
        self.lock = threading.Lock()  # of `faults`, and of starting the daemon
        self.home.mkdir(parents=True)
        sh("mount", "-t", "tmpfs", "-o", f"{DISK_SIZE},mode=700", "disk", self.home)
        self.clock.write_text("+0")

    # ---- commands ----

    def spawn(self, *command: object, is_daemon: bool = False) -> subprocess.Popen[str]:
        settings, prefix = [f"HOME={self.home}"], []
        if is_daemon and self.name != "celestia":
            prefix = OWN_SHM
            settings += [f"LD_PRELOAD={FAKETIME}", f"FAKETIME_TIMESTAMP_FILE={self.clock}"]
            settings += ["FAKETIME_CACHE_DURATION=1", "DONT_FAKE_MONOTONIC=1"]
        words = ["nsenter", f"--net=/run/netns/{self.name}", *prefix, "env", *settings, *map(str, command)]
        with self.log.open("a") as log:
            out = log.fileno() if is_daemon else subprocess.PIPE
            return subprocess.Popen(words, cwd=self.home, stdin=subprocess.DEVNULL, stdout=out, stderr=log, text=True)

    def run(self, *command: object, seconds: float) -> tuple[int, str]:
        with self.spawn("timeout", seconds, *command) as process:
            out = process.communicate()[0]
        return process.returncode, out.strip()

    def must(self, *command: object) -> str:
        status, out = self.run(*command, seconds=900)
        if status:
            raise Failure(f"`{command[0]} {command[1]}` exited with {status}; see {self.log}")
        return out

    # ---- the daemon ----

    def serve(self, *command: object) -> None:
        """Starts the daemon, and restarts it as its systemd unit does."""

        def supervise() -> None:
            while True:
                with self.lock:
                    process = None if self.faults["kill"] else self.spawn(*command, is_daemon=True)
                    if process:
                        self.process, self.life = process, self.life + 1
                if not process:
                    time.sleep(0.2)
                elif (status := process.wait()) != -signal.SIGKILL or process is not self._killed:
                    self.history.note("exit", who=self.name, status=status, full=self.faults["full"] > 0)
                    if status in FINAL_STATUSES:
                        return
                    time.sleep(RESTART_SECONDS)

        background(supervise)

    def signal(self, number: int) -> None:
        if self.process:
            if number == signal.SIGKILL:
                self._killed = self.process
            self.process.send_signal(number)

    # ---- HTTP ----

    def http(self, path: str, body: bytes | None = None, port: int = HTTP_PORT) -> tuple[int, bytes]:
        """The status is 0 if no response arrives."""
        try:
            with urllib.request.urlopen(f"http://{self.ip}:{port}{path}", body, timeout=5) as response:
                return response.status, response.read()
        except urllib.error.HTTPError as refusal:
            return refusal.code, b""
        except OSError, http.client.HTTPException:
            return 0, b""

    def json(self, path: str, body: bytes | None = None, port: int = HTTP_PORT) -> Any:
        return json.loads(self.http(path, body, port)[1] or "{}")
