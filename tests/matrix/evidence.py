"""An honest audit needs every step that adds evidence, on each of the paths by which headers arrive.

tests/mutants leaves these steps out one at a time.  The audits here must then report less than `canonical`, or a pin that was not compared.
True and false pins are also tried on paths that pins.py lacks: a pipe, --follow, and a witness that differs only at its head.

usage: evidence.py BIN SCRATCH
"""

from __future__ import annotations

import contextlib
import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import programs
from world import ATTEST_EVERY, World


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


def expected_statuses(world: World) -> dict[str, int]:
    node, header = world.chain.source, world.header(world.chain, world.head - 3)
    newest = world.checkpoint(len(world.log.log) - 1, Path("newest.checkpoint"))
    statuses = {f"statement days --account {world.log.account} --from checkpoint:{newest}": 0}
    for command in "-", "query - --table head", "inspect -", "--verify data --follow --to seq:3":
        statuses[f"{command} --trusted-header {header}"] = statuses[f"{command} --witness {node}"] = 0
        statuses[f"{command} --witness {world.other.source}"] = 3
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
    words = ["dsdn-replay", *line.split(), "--genesis", "genesis.json"]
    done = subprocess.run(words, input=Path("recording.dsdn").read_bytes(), capture_output=True, check=False, timeout=120)
    return None if done.returncode == status else f"status {done.returncode}, not {status}: {done.stderr.decode()}"


def main(folder: Path, scratch: Path) -> int:
    os.environ.update(PATH=f"{folder}:{os.environ['PATH']}", HOME=str(scratch), TMPDIR=str(scratch), no_proxy="*")
    os.chdir(scratch)
    with contextlib.ExitStack() as stack:
        world = World(stack, 3)
        faults = {line: shortfall(line) for line in audits(world)}
        faults |= {line: wrong_status(line, status) for line, status in expected_statuses(world).items()}
    failures = [f"FAIL: dsdn-replay {line}: {fault}" for line, fault in faults.items() if fault]
    print(*failures, sep="\n")
    return int(bool(failures))


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve()))
