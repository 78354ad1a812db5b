"""Opens the network of docs/guide/public-network.md, or starts it again from its folders.

Each step can be repeated, and is noted when it is done.  Two wallets adopt two storage nodes each, because a service takes its
standby from another operator.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import threading
from collections.abc import Sequence
from pathlib import Path
from typing import Callable, NamedTuple

from hosts import PATIENCE, ROOT, Failure, Host, lab, persist, say
from records import Records

VALIDATORS = ("v1", "v2", "v3", "v4")
NODES = ("node1", "node2", "node3", "node4")
COMPUTING = ("node1", "node3")
PEER_PORT = 45831
PORTS = {
    "celestia": 0,
    **dict.fromkeys(VALIDATORS + NODES, PEER_PORT),
    "s3": 45875,
    "gateway": 45850,
    "auditor": 45833,
    **dict.fromkeys(("laptop", "operator", "server", "developer", "checker"), 0),
}
CELESTIA = "http://celestia.lab:26658"
IMAGES = ("python", "machine-512")
REPLACED = "v2"


class Periods(NamedTuple):
    block_ms: int
    keep: int  # blocks that Celestia keeps; 0: all
    parameters: list[str]  # NAME=VALUE
    pace: list[str]  # options of a host


def harsh_periods(block_ms: int) -> Periods:
    def ask(*words: str) -> list[str]:
        return subprocess.check_output(["bash", "-c", '. "$0" && "$@"', ROOT / "tests/harsh/periods.sh", *words], text=True).split()

    parameters = [option.removeprefix("--parameter=") for option in ask("harsh_parameters", str(block_ms))]
    return Periods(block_ms, int(*ask("harsh_number", "window")), parameters, ask("harsh_pace", str(block_ms)))


class Network:
    def __init__(self, folder: Path, records: Records, environment: dict[str, str], periods: Periods) -> None:
        self.folder, self.records, self.periods = folder, records, periods
        lab("host", *PORTS)
        self.hosts = {name: Host(name, folder, records, environment, port) for name, port in PORTS.items()}
        self.laptop = self.hosts["laptop"]
        self.validators = [self.hosts[name] for name in VALIDATORS]
        self.token = ["--token-file", str(folder / "celestia/token.write")]
        self._host_options = ["--da", CELESTIA, *self.token, *periods.pace]
        self.genesis = str(self.laptop.folder / ".dsdn/genesis.json")

    @property
    def ticket(self) -> str:
        return str(self.records.note("ticket"))

    def once(self, what: str, step: Callable[[], object]) -> None:
        if not self.records.note(what):
            say(what)
            step()
            self.records.set_note(what, 1)

    def open(self, with_service: bool) -> None:
        self._start_celestia(self.periods.block_ms, self.periods.keep)
        if self.records.note("ticket"):
            say("starting the network again")
            for host in self.validators:
                if not self._awaits_successor(host):
                    host.start("dsdn-host", "run", *self._host_options)
            if self.records.note(f"destroying {REPLACED}"):
                self.replace_destroyed()
        else:
            self._create(self.periods.parameters)
        self.once("funding a second operator", lambda: self.add_user(self.hosts["operator"]))
        for wallet, names in (("laptop", NODES[:2]), ("operator", NODES[2:])):
            self._adopt(self.hosts[wallet], names, with_service)
        auditor = self.hosts["auditor"]
        auditor.start("dsdn-replay", *self.audit_options(), "--follow", "--state", "audit", "--http", f"127.0.0.1:{auditor.port}")
        if with_service:  # the computing nodes are not ready without them
            self.once("publishing the images", lambda: self.laptop.run("dsdn", "image", "publish", *IMAGES))
        self.await_ready()

    def audit_options(self) -> list[str]:
        if self.periods.keep:
            return ["--verify", self.records.note("ticket"), "--genesis", self.genesis]
        return ["--verify", f"celestia:{CELESTIA}", "--genesis", self.genesis, *self.token]

    def await_ready(self) -> None:
        for name in VALIDATORS + NODES:
            self.await_answer(self.hosts[name], "/ready")

    def await_answer(self, host: Host, path: str) -> None:
        persist(lambda: host.get(path))

    def add_user(self, host: Host) -> None:
        host.run("dsdn", "init", "--join", self.ticket, "--force")
        self.fund(host.run("dsdn", "address"))

    def fund(self, address: str) -> None:
        self.laptop.run("dsdn", "pay", address, "1000000", "--yes")

    def copy_of(self, user: Host) -> Callable[..., str]:
        """`dsdn` in a new home that has nothing but the user's key, so that all it reads comes from the network."""
        checker, home = self.hosts["checker"], self.hosts["checker"].folder / user.name
        shutil.rmtree(home, ignore_errors=True)
        home.mkdir(mode=0o700)
        shutil.copy(user.folder / ".dsdn/key", home)
        checker.run("dsdn", "init", "--join", self.ticket, "--home", str(home))
        return lambda *words: checker.run("dsdn", *words, "--home", str(home), timeout=None)

    def destroy(self) -> None:
        def erase() -> None:
            host = self.hosts[REPLACED]
            host.kill()
            shutil.rmtree(host.folder)
            host.folder.mkdir()

        self.once(f"destroying {REPLACED}", erase)

    def replace_destroyed(self) -> None:
        """The new host gets the name of the lost one."""
        self.once(f"replacing {REPLACED}", lambda: self._invite_hosts(["dsdn-host", "replace", f"{REPLACED}.lab"], [REPLACED]))

    def _awaits_successor(self, host: Host) -> bool:
        return host.name == REPLACED and not (host.folder / "data/genesis.json").exists()

    def _start_celestia(self, block_ms: int, keep: int) -> None:
        host = self.hosts["celestia"]
        chain = ["--chain-id", "celestia", "--blocks", f"celestia={block_ms}", "--first-blocks", "3", "--home", "blocks"]
        chain += ["--keep", str(keep)] if keep else []
        host.start("dsdn-devnet", "--listen", "0.0.0.0:26658", *chain, "--token-file", "token")
        persist(lambda: self.laptop.run("curl", "-s", CELESTIA), pause=0.2)

    def _invite(self, wallet: Host, command: list[str], names: Sequence[str], join: Callable[[Host, str], None]) -> list[str]:
        """Runs a command that prints an invitation for each host, and returns its other lines."""
        with wallet.log.open("ab") as log, wallet.spawn(command, subprocess.PIPE, log.fileno()) as process:
            assert process.stdout
            timer = threading.Timer(2 * PATIENCE, process.kill)
            timer.daemon = True
            timer.start()
            invited, others = iter(names), []
            for line in map(bytes.decode, process.stdout):
                if " dsdninvite" in line:
                    join(self.hosts[next(invited)], line.split()[-1])
                else:
                    others.append(line.strip())
            timer.cancel()
        if process.returncode:
            raise Failure(f"`{' '.join(command[:2])}` exited with {process.returncode}; see {wallet.log}")
        return others

    def _create(self, parameters: Sequence[str]) -> None:
        say("creating the network" + ("" if parameters else ", which takes five to eleven minutes"))
        command = ["dsdn-host", "create", "soak", *(f"{name}.lab" for name in VALIDATORS)]
        command += ["--unsafe", *(f"--parameter={p}" for p in parameters)] if parameters else []
        self._invite_hosts(command, VALIDATORS)

    def _invite_hosts(self, command: list[str], names: Sequence[str]) -> None:
        def join(host: Host, invitation: str) -> None:
            if not host.process:
                host.start("dsdn-host", "join", invitation, *self._host_options)

        lines = self._invite(self.laptop, command, names, join)
        self.records.set_note("ticket", next(line.split()[1] for line in lines if line.startswith("ticket ")))

    def _adopt(self, wallet: Host, names: Sequence[str], with_service: bool) -> None:
        def start(host: Host, invitation: str = "") -> None:
            command = ["dsdn-node", "--join", self.ticket, *(["--invitation", invitation] if invitation else [])]
            if with_service and host.name in COMPUTING:
                # On a public network the sandbox needs a delegated cgroup, which a lab does not have.
                isolation = "kvm" if os.access("/dev/kvm", os.W_OK) else "emulation"
                command += ["--compute", "1", "--compute-images", "--compute-isolation", isolation]
                command += ["--offer-price", "0.05", "--offer-images", "--image-publisher", self.publisher()]
            host.start(*command)

        command = ["dsdn-host", "adopt", *(f"{name}.lab" for name in names)]
        self.once(f"adding {' and '.join(names)}", lambda: self._invite(wallet, command, names, start))
        for name in names:
            if not self.hosts[name].process:
                start(self.hosts[name])

    def publisher(self) -> str:
        return self.laptop.run("dsdn", "key", ".dsdn/key")
