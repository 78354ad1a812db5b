"""Opens the network of docs/guide/public-network.md, with the periods of the harsh test network."""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from history import History, within
from machines import HTTP_PORT, ROOT, Failure, Machine, sh

HOSTS = ("v1", "v2", "v3", "v4")
CELESTIA_PORT = 26658


@dataclass(frozen=True)
class Shape:
    node_count: int
    block_ms: int
    fallback_seconds: int
    parameters: Sequence[str]  # NAME=VALUE, instead of the harsh value

    @property
    def nodes(self) -> list[str]:
        return [f"n{n + 1}" for n in range(self.node_count)]

    @property
    def daemons(self) -> list[str]:
        """Without Celestia."""
        return [*HOSTS, "spare", *self.nodes, "gateway"]


def harsh(*words: object) -> list[str]:
    return sh("bash", "-c", '. "$0" && "$@"', ROOT / "tests/harsh/periods.sh", *words).split()


class Network:
    def __init__(self, shape: Shape, folder: Path, history: History) -> None:
        self.shape, self.folder, self.history = shape, folder, history
        names = ["celestia", *shape.daemons, "laptop", "user"]
        self.machines = {name: Machine(name, folder, history) for name in names}
        self.daemons = [self.machines[name] for name in shape.daemons]
        self.ticket = ""

    def open(self) -> None:
        shape = self.shape
        self._start_celestia()
        periods = [option.removeprefix("--parameter=") for option in harsh("harsh_parameters", shape.block_ms)]
        chosen = dict(text.split("=", 1) for text in [*periods, *shape.parameters])
        create = ["create", "nemesis", "--unsafe", *(f"--parameter={n}={value}" for n, value in chosen.items())]
        join = ["dsdn-host", "join", "--da", f"http://celestia.lab:{CELESTIA_PORT}"]
        join += [*harsh("harsh_pace", shape.block_ms), "--fallback-trigger-secs", str(shape.fallback_seconds)]
        self._invite(create, HOSTS, join)
        if shape.nodes:
            self._invite(["adopt"], shape.nodes, ["dsdn-node", "--join", self.ticket, "--invitation"])
        self._invite(["add", "--spare"], ["spare"], join)
        listen = f"0.0.0.0:{HTTP_PORT}"
        self.machines["gateway"].serve("dsdn-ingress", "--join", self.ticket, "--listen", listen, "--rate", 100000)
        self.machines["user"].must("dsdn", "init", "--join", self.ticket)

    def fund(self, address: str) -> None:
        self.machines["laptop"].must("dsdn", "pay", address, 100000, "--yes")

    def ask_celestia(self, method: str, *arguments: object) -> Any:
        """None: it does not answer."""
        request = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": arguments})
        return self.machines["celestia"].json("/", request.encode(), CELESTIA_PORT).get("result")

    def _start_celestia(self) -> None:
        chain = ["--chain-id", "celestia", "--blocks", f"celestia={self.shape.block_ms}", "--first-blocks", "3"]
        chain += ["--keep", *harsh("harsh_number", "window"), "--home", "blocks"]
        self.machines["celestia"].serve("dsdn-devnet", "--listen", f"0.0.0.0:{CELESTIA_PORT}", "--skip-auth", *chain)
        if not within(300, lambda: self.ask_celestia("devnet.Info")):
            raise Failure(f"Celestia does not start; see {self.machines['celestia'].log}")

    def _invite(self, command: Sequence[str], names: Sequence[str], daemon: Sequence[str]) -> None:
        """Runs a command of the wallet, and starts each machine with the invitation that it prints."""
        laptop, waiting = self.machines["laptop"], iter(names)
        with laptop.spawn("timeout", 1200, "dsdn-host", *command, *(f"{name}.lab" for name in names)) as wallet:
            assert wallet.stdout
            for words in filter(None, map(str.split, wallet.stdout)):
                if words[-1].startswith("dsdninvite"):
                    machine = self.machines[next(waiting)]
                    machine.serve(*daemon, words[-1], "--http", f"{machine.ip}:{HTTP_PORT}")
                elif words[0] == "ticket" and not self.ticket:
                    self.ticket = words[1]
        if wallet.returncode:
            raise Failure(f"`dsdn-host {command[0]}` exited with {wallet.returncode}; see {laptop.log}")
        self.history.say(f"dsdn-host {command[0]} has ended")
