"""Forges the last batch in a store of the race's verifying peer.

usage: race_forge.py STORE STEP...

The sequencer's key follows from the race's seed, 1.  So a forgery can be repaired in steps, until only one check can find it.
"""

import hashlib
import sqlite3
import subprocess
import sys
from pathlib import Path

SEQUENCE, PREV, PUBLISHER, BODY_HASH, SIGNATURE, BODY = 37, 45, 153, 193, 225, 289  # docs/formats/wire.md
AUTHOR, AUTHORS_SIGNATURE, EVENT_TIME = BODY + 2, BODY + 56, BODY + 124  # of the first bundle
PKCS8_PREFIX = bytes.fromhex("302e020100300506032b657004220420")


def tagged(tag: str, text: bytes | bytearray) -> bytes:
    return hashlib.sha256(bytes([len(tag)]) + tag.encode() + text).digest()


def sign(batch: bytearray, seed: int) -> None:
    Path("key.der").write_bytes(PKCS8_PREFIX + tagged("dsdn/neutral/1", seed.to_bytes(8, "little")))
    batch[PUBLISHER : PUBLISHER + 32] = subprocess.check_output(["openssl", "pkey", "-in", "key.der", "-pubout", "-outform", "DER"])[-32:]
    Path("digest").write_bytes(tagged("dsdn/batch/1", batch[:SIGNATURE]))
    batch[SIGNATURE:BODY] = subprocess.check_output(["openssl", "pkeyutl", "-sign", "-rawin", "-inkey", "key.der", "-in", "digest"])


store = sqlite3.connect(sys.argv[1])
row, stored = store.execute("SELECT max(seq), payload FROM log").fetchone()
batch = bytearray(stored)
for step in sys.argv[2:]:
    match step:
        case "event":
            batch[EVENT_TIME] ^= 1
        case "signature":
            batch[SIGNATURE + 32] ^= 1
        case "authors-signature":
            batch[AUTHORS_SIGNATURE + 32] ^= 1
        case "weak-author":
            batch[AUTHOR : AUTHOR + 32] = bytes(32)
        case "prev":
            batch[PREV] ^= 1
        case "repeat":  # as a further batch
            batch[PREV : PREV + 32] = tagged("dsdn/batchid/1", batch[:SIGNATURE])
            batch[SEQUENCE] += 1
            row += 1
        case "hash":
            batch[BODY_HASH:SIGNATURE] = tagged("dsdn/body/1", batch[BODY:])
        case "sign":
            sign(batch, 1)
        case "stranger":
            sign(batch, 2)
        case _:
            sys.exit(f"there is no step {step}")
store.execute("REPLACE INTO log VALUES (?, ?)", (row, batch))
store.commit()
