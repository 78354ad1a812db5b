#!/usr/bin/env -S python3 -B
"""Runs a public network of real processes under overlapping faults, requires progress, and checks its history.

The network runs in namespaces without a route to the outside.  DIR gets the plan, the history and the daemons' output.
docs/contributing/nemesis.md explains the rules.

Exit status: 0 every rule holds, 1 one does not, 2 the network could not be set up or the usage is wrong.
"""

from __future__ import annotations

import argparse
import itertools
import os
import shutil
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import memory
import rules
from audit import audit
from history import History, within
from machines import FAKETIME, LAB, ROOT, Failure
from network import HOSTS, Network, Shape
from plans import Round, draw_round, read_rounds, sparing
from rounds import Player
from workload import Workload, repeat

PROGRAMS = ("dsdn", "dsdn-host", "dsdn-node", "dsdn-devnet", "dsdn-replay", "dsdn-ingress")
INSIDE = "DSDN_NEMESIS_INSIDE"
TROUBLE = (Failure, OSError, subprocess.CalledProcessError)


def positive(text: str) -> int:
    if int(text) < 1:
        raise ValueError
    return int(text)


def resolved(text: str) -> Path:
    return Path(text).resolve()


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="tests/nemesis/nemesis.py", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    add = parser.add_argument
    add("folder", metavar="DIR", type=resolved, help="a new folder")
    add("--minutes", metavar="N", type=positive, help="begin new rounds for this long (10)")
    add("--seed", metavar="N", type=int, help="chooses the rounds, but not the timing (1)")
    add("--plan", metavar="FILE", type=Path, help="play these rounds instead")
    add("--never-restart", metavar="HOST", choices=HOSTS, help="spare this host, v1 to v4, and report its memory")
    add("--nodes", metavar="N", type=int, choices=(0, 3, 4, 5, 6), default=4, help="storage nodes; 0, or 3 to 6 (4)")
    add("--block-ms", metavar="MS", type=positive, default=1000, help="time between Celestia's blocks (1000)")
    add("--fallback", metavar="S", type=positive, default=30, help="an outage lasts this long before fallback (30)")
    add("--patience", metavar="S", type=positive, default=240, help="the deadline for progress (240)")
    add("--parameter", metavar="NAME=VALUE", action="append", default=[], help="instead of its harsh value")
    add("--bin", metavar="DIR", type=resolved, default=ROOT / "build/release/bin", help="the programs")
    o = parser.parse_args()
    o.shape = Shape(o.nodes, o.block_ms, o.fallback, o.parameter)
    if o.plan and (o.minutes or o.seed is not None):
        parser.error("--plan cannot be combined with --minutes or --seed")
    if not all("=" in text for text in o.parameter):
        parser.error("--parameter takes NAME=VALUE")
    try:
        o.rounds = o.plan and read_rounds(o.plan.read_text().splitlines(), o.shape.daemons)
    except (OSError, ValueError) as why:
        parser.error(f"{o.plan}: {why}")
    if o.folder.exists():
        parser.error(f"{o.folder} exists; name a new folder")
    if missing := [name for name in PROGRAMS if not shutil.which(o.bin / name)]:
        parser.error(f"{o.bin / missing[0]} is missing; run `scripts/build release programs`")
    if not FAKETIME:
        parser.error("libfaketime is missing; run `scripts/packages lab faketime`")
    return o


def rounds_of(o: argparse.Namespace, history: History) -> Iterator[Round]:
    end, seed = history.now() + 60 * (o.minutes or 10), 1 if o.seed is None else o.seed
    drawn = (draw_round(seed, number, o.shape.daemons) for number in itertools.count())
    for faults in o.rounds or itertools.takewhile(lambda _: history.now() < end, drawn):
        yield list(sparing(faults, o.never_restart))


def cpu_seconds(network: Network) -> float:
    """Of this process, of its children that have ended, and of the daemons that run."""
    ticks = 0
    for machine in network.machines.values():
        if machine.process and machine.process.poll() is None:
            ticks += sum(map(int, Path(f"/proc/{machine.process.pid}/stat").read_text().rpartition(")")[2].split()[11:13]))
    return sum(os.times()[:4]) + ticks / os.sysconf("SC_CLK_TCK")


def play(o: argparse.Namespace, workload: Workload) -> None:
    network, history = workload.network, workload.history
    player, begun, cpu_before = Player(network, o.patience), history.now(), cpu_seconds(network)
    if o.never_restart:
        repeat(memory.SAMPLE_SECONDS, threading.Event(), memory.sample, network.machines[o.never_restart])
    for faults in rounds_of(o, history):
        with (o.folder / "plan.txt").open("a") as plan:
            print(*faults, "heal", sep="\n", file=plan)
        player.play(faults)
    minutes = (history.now() - begun) / 60
    cost = (cpu_seconds(network) - cpu_before) / minutes
    history.say(f"the rounds took {minutes:.1f} minutes, and {cost:.0f} s of CPU time in each")
    workload.stop_users()
    try:
        audit(workload, o.patience)
    except TROUBLE as failure:
        history.note("wrong", what=str(failure))


def run(o: argparse.Namespace, history: History) -> int:
    def note_failure(thread: threading.ExceptHookArgs) -> None:
        history.note("wrong", what=f"the nemesis itself failed: {thread.exc_value!r}")
        threading.__excepthook__(thread)

    threading.excepthook = note_failure
    try:
        network = Network(o.shape, o.folder, history)
        network.open()
        workload = Workload(network)
        workload.start()
        if not within(o.patience, lambda: history.find("read", status=0)):
            raise Failure("a light client cannot read; see user.log")
    except TROUBLE as failure:
        print(f"tests/nemesis/nemesis.py: the network could not be set up: {failure}", file=sys.stderr)
        return 2
    play(o, workload)
    if o.never_restart:
        print(*memory.report(history, o.never_restart), sep="\n")
    print(", ".join(f"{count} {what}" for what, count in rules.evidence(history, bool(o.nodes)).items()))
    wrong = rules.violations(history, bool(o.nodes))
    print(*(f"WRONG  {line}" for line in wrong), sep="\n")
    print("The run has FAILED." if wrong else "Every rule holds: nothing acknowledged is lost, and the log is canonical.")
    return int(bool(wrong))


def main() -> int:
    o = parse_options()
    if INSIDE not in os.environ:
        kept = {name: value for name, value in os.environ.items() if not name.startswith(("DSDN_", "DA_", "XDG_"))}
        kept |= {INSIDE: "1", "PATH": f"{o.bin}:{os.environ['PATH']}:/usr/sbin:/sbin", "LANG": "C", "LC_ALL": "C"}
        os.execve(LAB, [str(LAB), "run", sys.executable, "-B", __file__, *sys.argv[1:]], kept)
    o.folder.mkdir(parents=True)
    with (o.folder / "history.jsonl").open("w") as journal, closing(History(journal)) as history:
        return run(o, history)


if __name__ == "__main__":
    sys.exit(main())
