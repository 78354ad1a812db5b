"""Two properties of seeded sequences of commands that share one --state (docs/contributing/special-tests.md#pins):

- A wrong pin, or one that cannot be compared, never gives status 0.
- A true pin that can be compared gives status 0 on an honest log, also after a wrong one.

usage: pins.py BIN SCRATCH [--seed N] [--earlier PROGRAM]...
"""

from __future__ import annotations

import argparse
import contextlib
import json
import os
import random
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path
from typing import Any, NamedTuple

import programs
import wire
from covering import Row, cover
from factors import has_capsules
from history import HEIGHTS_A_DAY, VALIDATORS, date_of
from programs import options_of, output_of
from world import ATTEST_EVERY, DAY_MS, FORK_HEIGHT, World, downgrade

SEQUENCE_LEN = 12
FALSE, INCOMPLETE = 3, 6


class Pin(NamedTuple):
    arguments: str
    result: str  # as the JSON must have it


PINS = {
    "true genesis": Pin("--genesis genesis.json", "agrees"),
    "other genesis": Pin("--genesis other.json", "differs"),
    "recent header": Pin("--trusted-header {recent_header}", "agrees"),
    "any header": Pin("--trusted-header {any_header}", "agrees"),
    "mistyped header": Pin("--trusted-header {height}:{false_hash}", "differs"),
    "other header": Pin("--trusted-header {other_header}", "differs"),
    "forked header": Pin("--trusted-header {forked_header}", "differs"),
    "archival witness": Pin("--witness {node}", "agrees"),
    "light witness": Pin("--witness {light}", "agrees"),
    "slow witness": Pin("--witness {behind}", "agrees"),
    "one of two witnesses": Pin("--witness {nobody} --witness {light}", "agrees"),
    "other witness": Pin("--witness {other}", "differs"),
    "split witnesses": Pin("--witness {node} --witness {other}", "differs"),
    "absent witness": Pin("--witness {nobody}", "not_compared"),
    "true root": Pin("--expect-root {root}", "agrees"),
    "false root": Pin("--expect-root {false_hash}", "differs"),
    "true cosigners": Pin("--cosigners cosigners.txt --cosignatures true.cosig", "agrees"),
    "false cosigners": Pin("--cosigners cosigners.txt --cosignatures false.cosig", "differs"),
    "true validators": Pin("--trusted-validators {validators} --trusted-state {early_state}", "agrees"),
    "other validators": Pin("--trusted-validators {false_hash} --trusted-state {early_state}", "not_compared"),
    "true checkpoint": Pin("--from checkpoint:{checkpoint}", "agrees"),
    "forged checkpoint": Pin("--from checkpoint:{forged_checkpoint}", "differs"),
}

SOURCES = {
    "node": "{node}",
    "days": "days",
    "mirror": "{web}/days",
    "old ticket": "{ticket}",
    "recording": "recording.dsdn",
    "data": "data",
    "archive": "archive.dsdn",
    "light node": "{light}",  # it has too little, unless the state is recent
    "other node": "{other}",
}
SAVING = {"node", "days", "mirror", "old ticket", "light node", "other node"}

COMMANDS = {
    "verify": "--verify {source} --json",
    "replay": "{source} --json",
    "report": "report {source} -o out",
    "statement": "statement {source} --account {account} -o out",
    "cosign": "cosign {source} --key auditor.key -o out",
    "capsule": "capsule {source} -o out",
    "export": "export {source} --format sqlite -o out",
    "copy": "export {source} -o out",
    "record": "record {source} -o out",
    "query": "query {source} --table head",  # stands for any of QUESTIONS
    "inspect": "inspect {source}",  # stands for any of LISTINGS
    "shard": "shard plan {source} --shards 2 -o out",
}
QUESTIONS = [
    COMMANDS["query"],
    "why {source} --table head --key 0",
    "prove {source} --table head --key 0 -o out",
    "checkpoint create {source} -o out",
]
LISTINGS = [COMMANDS["inspect"], "audit {source}"]

FORMS_OF_FROM = [
    "",
    "genesis",
    "seq:{first}",
    "height:{first_height}",
    "{date}",
    "{date}T00:30Z",
    "time:{first_ms}",
    "checkpoint:{checkpoint}",
]
FORMS_OF_TO = ["", "seq:{last}", "height:{last_height}", "{date}", "{date}T23:30+00:00", "time:{last_ms}"]

FACTORS = {
    "pin": list(PINS),
    "source": list(SOURCES),
    "command": list(COMMANDS),
    "start": FORMS_OF_FROM,
    "end": FORMS_OF_TO,
    "threads": ["1", "3"],
}


def options_for(command: str) -> frozenset[str]:
    return options_of("" if command in ("verify", "replay") else COMMANDS[command].split()[0])


def option_of(pin: str) -> str:
    return PINS[pin].arguments.split()[0]


def is_possible(row: Row) -> bool:
    """Whether the command line is free of usage errors.  Factors that are missing are taken to fit."""
    pin, source, command = row.get("pin", "true genesis"), row.get("source"), row.get("command")
    option, start, end = option_of(pin), row.get("start", ""), row.get("end", "")
    if option == "--from" and (start or source == "archive"):
        return False  # without proofs, a checkpoint is no pin
    if option == "--trusted-validators" and (source not in ("node", None) or start or end):
        return False
    if not command:
        return True
    needed = {option, *["--from"] * bool(start), *["--to"] * bool(end)}
    unfit = {
        "replay": option == "--cosigners",
        "capsule": source not in ("days", "mirror", "recording", "data", "archive", None)
        or start.startswith("checkpoint")
        or option == "--from"
        or not has_capsules(),
        "copy": option == "--expect-root",
        "record": source == "archive" or end.startswith("seq"),
        "query": bool(start) and not start.startswith("checkpoint"),
        "shard": source not in ("node", "other node", None) or end.startswith("seq") or option == "--expect-root",
    }
    return needed <= options_for(command) and not unfit.get(command)


class Player:
    def __init__(self, world: World, web: str, dice: random.Random, earlier: list[str]) -> None:
        self.world, self.dice, self.earlier = world, dice, earlier
        self.story: list[str] = []
        self.failures = 0
        self.may_be_marked = False
        nodes = {"node": world.chain, "light": world.light, "behind": world.behind, "other": world.other, "fork": world.fork}
        self.names: dict[str, object] = {
            **{name: node.source for name, node in nodes.items()},
            "web": web,
            "ticket": world.ticket,
            "nobody": f"http://{programs.free_address()}",
            "account": world.log.account,
            "false_hash": world.log.network.hex(),
            "validators": ",".join(wire.key(name).hex() for name in VALIDATORS),
            "early_state": world.checkpoint(ATTEST_EVERY, Path("early.checkpoint")),
            "recent_header": world.header(world.chain, world.head - 3),
        }
        Path("auditor.key").touch(0o600)
        Path("auditor.key").write_text(wire.sha(b"auditor").hex() + "\n")
        Path("cosigners.txt").write_text(f"threshold 1\nassurance canonical\nkey {wire.key('auditor').hex()}\n")

    def start_anew(self) -> None:
        shutil.rmtree("state", ignore_errors=True)
        self.story, self.may_be_marked = [], False

    def run(self, line: str, program: str = "dsdn-replay") -> subprocess.CompletedProcess[bytes]:
        for made in Path().glob("out*"):
            shutil.rmtree(made) if made.is_dir() else made.unlink()
        words = line.format(**self.names).split()
        done = programs.run(program, *words)
        self.story.append(f"$ {program} {' '.join(words)}  # {done.returncode}")
        self.messages = done.stderr.decode()
        return done

    def expect(self, holds: bool, what: str) -> None:
        if not holds:
            self.failures += 1
            print(f"FAIL: {what}", f"$ cd {Path.cwd()}", *self.story, self.messages, sep="\n    ", flush=True)

    def draw_values(self, has_end: bool) -> None:
        world, day = self.world, self.dice.randrange(1, self.world.days - 1)
        batches, first_height = world.batches_of(day), day * HEIGHTS_A_DAY + 1
        first_ms, height = world.chain.blocks[first_height].time_ms, self.dice.randint(1, world.head)
        last = batches[-1] if has_end else len(world.log.log) - 1
        for name, root in ("true", world.roots[last]), ("false", world.roots[0]):
            Path(f"{name}.cosig").write_text(wire.cosignature(world.log.network, "auditor", last, bytes.fromhex(root)))
        self.names.update(
            first=batches[0],
            last=last,
            root=world.roots[last],
            date=date_of(first_ms),
            first_height=first_height,
            last_height=first_height + HEIGHTS_A_DAY - 1,
            first_ms=first_ms,
            last_ms=first_ms + DAY_MS - 1,
            checkpoint=world.checkpoint(batches[0] - 1, Path(f"{day}.checkpoint")),
            forged_checkpoint=world.forged_checkpoint(batches[0] - 1),
            height=height,
            any_header=world.header(world.chain, height),
            other_header=world.header(world.other, height),
            forked_header=world.header(world.fork, max(height, FORK_HEIGHT)),
        )

    def command_line(self, row: Row) -> str:
        source, option = row["source"], option_of(row["pin"])
        command = self.dice.choice({"query": QUESTIONS, "inspect": LISTINGS}.get(row["command"], [COMMANDS[row["command"]]]))
        line = f"{command.replace('{source}', SOURCES[source])} {PINS[row['pin']].arguments}"
        line += f" --from {row['start']}" * bool(row["start"]) + f" --to {row['end']}" * bool(row["end"])
        line += " --genesis genesis.json" * (option != "--genesis")
        line += " --require authorised" * (source == "archive" and row["command"] not in ("replay", "copy"))
        if option == "--trusted-validators" or (self.world.is_old and "node" in source and option != "--trusted-header"):
            line += " --trusted-header {recent_header}"
        if "--state" in options_for(row["command"]) and option != "--trusted-validators" and row["command"] != "shard":
            line += " --state state"
        return line + f" --jobs {row['threads']}" * ("--jobs" in options_for(row["command"]) and row["command"] != "copy")

    def must_succeed(self, row: Row) -> bool:
        """For a true pin."""
        source, option = row["source"], option_of(row["pin"])
        if source == "light node" or (source == "node" and self.world.is_old and row["pin"] == "any header"):
            return False  # a node is not read beyond an expired header
        if source == "archive" and row["start"].startswith("checkpoint"):
            return option in ("--expect-root", "--cosigners")  # something must confirm it
        if self.may_be_marked and self.is_below_the_mark(row["pin"]):
            return False
        return not (self.may_be_marked and source in SAVING and option in ("--genesis", "--from"))

    def is_below_the_mark(self, pin: str) -> bool:
        """Whether the last command has named a conflict at a height that this true pin does not reach."""
        heights = {"recent header": self.world.head - 3, "any header": self.names["height"], "slow witness": self.world.behind.head.height}
        mark = re.search(r"contradicted the saved log, which has header \w+ at height (\d+)", self.messages)
        return bool(mark and pin in heights and int(str(heights[pin])) < int(mark[1]))

    def play(self, row: Row) -> None:
        pin, option = PINS[row["pin"]], option_of(row["pin"])
        self.draw_values(bool(row["end"]))
        done = self.run(self.command_line(row))
        is_of_chain = option in ("--trusted-header", "--witness")
        result = "not_compared" if is_of_chain and row["source"] == "archive" else pin.result
        if row["source"] == "other node":
            is_its_own = row["pin"] == "other genesis"  # which has no batch
            self.expect(done.returncode != 0 or is_its_own, "the node of another chain passes")
        elif result != "agrees":
            statuses = (1, FALSE, INCOMPLETE) if row["pin"] == "other genesis" else (FALSE, INCOMPLETE)  # --state is another's
            self.expect(done.returncode in statuses, f"{row['pin']}: the status is not one of {statuses}")
        elif self.must_succeed(row):
            self.expect(done.returncode == 0, f"{row['pin']}: the status is not 0")
        if row["command"] == "verify" and "node" not in row["source"].partition(" ")[2] and done.stdout:
            listed = {entry["option"]: entry["result"] for entry in json.loads(done.stdout)["pins"]}
            is_fair = listed.get(option) == result or (done.returncode and listed.get(option, "not_compared") == "not_compared")
            self.expect(bool(is_fair), f"{row['pin']}: the pins are {listed}")
        self.may_be_marked |= is_of_chain and (pin.result == "differs" and row["pin"] != "mistyped header" or row["source"] == "other node")

    def let_earlier_release_run(self, release: str) -> None:
        line = f"--verify days --genesis genesis.json --state state --to height:{self.dice.randint(HEIGHTS_A_DAY, self.world.head)}"
        if self.earlier:
            self.run(line, self.dice.choice(self.earlier))
            return
        self.run(line)
        downgrade(Path("state"), release)
        self.story.append(f"# the state becomes one of {release}")

    def play_sequences(self, rows: list[Row]) -> None:
        for number, at in enumerate(range(0, len(rows), SEQUENCE_LEN)):
            self.start_anew()
            moment = self.dice.choice([0, 0, self.dice.randrange(SEQUENCE_LEN)])
            for step, row in enumerate(rows[at : at + SEQUENCE_LEN]):
                if step == moment and number % 3:
                    self.let_earlier_release_run("0.3.0" if number % 3 == 1 else "0.4.0")
                self.play(row)

    # ---- sequences that chance would not find ----

    def audit(self, arguments: str, status: int, *warnings: str) -> Any:
        """Each warning must contain one of these texts, and each of them must be in one."""
        done = self.run(f"--verify {arguments} --genesis genesis.json --state state --json")
        report = json.loads(done.stdout)
        found = [warning for warning in report["warnings"] if "newest block" not in warning]
        fits = all(any(text in warning for warning in found) for text in warnings) and all(
            any(text in warning for text in warnings) for warning in found
        )
        self.expect(done.returncode == status and fits, f"not status {status} with the warnings {warnings}")
        return report

    def only_a_verified_header_marks_the_log(self) -> None:
        world = self.world
        self.start_anew()
        self.audit("days --witness {node}", 0)
        self.audit("days --trusted-header 20:{false_hash}", FALSE)
        self.audit("days", 0)
        for wrong in "days --witness {other}", f"{{other}} --trusted-header {world.header(world.other, world.head - 9)} --to seq:3":
            verdict = self.audit(wrong, FALSE)["verdict"]
            self.expect(verdict.count(" has ") == 2 and "the saved log has header" in verdict, "it does not name both chains")
            for unpinned in "days", "days --to seq:3", "days --to height:20":
                self.expect("contradicted" in self.audit(unpinned, FALSE)["verdict"], "the mark is not named")
            self.audit(f"days --trusted-header {world.header(world.chain, 20)}", 0)
            self.audit("days", 0)
        self.audit("days --witness {fork}", FALSE)
        self.audit(f"days --trusted-header {world.header(world.chain, FORK_HEIGHT - 5)}", FALSE)
        self.audit(f"days --expect-root {world.roots[len(world.log.log) - 1]}", 0, "contradicted")
        self.audit("days", FALSE)
        self.audit(f"days --trusted-header {world.header(world.chain, FORK_HEIGHT + 5)}", 0)
        self.audit("days", 0)

    def a_bypassed_log_is_marked_too(self) -> None:
        """A period that ends at a height below the saved progress is read without it."""
        period, forked = "days --to height:40", f"{{fork}} --to height:{FORK_HEIGHT}"
        self.start_anew()
        self.audit("days", 0)
        self.audit(f"{period} --witness {{other}}", FALSE)
        self.audit("days", FALSE)
        self.audit(f"{period} --witness {{node}}", 0)
        self.audit("days", 0)
        for pin in "--witness {node}", "--trusted-header {recent_header}":
            self.start_anew()
            self.audit(forked, 0)
            verdict = self.audit(f"days --to height:{FORK_HEIGHT - 1} {pin}", FALSE)["verdict"]
            self.expect("the saved log has header" in verdict, "it does not name the saved log")
            self.expect("contradicted" in self.audit(forked, FALSE)["verdict"], "the mark is not named")
        self.audit(f"{forked} --witness {{fork}}", 0)

    def a_wrong_genesis_does_not_claim_the_state(self) -> None:
        self.start_anew()
        for command in "--verify {node} --state state", "shard plan {node} --shards 2 -o out":
            done = self.run(f"{command} --genesis other.json --trusted-header {{recent_header}}")
            self.expect(done.returncode == FALSE, "another genesis passes")
        for arguments in "days --to seq:3", "days", "{light}":
            self.audit(f"{arguments} --trusted-header {{recent_header}}", 0)

    def silent_peers_do_not_hold_up_a_verdict(self) -> None:
        """They say nothing about a header of another chain."""
        self.start_anew()
        self.audit("days --to height:40", 0)
        self.audit(f"{{ticket}} --trusted-header {self.world.header(self.world.fork, self.world.head)} --to seq:14 --jobs 1", FALSE)

    def a_confirmation_is_saved(self) -> None:
        self.start_anew()
        self.audit("days --to seq:8 --jobs 1", 0, "more than 7 days old")
        self.audit("days --to seq:8 --witness {light}", 0)
        for last in 8, 3, 30, len(self.world.log.log) - 1:
            self.audit(f"days --to seq:{last} --jobs 1", 0)
        self.start_anew()
        self.audit("days --jobs 3 --trusted-header {recent_header}", 0)
        self.audit("{light} --to seq:8", 0)
        self.audit(f"{{light}} --trusted-header {self.world.header(self.world.chain, 17)}", 0)

    def an_earlier_state_is_inexact_and_vouched_for_by_nobody(self) -> None:
        limit, unvouched = ("continuing the saved progress", "were not checked again"), "more than 7 days old"
        for release in "0.3.0", "0.4.0":
            self.start_anew()
            self.audit("days --witness {node}", 0)
            downgrade(Path("state"), release)
            for _ in range(2):
                self.expect(self.audit("{light}", 0, *limit, unvouched)["assurance"] == "canonical", "the assurance has changed")
            self.audit("{light} --witness {light}", 0, *limit)
            downgrade(Path("state"), release)
            self.audit("{node}", 0, unvouched)
            self.audit("{light}", 0, unvouched)
            self.audit("{light} --trusted-header {recent_header}", 0)

    def a_damaged_state_makes_no_log_false(self) -> None:
        for name in "durable", "genesis.bin", "trust", "ascent", "follow", "segments/000000000000.seg":
            for length in None, 10:
                self.start_anew()
                self.audit("days --witness {node}", 0)
                Path("state", name).unlink() if length is None else os.truncate(Path("state", name), length)
                self.story.append(f"# {name} has the length {length}")
                self.audit("days --witness {node}", 0)

    def only_a_sequencer_stops_the_ranges(self) -> None:
        """The world has a stranger's header for a batch of the first epoch.  The first sequencer's is added here."""
        for status in 0, FALSE:
            for saving in "", "--state state":
                self.start_anew()
                done = self.run(f"--verify days --genesis genesis.json --jobs 3 {saving}")
                self.expect(
                    (done.returncode, "ranges" in self.messages and "one pass" not in self.messages) == (status, not status), "ranges"
                )
            if not status:
                self.world.publish_also(self.world.rival_of_batch_1("sequencer"))


def plan(dice: random.Random) -> list[Row]:
    """Each pin meets each value of every other factor."""
    wanted = [{"pin": pin, factor: value} for factor in list(FACTORS)[1:] for pin in PINS for value in FACTORS[factor]]
    dice.shuffle(wanted)
    rows = cover(FACTORS, wanted, is_possible, dice)
    dice.shuffle(rows)
    return rows


def check_table() -> None:
    """An option whose help speaks of trust or of a requirement must be a pin here, or be none for a known reason."""
    no_pins = {"--trusted-state", "--require", "--cosignatures", "--checkpoints", "--ca-file", "--repeat", "--allow-rejected"}
    lines = output_of("dsdn-replay", "help", "options").replace("\n" + 10 * " ", " ").splitlines()
    insisting = {line.split()[0] for line in lines if any(word in line for word in ("trust", "require", "must", "unless", "check the"))}
    missing = {option for option in insisting if option.startswith("--")} - no_pins - set(map(option_of, PINS))
    assert not missing, f"these options may be pins, and are not in PINS: {missing}"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("programs", type=Path)
    parser.add_argument("scratch", type=Path)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--earlier", action="append", default=[], help="the dsdn-replay of an earlier release, to write its states")
    parser.add_argument("--scripted", action="store_true", help="play only the sequences that are written out")
    options = parser.parse_args()
    scratch, begun = options.scratch.resolve(), time.monotonic()
    os.environ.update(PATH=f"{options.programs.resolve()}:{os.environ['PATH']}", HOME=str(scratch), TMPDIR=str(scratch), no_proxy="*")
    os.environ["DA_RETRY_DELAY_MS"] = "1"
    check_table()
    dice = random.Random(options.seed)
    rows = [] if options.scripted else plan(dice)
    of_old = [row for row in rows[::2] if row["source"] not in ("old ticket", "data")]
    failures = 0
    for days, part in (5, [row for row in rows if row not in of_old]), (10, of_old):
        (scratch / f"{days}-days").mkdir(parents=True)
        os.chdir(scratch / f"{days}-days")
        with contextlib.ExitStack() as stack:
            player = Player(World(stack, days), stack.enter_context(programs.web_server()), dice, options.earlier)
            player.play_sequences(part)
            if player.world.is_old:
                player.a_confirmation_is_saved()
                player.a_wrong_genesis_does_not_claim_the_state()
                player.an_earlier_state_is_inexact_and_vouched_for_by_nobody()
            else:
                player.only_a_verified_header_marks_the_log()
                player.a_bypassed_log_is_marked_too()
                player.silent_peers_do_not_hold_up_a_verdict()
                player.a_damaged_state_makes_no_log_false()
                player.only_a_sequencer_stops_the_ranges()
            failures += player.failures
    print(f"seed {options.seed}: {len(rows)} commands in {time.monotonic() - begun:.0f} s, {failures} failures")
    return int(failures > 0)


if __name__ == "__main__":
    sys.exit(main())
