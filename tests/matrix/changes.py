"""Every way to a verdict tells of a ledger's new rules and approvers, and judges them alike.  usage: changes.py BIN SCRATCH"""

from __future__ import annotations

import contextlib
import itertools
import json
import os
import re
import struct
import sys
import time
import urllib.request
from collections.abc import Iterable
from pathlib import Path

import programs
import wire
from bank import PAID, SILENT_BONUS, Bank, Event, Rules
from breaches import SIGNED, Report, archive_of, same
from history import date_of
from programs import output_of
from wire import key

RULES_APPROVED, APPROVERS_PROPOSED, APPROVERS_ADOPTED = 0x35, 0x36, 0x38
ATTEST_EVERY = 8
NETWORK = "--genesis", "genesis.json"
BONUS = {"movements": 1, "moved": "1 cents", "largest": "1 cents from issuance to purse.cash:0", "tables": [{"name": "purse", "rows": 1}]}


def keys_of(names: str) -> list[str]:
    """Each approver is named by a letter."""
    return sorted(key(name).hex() for name in names)


def terms(names: str, threshold: int) -> bytes:
    return bytes([len(names)]) + bytes.fromhex("".join(keys_of(names))) + struct.pack("<BI", threshold, 0)


def hash_of(rules: Rules) -> str:
    return wire.sha(rules.module().read_bytes()).hex()


class GovernedBank(Bank):
    words = itertools.count(1)  # as nonces, and as the times at which they were signed

    def signed(self, event: Event) -> bytes:
        if event[0] not in (RULES_APPROVED, APPROVERS_PROPOSED):
            return super().signed(event)
        number = next(self.words)
        return wire.by_author(self.network, chr(event[1]), number, wire.event(event[0], bytes(event[2:]) + struct.pack("<BQ", 0, number)))

    def say(self, names: str, kind: int, payload: bytes) -> int:
        return self.add(*[(kind, ord(name), *payload) for name in names])

    def approve(self, names: str, rules: Rules) -> None:
        self.say(names, RULES_APPROVED, struct.pack("<H", rules.number) + bytes.fromhex(hash_of(rules)))

    def declare_root(self) -> int:
        """Returns the batch whose root it is."""
        while (last := self.add((PAID, 1, 2, 1))) % ATTEST_EVERY:
            pass
        self.add(own=(wire.checkpoint_declared(last, bytes.fromhex(root_of(archive_of(self)))),))
        return last


def root_of(log: str) -> str:
    return str(json.loads(output_of("dsdn-replay", log, "--json"))["root"])


def listing(hashes: Iterable[str]) -> tuple[str, str]:
    Path("rules.txt").write_text("".join(f"{hash}  a comment\n" for hash in hashes))
    return "--rules", "rules.txt"


def trusting(names: str) -> tuple[str, str]:
    return "--trust-approver", ",".join(keys_of(names))


def judged(command: Iterable[object], open_hashes: list[str]) -> Report:
    """Runs an audit, which must find exactly these changes not acknowledged."""
    done = programs.run(*command, "--json")
    assert done.returncode == (6 if open_hashes else 0), f"{command}: status {done.returncode}: {done.stderr.decode()}"
    report: Report = json.loads(done.stdout)
    report = report.get("run", report)
    with Path("sample.json" if "sample" in report else "results.json").open("a") as file:
        print(json.dumps(report), file=file)
    found = report["rule_changes"]
    same([change["hash"] for change in found["changes"] if not change["acknowledged"]], open_hashes)
    same((found["unacknowledged"], report["ok"]), (len(open_hashes), not open_hashes))
    assert all(change["message"] in report["verdict"] for change in found["changes"][-3:]), report["verdict"]
    same(report["verdict"].startswith("RULES CHANGED: "), bool(open_hashes))
    if open_hashes:
        assert f"pass --rules FILE with the line {open_hashes[0]}" in report["error"]["message"], report["error"]
    return report


def facts_of(report: Report) -> list[Report]:
    return [{**change, "acknowledged": None} for change in report["rule_changes"]["changes"]]


class History:
    """An upgrade without approvers, an adoption, an approved upgrade, and a change of approvers."""

    def __init__(self, bank: GovernedBank) -> None:
        self.bank = bank
        self.daily = "dsdn-replay", "--verify", bank.chain.source, *NETWORK, "--state", "daily"
        second, third = Rules(2, 0, 0), Rules(3, 0, 0)
        self.unchanged = bank.declare_root()
        bank.post()
        assert "none was changed" in judged(self.daily, [])["summary"]

        bank.upgrade(second)
        published = judged(["dsdn-replay", "--verify", archive_of(bank), *SIGNED], [hash_of(second)])
        assert "the migration runs with the next batch" in published["verdict"]
        self.starts = [bank.add((PAID, 1, 2, 7))]
        self.starts.append(bank.add(own=(wire.event(APPROVERS_ADOPTED, terms("abc", 2)),)))
        bank.declare_root()
        bank.approve("ab", third)
        bank.upgrade(third)
        self.starts.append(bank.add())
        self.starts.append(bank.say("bc", APPROVERS_PROPOSED, terms("bd", 2)))
        self.settled = bank.declare_root()
        bank.declare_root()
        bank.post()

        self.log = archive_of(bank)
        self.whole = json.loads(programs.run("dsdn-replay", "--verify", self.log, *SIGNED, "--jobs", 1, "--json").stdout)
        self.hashes = [change["hash"] for change in facts_of(self.whole)]
        same(self.hashes[::2], [hash_of(second), hash_of(third)])

    def check_facts(self) -> None:
        changes = facts_of(self.whole)
        same([(c["kind"], c["number"]) for c in changes], [("module", 2), ("approvers", 1), ("module", 3), ("approvers", 2)])
        same([(c["seq"], c["time"]) for c in changes], [(start, self.bank.log[start].batch.origin.time_ms) for start in self.starts])
        same([c["approved_by"] for c in changes], [[], [], keys_of("ab"), keys_of("bc")])
        same([c.get("approvers") for c in changes], [None, keys_of("abc"), None, keys_of("bd")])
        same([c.get("migration") for c in changes], [BONUS, None, BONUS, None])
        same((self.whole["valid"], self.whole["title"], self.whole["colour"]), (True, "Rules changed", "amber"))
        for part in f"rules changed on {date_of(changes[2]['time'])}", "approved by 2 of 3", "moved 1 cents", "has not accepted":
            assert part in self.whole["summary"], self.whole["summary"]
        text = output_of("dsdn-replay", "--verify", self.log, *SIGNED, statuses=(6,))
        for part in *self.hashes, *(c["message"] for c in changes), BONUS["largest"], f"approved by: {key('a').hex()}":
            assert str(part) in text, text

    def check_acknowledgements(self) -> None:
        audit = "dsdn-replay", "--verify", self.log, *SIGNED
        second, adoption, third, replacement = self.hashes
        for left_out in self.hashes:
            judged([*audit, *listing(hash for hash in self.hashes if hash != left_out)], [left_out])
        judged([*audit, *trusting("ac")], self.hashes)  # c has not approved the module, and a is not enough
        judged([*audit, *trusting("ab")], [second, adoption, replacement])
        judged([*audit, *trusting("abc")], [second, replacement])  # trust does not pass to d
        judged([*audit, *trusting("bd")], [second, adoption, third])
        accepted = judged([*audit, *trusting("ab"), *trusting("cd"), *listing([second])], [])
        same(accepted["colour"], "green")
        assert "rules changed" in accepted["summary"] and "none was changed" not in accepted["summary"]

        lines = ["\ufeff# reviewed", f"{second.upper()} *v2.wasm", "", f"\\{third}  v\\\\3.wasm", adoption, replacement]
        Path("by-hand.txt").write_text("\r\n".join(lines))
        judged([*audit, "--rules", "by-hand.txt"], [])
        for options, cause in (listing([second, third[:16]]), "line 2 of --rules"), (("--trust-approver", "a,b"), "--trust-approver"):
            done = programs.run(*audit, *options)
            assert done.returncode == 1 and cause in done.stderr.decode(), done

    def ways(self) -> dict[str, list[object]]:
        """Those that replay every change."""
        Path("checkpoints").mkdir()
        output_of("dsdn-replay", "--verify", self.log, *SIGNED, "--keep-checkpoints", "checkpoints", statuses=(6,))
        output_of("dsdn-replay", "shard", "plan", self.log, *SIGNED, "--shards", 3, "--checkpoints", "checkpoints", "-o", "plan")
        for task in range(3):
            output_of("dsdn-replay", "shard", "run", "plan", task)
        audit: list[object] = ["dsdn-replay", "--verify", self.log, *SIGNED]
        ways = {
            "the next daily audits": list[object](self.daily),
            "a later period": [*self.daily, "--from", f"seq:{self.settled}"],
            "in parallel": [*audit, "--jobs", 3, "--checkpoints", "checkpoints"],
            "in shards": ["dsdn-replay", "shard", "merge", "plan", *SIGNED],
            "a sample of all": [*audit, "--checkpoints", "checkpoints", "--sample", 99],
            "a report": ["dsdn-replay", "report", self.log, *SIGNED],
        }
        if verifier := os.environ.get("VERIFIER"):
            ways["the browser verifier"] = ["node", f"{verifier}/verify.js", self.log, *SIGNED]
        return ways

    def check_ways(self) -> None:
        for name, command in self.ways().items():
            print(name, flush=True)
            for open_hashes in self.hashes, [], self.hashes[2:3]:  # nothing is remembered of an earlier list
                accepted = listing(hash for hash in self.hashes if hash not in open_hashes)
                same(facts_of(judged([*command, *accepted], open_hashes)), facts_of(self.whole))
            judged([*command, *trusting("abcd")], self.hashes[:1])
        judged([*self.daily, "--to", f"seq:{self.unchanged}"], [])

    def check_ways_that_skip_the_changes(self) -> None:
        start, after = f"checkpoint:checkpoints/{self.settled:012}.checkpoint", f"seq:{self.settled + 1}"
        output_of("dsdn-replay", "export", self.log, "--from", after, "-o", "rest.dsdn")
        for options in (
            ["rest.dsdn", "--from", start, "--expect-root", self.whole["root"]],
            [self.log, "--from", after, "--checkpoints", "checkpoints", "--sample", 1],
        ):
            report = judged(["dsdn-replay", "--verify", *options, *SIGNED], self.hashes)
            same([change["approved_by"] for change in facts_of(report)], [change["approved_by"] for change in facts_of(self.whole)])
            assert "the migration was not replayed by this run" in report["verdict"], report["verdict"]
            judged(["dsdn-replay", "--verify", *options, *SIGNED, *listing(self.hashes)], [])

    def check_outputs(self) -> None:
        Path("auditor.key").touch(0o600)
        Path("auditor.key").write_text(wire.sha(b"auditor").hex() + "\n")
        commands = {"signed": "cosign --key auditor.key", "sheet": "statement --account purse.cash:0", "books": "export --format sqlite"}
        if os.environ.get("VERIFIER"):
            commands["capsule"] = "capsule"
        message = facts_of(self.whole)[2]["message"].encode()
        for name, words in commands.items():
            command = "dsdn-replay", *words.split(), self.log, *SIGNED, "-o", name, "--force"
            output_of(*command, *listing(self.hashes[:3]), statuses=(6,))
            same(Path(name).exists() and b"RULES CHANGED" in Path(name).read_bytes(), name != "signed")
            same(Path(name).exists(), name != "signed")
            output_of(*command, *listing(self.hashes))
            assert message in Path(name).read_bytes(), name

    def check_following(self) -> None:
        def shows(status: int, open_modules: int) -> bool:
            with contextlib.suppress(OSError), urllib.request.urlopen(f"http://{address}/metrics") as answer:
                lines = answer.read().decode().splitlines()
                wanted = f'dsdn_auditor_rule_changes{{kind="module",acknowledged="false"}} {open_modules}'
                return {wanted, f"dsdn_auditor_exit_status {status}", f"dsdn_auditor_batch {len(self.bank.log) - 1}"} <= set(lines)
            return False

        address, printed, fourth = programs.free_address(), Path("follow.log"), Rules(4, 0, 0)
        with programs.daemon(printed, *self.daily, *listing(self.hashes), "--follow", "--http", address) as wait_for:
            wait_for(lambda: shows(0, 0))
            self.bank.approve("bd", fourth)
            self.bank.upgrade(fourth)
            self.bank.add()
            self.bank.post()
            wait_for(lambda: shows(6, 1) and "1 unacknowledged change of rules" in printed.read_text())
            told = rf"RULES CHANGED: the rules changed to 4 .* approved by 2 of 2 .* moved 1 cents .* with the line {hash_of(fourth)}"
            same(len(re.findall(told, printed.read_text())), 1)
            listing([*self.hashes, hash_of(fourth)])
            wait_for(lambda: shows(0, 0))

    def check_a_breach_comes_first(self) -> None:
        """A balance that changes without a movement is reported as moved all the same."""
        silent = Rules(5, 0, SILENT_BONUS)
        self.bank.approve("bd", silent)
        self.bank.upgrade(silent)
        self.bank.add()
        report = json.loads(output_of("dsdn-replay", "--verify", archive_of(self.bank), *SIGNED, "--json", statuses=(3,)))
        same(facts_of(report)[-1]["migration"], {**BONUS, "largest": "1 cents from unknown to purse.cash:0"})
        assert report["verdict"].startswith("FAILED: breach") and "RULES CHANGED" in report["verdict"], report["verdict"]


def main() -> None:
    bin, scratch = (str(Path(name).resolve()) for name in sys.argv[1:])
    os.environ.update(PATH=f"{bin}:{os.environ['PATH']}", HOME=scratch, TMPDIR=scratch, no_proxy="*")
    Path(scratch, "bank").mkdir()
    os.chdir(Path(scratch, "bank"))
    with programs.celestia(date_of(1000 * (time.time() - 86400)), 6000) as chain:
        history = History(GovernedBank(chain, Rules(1, 0, 0), ATTEST_EVERY))
        history.check_facts()
        history.check_acknowledgements()
        history.check_ways()
        history.check_ways_that_skip_the_changes()
        history.check_outputs()
        history.check_following()
        history.check_a_breach_comes_first()


if __name__ == "__main__":
    main()
