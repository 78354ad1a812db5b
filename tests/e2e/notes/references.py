"""The parts of test_ledger_references.sh.  Usage: references.py PART URL...

Each payment is made by a new client, in a new and empty home, so only the ledger can know its reference.
"""

import json
import os
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

from dsdn.ledger import Key, LedgerError, connect

part, *urls = sys.argv[1:]
patience = int(os.environ.get("DSDN_PATIENCE", 120))
ledger, key = connect(urls, timeout=patience), Key.from_seed(Path("app.key").read_text())


class Answer(NamedTuple):
    code: str
    repeated: bool
    sequence: int | None  # only with the code OK


class Vault:
    """Stands for a key in a KMS."""

    def __init__(self):
        self.public_key, self.signed = bytes.fromhex(key.public_key), []

    def sign(self, digest):
        self.signed.append(digest)
        return key.sign(digest)


def written(topic, add=1):
    return {"type": "Written", "payload": {"topic": topic, "number": 0, "add": add}}


def erased(topic):
    return {"type": "Erased", "payload": {"topic": topic, "number": 0}}


def count(topic):
    return int((ledger.row("note", [topic, 0]) or {"count": 0})["count"])


def answer_of(call):
    try:
        sent = call()
    except LedgerError as failure:
        assert failure.code != "REFERENCE_USED" or (failure.outcome, failure.transaction) == ("refused", None)
        return Answer(failure.code, failure.repeated, None)
    return Answer("OK", sent.repeated, sent.sequence)


def python(reference, events, wait="included"):
    return answer_of(lambda: connect(urls, timeout=patience).send(key, events, reference=reference, wait=wait))


def stored(reference, events, wait="included"):
    client = connect(urls, timeout=patience)
    return answer_of(lambda: client.submit(client.prepare(Vault(), events, reference=reference).bytes, wait=wait))


def javascript(reference, events, wait="included"):
    program = Path(__file__).with_suffix(".mjs")
    return Answer(*json.loads(subprocess.check_output(["node", program, reference, json.dumps(events), wait, *urls])))


def shell(reference, events):
    command = ["dsdn", "send", "-", "--json", "--catalogue", "v1.so", "--key", "app.key", "--coordinator", ",".join(urls)]
    command += ["--timeout", str(patience), "--reference", reference, "--home", tempfile.mkdtemp(dir=".")]
    run = subprocess.run(command, input=json.dumps(events), capture_output=True, text=True)
    said, text = json.loads(run.stdout)["details"], run.stdout + run.stderr
    if run.returncode == 0:
        return Answer("OK", said["repeated"], int(said["sequence"]))
    if run.returncode == 3 and "NO_NOTE" in text:
        return Answer("NO_NOTE", said["repeated"], None)
    assert run.returncode == 1 and "other events" in text, run
    return Answer("REFERENCE_USED", False, None)


CLIENTS = python, stored, javascript, shell
REJECTED = [written("half"), erased("later")]


def at_once(clients, *arguments):
    with ThreadPoolExecutor(len(clients)) as threads:
        return list(threads.map(lambda client: client(*arguments), clients))


def expect(expected, answers):
    assert answers == [expected] * len(answers), (expected, answers)


def adoption():
    expect(("UNSUPPORTED", False, None), at_once([python, stored, javascript], "invoice 0", written("adoption")))
    assert answer_of(lambda: ledger.send(key, written("adoption"), reference="invoice 0")).code == "UNSUPPORTED"
    ledger.send(key, written("before"))
    assert count("adoption") == 0
    print("refused", flush=True)
    while not Path("adopted").exists():
        time.sleep(0.02)
    assert [ledger.send(key, written("adoption"), reference="invoice 0").repeated for _ in range(2)] == [False, True]
    assert (count("before"), count("adoption")) == (1, 1)


def first():
    for client in CLIENTS:
        reference, payment = f"invoice of {client.__name__} é", [written(client.__name__), written("all")]
        original = client(reference, payment)
        assert original[:2] == ("OK", False), original
        expect(original._replace(repeated=True), at_once(CLIENTS, f' "{reference.replace("é", "e\u0301")}"\r\n', payment))
        assert count(client.__name__) == 1
    assert count("all") == len(CLIENTS)

    answers = at_once(CLIENTS * 2, "invoice 1", written("race"))
    assert sorted(answers) == [("OK", i > 0, answers[0].sequence) for i in range(len(answers))], answers
    Path("race").write_text(str(answers[0].sequence))
    with ThreadPoolExecutor(2) as threads:
        rivals = list(threads.map(lambda add: python("invoice 2", written("rivals", add)).code, [1, 2]))
    assert sorted(rivals) == ["OK", "REFERENCE_USED"] and count("rivals") == 1 + rivals.index("OK"), rivals

    assert python("invoice 3", REJECTED) == ("NO_NOTE", False, None)
    ledger.send(key, written("later"))  # now the events would be applied
    assert not ledger.send(Key.generate(), written("stranger"), reference="invoice 1").repeated
    remembered()


def remembered():
    expect(("OK", True, int(Path("race").read_text())), at_once(CLIENTS, "invoice 1", written("race")))
    expect(("NO_NOTE", True, None), at_once(CLIENTS, "invoice 3", REJECTED))
    expect(("REFERENCE_USED", False, None), at_once(CLIENTS, "invoice 1", written("race", add=2)))
    assert [count(topic) for topic in ("race", "half", "later")] == [1, 0, 1]


def work(worker):
    """Counts signatures by the vault: one for each payment, and one that proves to the sequencer that the worker has the key."""
    vault, payment = Vault(), written("workers")

    def prepare_and_submit(_):
        return ledger.submit(ledger.prepare(vault, payment), wait="preconfirmed")

    ledger.send(vault, payment, wait="preconfirmed")
    for _ in range(5):
        if worker % 2:
            with ThreadPoolExecutor(4) as threads:
                answers = list(threads.map(prepare_and_submit, range(20)))
        else:
            answers = [call.result() for call in [ledger.send_async(vault, payment, wait="preconfirmed") for _ in range(20)]]
    for sent in answers:
        assert not sent.preconfirmation or ledger.confirm(sent.preconfirmation)
    assert len(vault.signed) == 1 + 101, len(vault.signed)


def workers():
    """They are forked from a client that has used the key."""
    ledger.send(key, written("workers"))
    children = []
    for worker in range(4):
        children.append(os.fork() or sys.exit(work(worker)))
    assert [os.waitpid(child, 0)[1] for child in children] == [0] * 4
    assert count("workers") == 1 + 4 * 101


def promised():
    """Celestia takes no batch."""
    original = ledger.send(key, written("promised"), reference="invoice 4", wait="preconfirmed")
    assert (original.state, original.repeated) == ("preconfirmed", False)
    Path("preconfirmations.ndjson").write_text(json.dumps(original.preconfirmation) + "\n")
    expect(("OK", True, original.sequence), at_once([python, stored, javascript], "invoice 4", written("promised"), "preconfirmed"))
    assert python("invoice 5", erased("absent"), "preconfirmed") == ("NO_NOTE", False, None)
    expect(("NO_NOTE", True, None), at_once([python, javascript], "invoice 5", erased("absent"), "preconfirmed"))


def kept():
    original = ledger.confirm(json.loads(Path("preconfirmations.ndjson").read_text()))
    expect(("OK", True, original.sequence), at_once(CLIENTS, "invoice 4", written("promised")))
    assert count("promised") == 1


def last():
    """The new sequencer takes new references too."""
    assert sorted(answer[:2] for answer in at_once(CLIENTS, "invoice 6", written("last"))) == [("OK", False), *[("OK", True)] * 3]
    assert count("last") == 1


{each.__name__: each for each in (adoption, first, remembered, workers, promised, kept, last)}[part]()
