"""The faults.  Each is a context manager that does its harm on entry, and undoes it on exit.  They may overlap."""

from __future__ import annotations

import itertools
import os
import random
import signal
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from typing import Callable

from history import background, within
from machines import DISK_SIZE, Failure, Machine, sh
from network import Network

Action = Callable[[Machine], object]
Harm = AbstractContextManager[None]


class Faults:
    """Its public methods are the kinds of a plan, and take the words of its line."""

    def __init__(self, network: Network) -> None:
        self._network, self._tables = network, itertools.count()

    def _group(self, names: str) -> list[Machine]:
        return [self._network.machines[name] for name in names.split(",")]

    @contextmanager
    def _counted(self, kind: str, names: str, begin: Action, end: Action) -> Iterator[None]:
        """The harm lasts until the last fault of its kind on that machine has ended."""
        for machine in self._group(names):
            with machine.lock:
                machine.faults[kind] += 1
                begin(machine)
        yield
        for machine in self._group(names):
            with machine.lock:
                machine.faults[kind] -= 1
                if not machine.faults[kind]:
                    end(machine)

    def kill(self, names: str) -> Harm:
        return self._counted("kill", names, lambda m: m.signal(signal.SIGKILL), lambda m: None)

    def pause(self, names: str) -> Harm:
        return self._counted("pause", names, lambda m: m.signal(signal.SIGSTOP), lambda m: m.signal(signal.SIGCONT))

    @contextmanager
    def stutter(self, names: str, seed: str) -> Iterator[None]:
        def twitch(name: str) -> None:
            dice = random.Random(seed + name)
            while not over.wait(dice.expovariate(1)):
                with self.pause(name):
                    time.sleep(0.1 * 30 ** dice.random())

        over = threading.Event()
        threads = [background(twitch, name) for name in names.split(",")]
        yield
        over.set()
        for thread in threads:
            thread.join()

    def clock(self, names: str, seconds: str) -> Harm:
        def set_error(machine: Machine, error: int) -> None:
            draft = machine.clock.with_suffix(".new")
            draft.write_text(f"{error:+}")
            draft.replace(machine.clock)

        return self._counted("clock", names, lambda m: set_error(m, int(seconds)), lambda m: set_error(m, 0))

    def full(self, names: str) -> Harm:
        def try_to_shrink(machine: Machine) -> bool:
            """It fails if the daemon has written in between."""
            disk = os.statvfs(machine.home)
            command = ["mount", "-o", f"remount,nr_blocks={disk.f_blocks - disk.f_bfree}", str(machine.home)]
            return subprocess.run(command, stderr=subprocess.DEVNULL).returncode == 0

        def shrink(machine: Machine) -> None:
            if not within(120, lambda: try_to_shrink(machine)):
                raise Failure(f"the disk of {machine.name} cannot be made full")

        return self._counted("full", names, shrink, lambda m: sh("mount", "-o", f"remount,{DISK_SIZE}", m.home))

    @contextmanager
    def drop(self, senders: str, receivers: str, percent: str) -> Iterator[None]:
        table = f"ip fault{next(self._tables)}"
        source, target = (",".join(m.ip for m in self._group(names)) for names in (senders, receivers))
        rule = f"ip saddr {{ {source} }} ip daddr {{ {target} }} numgen random mod 100 <= {int(percent) - 1} drop"
        sh("nft", "-f", "-", text=f"table {table} {{\n chain c {{\n type filter hook forward priority 0\n {rule}\n }}\n}}")
        yield
        sh("nft", f"delete table {table}")

    @contextmanager
    def cut(self, these: str, those: str) -> Iterator[None]:
        with self.drop(these, those, "100"), self.drop(those, these, "100"):
            yield

    @contextmanager
    def devnet(self, kind: str, value: str, every: str) -> Iterator[None]:
        """It is left out if Celestia is down or paused.  Its end also ends the others of its kind, as a restart does."""
        ask, celestia = self._network.ask_celestia, self._network.machines["celestia"]

        def is_away() -> bool:
            return bool(celestia.faults["kill"] or celestia.faults["pause"])

        def is_cleared() -> bool:
            ask("devnet.Clear", 0)
            return bool(celestia.faults["kill"]) or ask("devnet.Faults") == []

        fault = {"kind": kind, "value": int(value), "every": int(every)}
        if not within(120, lambda: is_away() or ask("devnet.Fault", fault) is not None):
            raise Failure(f"Celestia does not accept the fault {kind}")
        yield
        if not within(300, is_cleared):
            raise Failure(f"Celestia does not end the fault {kind}")
