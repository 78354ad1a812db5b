"""Compares the back ends' journals with the audit's events, and asks both hosts again.  Usage: judge.py SHELL_PAYMENTS FORCED URL..."""

import json
import os
import sys
from collections import Counter, defaultdict
from pathlib import Path

from dsdn.ledger import connect

LANGUAGES = ("javascript", "python")


def lines_of(name):
    return list(map(json.loads, Path(name).read_text().splitlines()))


# These outcomes use no nonce: the transaction was not run there.
events = [
    event for event in lines_of("audit.ndjson") if event["type"] == "Written" and event["outcome"] not in ("DUPLICATE", "STALE", "EXPIRED")
]
runs, numbers = defaultdict(list), defaultdict(list)
for event in events:
    runs[int(event["payload"]["add"])].append(
        {"answer": "applied", "sequence": int(event["seq"])} if event["outcome"] == "OK" else {"answer": "rejected"}
    )
    numbers[event["payload"]["topic"]].append(event["payload"]["number"])

assert numbers["shell"] == list(range(int(sys.argv[1]))), numbers["shell"]
assert numbers["forced"] == list(range(int(sys.argv[2]))), numbers["forced"]

answers_by_tag = defaultdict(list)
for entry in lines_of("promised.journal"):
    answers_by_tag[entry["tag"]].append(entry)
assert len(numbers["promised"]) == len(answers_by_tag), "a preconfirmed payment was lost, or made twice"
for tag, (first, *others) in answers_by_tag.items():
    assert all(other == first for other in others), ("two answers for one transaction", first, others)
    assert runs[tag] == [{"answer": "applied", "sequence": first["sequence"]}], (first, runs[tag])

stored = []
for language in LANGUAGES:
    assert numbers[f"order {language}"] == list(range(160)), numbers[f"order {language}"]
    entries = {entry["tag"]: entry for entry in lines_of(f"{language}.journal")}
    for tag, entry in entries.items():
        answer = {name: entry[name] for name in ("answer", "sequence") if name in entry}
        if answer:
            assert runs[tag] == ([] if answer["answer"] == "never" else [answer]), (entry, runs[tag])
        else:  # a `send` that was killed
            assert "bytes" not in entry and len(runs[tag]) <= 1, (entry, runs[tag])
    own = [entry for entry in entries.values() if "bytes" in entry]
    assert sorted(numbers[language]) == sorted({entry["number"] for entry in own}), "a payment was lost, or made twice"
    answers = Counter(entry["answer"] for entry in own)
    print(language, dict(answers))
    assert answers.keys() == {"applied", "rejected", "never"}
    stored += own

for url in sys.argv[3:]:
    ledger = connect(url, timeout=int(os.environ.get("DSDN_PATIENCE", 120)))
    for entry, call in [(entry, ledger.submit_async(entry["bytes"])) for entry in stored]:
        failure = call.exception()
        again = (failure.outcome, None) if failure else ("applied", call.result().sequence)
        assert again == (entry["answer"], entry.get("sequence")), (url, entry, failure)
