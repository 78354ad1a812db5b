"""Writes an honest private ledger into the new folder `private`, for the tests of the browser verifier.  The programs must be on the path.

days/, log.dsdn and genesis.json are the ledger.  reading.key opens all of it, short.key three days, and foreign.key another ledger.
"""

from __future__ import annotations

import contextlib
import os
import random
from pathlib import Path

from adversary import compile_club
from matrix import write_keys
from tampering import Writer, honest_copy
from truth import PrivateBooks, Truth


def main() -> None:
    write_keys()
    compile_club()
    Path("private").mkdir()
    os.chdir("private")
    with contextlib.ExitStack() as stack:
        truth = Truth(stack, "private", random.Random(1))
    assert isinstance(truth.books, PrivateBooks)
    Writer(truth, honest_copy(truth), Path("days")).days()
    Writer(truth, honest_copy(truth), Path("log.dsdn")).archive()
    truth.books.key_until(2).rename("short.key")
    truth.books.master._replace(secret=bytes(32)).write(Path("foreign.key"))


if __name__ == "__main__":
    main()
