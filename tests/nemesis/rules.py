"""The check of a history.  Each rule yields a line for each violation, and none of them touches the network."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from history import History

EXIT_OF_FULL_DISK = 2


def stalls(history: History) -> Iterator[str]:
    for e in history.find("progress"):
        if e["stalled"]:
            yield f"no progress at second {e['t']}: {', '.join(e['stalled'])}"


def exits(history: History) -> Iterator[str]:
    for e in history.find("exit"):
        if not (e["full"] and e["status"] == EXIT_OF_FULL_DISK):
            yield f"{e['who']} ended with status {e['status']} at second {e['t']}"


def other_roots(history: History) -> Iterator[str]:
    roots: dict[int, str] = {}
    for e in history.find("state"):
        if e["root"] and roots.setdefault(e["next"], e["root"]) != e["root"]:
            yield f"{e['who']} had another root before batch {e['next']} at second {e['t']}"


def steps_back(history: History) -> Iterator[str]:
    shown: dict[str, int] = {}
    for e in history.find("state", code="ready"):
        if e["next"] < shown.get(e["who"], 0):
            yield f"{e['who']} was ready at batch {shown[e['who']]}, and then at {e['next']}, at second {e['t']}"
        shown[e["who"]] = e["next"]
    reads = history.find("read", status=0)
    for before, after in zip(reads, reads[1:]):
        if after["tokens"] < before["tokens"]:
            yield f"a balance went back from {before['tokens']} to {after['tokens']} at second {after['t']}"


def lost_files(history: History) -> Iterator[str]:
    for e in history.find("download", status=404):
        yield f"the file {e['object']} was not found at second {e['t']}"
    for e in history.find("download", status=200, right=False):
        yield f"the file {e['object']} had wrong bytes at second {e['t']}"
    kept = {e["object"] for e in history.find("kept")}
    for e in history.find("upload", status=0):
        if e["object"] not in kept:
            yield f"the file {e['object']} cannot be read at the end"


def lost_transfers(history: History) -> Iterator[str]:
    paid = Counter(serial for e in history.find("listing") for serial in e["serials"])
    for e in history.find("post") + history.find("pay"):
        if not e["acknowledged"] <= paid[e["serial"]] <= 1:
            yield f"transfer {e['serial']} of second {e['t']} is in the log {paid[e['serial']]} times"


def findings(history: History) -> Iterator[str]:
    """What the audit or the nemesis itself has found wrong."""
    return (e["what"] for e in history.find("wrong"))


def evidence(history: History, has_nodes: bool) -> dict[str, int]:
    """A run proves nothing unless it has some of each."""
    counts = {
        "faults": len(history.find("fault")),
        "recoveries": len(history.find("progress", healed=True)),
        "transfers": len(history.find("post", acknowledged=True)),
        "payments of a light client": len(history.find("pay", acknowledged=True)),
        "reads": len(history.find("read", status=0)),
        "roots": len({e["root"] for e in history.find("state") if e["root"]}),
        "canonical audit": len(history.find("canonical")),
    }
    return counts | ({"uploads": len(history.find("upload", status=0))} if has_nodes else {})


def violations(history: History, has_nodes: bool) -> list[str]:
    rules = stalls, exits, other_roots, steps_back, lost_files, lost_transfers, findings
    lacking = [f"the run had no {what}" for what, count in evidence(history, has_nodes).items() if not count]
    return [line for rule in rules for line in rule(history)] + lacking
