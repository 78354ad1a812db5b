"""A read-only server's answers, and what `dsdn-replay answer` makes of them.  Usage: answers.py PART LEDGER_URL AUDITOR_URL OPTION...

The options are those of `dsdn-replay answer`, with its source.
"""

import hashlib
import json
import os
import subprocess
import sys
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any

from dsdn.ledger import Key, connect

type Json = dict[str, Any]

part, ledger_url, auditor_url, *options = sys.argv[1:]
patience = int(os.environ.get("DSDN_PATIENCE", 120))
token = os.environ.get("api_token")
ledger, user = connect(ledger_url, timeout=patience, token=token), Key.generate()
auditor = Key.from_seed(Path("auditor.key").read_text())


def write(topic: str, *numbers: int) -> int:
    return ledger.send(user, [{"type": "Written", "payload": {"topic": topic, "number": n, "add": 1}} for n in numbers]).sequence


def ask(question: str, is_wanted: Callable[[Json], bool] = lambda _: True) -> Json:
    """Returns the evidence."""
    end = time.monotonic() + patience
    request = urllib.request.Request(auditor_url + question, headers={"Authorization": f"Bearer {token}"} if token else {})
    while time.monotonic() < end:
        try:
            with urllib.request.urlopen(request, timeout=patience) as response:
                header, body = response.headers["Dsdn-Answer"], response.read().decode()
                assert "Dsdn-Answer" in ", ".join(response.headers.get_all("Access-Control-Expose-Headers"))
            if is_wanted(json.loads(body)):
                return {"format": "dsdn-answer-1", "key": header[:64], "signature": header[64:], "body": body}
        except urllib.error.HTTPError as refusal:
            assert refusal.code == 503 and "Dsdn-Answer" not in refusal.headers, refusal.read()
        time.sleep(0.05)
    raise AssertionError(f"no such answer to {question}")


def signed(body: str) -> Json:
    signature = auditor.sign(hashlib.sha256(b"\x0ddsdn/answer/1" + body.encode()).digest())
    return {"format": "dsdn-answer-1", "key": auditor.public_key, "signature": signature.hex(), "body": body}


def lie(evidence: Json, **members: Any) -> Json:
    return signed(json.dumps(json.loads(evidence["body"]) | members))


def judged(evidence: Json | list[Json], status: int, *texts: str) -> None:
    Path("evidence.json").write_text(json.dumps(evidence))
    run = subprocess.run(["dsdn-replay", "answer", "evidence.json", *options], capture_output=True, text=True, timeout=patience)
    assert run.returncode == status and all(text in run.stdout + run.stderr for text in texts), (evidence, run)
    assert ("FALSE" in run.stdout and auditor.public_key in run.stderr) == (status == 3), run


def honest() -> None:
    sequence = write("a b+c", 1, 2, 3)
    questions = {
        "/row/note?key=a+b%252Bc/2&_=x": lambda body: body["row"] == {"topic": "a b+c", "number": 2, "count": "1"},
        "/row/note?key=nothing/0&proof=true": lambda body: body["row"] is None and body["proof"] and body["root"],
        "/rows/note?prefix=a%2520b%252Bc&from=2&limit=1": lambda body: body["more"] and body["rows"][0]["row"]["number"] == 2,
        "/rows/note?prefix=nothing&state=preconfirmed": lambda body: body["rows"] == [] and body["preconfirmed"] is None,
    }
    for question, is_right in questions.items():
        evidence = ask(question, lambda body: body["next"] > sequence)
        body = json.loads(evidence["body"])
        assert evidence == signed(evidence["body"]), "signatures are deterministic"
        assert is_right(body) and body["question"] == question and body["final"] == body["next"], body
        judged(evidence, 0, "the answer is true", auditor.public_key)
    # Blocks keep the answer of an idle ledger young.
    later = json.loads(ask(question, lambda now: now["as_of_ms"] > body["as_of_ms"] and now["height"] > body["height"])["body"])
    assert later["time_ms"] == body["time_ms"] or later["next"] > body["next"]
    with urllib.request.urlopen(ledger_url + question, timeout=patience) as response:
        assert "Dsdn-Answer" not in response.headers


def lies() -> None:
    sequence = write("lies", 1, 2)
    old = ask("/row/note?key=lies/1", lambda body: body["next"] > sequence)
    sequence = write("lies", 1)
    row, page = (ask(question, lambda body: body["next"] > sequence) for question in ("/row/note?key=lies/1", "/rows/note?prefix=lies"))
    was, now, rows = json.loads(old["body"]), json.loads(row["body"]), json.loads(page["body"])["rows"]
    judged(old, 0)  # it was true at its block
    judged(lie(row), 0)  # white space does not count
    judged(lie(row, row=was["row"]), 3, '"count":"1"', '"count":"2"')
    judged(lie(row, row=None), 3, 'the member "row" differs')
    judged(lie(row, question="/row/note?key=lies/2"), 3, 'the member "key" differs')
    judged(lie(row, question="/row/absent?key=1"), 3, "no answer to the question")
    judged(lie(page, rows=rows[:1]), 3, "row 2 of the page", "lies/2")
    first = ask("/rows/note?prefix=lies&limit=1")
    judged(lie(first, more=False), 3, 'the member "more" differs')
    judged(lie(first, after="lies/2"), 3, 'the member "after" differs')
    judged(lie(row, cursor=f"{now['next']}-{'0' * 32}"), 3, "never had the state")
    judged(lie(row, next=10**9, cursor=f"{10**9}-{'0' * 32}"), 3, "the answer's state has 1000000000")
    judged(lie(row, time_ms=now["time_ms"] + 1), 3, "time of that state's batch")
    judged(signed(row["body"].replace('"row":', '"row":null,"row":')), 3, "distinct members")
    # An old state is passed off as new, with a true block, a false time, or a block that no source reaches.
    judged(lie(old, height=now["height"], as_of_ms=now["as_of_ms"]), 3, f"the log had {now['next']} batches")
    judged(lie(old, as_of_ms=now["as_of_ms"]), 3, "the time of block")
    for far in 10**9, 2**63 - 1:
        judged(lie(old, height=far, as_of_ms=now["as_of_ms"]), 3, "batches")
    judged(lie(old, height=0, as_of_ms=now["as_of_ms"]), 3, "begins at block")
    start = int(json.loads(Path("genesis.json").read_text())["payload"]["da_start"])
    judged(lie(old, height=start, as_of_ms=now["as_of_ms"]), 3, "the log had 0 batches")
    # None of these accuses the signer.
    judged(lie(row, next=10**9, height=10**9, as_of_ms=2 * now["as_of_ms"]), 6, "cannot tell")
    judged(lie(row, genesis="0" * 64), 6, "cannot tell")
    judged(row | {"body": lie(row, row=None)["body"]}, 4, "proves nothing")
    judged(row | {"key": user.public_key}, 4, "proves nothing")
    judged(row | {"format": "dsdn-answer-2"}, 4, "dsdn-answer-1")
    judged([row], 4, "a file of its own")


def once() -> None:
    """With the evidence of the real client."""
    sequence = write("once", 1)
    genesis = json.loads(ask("/rows/note", lambda body: body["next"] > sequence)["body"])["genesis"]
    audited = connect(auditor_url, genesis=genesis, vouched_by=auditor.public_key, timeout=patience, token=token)
    judged(audited.read("note", ["once", 1]).evidence, 0)


{each.__name__: each for each in (honest, lies, once)}[part]()
