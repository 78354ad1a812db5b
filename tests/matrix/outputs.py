"""Reads the facts that a command has handed on: from its file if it writes one, and not from what it prints beside it."""

from __future__ import annotations

import contextlib
import json
import re
import sqlite3
from pathlib import Path

from history import History
from oracle import Facts


def cases_in(report: Facts) -> list[str]:
    return sorted(case["id"] for case in report["misconduct"]["cases"])


def of_report(report: Facts) -> Facts:
    return {
        "valid": report["valid"],
        "assurance": report["assurance"],
        "first": report["first_seq"],
        "last": report["last_seq"],
        "height": (report["as_of"] or {}).get("height"),
        "root": report["root"],
        "events": report["events"],
        "cases": cases_in(report),
    }


def of_sample(report: Facts) -> Facts:
    sample = report["sample"] or {}
    return {"assurance": report["assurance"], "last": sample.get("last_seq"), "root": sample.get("claimed_root"), "cases": cases_in(report)}


def of_page(path: Path) -> Facts:
    (data,) = re.findall(r'^<script type="application/json" id="data">(.*?)</script>', path.read_text(), re.S | re.M)
    return of_report(json.loads(data)["run"])


def of_statement(path: Path) -> Facts:
    statement = json.loads(path.read_text())
    balances = {name: int(statement[f"{name}_balance"]["balance"].replace(".", "")) for name in ("opening", "closing")}
    falls_short = "INCOMPLETE:" in statement["verdict"]  # `complete` concerns only the period, and not the assurance
    return {**balances, "valid": statement["complete"] and not falls_short}


def of_cosignature(path: Path) -> Facts:
    (line,) = (line for line in path.read_text().splitlines() if not line.startswith("#"))
    last, root, assurance = line.split()[2:5]
    return {"signed": True, "last": int(last), "root": root, "assurance": assurance}


def of_database(path: Path, history: History) -> Facts:
    with contextlib.closing(sqlite3.connect(path)) as database:
        report, root, assurance = database.execute("SELECT report, root, assurance FROM verdict").fetchone()
        facts = {**of_report(json.loads(report)), "root": root, "assurance": assurance}
        if facts["valid"]:
            (facts["events"],) = database.execute("SELECT count(*) FROM events").fetchone()
            (facts["closing"],) = database.execute(history.balance_query).fetchone()
        return facts


def read(command: str, printed: bytes, path: Path, history: History) -> Facts:
    """A command that has handed on nothing has not called the log valid."""
    if command in ("verify", "shard", "sample", "cosign") and printed:
        facts = (of_sample if command == "sample" else of_report)(json.loads(printed))
        if command == "cosign":
            facts.update(of_cosignature(path) if path.exists() else {"signed": False})
        return facts
    if not path.is_file():
        return {"valid": False}
    if command == "export":
        return of_database(path, history)
    return of_statement(path) if command == "statement" else of_page(path)
