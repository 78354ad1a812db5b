#!/usr/bin/env -S python3 -B
"""Runs a public network on this machine under load, and checks that nothing acknowledged is lost.

The network is that of docs/guide/public-network.md, in namespaces without a route to the outside.  Everything is kept in
DIR.  After an interruption the same command goes on, and a longer --for extends a finished run.  docs/contributing/soak.md explains
the report.

Exit status: 0 every check holds, 1 one does not, 2 the network could not be set up or the usage is wrong, 130 interrupted.
"""

from __future__ import annotations

import argparse
import fcntl
import json
import os
import re
import shutil
import subprocess
import sys
import threading
import time
from functools import partial
from pathlib import Path
from typing import Callable

from hosts import LAB, ROOT, TROUBLE, Failure, persist, say
from loads import S3, Backups, Load, Service
from network import IMAGES, REPLACED, Network, Periods, harsh_periods
from payments import Payments
from records import Records
from report import Report
from samples import sample

PROGRAMS = ("dsdn", "dsdn-host", "dsdn-node", "dsdn-devnet", "dsdn-replay", "dsdn-s3", "dsdn-ingress", "twin-replay")
TOOLS = ("gnuplot", "curl", "nft", "dnsmasq")
FREE_BYTES_MIN = 2 << 30
INSIDE = "DSDN_SOAK_INSIDE"


def duration(text: str) -> int:
    if not (match := re.fullmatch("([1-9][0-9]{0,5})([smhd])", text)):
        raise argparse.ArgumentTypeError(f"{text!r} is not a duration such as 90s, 30m, 4h or 7d")
    return int(match[1]) * {"s": 1, "m": 60, "h": 3600, "d": 86400}[match[2]]


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/soak/soak.py", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("folder", metavar="DIR", type=lambda text: Path(text).resolve(), help="a new folder, or that of an earlier run")
    add("--for", dest="seconds", metavar="TIME", type=duration, default="4h", help="the time under load, in all (%(default)s)")
    add("--rate", metavar="N", type=float, default=100, help="transfers a second (%(default)s)")
    add("--no-service", action="store_true", help="leave out the service, which needs QEMU and the images")
    add("--block-ms", metavar="MS", type=int, default=2600, help="time between Celestia's blocks (2600)")
    add(
        "--keep",
        metavar="BLOCKS",
        type=int,
        default=0,
        help="Celestia prunes older blocks, and the audits read from the hosts (it keeps all)",
    )
    add("--parameter", metavar="NAME=VALUE", action="append", default=[], help="a parameter that differs from the profile mainnet")
    add("--harsh", action="store_true", help="use the periods of the harsh test network, which follow --block-ms")
    add("--replace", action="store_true", help=f"destroy the host {REPLACED} after a third of the time, and replace it")
    add("--bin", metavar="DIR", type=lambda text: Path(text).resolve(), default=ROOT / "build/release/bin", help="the programs")
    add("--report", action="store_true", help="only print and plot what DIR has so far; also while it runs")
    options = parser.parse_args()
    if not 0.01 <= options.rate <= 3000:
        parser.error("--rate must be from 0.01 to 3000")
    if not (options.folder / "records.db").exists() and (options.report or any(options.folder.glob("*"))):
        parser.error(f"{options.folder} is not the folder of a soak")
    return options


def periods_of(options: argparse.Namespace) -> Periods:
    usual = harsh_periods(options.block_ms) if options.harsh else Periods(options.block_ms, 0, [], [])
    return usual._replace(keep=options.keep or usual.keep, parameters=usual.parameters + options.parameter)


class Soak:
    def __init__(self, options: argparse.Namespace, records: Records) -> None:
        self.options, self.records = options, records
        environment = {name: value for name, value in os.environ.items() if not name.startswith(("DSDN_", "DA_", "XDG_"))}
        environment.update(PATH=f"{options.bin}:{os.environ['PATH']}", LANG="C", LC_ALL="C", DSDN_NO_CACHE="1")
        environment["DA_ALLOW_PLAIN_HTTP"] = "1"  # all hosts share one Celestia node
        environment["XDG_CACHE_HOME"] = os.environ.get("XDG_CACHE_HOME", str(Path.home() / ".cache"))  # it has the images
        self.network = Network(options.folder, records, environment, periods_of(options))
        self.payments = Payments(self.network, options.rate)
        self.service = None if options.no_service else Service(self.network)
        self.loads: list[Load] = [S3(self.network), Backups(self.network), *filter(None, [self.service])]
        self.ending = threading.Event()
        self.failed = False

    def repeat(self, source: str, pause: float, step: Callable[[], object], until: threading.Event) -> threading.Thread:
        """Whatever goes wrong in a step is recorded, and the next one follows."""

        def loop() -> None:
            while not until.is_set():
                begun = time.monotonic()
                try:
                    step()
                except Exception as failure:
                    self.records.add_failure(source, failure if isinstance(failure, TROUBLE) else repr(failure))
                until.wait(max(pause / 10, begun + pause - time.monotonic()))

        thread = threading.Thread(target=loop, daemon=True)
        thread.start()
        return thread

    def set_up(self) -> None:
        never = threading.Event()
        for host in self.network.hosts.values():
            self.repeat("watch", 5, host.watch, never)
        self.network.open(bool(self.service))
        self.payments.prepare()
        for load in self.loads:
            load.prepare()

    # ---- under load ----

    def replace_host(self) -> None:
        if self.records.now() >= self.options.seconds / 3 and not self.records.note(f"replacing {REPLACED}"):
            self.network.destroy()
            self.payments.note_destroyed(self.network.hosts[REPLACED])
            self.network.replace_destroyed()

    def say_progress(self) -> None:
        payments = self.records.value("SELECT max(serial) FROM payments") or 0
        writes, failures = (self.records.value(f"SELECT count(*) FROM {table}") for table in ("writes", "failures"))
        minutes = f"{self.records.now() / 60:.0f} of {self.options.seconds / 60:.0f}"
        say(f"minute {minutes}: {payments} transfers, {writes} other writes, {failures} failed attempts")

    def apply_load(self) -> None:
        records, seconds = self.records, self.options.seconds
        records.set_note("paid under load", None)
        records.start_clock()
        steps: list[tuple[str, float, Callable[[], object]]] = [(load.name, load.pause, load.step) for load in self.loads]
        steps += [(self.payments.name, self.payments.pause, self.payments.step)]
        steps += [("nonces", 0.5, partial(self.payments.watch, host)) for host in self.network.validators]
        steps += [("progress", 300, self.say_progress)]
        steps += [("replacement", 5, self.replace_host)] if self.options.replace else []
        pause = min(max(seconds / 1000, 5), 120)
        steps += [("samples", pause, partial(sample, host, records)) for host in self.network.hosts.values()]
        threads = [self.repeat(*step, self.ending) for step in steps]
        while records.now() < seconds:
            time.sleep(1)
            records.save_clock()
            if shutil.disk_usage(self.options.folder).free < FREE_BYTES_MIN:
                raise Failure("less than 2 GiB of disk space is left; make room, and run the same command again")
        self.ending.set()
        records.stop_clock()
        for thread in threads:
            thread.join()

    # ---- the checks ----

    def judge(self, what: str, check: Callable[[], str]) -> str:
        try:
            line = f"ok     {what}: {check()}"
        except Exception as failure:  # the other checks still tell something
            line, self.failed = f"WRONG  {what}: {failure if isinstance(failure, TROUBLE) else repr(failure)}", True
        say(line)
        return line

    def check_replacement(self) -> str:
        if not self.records.note(f"replacing {REPLACED}"):
            raise Failure(f"{REPLACED} was not replaced; see logs/laptop.log, or raise --for")
        return f"{REPLACED} was destroyed and replaced"

    def check_recovery(self) -> str:
        self.network.await_ready()
        for load in self.loads:
            persist(load.step)
        persist(self.payments.check_arrived)
        return "every host and node is ready, and takes writes"

    def check_crashes(self) -> str:
        if crashes := self.records.run("SELECT host, count(*) FROM crashes GROUP BY 1"):
            raise Failure(f"these ended by themselves: {', '.join(f'{host} ({count} times)' for host, count in crashes)}; see logs/*.crash")
        return "none ended by itself"

    def check_audit(self) -> str:
        checker = self.network.hosts["checker"]
        audit = json.loads(checker.run("dsdn-replay", *self.network.audit_options(), "--json", timeout=None))
        if audit["assurance"] != "canonical":
            raise Failure(f"the assurance is {audit['assurance']}")
        self.last_batch = int(audit["batches"]) - 1
        for host in self.network.validators:
            same_root = "dsdn-replay", str(host.folder / "data/log"), "--to", f"seq:{self.last_batch}", "--expect-root", audit["root"]
            persist(partial(checker.run, *same_root, "--require", "authorised", timeout=None))
        return f"canonical through batch {self.last_batch}, and all four hosts have the root {audit['root'][:16]}"

    def check_auditor(self) -> str:
        def has_followed() -> None:
            lines = self.network.hosts["auditor"].get("/metrics").splitlines()
            metrics = {name: float(value) for name, _, value in (line.rpartition(" ") for line in lines if not line.startswith("#"))}
            wanted = "dsdn_auditor_valid", "dsdn_auditor_invariants_hold", 'dsdn_auditor_assurance{level="canonical"}'
            if any(metrics.get(name) != 1 for name in wanted) or metrics["dsdn_auditor_batch"] < self.last_batch:
                raise Failure(f"its metrics are {metrics}")
            if any(value for name, value in metrics.items() if name.startswith("dsdn_auditor_misconduct")):
                raise Failure("it has found misconduct; see its log")

        persist(has_followed)
        return "it has followed to that batch, and finds the log canonical and no misconduct"

    def check_twin(self, log: str) -> str:
        cpu_seconds = max(60, self.options.seconds // 4)
        return self.network.hosts["checker"].run("twin-replay", log, str(cpu_seconds), timeout=None)

    def check(self) -> list[str]:
        lines = [self.judge("replacement", self.check_replacement)] if self.options.replace else []
        lines.append(self.judge("recovery", self.check_recovery))
        lines += [self.judge(load.name, load.check) for load in self.loads]
        lines.append(self.judge("audit", self.check_audit))
        if lines[-1].startswith("ok"):
            log = str(self.network.validators[0].folder / "data/log")
            lines.append(self.judge("payments", partial(self.payments.check, log, self.last_batch)))
            lines.append(self.judge("auditor", self.check_auditor))
            lines.append(self.judge("twin", partial(self.check_twin, log)))
        return [*lines, self.judge("daemons", self.check_crashes)]


def write_report(folder: Path, records: Records) -> str:
    report = Report(records)
    text = report.text()
    print(f"\n{text}\n", flush=True)
    report.plot(folder / "plots.png")
    print(f"The plots are in {folder / 'plots.png'}.")
    return text


def run_inside(options: argparse.Namespace, records: Records) -> int:
    soak = Soak(options, records)
    soak.set_up()
    if records.now() < options.seconds:
        soak.apply_load()
    verdict = options.folder / "report.txt"
    checks = "\n".join(soak.check())
    verdict.write_text(f"{checks}\n")
    verdict.write_text(f"{checks}\n\n{write_report(options.folder, records)}\n")
    print("The soak has FAILED." if soak.failed else "Nothing acknowledged is lost, and the log is canonical.")
    return int(soak.failed)


def enter_lab(options: argparse.Namespace, records: Records) -> int:
    """Checks what the run needs, and starts this program again in a lab, which ends with this process."""
    lock = os.open(options.folder, os.O_RDONLY)
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        raise Failure(f"another soak is running in {options.folder}") from None
    fixed = {"--rate": options.rate, "--no-service": options.no_service, "--parameter": " ".join(options.parameter), "--keep": options.keep}
    fixed["--harsh"] = options.harsh
    for name, value in fixed.items():
        if records.note(name) not in (None, value):
            raise Failure(f"this run began with another {name}; give the same options again, or use a new folder")
        records.set_note(name, value)
    for program in [*(str(options.bin / name) for name in PROGRAMS), *TOOLS, *([] if options.no_service else ["qemu-system-x86_64"])]:
        if not shutil.which(program, path=f"{os.environ['PATH']}:/usr/sbin:/sbin"):
            raise Failure(f"{program} is missing; run `scripts/packages soak images` and `scripts/build release programs twin-replay`")
    if not options.no_service:  # while there is a way to the packages
        subprocess.run([options.bin / "dsdn", "image", "build", *IMAGES], stdout=subprocess.DEVNULL, check=True)
    (options.folder / "report.txt").unlink(missing_ok=True)
    command = ["setpriv", "--pdeathsig", "KILL", str(LAB), "run", "--as-is", sys.executable, "-B", __file__, *sys.argv[1:]]
    return subprocess.run(command, env={**os.environ, INSIDE: "1"}, pass_fds=[lock]).returncode


def main() -> int:
    options = parse_options()
    try:
        options.folder.mkdir(parents=True, exist_ok=True)
        records = Records(options.folder / "records.db")
        if options.report:
            write_report(options.folder, records)
            return 0
        return run_inside(options, records) if INSIDE in os.environ else enter_lab(options, records)
    except TROUBLE as failure:
        print(f"tests/soak/soak.py: {failure}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        if INSIDE not in os.environ:
            print("\ntests/soak/soak.py: interrupted; the same command goes on from here", file=sys.stderr)
        return 130


if __name__ == "__main__":
    sys.exit(main())
