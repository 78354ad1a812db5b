"""The Python side of test_ledger_private_clients.sh.  Usage: private.py gate URL | real SEQUENCER_URL AUDITOR_URL | holder"""

import hashlib
import json
import math
import os
import sys
import time
import traceback
import urllib.request
from pathlib import Path
from unittest import mock

from dsdn.ledger import Key, LedgerError, check_row, check_rows, conceal, connect, reveal, sign

part, url, auditor_url, *_ = *sys.argv[1:], None, None
here, patience = Path(__file__).parent, int(os.environ.get("DSDN_PATIENCE", 120))
auditor, key = Key.from_seed(Path("auditor.key").read_text()), Key.generate()
ZERO = {"genesis": "00" * 32, "vouched_by": auditor.public_key}
TOKEN, WRONG_TOKEN = "right-0123456789", "wrong-0123456789"


def load(path):
    return json.loads(Path(path).read_text())


def fails(code, function, *arguments, **options):
    try:
        function(*arguments, **options)
    except LedgerError as error:
        assert error.code == code, error
        assert "0123456789" not in f"{error!r} {vars(error)} {traceback.format_exception(error)}"
        return error
    raise AssertionError(f"no {code}: {arguments}")


def conceals_values():
    for vector in load(here.parents[1] / "concealed.json"):
        opening = {"salt": vector["salt"], "value": vector["text"] if "text" in vector else bytes.fromhex(vector["bytes"])}
        assert reveal(vector["hash"].upper(), opening) == opening["value"]
        for wrong in {"value": "other"}, {"salt": "01" * 32}:
            fails("BAD_OPENING", reveal, vector["hash"], opening | wrong)
    hash, opening = conceal("Ann")
    assert hash != conceal("Ann").hash and reveal(hash, json.loads(json.dumps(opening))) == "Ann"
    fails("INVALID", reveal, hash, {"salt": opening["salt"] + "41", "value": "nn"})
    fails("INVALID", reveal, hash, None)
    for value in None, 7, {"name": "Ann"}, "\ud800":
        fails("INVALID", conceal, value)


def signed(page, signer=auditor):
    row = {"v": "\ufffd"}
    usual = ZERO | {"cursor": "3a", "next": 3, "as_of_ms": 10**12, "row": row, "rows": [{"row": row}], "more": False}
    body = json.dumps(usual | page, ensure_ascii=False)
    signature = signer.sign(hashlib.sha256(f"\x0ddsdn/answer/1{body}".encode()).digest()).hex()
    return {"format": "dsdn-answer-1", "key": signer.public_key, "signature": signature, "body": body}


def count_rows(case):
    evidence, trust = [signed(page) for page in case["pages"]], ZERO | {name: case[name] for name in case.keys() & {"max_age"}}
    with mock.patch("time.time", return_value=10**9 + case.get("age", 0)):
        if "selection" in case:
            return len(check_rows(evidence, "t", **case["selection"], **trust).rows)
        return len(check_row(evidence[0], "t", case["key"], **trust).row)


def checks_evidence():
    for case in load(here / "answers.json"):
        assert count_rows(case) == len(case["pages"]) if case["gives"] == "OK" else fails(case["gives"], count_rows, case), case
    page, kept = {"question": "/row/t?key=7"}, ZERO | {"max_age": math.inf}
    good, forged = signed(page), signed(page, key)
    assert vars(check_row(good, "t", 7, **kept)) == {
        "row": {"v": "\ufffd"},
        "cursor": "3a",
        "next": 3,
        "as_of_ms": 10**12,
        "evidence": good,
    }
    altered = [good | {"body": good["body"].replace("\ufffd", text)} for text in ("x", "\ud800")]
    for bad in *altered, forged, forged | {"key": good["key"]}, good | {"format": "dsdn-answer-2"}, good | {"signature": ""}, None, [good]:
        fails("BAD_ANSWER", check_row, bad, "t", 7, **kept)
    for wrong in {"genesis": None}, {"vouched_by": None}, {"max_age": math.nan}, {"max_age": "9"}, {"max_age": None}:
        fails("INVALID", check_row, good, "t", 7, **kept | wrong)


def seen():
    return json.load(urllib.request.urlopen(f"{url}/seen"))


def keeps_token():
    event, options = {"type": "E", "payload": {}}, {"token": f"\ufeff# ours\r\n{TOKEN}\r\nsecond\n", "timeout": 36000}
    earlier, parent = len(seen()), connect(f"{url}/locked", **options)
    assert not os.waitpid(os.fork() or os._exit(not parent.subscribe()), 0)[1]  # a child has the token too
    assert "needs a token" in fails("UNAUTHORIZED", connect, f"{url}/locked", timeout=36000).message
    fails("UNAUTHORIZED", connect, [f"{url}/locked", f"{url}/503"], **options | {"token": WRONG_TOKEN})
    fails("REFUSED", connect, f"{url}/403", **options)
    for wrong in "", TOKEN.encode(), f"{TOKEN} x", f"{TOKEN}é":
        fails("INVALID", connect, url, token=wrong)
    assert "redirects" in fails("UNSUPPORTED", connect, f"{url}/moved", **options).message

    ledger = connect(f"{url}/revoking-py", **options)
    assert TOKEN not in f"{ledger!r} {vars(ledger)}"
    doubt = fails("UNAUTHORIZED", ledger.send, key, event)
    assert (doubt.outcome, doubt.transaction.id) == ("unknown", doubt.id)
    unsent, stored = fails("UNAUTHORIZED", ledger.send, key, event), fails("UNAUTHORIZED", ledger.submit, doubt.transaction)
    assert (unsent.outcome, unsent.transaction, stored.outcome, stored.id) == (None, None, "unknown", doubt.id)
    for call in (ledger.row, "t", 1), (next, ledger.subscribe(cursor="3a")), (ledger.prepare, key, event):
        fails("UNAUTHORIZED", *call)
    connect([f"{url}/revoking-py", f"{url}/locked"], **options)

    remote = f"{url.replace('127.0.0.1', '0.0.0.0')}/locked"  # the same server, by a name that is not known to be local
    fails("INVALID", connect, [url, remote], **options)
    assert not [each for each in seen()[earlier:] if each["path"].startswith("/elsewhere") or (each["token"] and each["is_proxied"])]
    connect(remote, **options, allow_plain_http=True)
    assert any(each["token"] and each["is_proxied"] for each in seen()[earlier:])


def checks_reads():
    def client(*names, timeout=36000):
        return connect([f"{url}/{name}-py" for name in names], **ZERO, timeout=timeout)

    honest, unsigned, replay, restless = map(client, ["honest", "unsigned", "replay", "restless"])
    assert (honest.row("t", 1), honest.page("t", after=honest.page("t").after).after) == ({"v": "é"}, None)
    assert check_rows(honest.list("t", prefix="a b").evidence, "t", prefix="a b", **ZERO).rows == [{"v": 0}, {"v": 1}]
    assert not {"schema", "send", "submit", "confirm", "watch", "subscribe"} & set(dir(honest))

    for call in (unsigned.row, "t", 1), (unsigned.read, "t", 1), (unsigned.page, "t"), (unsigned.rows, "t"), (unsigned.list, "t"):
        fails("BAD_ANSWER", *call)
    fails("OLD_ANSWER", client("old").row, "t", 1)
    replay.row("t", 1)
    fails("BAD_ANSWER", replay.row, "t", 1)
    assert client("unsigned", "old", "honest").row("t", 1) == {"v": "é"}

    assert client("moving").rows("t") == [{"v": 2}, {"v": 3}]
    fails("CURSOR_GONE", restless.page, "t", after=restless.page("t").after)
    fails("UNAVAILABLE", client("restless", timeout=0.5).rows, "t")
    for wrong in ZERO | {"genesis": None}, ZERO | {"vouched_by": None}, {"max_age": 9}, ZERO | {"allow_stale": True}:
        fails("INVALID", connect, url, **wrong)


def gate():
    for check in conceals_values, checks_evidence, keeps_token, checks_reads:
        check()


def real():
    access, topic = {"token": Path("api.token").read_text(), "timeout": patience}, "py /%+&'é"

    def written(number):
        return {"type": "Written", "payload": {"topic": topic, "number": number, "add": 5}}

    def note(number, count):
        return {"topic": topic, "number": number, "count": count}

    def rows_of(answer):
        return [change["row"] for change in answer.changes]

    for address in url, auditor_url:
        fails("UNAUTHORIZED", connect, address, **access | {"token": WRONG_TOKEN})
    ledger, erased = connect(url, **access), [{"type": "Erased", "payload": {"topic": topic, "number": 0}}] * 2
    watcher = ledger.watch("note", prefix=topic)
    assert next(watcher) == []

    first = ledger.send(key, written(0), reference="first")
    assert first.changes[0]["table"] == "note" and rows_of(first) == next(watcher) == [note(0, "5")]
    watcher.close()
    assert rows_of(ledger.submit(sign(ledger.schema, key, written(0), nonce=ledger.next_nonce(key.public_key)))) == [note(0, "10")]
    assert ledger.send(key, written(0), reference="first").changes == first.changes
    assert rows_of(fails("NO_NOTE", ledger.send, key, erased)) == []
    assert rows_of(fails("NO_NOTE", ledger.send, key, erased, atomic=False)) == [None]
    many = ledger.send(key, [written(number) for number in range(1001)])
    assert (first.changes_truncated, many.changes_truncated) == (False, True)

    trust = {"genesis": ledger.schema["genesis"], "vouched_by": auditor.public_key}
    vouched = connect(auditor_url, **trust, **access)
    while not vouched.row("note", [topic, 1000]):
        time.sleep(0.05)
    one, absent, all = vouched.read("note", [topic, 7]), vouched.read("note", [topic, 1001]), vouched.list("note", prefix=topic)
    assert (one.row, absent.row, all.rows, len(all.evidence)) == (note(7, "5"), None, ledger.rows("note", prefix=topic), 2)
    fails("BAD_ANSWER", connect(url, **trust, **access).row, "note", [topic, 7])
    fails("NOT_FOUND", vouched.row, "other", 7)
    Path("python.json").write_text(json.dumps({"genesis": trust["genesis"], "topic": topic, "one": one.evidence, "all": all.evidence}))


def holder():
    """It has what JavaScript's back end has passed on."""
    genesis, topic, one, all = load("javascript.json").values()
    trust = {"genesis": genesis, "vouched_by": auditor.public_key, "max_age": math.inf}
    assert check_row(one, "note", [topic, 7], **trust).row["count"] == "5"
    assert len(check_rows(all, "note", prefix=topic, **trust).rows) == 1001
    fails("BAD_ANSWER", check_row, one, "note", [topic, 8], **trust)


{"gate": gate, "real": real, "holder": holder}[part]()
