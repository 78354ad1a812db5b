"""Two machines edit, delete and sync one folder at random, and are killed at it.

usage: sync_model.py STEPS SEED...    in a scratch directory, with dsdn in PATH and a funded DSDN_HOME

Every edit has a content of its own.  It may disappear only after a user has overwritten or deleted a file that held it.
The bucket's history does not count as a copy, and a third home reads the bucket, so no spool does either.
The seed fixes the choices, but not how far a killed command gets.
"""
import hashlib
import json
import os
import random
import shutil
import subprocess
import sys
import time
from pathlib import Path

NAMES = ["a", "b", "c.tmp", "d", "d/x", "d/y.tmp", "e/f/g", "e/caf\udce9"]
PATTERNS = {"*.tmp": lambda name: name.endswith(".tmp"), "/e/": lambda name: name.startswith("e/")}
COPIES = (".dsdn/conflicts/", ".dsdn-conflicts/")
REFUSED, INCOMPLETE = 1, 6


def make_home(name):
    Path(name).mkdir(mode=0o700)
    for file in ("key", "network", "genesis.json"):
        shutil.copy(Path(os.environ["DSDN_HOME"], file), name)


def start(home, *arguments):
    return subprocess.Popen(["dsdn", *arguments, "--home", home, "--json"], stdout=subprocess.PIPE, stderr=subprocess.PIPE)


def finish(process, allowed=(0,)):
    """The status, and the details with the number of the last batch that the command has read."""
    out, err = process.communicate()
    assert process.returncode in allowed, (process.args, process.returncode, out, err)
    assert process.returncode != REFUSED or b"--delete would remove" in out + err, (out, err)
    report = json.loads(out)
    batch = ((report.get("audit") or {}).get("batch") or {}).get("sequence", 0)
    return process.returncode, {**(report.get("details") or {}), "batch": batch, "warnings": report["summary"]["warnings"]}


def actions(details):
    return sorted((action["action"], action["name"]) for action in details.get("actions", []))


def digest(content):
    return hashlib.md5(content).hexdigest()


def read_tree(top):
    return {str(path.relative_to(top)): digest(path.read_bytes()) for path in top.rglob("*")
            if path.is_file() and not path.name.startswith(".dsdn-part-")}


def current(files):
    return {name: content for name, content in files.items() if not name.startswith(COPIES)}


class Machine:
    def __init__(self, home, folder, clock):
        self.home, self.folder, self.clock = home, Path(folder), clock
        self.folder.mkdir()
        self.synced = {}  # what it is sure to remember
        self.has_spool = False  # a killed upload may still arrive


class Model:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.address = f"dsdn://model-{seed}"
        self.machines = [Machine(home, f"{home}-{seed}", 10**9 + self.random.choice((0, 0, 10**6))) for home in ("one", "two")]
        self.edits = 0
        self.wanted = set()  # contents that no user has removed
        self.stored = set()  # contents that the bucket has had
        self.bucket = {}
        self.seconds = {True: 0.5, False: 0.05}  # of the last upload and download

    def remove(self, machine, name):
        print(machine.home, "removes", ascii(name))
        path = machine.folder / name
        if path.is_dir():
            self.wanted -= set(read_tree(path).values())
            shutil.rmtree(path)
        elif path.is_file():
            self.wanted.discard(digest(path.read_bytes()))
            path.unlink()

    def edit(self, machine, name):
        path = machine.folder / name
        self.remove(machine, os.path.dirname(name) if path.parent.is_file() else name)
        self.edits += 1
        content = b"%08d" % self.edits * self.random.choice((1, 1, 2, 5000))
        print(machine.home, "writes", ascii(name), digest(content))
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)
        os.utime(path, (machine.clock + self.edits,) * 2)
        self.wanted.add(digest(content))

    def command(self, machine, uploads):
        sides = [str(machine.folder), self.address]
        options = [option for option, share in (("--delete", 0.6), ("--checksum", 0.2)) if self.random.random() < share]
        pattern = self.random.choice([None, None, None, *PATTERNS])
        command = ["sync", *(sides if uploads else sides[::-1]), *options, *(["--exclude", pattern] if pattern else [])]
        print(machine.home, *command)
        return command, PATTERNS.get(pattern, lambda name: False)

    def observe(self, batch):
        """If the DA node stalls for some seconds, `ls` warns and shows an older state, which says nothing about a later write."""
        for _ in range(60):
            listing = finish(start("observer", "ls", "-r", self.address))[1]
            if listing["batch"] >= batch and not listing["warnings"]:
                return listing["entries"]
            print("    the observer is behind:", listing["batch"], batch, listing["warnings"])
            time.sleep(1)
        raise AssertionError(("the observer never reaches batch", batch))

    def check_nothing_lost(self, batch=0):
        entries = self.observe(batch)
        self.bucket = {e["name"].replace("\ufffde9", "\udce9"): e["etag"] for e in entries if not e["name"].endswith("/")}
        held = set(self.bucket.values())
        assert self.stored & self.wanted <= held, ("gone from the bucket", self.stored & self.wanted - held)
        self.stored |= held
        for machine in self.machines:
            held |= set(read_tree(machine.folder).values())
        assert self.wanted <= held, ("lost", self.wanted - held)

    def sync(self, machine, uploads):
        command, excluded = self.command(machine, uploads)
        old_local, old_remote = current(read_tree(machine.folder)), current(self.bucket)
        settled = not any(m.has_spool for m in self.machines)
        predicted, plan = finish(start(machine.home, *command, "--dry-run"), (0, REFUSED, INCOMPLETE))
        began = time.monotonic()
        deletes = "--delete" in command
        status, details = finish(start(machine.home, *command), (0, REFUSED) if uploads and not deletes else (0, REFUSED, INCOMPLETE))
        done = status == 0 or (uploads and status == INCOMPLETE)  # the latter has left the other machine's changes
        assert not done or "failed" not in dict(actions(details)), details
        self.seconds[uploads] = time.monotonic() - began
        print("   ", status, ascii(actions(details)))
        self.check_nothing_lost(details["batch"])
        local, remote = current(read_tree(machine.folder)), current(self.bucket)
        assert not settled or (predicted, actions(plan)) == (status, actions(details)), ("the dry run said", predicted, plan)
        for name in NAMES:
            if uploads or excluded(name):
                assert local.get(name) == old_local.get(name), name
            untouched = name in local and name in old_remote and machine.synced.get(name) == local[name]
            if settled and (not uploads or excluded(name) or untouched):
                assert remote.get(name) == old_remote.get(name), name
            if not done or excluded(name):
                continue
            if uploads and local.get(name) in self.wanted:
                assert local[name] in self.stored, (name, status, details, self.bucket)
            if settled and not status and (deletes or (not uploads and name in remote)):
                assert local.get(name) == remote.get(name), name
            if settled and local.get(name) == remote.get(name):
                machine.synced[name] = local.get(name)
        if not settled or (status == INCOMPLETE and not done):
            machine.synced = {}
        machine.has_spool &= not (uploads and done)

    def kill(self, machine, uploads):
        process = start(machine.home, *self.command(machine, uploads)[0])
        time.sleep(self.random.random() * self.seconds[uploads])
        process.kill()
        process.communicate()
        print("    killed:", process.returncode)
        machine.has_spool |= uploads
        machine.synced = {}
        self.check_nothing_lost()

    def race(self):
        processes = [start(m.home, *self.command(m, True)[0]) for m in self.machines]
        results = [finish(process, (0, REFUSED, INCOMPLETE))[1] for process in processes]
        for details in results:
            print("    at once:", ascii(actions(details)))
        self.check_nothing_lost(max(details["batch"] for details in results))

    def forget(self, machine):
        print(machine.home, "loses its state")
        shutil.rmtree(Path(machine.home, "sync"), ignore_errors=True)
        machine.synced = {}

    def step(self):
        machine, name, uploads = self.random.choice(self.machines), self.random.choice(NAMES), self.random.random() < 0.55
        steps = [(40, self.edit, machine, name), (10, self.remove, machine, name), (34, self.sync, machine, uploads),
                 (9, self.kill, machine, uploads), (4, self.race), (3, self.forget, machine)]
        _, step, *arguments = self.random.choices(steps, [row[0] for row in steps])[0]
        step(*arguments)

    def play(self, steps):
        for name in NAMES:
            self.edit(self.machines[0], name)
        self.sync(self.machines[0], True)
        for _ in range(steps):
            self.step()
        batches = [finish(start(m.home, "sync", str(m.folder), self.address))[1]["batch"] for m in self.machines]
        self.check_nothing_lost(max(batches))
        for name, content in self.bucket.items():
            if content in self.wanted:
                key = name.replace("\udce9", "\ufffde9")
                assert digest(subprocess.check_output(["dsdn", "get", "-q", f"{self.address}/{key}", "-o", "-", "--home", "observer"])) == content


def main():
    for home in ("one", "two", "observer"):
        make_home(home)
    for seed in sys.argv[2:]:
        print("seed", seed, flush=True)
        Model(int(seed)).play(int(sys.argv[1]))


main()
