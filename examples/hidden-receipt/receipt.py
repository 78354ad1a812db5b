"""A receipt whose amounts are hidden, but provably lie in range and add up.  Every failed check raises ValueError."""
from __future__ import annotations

import hashlib
import json
import re
import secrets
from dataclasses import asdict, astuple, dataclass

import crypto
from crypto import require

DECIMALS = 8
ITEMS_MAX = 100
TEXT_MAX = 200
TOTAL = "total"


@dataclass
class Header:
    network: str  # the genesis hash
    issuer: str
    payer: str
    label: str


@dataclass
class Line:
    name: str
    commitment: str
    proof: str = ""


@dataclass
class Receipt:
    header: Header
    lines: list[Line]  # the items, and then their total
    signature: str = ""


@dataclass
class Opening:
    """Reveals the amount of one line."""
    name: str
    amount: str
    blind: str


def format_amount(units: int) -> str:
    whole, fraction = divmod(units, 10**DECIMALS)
    return f"{whole}.{fraction:0{DECIMALS}}".rstrip("0").rstrip(".")


def parse_amount(text: str) -> int:
    require(re.fullmatch(rf"[0-9]+(\.[0-9]{{1,{DECIMALS}}})?", text),
            f"{text!r} is not an amount: write it like 1234.50, without a sign and with at most {DECIMALS} decimals")
    whole, _, fraction = text.partition(".")
    return int(whole + fraction.ljust(DECIMALS, "0"))


def digest(purpose: str, *fields: object) -> bytes:
    """The prefix keeps a signature from meaning anything else, such as a transaction."""
    return f"DSDN-example-hidden-receipt-v1 {purpose} ".encode() + hashlib.sha256(json.dumps(fields).encode()).digest()


def binding(receipt: Receipt, position: int) -> bytes:
    """What a proof is tied to.  It is valid in no other receipt and at no other position."""
    return digest("proof", astuple(receipt.header), [(line.name, line.commitment) for line in receipt.lines], position)


def signed_text(receipt: Receipt) -> bytes:
    return digest("signature", astuple(receipt.header), [astuple(line) for line in receipt.lines])


def sign(receipt: Receipt, seed: bytes) -> None:
    receipt.signature = crypto.sign(signed_text(receipt), seed).hex()


def check_names(header: Header, names: list[str]) -> None:
    require(1 <= len(names) - 1 <= ITEMS_MAX and names[-1] == TOTAL, f"a receipt has 1 to {ITEMS_MAX} items, and then their total")
    for text in (*astuple(header), *names):
        require(isinstance(text, str) and 0 < len(text) <= TEXT_MAX and text.isprintable(),
                f"{text!r:.80} is not a text of 1 to {TEXT_MAX} printable characters")
    for name in names:
        require(names.count(name) == 1, f"two lines are named {name!r}; names must differ, and {TOTAL!r} is added automatically")


def issue(header: Header, items: list[tuple[str, int]], seed: bytes) -> tuple[Receipt, list[Opening]]:
    blinds = [secrets.token_bytes(32) for _ in items]
    items = [*items, (TOTAL, sum(amount for _, amount in items))]
    check_names(header, [name for name, _ in items])
    for name, amount in items:
        require(0 <= amount <= crypto.AMOUNT_MAX, f"{name!r} is not between 0 and {format_amount(crypto.AMOUNT_MAX)}")
    blinds.append(crypto.add_blinds(blinds))

    receipt = Receipt(header, [Line(name, crypto.commit(amount, blind).hex()) for (name, amount), blind in zip(items, blinds)])
    for position, (_, amount) in enumerate(items):
        receipt.lines[position].proof = crypto.prove_range(amount, blinds[position], binding(receipt, position)).hex()
    sign(receipt, seed)
    return receipt, [Opening(name, format_amount(amount), blind.hex()) for (name, amount), blind in zip(items, blinds)]


def verify(receipt: Receipt, **expected: str) -> None:
    """Needs no secret.  `expected` has the fields of the header that the verifier knows."""
    check_names(receipt.header, [line.name for line in receipt.lines])
    for field, value in expected.items():
        found = getattr(receipt.header, field)
        require(found == value, f"the receipt's {field} is {found!r}, not {value!r}")
    require(crypto.is_signed(signed_text(receipt), bytes.fromhex(receipt.signature), bytes.fromhex(receipt.header.issuer)),
            "the issuer's signature is invalid")

    commitments = [bytes.fromhex(line.commitment) for line in receipt.lines]
    require(crypto.adds_up(commitments[:-1], commitments[-1]), "the amounts do not add up to the total")
    # That sum is modulo a 256-bit number.  Only the range proofs rule out amounts that are negative or wrap around.
    for position, line in enumerate(receipt.lines):
        require(line.proof, f"the range proof of {line.name!r} is missing")
        require(crypto.is_in_range(commitments[position], bytes.fromhex(line.proof), binding(receipt, position)),
                f"the range proof of {line.name!r} is invalid")


def check_opening(receipt: Receipt, opening: Opening) -> None:
    commitment = crypto.commit(parse_amount(opening.amount), bytes.fromhex(opening.blind))
    require(any(line.name == opening.name and bytes.fromhex(line.commitment) == commitment for line in receipt.lines),
            f"the opening of {opening.name!r} does not match the receipt")


def dumps(receipt: Receipt) -> str:
    return json.dumps(asdict(receipt), indent=2) + "\n"


def unique_fields(pairs: list[tuple[str, object]]) -> dict[str, object]:
    require(len(dict(pairs)) == len(pairs), "a field is repeated")
    return dict(pairs)


def loads(text: bytes) -> Receipt:
    try:
        fields = json.loads(text, object_pairs_hook=unique_fields)
        receipt = Receipt(Header(**fields.pop("header")), [Line(**line) for line in fields.pop("lines")], **fields)
        for value in (receipt.signature, *(line.commitment for line in receipt.lines), *(line.proof for line in receipt.lines)):
            bytes.fromhex(value)
    except (ValueError, TypeError, KeyError, AttributeError, RecursionError) as error:
        raise ValueError(f"the file is not a receipt: {str(error)!r:.200}") from error
    return receipt
