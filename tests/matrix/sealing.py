"""Reading keys, and the genesis and blobs of a private ledger, written from their format without the product's code."""

from __future__ import annotations

import ctypes
import struct
import time
from pathlib import Path
from typing import Any, NamedTuple

from wire import sodium, tagged

DAY_MS = 86_400_000
SIGNED_HEADER_LEN = 289
PRIVATE = 4  # a bit of version_patch


def date_of_day(day: int) -> str:
    return time.strftime("%Y-%m-%d", time.gmtime(day * DAY_MS // 1000))


def seal(scope: bytes, secret: bytes, clear: bytes, plain: bytes, hashed: bytes) -> bytes:
    nonce = tagged("dsdn/reading-nonce/1", tagged("dsdn/reading-nonce-key/1", scope + secret) + hashed)[:24]
    out, length = ctypes.create_string_buffer(len(plain) + 16), ctypes.c_ulonglong
    cipher = tagged("dsdn/reading-cipher/1", scope + secret)
    sodium.crypto_aead_xchacha20poly1305_ietf_encrypt(out, None, plain, length(len(plain)), clear, length(len(clear)), None, nonce, cipher)
    return clear + nonce + out.raw


class ReadingKey(NamedTuple):
    first: int  # days since 1970
    last: int
    secret: bytes  # of the last

    def until(self, day: int) -> ReadingKey:
        assert self.first <= day <= self.last
        secret = self.secret
        for _ in range(self.last - day):
            secret = tagged("dsdn/reading-key/1", secret)
        return ReadingKey(self.first, day, secret)

    def of_first_day(self, tag: str) -> bytes:
        return tagged(tag, self.until(self.first).secret + struct.pack("<I", self.first))

    @property
    def commitment(self) -> bytes:
        return self.of_first_day("dsdn/reading-commitment/1")

    def write(self, path: Path) -> Path:
        path.touch(0o600)
        path.write_text(
            f"dsdn-reading-key-1 {date_of_day(self.first)} {date_of_day(self.last)} {self.secret.hex()} {self.commitment[:4].hex()}\n"
        )
        return path

    def seal_genesis(self, payload: dict[str, Any]) -> dict[str, Any]:
        profile = bytes.fromhex(payload["profile"])
        clear = b"catalogue:(private)\0" + self.commitment + struct.pack("<I", len(profile) + 40)
        sealed = seal(self.commitment, self.of_first_day("dsdn/reading-genesis/1"), clear, profile, profile)
        return {**payload, "profile": sealed.hex(), "version_patch": payload["version_patch"] | PRIVATE}

    def seal_batch(self, network: bytes, day: int, batch: bytes) -> bytes:
        return seal(network, self.until(day).secret, blob_head(network, day), batch, batch[:SIGNED_HEADER_LEN])


def blob_head(network: bytes, day: int) -> bytes:
    return b"DSDE" + network + struct.pack("<I", day)
