"""Runs a case, and the commands that come before it, in the folder of its history.  Every audit among them is compared with the oracle."""

from __future__ import annotations

import fcntl
import json
import os
import re
import shutil
import signal
import subprocess
from pathlib import Path

import outputs
import wire
from factors import FAULTS, Case, arguments_of
from history import VALIDATORS, date_of
from oracle import Facts, Oracle
from programs import npm_command, run
from sources import checkpoint_name

Done = subprocess.CompletedProcess[bytes]

YOUNG_STAND_INS = {"node": "days", "ticket": "days", "data": "recording"}  # servers only have the grown log
INTERRUPTED = 5
OF_THE_MACHINE = {"seconds", "events_per_second", "peak_rss_bytes", "apply_cpu_seconds"}

# The steps of `shard` that take an option.  All others are the plan's.
SHARD_STEPS = {
    **dict.fromkeys(["--catalogue", "--jobs", "--reading-key"], ("plan", "run", "merge")),
    **dict.fromkeys(["--expect-plan", "--source", "--state-dir"], ("run", "merge")),
    **dict.fromkeys(["--expect-root", "--known", "--max-errors", "--rules", "--state", "--trust-approver", "--workers"], ("merge",)),
    "--require": ("plan", "merge"),
    "--worker-key": ("run",),
}


def differences(found: Facts, expected: Facts) -> list[str]:
    return [f"{name} is {found[name]}, not {value}" for name, value in expected.items() if name in found and found[name] != value]


class Trial:
    def __init__(self, oracle: Oracle, servers: dict[str, str], folder: Path) -> None:
        self.oracle, self.servers, self.folder = oracle, servers, folder
        self.out = folder / "output"
        self.names: dict[str, object] = {}
        self.record: list[Facts] = []  # of each command
        self.complaints: list[str] = []

    def prepare(self, case: Case, copy: str) -> None:
        """Gives the words in braces their values."""
        history, roots, span = self.oracle.history, self.oracle.roots, self.oracle.span(case, copy)
        self.out = self.folder / f"output-{len(self.record)}"
        scratch, cosignature = self.folder / "scratch", self.folder / "cosignature"
        scratch.mkdir(parents=True, exist_ok=True)
        cosignature.write_text(wire.cosignature(history.network, "auditor", span.last, bytes.fromhex(roots[span.last])))
        self.names = {
            **{name: f"{{{name}}}" for name in self.servers},  # so that the record outlasts them
            **span._asdict(),
            "first_date": date_of(history.log[span.first].origin.time_ms),
            "last_date": date_of(history.log[span.last].origin.time_ms),
            "copy": copy,
            "out": self.out,
            "state": self.folder / "state",
            "scratch": scratch,
            "cosignature": cosignature,
            "account": history.account,
            "auditor": wire.key("auditor").hex(),
            "validators": ",".join(wire.key(name).hex() for name in VALIDATORS),
            "root": roots[span.last],
            "early_root": roots[history.checkpoints[0]],
            "early_state": f"grown/checkpoints/{checkpoint_name(history.checkpoints[0])}",
            "header_8": history.chain.blocks[8].hash.hex(),
            "false_hash": history.network.hex(),
        }

    def command_line(self, words: list[str]) -> list[str]:
        arguments = [word.format(**self.names) for word in words]
        self.record.append({"arguments": arguments})
        return ["dsdn-replay", *(word.format(**self.servers) for word in arguments)]

    def replay(self, words: list[str]) -> Done:
        command, piped = self.command_line(words), b""
        if "-" in words:
            self.record[-1]["input"] = recording = f"{self.names['copy']}/recording.dsdn"
            piped = Path(recording).read_bytes()
        return run(*command, input=piped, env={**os.environ, "XDG_CACHE_HOME": str(self.folder.absolute())})

    def shard(self, words: list[str]) -> Done:
        def options(step: str) -> list[str]:
            return [word for pair in zip(words[3::2], words[4::2]) if step in SHARD_STEPS.get(pair[0], ("plan",)) for word in pair]

        done = self.replay(words[:3] + options("plan"))
        if done.returncode:
            return done
        planned = dict(re.findall(r"^(\w+): +(\w+)", done.stdout.decode(), re.M))
        self.names["plan"] = planned["plan"]
        for task in range(int(planned["tasks"])):
            self.replay(["shard", "run", "{out}", str(task), *options("run")])
        return self.replay(["shard", "merge", "{out}", "--json", *options("merge")])

    def audit(self, case: Case, copy: str) -> Done:
        self.prepare(case, copy)
        done = (self.shard if case.command == "shard" else self.replay)(arguments_of(case))
        found = {**outputs.read(case.command, done.stdout, self.out, self.oracle.history), "status": done.returncode}
        self.record[-1]["expected"] = outcomes = self.oracle.outcomes(case, copy)
        wrong = min((differences(found, expected) for expected in outcomes), key=len)
        wrong += [f"case {id} accuses an honest participant" for id in found.get("cases", []) if id not in self.oracle.ids.values()]
        if case.command == "statement" and not done.returncode and b"dsdn-replay: error" in done.stderr:
            wrong.append("it succeeds, but prints an error")
        if case.must_join_ranges() and not re.search(rb"joined \d+ ranges", done.stderr):
            wrong.append(f"it joins no ranges: {done.stderr.decode()}")
        if wrong:
            verdict = re.findall(r'"verdict":"(.*?)",', done.stdout.decode()) or done.stderr.decode().splitlines()[-1:]
            self.complaints += [f"command {len(self.record)}: {'; '.join(wrong)}", *verdict]
        return done

    def compare_with_npm(self, native: Done) -> None:
        """Repeats the last command with dsdn-verify, which must print the same."""
        last = self.record[-1]
        words = [word.format(**self.servers) for word in last["arguments"][1:]]
        del words[words.index("--jobs") : words.index("--jobs") + 2]
        done = run("node", npm_command(), *words, input=Path(last["input"]).read_bytes() if "input" in last else b"")
        found, expected = ({**json.loads(one.stdout or "{}"), "status": one.returncode} for one in (done, native))
        names = [name for name in {**found, **expected} if name not in OF_THE_MACHINE and found.get(name) != expected.get(name)]
        self.complaints += [f"dsdn-verify: {name} is {found.get(name)}, not {expected.get(name)}" for name in names]
        if names:
            self.complaints.append(done.stderr.decode())

    def ask(self, case: Case, copy: str) -> None:
        self.prepare(case, copy)
        self.replay(["query", *arguments_of(case)[1:], "--table", "head"])

    def interrupt(self, case: Case, copy: str) -> None:
        """The audit prints a line for each batch into a small pipe, so it cannot end before the signal."""
        self.prepare(case, copy)
        command = self.command_line([word for word in arguments_of(case) if word not in ("--resume", "--json")] + ["--events-out", "-"])
        self.record[-1]["interrupted"] = True
        reading, writing = os.pipe()
        fcntl.fcntl(writing, fcntl.F_SETPIPE_SZ, 4096)
        with open(reading, "rb", buffering=128) as lines, subprocess.Popen(command, stdout=writing, stderr=subprocess.DEVNULL) as process:
            os.close(writing)
            for number, _ in enumerate(lines):
                if number == 5:
                    process.send_signal(signal.SIGTERM)
        if process.returncode != INTERRUPTED:
            self.complaints.append(f"the interrupted audit has status {process.returncode}")

    def play(self, case: Case) -> None:
        copy = FAULTS[case.fault].copy
        earlier = Case(case.fault, case.source, saved=case.saved, threads=case.threads)
        if case.saved == "a younger log":  # in which day 1 is closed already
            period = case.period if case.period.startswith("day 1") else "whole"
            self.audit(earlier._replace(source=YOUNG_STAND_INS.get(case.source, case.source), period=period), "young")
        elif case.saved == "a whole audit":
            self.audit(earlier, copy)
        elif case.saved == "another period":
            self.audit(earlier._replace(period="day 3 by seq" if case.period.startswith("day 1") else "day 1 by date"), copy)
        elif case.saved == "a question":
            self.ask(earlier, copy)
        elif case.saved == "an interrupted audit":
            self.interrupt(case, copy)
        if case.command == "npm":
            self.compare_with_npm(self.audit(case._replace(command="verify"), copy))
        else:
            self.audit(case, copy)
        with open("cases.ndjson", "a") as file:
            print(json.dumps({**case._asdict(), "commands": self.record}), file=file)
        for made in self.folder.iterdir():
            if made.name != "cosignature":
                shutil.rmtree(made) if made.is_dir() else made.unlink()
        (self.folder / "scratch").mkdir()
