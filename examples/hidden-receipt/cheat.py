"""cheat.py KEY RECEIPT OPENINGS: a dishonest issuer alters a receipt in several ways, signs each result, and saves it in forged/."""
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import crypto
import receipt as receipts
from main import read_openings

key, original, openings = map(Path, sys.argv[1:])
first = read_openings(openings)[0]
other_amount, blind = receipts.parse_amount(first.amount) ^ 1, bytes.fromhex(first.blind)
Path("forged").mkdir()


@contextmanager
def forgery(name: str) -> Iterator[receipts.Receipt]:
    receipt = receipts.loads(original.read_bytes())
    yield receipt
    receipts.sign(receipt, bytes.fromhex(key.read_text()))
    Path("forged", name).write_text(receipts.dumps(receipt))


with forgery("changed-amount") as receipt:
    receipt.lines[0].commitment = crypto.commit(other_amount, blind).hex()
with forgery("forged-proof") as receipt:
    receipt.lines[0].proof = crypto.prove_range(other_amount, blind, receipts.binding(receipt, 0)).hex()
with forgery("swapped-proofs") as receipt:
    receipt.lines[0].proof, receipt.lines[1].proof = receipt.lines[1].proof, receipt.lines[0].proof
with forgery("replayed-proofs") as receipt:
    receipt.header.label = "another invoice"
with forgery("missing-proof") as receipt:
    receipt.lines[0].proof = ""
