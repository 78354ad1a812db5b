"""Plays a round of faults, and requires progress: first beside the fault that stays, and then without any."""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator
from typing import Callable

from faults import Faults
from history import Entry, History, background, within
from network import HOSTS, Network, Shape
from plans import Fault, Round

SETTLING_SECONDS = 10  # after the lasting fault has begun: what was under way must not pass for progress


def duties(history: History, shape: Shape, since: float, is_healed: bool) -> Iterator[tuple[str, Callable[[], object]]]:
    """What must happen again after that second, without a command."""

    def latest(name: str) -> Entry:
        return (history.find("state", since, who=name) or [{}])[-1]

    def has_published(name: str) -> bool:
        first = history.find("post", since, who=name, acknowledged=True)[:1]
        return bool(first) and any(e["nonce"] >= first[0]["nonce"] for e in history.find("state", since, who=name))

    batches = max((e["next"] for e in history.find("state") if e["t"] <= since), default=0)
    balance = max((e["tokens"] for e in history.find("read", status=0) if e["t"] <= since), default=0)
    yield "log", lambda: sum(map(has_published, HOSTS)) >= len(HOSTS) - (not is_healed)
    yield "gateway", lambda: latest("gateway").get("next", 0) > batches + 1
    yield "read", lambda: any(e["tokens"] > balance for e in history.find("read", since, status=0))
    yield "pay", lambda: history.find("pay", since, acknowledged=True)
    if shape.nodes:
        yield "upload", lambda: history.find("upload", since, status=0)
    if is_healed:
        yield "reconciled", lambda: all(latest(name).get("pending") == 0 for name in HOSTS)
        yield "ready", lambda: all(latest(name).get("code") == "ready" for name in shape.daemons)
    if is_healed and shape.nodes:
        yield "status", lambda: history.find("status", since, status=0)


class Player:
    def __init__(self, network: Network, patience: float) -> None:
        self.network, self.history, self.patience = network, network.history, patience
        self.faults = Faults(network)

    def play(self, faults: Round) -> None:
        def inflict(fault: Fault) -> None:
            time.sleep(fault.start)
            with getattr(self.faults, fault.kind)(*fault.arguments):
                self.history.note("fault", what=str(fault))
                over.wait(fault.seconds)

        self.history.say("; ".join(map(str, faults)))
        over = threading.Event()
        threads = [background(inflict, fault) for fault in faults]
        lasting = [fault.start + SETTLING_SECONDS for fault in faults if fault.seconds is None]
        time.sleep(max(lasting, default=0))
        for fault, thread in zip(faults, threads):
            if fault.seconds is not None:
                thread.join()
        if lasting:
            self.await_progress(is_healed=False)
        over.set()
        for thread in threads:
            thread.join()
        self.await_progress(is_healed=True)

    def await_progress(self, is_healed: bool) -> None:
        history, since = self.history, self.history.now()
        waiting = dict(duties(history, self.network.shape, since, is_healed))
        took: dict[str, int] = {}

        def all_done() -> bool:
            for duty in [duty for duty, is_done in waiting.items() if is_done()]:
                took[duty] = round(history.now() - since)
                del waiting[duty]
            return not waiting

        if not within(self.patience, all_done):
            for machine in self.network.daemons:
                (self.network.folder / f"stall-{since:.0f}-{machine.name}.json").write_bytes(machine.http("/status")[1])
        history.note("progress", healed=is_healed, took=took, stalled=sorted(waiting))
        results = [f"{duty} {seconds} s" for duty, seconds in took.items()] + [f"{duty} STALLS" for duty in waiting]
        history.say(f"{'after healing' if is_healed else 'beside the fault that stays'}: {', '.join(results)}")
