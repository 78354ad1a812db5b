"""An honest audit needs every step that adds evidence, on each of the paths by which headers arrive.

tests/mutants leaves these steps out one at a time.  The audits here must then report less than `canonical`, or a pin that was not compared.
True and false pins are also tried on paths that pins.py lacks: a pipe, --follow, and a witness that differs only at its head.
So are a checkpoint with every command that takes one, and the pins of the commands that have no source.

usage: evidence.py BIN SCRATCH
"""

from __future__ import annotations

import contextlib
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import programs
from world import ATTEST_EVERY, World

FOLLOWING = "--verify data --follow --require authorised"
ARCHIVE = "archive.dsdn --require authorised"


def audits(world: World) -> list[str]:
    node, header = world.chain.source, f"--trusted-header {world.header(world.chain, world.head - 3)}"
    pins = f"--genesis genesis.json {header} --witness {world.light.source}"
    checkpoint = world.checkpoint(ATTEST_EVERY, Path("early.checkpoint"))
    programs.output_of("dsdn-replay", *f"shard plan {node} --genesis genesis.json {header} --shards 1 -o plan".split())
    programs.output_of("dsdn-replay", "shard", "run", "plan", 0)
    return [
        f"--verify {node} --genesis genesis.json --jobs 1",
        f"--verify {node} {pins} --jobs 1",
        f"--verify days {pins} --jobs 1 --state state",
        f"--verify days {pins} --jobs 3",
        f"--verify recording.dsdn {pins} --jobs 1",
        f"--verify recording.dsdn {pins} --jobs 1 --from checkpoint:{checkpoint}",
        f"--verify data {pins} --jobs 1",
        "shard merge plan",
    ]


def shortfall(line: str) -> str | None:
    shutil.rmtree("state", ignore_errors=True)
    done = programs.run("dsdn-replay", *line.split(), "--json")
    if not done.stdout:
        return f"status {done.returncode}: {done.stderr.decode()}"
    report = json.loads(done.stdout)
    open_pins = [pin["option"] for pin in report["pins"] if pin["result"] != "agrees"]
    limits = [key for key in ("exact_from_height", "taken_on_trust") if report.get(key)]
    if (done.returncode, report["assurance"], open_pins, limits) == (0, "canonical", [], []):
        return None
    return f"status {done.returncode}, assurance {report['assurance']}, open pins {open_pins}, limits {limits}"


STARTING_AT_A_CHECKPOINT = [
    "{}",
    "--verify {}",
    "report {} --json",
    "statement {} --account treasury",
    "export {} -o copy.dsdn --force",
    "inspect {}",
    "audit {}",
    "query {} --table head",
    "why {} --table head --key 0",
    "prove {} --table head --key 0 -o row.proof --force",
    "checkpoint create {} -o made.checkpoint --force",
    "diff {} archive.dsdn",
    "bisect archive.dsdn {}",
    "whatif {} --without 8",
    "fixture extract {} --to seq:8 -o extracted --force",
]


def checkpoint_statuses(world: World) -> dict[str, int]:
    true, forged = (f"--from checkpoint:{path}" for path in (Path("early.checkpoint"), world.forged_checkpoint(ATTEST_EVERY)))
    commands = re.findall(r"__fish_use_subcommand -a (\w+)", programs.output_of("dsdn-replay", "completion", "fish"))
    taking = {name for name in commands if name not in ("help", "completion") and "--from" in programs.options_of(name)}
    untried = taking - {line.split()[0] for line in STARTING_AT_A_CHECKPOINT} - {"serve", "capsule", "invoice"}
    assert not untried, f"these commands take --from, and are not in STARTING_AT_A_CHECKPOINT: {untried}"
    statuses = {f"serve recording.dsdn {forged}": 3, f"data --follow {forged}": 3, f"{FOLLOWING} --to seq:8 {forged}": 3}
    statuses[f"invoice recording.dsdn {true}"] = 1  # its --from is the start of the period
    lines = [line.format("recording.dsdn") for line in STARTING_AT_A_CHECKPOINT]
    for line in *lines, "-", "data", *(f"query {source} --table head" for source in ("-", "data", "days")):
        statuses |= {f"{line} {true}": 0, f"{line} {forged}": 3}
    return statuses


def sourceless_statuses(world: World) -> dict[str, int]:
    header, root = world.header(world.chain, world.head - 3), world.roots[len(world.log.log) - 1]
    proving = f"prove {ARCHIVE} --table head --key 0 -o last.proof --force --expect-root"
    statuses = {f"{proving} {world.roots[0]}": 3, f"{proving} {root}": 0}
    for command in f"prove --check last.proof --root {root}", "checkpoint info early.checkpoint", "checkpoint list data":
        statuses |= {command: 0, f"{command} --genesis other.json": 3}
        statuses[f"{command} --trusted-header {header}"] = statuses[f"{command} --witness {world.chain.source}"] = 6
    for command in "checkpoint list data", f"shard plan {ARCHIVE} --shards 1 -o unmade", "shard run plan 0":
        statuses[f"{command} --expect-root {root}"] = 6
    return statuses | {"shard run plan 0 --genesis other.json": 3, "fixture check extracted": 6}


def other_faults(world: World) -> dict[str, str | None]:
    trusting = programs.run("dsdn-replay", *f"query {ARCHIVE} --table head --quiet --from checkpoint:early.checkpoint".split())
    faults = {"query archive.dsdn": None if b"taken on trust" in trusting.stderr else "it does not name the checkpoint"}
    programs.output_of("dsdn-replay", *f"shard plan {world.chain.source} --genesis genesis.json --shards 1 -o unpinned".split())
    programs.output_of("dsdn-replay", "shard", "run", "unpinned", 0)
    for plan, wanted in ("plan", ["--genesis", "--trusted-header"]), ("unpinned", ["--genesis"]):
        pins = [pin["option"] for pin in json.loads(programs.output_of("dsdn-replay", "shard", "merge", plan, "--json"))["pins"]]
        faults[f"shard merge {plan}"] = None if pins == wanted else f"the pins are {pins}"
    return faults


def expected_statuses(world: World) -> dict[str, int]:
    node, header = world.chain.source, world.header(world.chain, world.head - 3)
    newest = world.checkpoint(len(world.log.log) - 1, Path("newest.checkpoint"))
    empty_period = f"statement days --account {world.log.account} --from checkpoint:"
    statuses = {f"{empty_period}{newest}": 6, f"{empty_period}{world.forged_checkpoint(len(world.log.log) - 1)}": 3}
    for command in "-", "query - --table head", "inspect -", f"{FOLLOWING} --to seq:3":
        statuses[f"{command} --trusted-header {header}"] = statuses[f"{command} --witness {node}"] = 0
        statuses[f"{command} --witness {world.other.source}"] = 3
    forked = f"record {world.fork.source} --genesis genesis.json -o forked.dsdn"
    programs.output_of("dsdn-replay", *forked.split())
    for file, status in ("recording.dsdn", 0), ("archive.dsdn", 0), ("forked.dsdn", 3):
        comparing = f"diff {file} days --to seq:3"
        statuses |= {comparing: 0, f"{comparing} --trusted-header {header}": status, f"{comparing} --witness {node}": status}
    world.behind.post([b"only this node has this block"])
    for command in (
        *(f"--verify {source}" for source in (node, "days", "recording.dsdn", "data")),
        "query recording.dsdn --table head",
        "record days -o contradicted.dsdn",
        f"shard plan {node} --shards 2 -o contradicted.plan",
    ):
        statuses[f"{command} --witness {world.behind.source}"] = 3
    return statuses


def wrong_status(line: str, status: int) -> str | None:
    words = ["dsdn-replay", *line.split(), *["--genesis", "genesis.json"] * ("--genesis" not in line)]
    done = subprocess.run(words, input=Path("recording.dsdn").read_bytes(), capture_output=True, check=False, timeout=120)
    return None if done.returncode == status else f"status {done.returncode}, not {status}: {done.stderr.decode()}"


def main(folder: Path, scratch: Path) -> int:
    os.environ.update(PATH=f"{folder}:{os.environ['PATH']}", HOME=str(scratch), TMPDIR=str(scratch), no_proxy="*")
    os.chdir(scratch)
    with contextlib.ExitStack() as stack:
        world = World(stack, 3)
        faults = {line: shortfall(line) for line in audits(world)}
        statuses = checkpoint_statuses(world) | sourceless_statuses(world) | expected_statuses(world)
        faults |= {line: wrong_status(line, status) for line, status in statuses.items()} | other_faults(world)
    failures = [f"FAIL: dsdn-replay {line}: {fault}" for line, fault in faults.items() if fault]
    print(*failures, sep="\n")
    return int(bool(failures))


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve()))
