"""Issues, verifies and opens receipts with hidden amounts.  This is a prototype."""
from __future__ import annotations

import argparse
import json
import math
import os
import subprocess
import sys
import tempfile
from dataclasses import asdict
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

import crypto
import receipt as receipts
from crypto import require

FILE_BYTES_MAX = 2 << 20
NOTICE = """This is a prototype, outside the protocol and not audited.
Hidden: each amount and the total, from everybody but the issuer and those who get an opening.
Not hidden: the parties, the label, the names of the lines, and the time.  Payments in the log are public, and so is any amount
that is known to equal one."""


def dsdn(*arguments: str) -> Any:
    answer = json.loads(subprocess.run(["dsdn", *arguments, "--json"], stdin=subprocess.DEVNULL, capture_output=True).stdout)
    if not answer["summary"]["ok"]:
        raise OSError(f"dsdn {arguments[0]}: {answer['summary']['error']['cause']}")
    return answer


def network() -> str:
    return str(dsdn("nonce")["audit"]["genesis"])


def read(path: Path) -> bytes:
    with path.open("rb") as file:
        content = file.read(FILE_BYTES_MAX + 1)
    require(len(content) <= FILE_BYTES_MAX, f"{path} is larger than {FILE_BYTES_MAX} bytes")
    return content


def read_openings(path: Path) -> list[receipts.Opening]:
    try:
        return [receipts.Opening(str(each["name"]), str(each["amount"]), str(each["blind"])) for each in json.loads(read(path))]
    except (ValueError, TypeError, KeyError, RecursionError) as error:
        raise ValueError(f"{path} is not a list of openings") from error


def save_openings(path: Path, openings: list[receipts.Opening]) -> None:
    """They cannot be made again, so this replaces no file."""
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "w") as file:
        print(json.dumps([asdict(opening) for opening in openings], indent=2), file=file, flush=True)
        os.fsync(file)
    folder = os.open(path.parent, os.O_RDONLY)
    os.fsync(folder)
    os.close(folder)


def fetch(name: str, issuer: str) -> tuple[bytes, datetime]:
    """Returns a file of the issuer, and a time by which the log had recorded a copy of each of its chunks."""
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "receipt.json")
        (file,) = dsdn("get", name, "--owner", issuer, "--bytes", str(FILE_BYTES_MAX + 1), "-o", str(path))["details"]["actions"]
        content = read(path)
    copies = dsdn("why", file["id"], "--owner", issuer)["details"]["replicas"]
    oldest = {copy["chunk"]: copy["since_ms"] for copy in sorted(copies, key=lambda copy: -copy["since_ms"])}
    return content, datetime.fromtimestamp(math.ceil(max(oldest.values()) / 1000), timezone.utc)


def issue(options: argparse.Namespace) -> None:
    items = []
    for number, item in enumerate(options.items, 1):
        name, _, amount = item.rpartition("=")
        items.append((name or f"item {number}", receipts.parse_amount(amount)))
    seed = bytes.fromhex(options.key.read_text())
    header = receipts.Header(network(), crypto.key_pair(seed)[0].hex(), options.payer, options.label)
    receipt, openings = receipts.issue(header, items, seed)
    save_openings(options.openings, openings)
    print(NOTICE, file=sys.stderr)
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, f"receipt-{receipt.signature[:16]}.json")
        path.write_text(receipts.dumps(receipt))
        print(dsdn("upload", str(path), "--public", "--key", str(options.key))["details"]["actions"][0]["id"])


def verify(options: argparse.Namespace) -> None:
    options.issuer = dsdn("address", options.issuer)["details"]["public_key"]
    path = Path(options.receipt)
    content, recorded = (read(path), None) if path.exists() else fetch(options.receipt, options.issuer)
    receipt = receipts.loads(content)
    expected = {field: value for field, value in vars(options).items() if field in ("issuer", "payer", "label") and value is not None}
    receipts.verify(receipt, network=network(), **expected)
    amounts = {}
    for opening in read_openings(options.openings) if options.openings else []:
        receipts.check_opening(receipt, opening)
        amounts[opening.name] = opening.amount

    print(f"Receipt {receipt.header.label!r} from {receipt.header.issuer[:16]} for {receipt.header.payer}")
    for line in receipt.lines:
        print(f"  {line.name}: {amounts.get(line.name, 'hidden')}")
    print(f"Valid: each amount is between 0 and {receipts.format_amount(crypto.AMOUNT_MAX)}, and they add up to the total.")
    print(f"The log recorded it by {recorded:%F %T} UTC." if recorded else "This is a local file, so its time was not checked.")


def open_line(options: argparse.Namespace) -> None:
    openings = read_openings(options.openings)
    require(1 <= options.line <= len(openings), f"{options.openings} has the lines 1 to {len(openings)}")
    print(json.dumps([asdict(openings[options.line - 1])]))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    command = commands.add_parser("issue", help="sign a receipt, store it on the network, and print its ID")
    command.add_argument("items", nargs="+", metavar="[NAME=]AMOUNT")
    command.add_argument("--key", type=Path, required=True, help="the issuer's key file")
    command.add_argument("--payer", required=True, help="the payer's key or name")
    command.add_argument("--label", required=True, help="such as an invoice number")
    command.add_argument("--openings", type=Path, required=True, help="a new file for the secrets that reveal the amounts")
    command = commands.add_parser("verify", help="check a receipt")
    command.add_argument("receipt", metavar="ID|FILE")
    command.add_argument("--issuer", required=True, help="the issuer's public key or address")
    command.add_argument("--payer", help="fail if the receipt has another payer")
    command.add_argument("--label", help="fail if the receipt has another label")
    command.add_argument("--openings", type=Path, help="also check and show the amounts in this file")
    command = commands.add_parser("open", help="print the opening of one line, for an auditor")
    command.add_argument("line", type=int, help="the first is 1, and the last is the total")
    command.add_argument("--openings", type=Path, required=True, help="the file that `issue` wrote")
    options = parser.parse_args()
    try:
        {"issue": issue, "verify": verify, "open": open_line}[options.command](options)
    except (ValueError, OSError) as error:
        sys.exit(f"error: {error}")


if __name__ == "__main__":
    main()
