"""Asks the healed network what it has kept, and adds the answers to the history."""

from __future__ import annotations

import json
from functools import partial

from history import History, within
from network import Network
from workload import RECIPIENT, SHOP, Workload

MUST_BE_ZERO = ("dsdn_log_evidence_total", "dsdn_log_rollbacks_total", "dsdn_validator_jailed")


def await_last_transfers(history: History, patience: float) -> None:
    last, since = {e["who"]: e["nonce"] for e in history.find("post", acknowledged=True)}, history.now()

    def has_applied(name: str) -> bool:
        return any(e["nonce"] >= last[name] and e["pending"] == 0 for e in history.find("state", since, who=name))

    within(patience, lambda: all(map(has_applied, last)))  # if not, the listing lacks them


def read_files(workload: Workload, patience: float) -> None:
    for upload in workload.history.find("upload", status=0):
        if within(patience, partial(workload.download, upload)):
            workload.history.note("kept", object=upload["object"])
        else:
            patience = 0  # one wait is enough


def read_metrics(network: Network) -> None:
    for machine in network.daemons:
        status, text = machine.http("/metrics")
        if status != 200:
            network.history.note("wrong", what=f"{machine.name} answers /metrics with {status}")
        for line in text.decode().splitlines():
            if line.startswith(MUST_BE_ZERO) and not line.endswith(" 0"):
                network.history.note("wrong", what=f"{machine.name} has {line}")


def read_log(network: Network) -> None:
    user, history = network.machines["user"], network.history
    genesis = network.machines["laptop"].home / ".dsdn/genesis.json"
    status, verdict = user.run("dsdn-replay", "--verify", network.ticket, "--genesis", genesis, "--json", seconds=1800)
    (network.folder / "verdict.json").write_text(verdict)
    if status:
        history.note("wrong", what=f"the audit exits with {status}; see verdict.json and user.log")
    else:
        history.note("canonical")
    ours = f"type == Transfer && outcome == OK && (payload.to == {RECIPIENT} || payload.to == {SHOP})"
    where = f"type == SlashEvidenceSubmitted || ({ours})"
    listing = user.must("dsdn-replay", "inspect", network.ticket, "--where", where, "--format", "ndjson", "-q")
    payloads = [json.loads(line)["payload"] for line in listing.splitlines()]
    history.note("listing", serials=[int(p["amount"]["units"]) for p in payloads if "to" in p])
    for accusation in (p for p in payloads if "to" not in p):
        history.note("wrong", what=f"somebody was accused: {accusation}")


def audit(workload: Workload, patience: float) -> None:
    await_last_transfers(workload.history, patience)
    read_files(workload, patience)
    read_metrics(workload.network)
    read_log(workload.network)
